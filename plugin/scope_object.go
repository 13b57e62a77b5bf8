package plugin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// hostKinds define hosts, so scope reports on those.
var hostKinds = []string{"Service", "ServiceEntry", inferencepool.Kind}

// objectKinds are the kinds that scope KIND/NAME accepts. If two have the same name, the first takes precedence.
var objectKinds = slices.Concat(hostKinds, []string{
	"DestinationRule", "VirtualService", "Gateway", "Sidecar", "EnvoyFilter", "AuthorizationPolicy", "PeerAuthentication",
	"RequestAuthentication", "Telemetry", "WasmPlugin", trafficextension.Kind, snapshot.GatewayKind, "ListenerSet",
	"HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "BackendTLSPolicy", "Ingress.networking.k8s.io",
})

// objectName is an argument of the form KIND/NAME, KIND/NAMESPACE/NAME or NAMESPACE/KIND/NAME.
type objectName struct {
	typed           string
	kinds           []string
	namespace, name string
}

func kindsNamed(typed string) []string {
	typed = strings.ToLower(typed)
	return slices.DeleteFunc(slices.Clone(objectKinds), func(kind string) bool {
		switch kind {
		case snapshot.GatewayKind:
			return typed != "gw" && !input.IsKind(kind, typed)
		case "Gateway":
			return strings.HasSuffix(typed, ".k8s.io") || !input.IsKind(kind, typed)
		}
		return !input.IsKind(kind, typed)
	})
}

// parseObjectNames returns the resources that an argument can mean. A namespace can have the name of a kind.
func parseObjectNames(argument, namespace string) (names []objectName) {
	parts := strings.Split(argument, "/")
	add := func(kind, namespace string) {
		if kinds := kindsNamed(kind); len(kinds) > 0 && !slices.Contains(parts, "") {
			names = append(names, objectName{argument, kinds, namespace, parts[len(parts)-1]})
		}
	}
	switch len(parts) {
	case 2:
		add(parts[0], namespace)
	case 3:
		add(parts[0], parts[1])
		add(parts[1], parts[0])
	}
	return names
}

// find prefers the namespace of the kubeconfig context, if several have the name.
func (n objectName) find(g *global, snap *snapshot.Snapshot) (*snapshot.Meta, error) {
	var found []*snapshot.Meta
	var known, namespaces []string
	for _, cluster := range snap.Clusters() {
		for _, table := range cluster.Tables() {
			for m := range table.All() {
				if !slices.Contains(n.kinds, m.Kind) {
					continue
				}
				known = append(known, m.Namespace+"/"+m.Name)
				if m.Name == n.name && cmp.Or(n.namespace, m.Namespace) == m.Namespace {
					found = append(found, m)
					namespaces = append(namespaces, m.Namespace)
				}
			}
		}
	}
	slices.SortStableFunc(found, func(a, b *snapshot.Meta) int { return slices.Index(n.kinds, a.Kind) - slices.Index(n.kinds, b.Kind) })
	slices.Sort(namespaces)
	namespaces = slices.Compact(namespaces)
	kind, _, _ := strings.Cut(n.kinds[0], ".")
	switch len(namespaces) {
	case 0:
		return nil, usageError("there is no %s %s%s%s", kind, n.name, inNamespace(n.namespace), didYouMean(n.name, known))
	case 1:
		return found[0], nil
	}
	if i := slices.IndexFunc(found, func(m *snapshot.Meta) bool { return m.Namespace == g.preferredNamespace() }); i >= 0 {
		return found[i], nil
	}
	return nil, usageError("%s is in several namespaces (%s): use -n or KIND/NAMESPACE/NAME", n.typed, strings.Join(namespaces, ", "))
}

// mayNameProxy reports whether an argument with the form of a resource can also select a proxy, which takes precedence.
func (o *scopeOptions) mayNameProxy(snap *snapshot.Snapshot) bool {
	first, _, _ := strings.Cut(o.selection.asked, "/")
	isNamespace := false
	for _, cluster := range snap.Clusters() {
		isNamespace = isNamespace || cluster.Has(snapshot.Key{Kind: "Namespace", Name: strings.ToLower(first)})
	}
	return o.selection.narrowed() && (isNamespace || o.objects[0].kinds[0] == "Service")
}

// namedObject returns the resource of the argument.
// It returns neither a resource nor an error if the argument is the NAMESPACE/NAME of a proxy or a ServiceEntry.
func (o *scopeOptions) namedObject(g *global, in *input.Mesh) (object *snapshot.Meta, err error) {
	var noProxy error
	if o.mayNameProxy(in.Snapshot) {
		noProxy = o.selection.resolve(in)
		hosts, _ := hostsNamedBy(g, in.Snapshot, o.selection.asked)
		if noProxy == nil || len(hosts) > 0 {
			return nil, nil
		}
	}
	for _, name := range o.objects {
		found, notFound := name.find(g, in.Snapshot)
		object, err = cmp.Or(object, found), cmp.Or(err, notFound)
	}
	isProxyQuestion := !o.allowsHostReport() || o.host != ""
	switch {
	case object == nil && noProxy == nil && result.LeftOut(in.Diagnostics):
		return nil, unreadError(fmt.Errorf("%w\nA part of the input that could not be read might define it", err))
	case object != nil && o.output == "html":
		return nil, noPageError(o.objects[0].typed)
	case object == nil, noProxy != nil && isProxyQuestion:
		return nil, cmp.Or(noProxy, err)
	case isProxyQuestion && (object.Kind != "ServiceEntry" || o.host != ""):
		return nil, usageError("%s is not a proxy. Its report requires -o text, json or yaml, "+
			"and cannot be combined with --by, --type, --host, --resources or --details", o.objects[0].typed)
	case object.Kind == "Service" && noProxy != nil:
		g.notef("note: %s selects no pods with a proxy. Showing which proxies receive it.", o.objects[0].typed)
	}
	return object, nil
}

func noPageError(argument string) error {
	return usageError("the report of %s has no HTML page. Use -o text, json or yaml. For the page of the whole mesh, omit %[1]s", argument)
}

// reportObject reports which proxies a resource configures.
func (o *scopeOptions) reportObject(g *global, in *input.Mesh, object *snapshot.Meta) error {
	if slices.Contains(hostKinds, object.Kind) {
		hosts := hostsOf(in.Snapshot, object)
		if len(hosts) == 0 {
			return usageError("istiod makes no service of %s", o.objects[0].typed)
		}
		return o.reportHosts(g, in, o.objects[0].typed, hosts, nil)
	}
	in.Snapshot = in.WithAssumedServers()
	// -n has located the resource, whose receivers can be in any namespace.
	question := o.hostQuestion(g, in, nil, audit.Selection{Labels: o.selection.Labels})
	question.object = object
	return question.answer(g, in)
}

func hostsOf(snap *snapshot.Snapshot, object *snapshot.Meta) (hosts []string) {
	cluster := snap.OfCluster(object.Cluster)
	if entry := snapshot.Find(cluster.ServiceEntries, object.Key()); entry != nil {
		return entry.Spec.GetHosts()
	}
	for i := range cluster.Services {
		svc := &cluster.Services[i]
		isOfPool := object.Kind == inferencepool.Kind && svc.Namespace == object.Namespace && inferencepool.PoolOf(svc.Labels) == object.Name
		if isOfPool || svc.Key() == object.Key() {
			hosts = append(hosts, svc.Namespace+"/"+svc.Name)
		}
	}
	return hosts
}
