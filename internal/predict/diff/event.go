package diff

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
	"github.com/mesh-audit/mesh-audit/internal/resource/translated"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// event is what istiod hears of a changed input: one configuration kind with,
// where istiod goes by them, its services.
type event struct {
	kind      string // istiod's kind: ServiceEntry for any service, Endpoints for its endpoints
	object    object
	hosts     []string   // of kind ServiceEntry and Endpoints; for a DestinationRule, the services that match its host
	service   object     // the Service or ServiceEntry that defines the hosts, if there is only one
	headless  headless   // of kind Endpoints
	reconnect string     // every proxy connects afresh
	forced    bool       // everything to everyone
	pod       *podUpdate // of a changed Pod
	ambient   ambientUpdate
	out       result.InputPush

	// derived are the events for what istiod generates again: the routes of an added or removed Service, ztunnel's policies,
	// and the endpoints of services that gateways reach through a waypoint.
	derived          []*event
	revisions        []string // the only ones that read the resource; nil if all do
	newAccounts      bool     // of kind Endpoints: istiod reports a change of the service instead
	reachesWaypoints bool     // is set while the push is counted
	isShadowed       bool     // of a PeerAuthentication that istiod ignores
}

func (o object) isService() bool { return o.kind == "Service" || o.kind == "ServiceEntry" }

// headless is what more than endpoints the endpoints of a service change.
type headless int

const (
	notHeadless  headless = iota
	headlessHTTP          // names only
	headlessTCP           // listeners of its addresses too
)

// Words for how istiod decides.
const (
	pushForced    = "istiod sends a full push to every proxy"
	pushSidecar   = "istiod pushes to gateways, and to sidecars that import the changed resource"
	pushSelected  = "istiod pushes to the proxies that the Sidecar applies to"
	pushGateway   = "istiod pushes to gateways only"
	pushNamespace = "istiod pushes to gateways and to proxies in the resource's namespace. If the resource is in the root namespace, istiod " +
		"pushes to every proxy"
	pushPeers     = "istiod pushes to gateways, and to proxies that run in the resource's namespace or import services from that namespace"
	pushService   = "istiod pushes to the proxies in the service's own pods, and to every proxy that imports the service"
	pushEndpoints = "istiod pushes only endpoint updates (EDS) to the proxies that import the service"
	pushFirst     = "istiod sends a full push, because either the service's first endpoints are added or its service accounts change"
	pushHeadless  = "the service is headless, so listeners are pushed to every sidecar that imports it"
	pushNames     = "the service is headless and has only HTTP ports, so istiod pushes DNS name tables and endpoints to proxies"
	pushPod       = "istiod sends a full push to the pod's own proxy, and pushes endpoints to proxies that import the pod's services"
)

// Descriptions for an istiod that also checks the dependencies of gateways.
const (
	pushUsers           = "istiod pushes to waypoints, and to the sidecars and gateways that use the changed resource"
	pushScopedPeers     = "istiod pushes to waypoints, and to proxies that run in the resource's namespace or import its services"
	pushScopedNamespace = "istiod pushes to waypoints and to proxies in the resource's namespace. If the resource is in the root namespace, " +
		"istiod pushes to every proxy"
)

// forGateways selects the description that fits how istiod pushes a kind to gateways.
func (c *comparer) forGateways(kind, unscoped, scoped string) string {
	if c.everyIstiod(func(rules pushRules) bool { return rules.scopesGateways(kind) }) {
		return scoped
	}
	return unscoped
}

var namespaced = []string{"EnvoyFilter", "AuthorizationPolicy", "RequestAuthentication", "WasmPlugin", "Telemetry"}

// cniConfigMap configures the CNI plugin, and not istiod.
const cniConfigMap = "istio-cni-config"

// gatewayKind are the Gateways of the Gateway API.
const gatewayKind = "Gateway.gateway.networking.k8s.io"

// eventOf is what istiod hears of an input; nil: it watches nothing of it, or makes the
// same of it as before.
func (c *comparer) eventOf(in *result.Input) *event {
	e := &event{object: objectOf(in.Ref()), kind: in.Ref().Kind}
	if made := translated.Kind(e.kind); made != "" {
		if !c.causesAny(in.ID) {
			return nil
		}
		e.kind = made
	}
	if e.kind == trafficextension.Kind { // istiod converts each WasmPlugin to one
		e.kind = "WasmPlugin"
	}
	e.revisions = c.readingRevisions(in)
	var words string
	switch {
	case c.skipsPush(in):
		return nil
	case c.editsStaticEndpoints(in):
		words = c.endpointsEvent(e, in)
	case in.Kind == result.InputVersion, in.Kind == result.InputFlags, e.kind == "Deployment" && in.Text != "":
		e.reconnect = "istiod restarts, so every proxy reconnects and receives its full configuration."
		e.forced, words = true, pushForced
	case e.kind == "ConfigMap" && in.Ref().Name == cniConfigMap: // istiod sees the pods that enter or leave ambient mode
		e.kind, e.hosts, words = "ServiceEntry", c.changedHosts(in.ID), pushService
	case in.Kind == result.InputMeshConfig, e.kind == "ConfigMap":
		e.forced, words = true, pushForced
	case e.kind == "Service", e.kind == "ServiceEntry":
		e.kind = "ServiceEntry"
		e.service = e.object
		e.hosts = c.editedHosts(in)
		e.derived = c.routeEvents(in)
		words = pushService
	case e.kind == "Namespace":
		e.kind, words = "ServiceEntry", pushService
		if !editsOnly(in, `metadata.labels["istio.io/use-waypoint`) { // only the ambient index reads those
			e.hosts = c.changedHosts(in.ID)
		}
	case e.kind == "Pod" && in.Change == "changed":
		words = c.podEvent(e, in)
	case e.kind == "EndpointSlice", e.kind == "Endpoints", e.kind == "WorkloadEntry", e.kind == "Pod", effect.IsWorkload(e.kind),
		e.kind == "Node" && in.Change != "changed" && (c.causesAny(in.ID) || len(c.headlessHosts(e.object)) > 0): // through its DaemonSet pods
		words = c.endpointsEvent(e, in)
	case e.kind == "VirtualService":
		words = c.forGateways(e.kind, pushSidecar, pushUsers)
	case e.kind == "DestinationRule":
		e.hosts = c.hostsMatchingRule(e.object)
		words = c.forGateways(e.kind, pushSidecar, pushUsers)
	case e.kind == "Sidecar":
		words = pushSelected
	case e.kind == "Gateway":
		words = pushGateway
	case e.kind == "PeerAuthentication":
		e.isShadowed = c.isShadowed(in)
		words = c.forGateways(e.kind, pushPeers, pushScopedPeers)
	case slices.Contains(namespaced, e.kind):
		words = c.forGateways(e.kind, pushNamespace, pushScopedNamespace)
	default:
		return nil
	}
	e.out.Text = words
	return e
}

// routeEvents returns an event for each Gateway API route whose parent is an added or removed Service.
func (c *comparer) routeEvents(in *result.Input) (events []*event) {
	service := objectOf(in.Ref())
	for _, s := range []*side{c.base, c.head} {
		if s.object(service) != nil {
			continue
		}
		for i := range s.Idle {
			idle := &s.Idle[i]
			lacksParent := objectOf(idle.Missing) == service && strings.HasPrefix(idle.Field, "spec.parentRefs")
			if lacksParent && translated.Kind(idle.Object.Kind) == "VirtualService" {
				events = append(events, &event{kind: "VirtualService", object: objectOf(idle.Object)})
			}
		}
	}
	return events
}

// causesAny reports whether an input is a cause of any change.
func (c *comparer) causesAny(input string) bool {
	if c.causing == nil {
		c.causing = map[string]bool{}
		for _, e := range c.entries {
			for _, id := range e.change.Inputs {
				c.causing[id] = true
			}
		}
	}
	if !c.causing[input] {
		c.infersFromProxies(input)
	}
	return c.causing[input]
}

// hostsFor are the host names of a Service or ServiceEntry, on either side.
func (c *comparer) hostsFor(o object) []string {
	if c.hosts == nil {
		c.hosts = map[object][]string{}
		for _, s := range []*side{c.base, c.head} {
			for i := range s.Services {
				for _, key := range c.inAllClusters(objectOf(s.Services[i].Ref)) {
					c.hosts[key] = append(c.hosts[key], s.Services[i].Host)
				}
			}
		}
	}
	return distinct(c.hosts[o])
}

// changedHosts are the services of which endpoints or clusters change because
// of an input.
func (c *comparer) changedHosts(input string) []string {
	c.infersFromProxies(input)
	if c.touched == nil {
		c.touched = map[string][]string{}
		for _, entry := range c.entries {
			for _, id := range entry.change.Inputs {
				if entry.change.Service != "" && !isAmbientType(entry.change.Type) {
					c.touched[id] = append(c.touched[id], entry.change.Service)
				}
			}
		}
	}
	return distinct(c.touched[input])
}

// endpointsEvent finds the services whose endpoints an input changes: by its
// owner, by what its own proxy serves, else by the changes that it is a cause
// of. It returns how istiod decides: the service's first endpoints and other
// service accounts are to it a change of the service (Istio
// model.EndpointIndex.UpdateServiceEndpoints).
func (c *comparer) endpointsEvent(e *event, in *result.Input) string {
	switch {
	case e.kind == "EndpointSlice", e.kind == "Endpoints":
		e.service = c.sliceOf(in)
		e.hosts = c.hostsFor(e.service)
	case e.kind == "ServiceEntry":
		e.service = e.object
		e.hosts = c.editedHosts(in)
	case e.pod != nil:
		e.hosts = c.changedHosts(in.ID)
	default:
		e.hosts = distinct(append(c.headlessHosts(e.object), c.changedHosts(in.ID)...))
	}
	e.kind = "Endpoints"
	e.newAccounts = slices.ContainsFunc(e.hosts, c.anew)
	for _, host := range e.hosts {
		for _, s := range c.head.services[host] {
			hasNewSlices := e.pod == nil || c.inputs.completed[objectOf(s.Ref)] // a written slice is an input of its own
			if s.Headless && s.Ref.Kind == "Service" && hasNewSlices {
				e.headless = max(e.headless, headlessKind(s))
			}
		}
	}
	switch {
	case e.headless == headlessTCP:
		return pushHeadless
	case e.newAccounts:
		return pushFirst
	case e.headless == headlessHTTP:
		return pushNames
	}
	return pushEndpoints
}

// headlessHosts returns the headless Services whose synthesized endpoints a workload or Node changes.
// istiod pushes for them even if no proxy's configuration differs.
func (c *comparer) headlessHosts(o object) (hosts []string) {
	for i := range c.head.Services {
		s := &c.head.Services[i]
		if service := objectOf(s.Ref); s.Headless && c.inputs.completed[service] &&
			(o.kind == "Node" || effect.IsWorkload(o.kind) && o.namespace == s.Namespace && c.selects(service, o)) {
			hosts = append(hosts, s.Host)
		}
	}
	return hosts
}

func headlessKind(s *result.Service) headless {
	if s.HTTP {
		return headlessHTTP
	}
	return headlessTCP
}

// anew reports whether a service gets its first endpoints, or other service
// accounts behind them.
func (c *comparer) anew(host string) bool {
	for _, is := range c.head.services[host] {
		for _, was := range c.base.services[host] {
			if was.Namespace == is.Namespace && is.Addresses > 0 && (was.Addresses == 0 || was.Accounts != is.Accounts) {
				return true
			}
		}
	}
	return false
}

// served are the services that a group's proxies have inbound clusters of.
func served(g *result.Group) []string {
	var out []string
	for _, r := range g.Resources.CDS {
		if r.Service != "" && strings.HasPrefix(r.Name, "inbound|") {
			out = append(out, r.Service)
		}
	}
	return distinct(out)
}
