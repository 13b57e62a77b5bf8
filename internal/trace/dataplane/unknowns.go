package dataplane

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Inventory describes what the Network's own cluster lacks.
func (n *Network) Inventory() *inventory.Inventory { return n.inventory() }

// MeshInventory describes what all clusters together lack.
func (n *Network) MeshInventory() *inventory.Inventory { return n.meshInventory() }

// AdoptNamespaces declares that other is a revision of the same input. What only one revision defines does not exist
// in the other: it is not just deployed elsewhere.
func (n *Network) AdoptNamespaces(other *Network) {
	maps.Copy(n.eastWest().managed, other.eastWest().managed)
	n.MeshInventory().Adopt(other.MeshInventory())
	for _, c := range n.clusters {
		c.Inventory().Adopt(other.In(c.cluster).Inventory())
		maps.Copy(c.services().namespaces, other.In(c.cluster).services().namespaces)
	}
}

// missingService decides whether cluster DNS can know a Service that is not in the input.
func (n *Network) missingService(name objectName) Reason {
	key := snapshot.Key{Kind: "Service", Namespace: name.namespace, Name: name.name}
	if n.Inventory().Object(key).Missing() && (name != apiServer || n.Inventory().Complete()) {
		return NoSuchHost
	}
	return ServiceNotInInput
}

// weighUnknowns makes the outcome of an Envoy step unknown if its failure results from something that the input lacks.
func (n *Network) weighUnknowns(f *Flow, step *Step) {
	cluster, view := step.Outcome.Cluster, f.At.view
	switch step.Outcome.Reason {
	case NoHealthyUpstream:
		if mayRunElsewhere(f.At, cluster) {
			step.Outcome = outcomeFor(EndpointsNotInInput)
		} else if view.SharesGlobalServices() && f.At.proxy.HasDoubleHBONE() && n.mayLackGateway(view, backendOf(cluster).Host) {
			step.Outcome = outcomeFor(NetworkGatewayUnknown)
		} else if lacksNodeName(f.At, backendOf(cluster)) {
			step.Outcome = notModeled("the nodes that the pods run on (internalTrafficPolicy is Local)")
		}
	case NoCluster:
		switch host := backendOf(cluster).Host; {
		case cluster == envoy.UnknownService && n.hasUnmodeledBackend(view, step.Envoy.At(calls.Route)):
			step.Outcome = notModeled("an InferencePool or XBackend")
		case host == "" || len(view.ServicesByHost(host)) > 0 || n.MeshInventory().Host(host).Presence != inventory.Unknown:
		case view.MayBeDefinedElsewhere(host):
			step.Outcome = outcomeFor(EndpointsNotInInput)
		default:
			step.Outcome = outcomeFor(ServiceNotInInput)
		}
	case DeniedByPolicy:
		if !n.registry(view).variablePrincipals {
			return
		}
		for _, pattern := range namedClients(view, f.At) {
			if _, account, _ := strings.Cut(pattern.text, "/"); snapshot.HasVariable(account) && !n.Inventory().Complete() {
				step.Outcome = notModeled("the secret or unset value in principal " + pattern.text)
			}
		}
	default:
	}
}

// hasUnmodeledBackend reports whether each destination without a host in a route, which can be nil, is only missing from the model.
func (n *Network) hasUnmodeledBackend(view *mesh.View, route *calls.Step) (found bool) {
	for backend := range backendsOfRoute(view, route) {
		if n.isUnmodeledBackend(backend.route, backend.field) {
			found = true
		} else if backend.host == "" {
			return false
		}
	}
	return found
}

type writtenBackend struct {
	route       result.Ref
	field, host string
}

// backendsOfRoute yields the destinations of the rules with the name of Envoy's route, which can be nil.
func backendsOfRoute(view *mesh.View, route *calls.Step) iter.Seq[writtenBackend] {
	return func(yield func(writtenBackend) bool) {
		for _, vs := range view.VirtualServices {
			for i, rule := range vs.Spec.GetHttp() {
				if route == nil || rule.GetName() != route.Name {
					continue
				}
				for j, to := range rule.GetRoute() {
					object, field := vs.Destination("http", i, j)
					if !yield(writtenBackend{object, field, to.GetDestination().GetHost()}) {
						return
					}
				}
			}
		}
	}
}

// EndsAtMissingPool reports whether a path ends at a route to an InferencePool that something outside the input might deploy.
func (n *Network) EndsAtMissingPool(p *Path) bool {
	last := p.Last()
	if p.Outcome.Reason != NotModeled || last.Envoy == nil || last.Envoy.Outcome.Cluster != envoy.UnknownService {
		return false
	}
	for backend := range backendsOfRoute(last.Flow.At.view, last.Envoy.At(calls.Route)) {
		if !n.missingPool(backend.route, backend.field).IsZero() {
			return true
		}
	}
	return false
}

// missingPool returns the InferencePool that a backend refers to, if the input lacks it. It is otherwise zero.
func (n *Network) missingPool(route result.Ref, field string) result.Ref {
	for i := range n.Mesh.Idle {
		if idle := &n.Mesh.Idle[i]; idle.Object == route && idle.Field == field && idle.Missing.Kind == inferencepool.Kind {
			return idle.Missing
		}
	}
	return result.Ref{}
}

// isUnmodeledBackend is false for a pool that the change deletes, although the head alone does not prove that it is absent.
func (n *Network) isUnmodeledBackend(route result.Ref, field string) bool {
	if pool := n.missingPool(route, field); !pool.IsZero() {
		return n.Inventory().Object(inventory.KeyOf(pool)).Presence != inventory.Absent
	}
	return slices.ContainsFunc(n.Mesh.Gaps, func(g result.Gap) bool { return g.Object == route && g.Field == field })
}

// lacksNodeName reports whether a proxy receives no endpoints of a node-local Service because only one side has a node in the input.
func lacksNodeName(client *Pod, backend Backend) bool {
	svc := PreferredService(client.view.ServicesByHost(backend.Host), backend.Port)
	return svc != nil && svc.NodeLocal && slices.ContainsFunc(client.view.BalancedByPort(svc, backend.Port), func(e *mesh.Endpoint) bool {
		return e.Pod != "" && (e.Node == "") != (client.Node == "")
	})
}

// privateDomains are reserved (RFC 6761 and 6762), so no public registry has them.
var privateDomains = strings.Fields("example test invalid local internal intranet private corp home lan")

// originalDomains are the generic top-level domains of RFC 1591. Like country codes, they rarely name a namespace.
var originalDomains = strings.Fields("com edu gov int mil net org")

// MayNameService reports whether a host can be the short name of a Service in a namespace that the input lacks.
// The DNS search path tries NAME.NAMESPACE as a Service before it tries an external domain.
// Words such as "shop" are both namespaces and top-level domains, and count as domains only for HTTPS.
func MayNameService(host string, port int) bool {
	_, namespace, _ := strings.Cut(host, ".")
	isUnlikelyNamespace := len(namespace) == len("io") || slices.Contains(originalDomains, namespace)
	isDomain := isPublicDomain(host) && (isUnlikelyNamespace || port == 443)
	return namespace != "" && !strings.ContainsAny(namespace, ".:") && !slices.Contains(privateDomains, namespace) && !isDomain
}

// hostDoubt covers a request for an unknown host that might reach a Service outside the input.
func (n *Network) hostDoubt(p *Path) Doubt {
	r := p.Steps[0].Flow.Request
	name, namespace, _ := strings.Cut(strings.ToLower(r.Host), ".")
	switch {
	case r.Source.External, !p.Steps[0].Object.IsZero(), p.Backend().Host != "":
	case p.Outcome.Fate != LeftMesh && p.Outcome.Reason != RegistryOnly:
	case !MayNameService(strings.ToLower(r.Host), r.Port):
	case n.Inventory().Object(snapshot.Key{Kind: "Service", Namespace: namespace, Name: name}).Presence == inventory.Unknown:
		return Doubt{Unknown: ServiceNotInInput, Text: "nothing shows whether the cluster has Service " + namespace + "/" + name}
	case p.Outcome.Fate == LeftMesh && !isPublicDomain(namespace):
		return Doubt{Unknown: ServiceNotInInput, Text: "Service " + namespace + "/" + name +
			" does not exist, and nothing shows whether a private DNS server resolves " + r.Host}
	}
	return Doubt{}
}
