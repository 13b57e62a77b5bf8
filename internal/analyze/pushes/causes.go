package pushes

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/diff"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// Kinds in istiod's log.
const (
	kindEndpoints = "Endpoints"
	kindService   = "ServiceEntry" // also for a Kubernetes Service
	kindDNSName   = "DNSName"      // a pod of a headless HTTP Service
	kindSecret    = "Secret"
	kindAddress   = "Address" // a workload or service in ambient mode
)

const resendsRoutes = "resends all listeners and routes"

// pricedKinds explains the kinds that have a price.
var pricedKinds = map[string]string{
	kindEndpoints:           "endpoints change",
	kindService:             resendsRoutes,
	"VirtualService":        resendsRoutes,
	"DestinationRule":       resendsRoutes,
	"Sidecar":               resendsRoutes,
	"Gateway":               "resends the gateways' listeners, routes and clusters",
	"EnvoyFilter":           "resends all configuration",
	"PeerAuthentication":    "resends listeners, clusters and endpoints",
	"AuthorizationPolicy":   "resends all listeners",
	"RequestAuthentication": "resends all listeners",
	"Telemetry":             "resends all listeners",
	"WasmPlugin":            "resends all listeners and extensions",
}

// pricedAs maps the other kinds that istiod logs to those that it derives from them.
var pricedAs = map[string]string{
	"HTTPRoute": "VirtualService", "GRPCRoute": "VirtualService", "TCPRoute": "VirtualService", "TLSRoute": "VirtualService",
	"KubernetesGateway": "Gateway", "TrafficExtension": "WasmPlugin",
}

// cause is a row of the report.
type cause struct {
	object      result.Ref
	label       string          // of a cause that is not a resource
	missing     map[string]bool // the names of the merged resources that the mesh lacks
	effects     []*effect
	changes     float64 // summed over the istiod pods
	lines       int
	isEstimated bool
}

func (c *cause) name() string {
	switch o := c.object; {
	case c.label != "":
		return c.label
	case len(c.missing) > 1:
		return o.Kind + " " + o.Namespace + "/* (" + textui.Number(len(c.missing)) + ")"
	default:
		kind, _, _ := strings.Cut(o.Kind, ".")
		return kind + " " + strings.TrimPrefix(o.Namespace+"/"+o.Name, "/")
	}
}

// mainEffect returns the effect with the most traffic.
func (c *cause) mainEffect(p *prices) *effect {
	return slices.MaxFunc(c.effects, func(a, b *effect) int {
		return cmp.Compare(a.weight*float64(p.of(a).Bytes), b.weight*float64(p.of(b).Bytes))
	})
}

// basis is the source of an effect's price.
type basis int

const (
	unpriced      basis = iota
	predicted           // the cost of a trigger
	withEndpoints       // a Secret, which sends nothing alone
	logged              // measured bytes
)

// effect is one kind of push that a cause leads to. A Service can change either its endpoints or its definition.
type effect struct {
	cause              *cause
	basis              basis
	trigger            int     // index in Workload.triggers
	loggedBytes        float64 // see Workload.forMesh
	headless, onlyHTTP bool
	why                string

	changes float64
	weight  float64 // how often the price applies
}

// resolver finds the resources that log lines name.
type resolver struct {
	*Workload
	views         []*mesh.View
	byKey         map[pushlog.Key]*effect
	causeIndex    map[causeKey]*cause
	effectIndex   map[effectKey]*effect
	typical       map[string]*result.Service // by namespace
	legacyBalance map[pushlog.Key]int
}

type causeKey struct {
	object result.Ref
	label  string
}

type effectKey struct {
	cause      *cause
	kind, host string
}

func newResolver(w *Workload) *resolver {
	r := &resolver{
		Workload: w, byKey: map[pushlog.Key]*effect{}, causeIndex: map[causeKey]*cause{}, effectIndex: map[effectKey]*effect{},
		typical: map[string]*result.Service{}, legacyBalance: legacyBalance(w.log),
	}
	for _, view := range w.current.Mesh().Views {
		if slices.Contains(w.revisions, view.Revision) {
			r.views = append(r.views, view)
		}
	}
	for i := range w.current.Audit.Services { // largest first, so the smallest of the most widely imported services remains
		s := &w.current.Audit.Services[i]
		if known := r.typical[s.Namespace]; !s.Headless && s.Addresses > 0 && (known == nil || s.Proxies >= known.Proxies) {
			r.typical[s.Namespace] = s
		}
	}
	return r
}

func (r *resolver) causeOf(key causeKey) *cause {
	if r.causeIndex[key] == nil {
		r.causeIndex[key] = &cause{object: key.object, label: key.label}
		r.causes = append(r.causes, r.causeIndex[key])
	}
	return r.causeIndex[key]
}

// add returns the effect with a key. If it is new, it is initialized from e.
func (r *resolver) add(key effectKey, e effect) (added *effect, isNew bool) {
	if known := r.effectIndex[key]; known != nil {
		return known, false
	}
	e.cause = key.cause
	r.effectIndex[key] = &e
	key.cause.effects = append(key.cause.effects, &e)
	return &e, true
}

// withoutResource returns the effect of a push of everything.
func (r *resolver) withoutResource(p *pushlog.Push) *effect {
	e := effect{basis: predicted, why: "sends all configuration to every proxy"}
	label := "Full push (" + cmp.Or(p.Reason, p.Named.Kind, "unknown") + ")"
	switch {
	case !p.Forced:
		e = effect{why: "names no resource"}
		label = "Other push (" + cmp.Or(p.Reason, "unknown") + ")"
	case p.Reason == "unknown":
		e.why += ", for example after a JWKS changes"
	case p.Reason == "global":
		e.why += " after the mesh configuration changes"
	}
	added, _ := r.add(effectKey{cause: r.causeOf(causeKey{label: label})}, e)
	return added
}

// addMeasured adds the traffic that has no prediction, and names the missing resources that were not merged with others.
func (r *resolver) addMeasured() {
	if bytes := r.log.Sent.Requested; bytes > 0 {
		c := r.causeOf(causeKey{label: "Connecting proxies"})
		c.changes = r.forMesh(int64(r.log.Connections))
		c.lines = r.log.Connections
		r.add(effectKey{cause: c}, effect{basis: logged, loggedBytes: r.forMesh(bytes), weight: 1,
			why: "a new or reconnected proxy requests all its configuration"})
	}
	if bytes := r.log.Sent.Ambient; bytes > 0 {
		e := r.effectOf(pushlog.Key{Kind: kindAddress})
		r.add(effectKey{cause: e.cause, kind: "logged"}, effect{basis: logged, loggedBytes: r.forMesh(bytes), weight: 1, why: e.why})
	}
	for _, c := range r.causes {
		if len(c.missing) == 1 {
			c.object.Name = slices.Collect(maps.Keys(c.missing))[0]
		}
	}
}

func (r *resolver) effectOf(key pushlog.Key) *effect {
	if r.byKey[key] == nil {
		r.byKey[key] = r.resolve(key)
	}
	return r.byKey[key]
}

func (r *resolver) resolve(key pushlog.Key) *effect {
	t := diff.Trigger{Kind: cmp.Or(pricedAs[key.Kind], key.Kind), Object: result.Ref{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}}
	e := effect{basis: predicted}
	row := causeKey{}
	switch {
	case key.Kind == kindAddress:
		e = effect{why: "pods and services change in ambient mode; the size is logged, but not attributed"}
		row.label = "Ambient workloads"
	case key.Kind == kindSecret:
		e = effect{basis: withEndpoints, why: "resends all endpoints when it shares a push with an endpoint change"}
		row.object = t.Object
	case key.Kind == kindEndpoints || key.Kind == kindService || key.Kind == kindDNSName:
		r.findService(key, &t)
		e.describeService(&t)
	case pricedKinds[t.Kind] != "":
		r.findConfig(key, &t)
		e.why = pricedKinds[t.Kind]
	default:
		e = effect{why: "pushes of this kind are not predicted"}
		row.object = t.Object
	}
	name := t.Object.Name
	if t.New {
		t.Object.Name = ""
		t.Service = r.typical[key.Namespace]
		e.why += "; not in the mesh, so priced like a new resource"
	}
	if e.basis == predicted {
		row.object = t.Object
	}
	id := effectKey{cause: r.causeOf(row), kind: t.Kind}
	if t.Service != nil {
		id.host = t.Service.Host
	}
	if t.New {
		if id.cause.missing == nil {
			id.cause.missing = map[string]bool{}
		}
		id.cause.missing[name] = true
	}
	added, isNew := r.add(id, e)
	if isNew && e.basis == predicted {
		added.trigger = len(r.triggers)
		r.triggers = append(r.triggers, t)
	}
	return added
}

func (e *effect) describeService(t *diff.Trigger) {
	e.headless = t.Service != nil && t.Service.Headless
	e.onlyHTTP = e.headless && t.Service.HTTP
	switch {
	case e.onlyHTTP:
		e.why = "headless: each pod change resends all endpoints"
	case e.headless:
		e.why = "headless: each pod change " + resendsRoutes
	default:
		e.why = pricedKinds[t.Kind]
	}
}

// findService completes the trigger of a host. Every key of a headless Service stands for a change of its pods.
func (r *resolver) findService(key pushlog.Key, t *diff.Trigger) {
	if key.Kind == kindDNSName {
		t.Kind = kindEndpoints
	}
	for _, view := range r.views {
		if svc := view.Service(key.Name, key.Namespace); svc != nil {
			isNotHTTP := func(p mesh.Port) bool { return !p.Protocol.IsHTTP() }
			t.Object = svc.Ref
			t.Service = &result.Service{
				Host: svc.Host, Ref: svc.Ref, Headless: svc.Kubernetes && svc.Headless(), HTTP: !slices.ContainsFunc(svc.Ports, isNotHTTP),
			}
			if t.Service.Headless {
				t.Kind = kindEndpoints
			}
			return
		}
	}
	t.New = true
	t.Object.Kind = "ServiceEntry"
	if name, _, isService := strings.Cut(key.Name, "."+key.Namespace+".svc."); isService {
		t.Object.Kind = "Service"
		t.Object.Name = name
	}
}

// findConfig completes the trigger of another resource. istiod logs the names of the resources that it generates
// from the Gateway API and from Ingresses, which start with the name of their source.
func (r *resolver) findConfig(key pushlog.Key, t *diff.Trigger) {
	snap := r.current.Mesh().Snapshot
	for _, table := range snap.Tables() {
		if meta := table.Find(snapshot.Key(key)); meta != nil {
			t.Object = meta.Ref()
			return
		}
	}
	for _, view := range r.views {
		for _, vs := range view.VirtualServices {
			if t.Kind == "VirtualService" && vs.Namespace == key.Namespace && vs.Name == key.Name {
				t.Object = vs.Ref()
				return
			}
		}
	}
	isGenerated := strings.Contains(key.Name, "istio-autogenerated-k8s-")
	var source *snapshot.Meta
	for i := range snap.Routing {
		m := &snap.Routing[i].Meta
		rest, hasPrefix := strings.CutPrefix(key.Name, m.Name)
		isSource := hasPrefix && (isGenerated && strings.IndexAny(rest, "~-") == 0 || key.Kind == "KubernetesGateway" && rest == "")
		sameRole := strings.HasPrefix(m.Kind, "Gateway") == (t.Kind == "Gateway")
		if isSource && sameRole && m.Namespace == key.Namespace && (source == nil || len(m.Name) > len(source.Name)) {
			source = m
		}
	}
	if source != nil {
		t.Object = source.Ref()
		return
	}
	t.New = key.Kind != "TrafficExtension" // istiod generates one for each WasmPlugin
}
