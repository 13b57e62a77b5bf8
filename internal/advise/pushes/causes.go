package pushes

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/diff"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/translated"
)

// Kinds in istiod's log.
const (
	kindEndpoints = "Endpoints"
	kindService   = "ServiceEntry" // also for a Kubernetes Service
	kindDNSName   = "DNSName"      // a pod of a headless HTTP Service
	kindSecret    = "Secret"
	kindAddress   = "Address" // a workload or service in ambient mode
)

const (
	resendsRoutes  = "resends all listeners and routes"
	ambientChanges = "pods and services change in ambient mode"
)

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

// resentBeforePartialUpdates replaces entries of pricedKinds; see mesh.PushBehaviors.
var resentBeforePartialUpdates = map[string]string{
	"VirtualService":  "resends all listeners, routes and clusters",
	"DestinationRule": "resends all listeners, routes and endpoints",
	"Sidecar":         "resends all configuration",
}

// pricedAs returns the kind that istiod derives from a logged kind.
func pricedAs(kind string) string {
	if kind == "TrafficExtension" { // istiod generates one for each WasmPlugin
		return "WasmPlugin"
	}
	return cmp.Or(translated.Kind(kind), kind)
}

// cause is a row of the report.
type cause struct {
	object      result.Ref
	label       string          // of a cause that is not one resource
	why         string          // overrides that of the main effect
	isSearched  bool            // the resource is of a kind that a mesh has
	merged      map[string]bool // the names of resources that the mesh lacks; see also minorResources
	routes      []result.Ref    // that istiod merges into one VirtualService
	connections *Connections
	effects     []*effect
}

func (c *cause) name() string {
	switch o := c.object; {
	case c.label != "":
		return c.label
	case len(c.merged) > 1:
		return o.Kind + " " + o.Namespace + "/* (" + textui.Number(len(c.merged)) + ")"
	default:
		return refName(o)
	}
}

func refName(o result.Ref) string {
	kind, _, _ := strings.Cut(o.Kind, ".")
	return kind + " " + strings.TrimPrefix(o.Namespace+"/"+o.Name, "/")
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
	cause   *cause
	basis   basis
	trigger int // index in catalog.triggers
	why     string
	changes float64 // in the complete log

	headless, onlyHTTP, usesDNS, isAmbient bool
	// isUnlogged marks a push whose size istiod does not log.
	isUnlogged bool
}

// resolver finds the resources that log lines name.
type resolver struct {
	*catalog
	byKey         map[pushlog.Key]*effect
	causeIndex    map[causeKey]*cause
	effectIndex   map[effectKey]*effect
	typical       map[string]*result.Service // by namespace
	legacyBalance map[pushlog.Key]int
	minor         map[pushlog.Key]bool // empty if there is a mesh
}

type causeKey struct {
	object result.Ref
	label  string
}

type effectKey struct {
	cause      *cause
	kind, host string
}

func newResolver(c *catalog) *resolver {
	r := &resolver{
		catalog: c, byKey: map[pushlog.Key]*effect{}, causeIndex: map[causeKey]*cause{}, effectIndex: map[effectKey]*effect{},
		typical: map[string]*result.Service{}, legacyBalance: legacyBalance(c.log),
	}
	if c.current == nil {
		r.minor = minorResources(c.log)
		return r
	}
	for i := range c.current.Audit.Services { // largest first, so the smallest of the most widely imported services remains
		s := &c.current.Audit.Services[i]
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

// finish adds the logged traffic of ambient mode, and names the missing resources that were not merged with others.
func (r *resolver) finish() {
	if r.log.Sent.Ambient > 0 {
		row := r.effectOf(pushlog.Key{Kind: kindAddress}).cause
		r.ambient, _ = r.add(effectKey{cause: row, kind: "logged"}, effect{basis: logged, why: ambientChanges + "; the size is logged"})
	}
	for _, c := range r.causes {
		if len(c.merged) == 1 {
			c.object.Name = slices.Collect(maps.Keys(c.merged))[0]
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
	t := diff.Trigger{Kind: pricedAs(key.Kind), Object: result.Ref{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name}}
	e := effect{basis: predicted}
	row := causeKey{}
	var routes []result.Ref
	switch {
	case key.Kind == kindAddress:
		e = effect{basis: predicted, isAmbient: true, isUnlogged: true, why: ambientChanges + "; the size is estimated"}
		t.Object = result.Ref{}
		row.label = "Ambient workloads"
	case key.Kind == kindSecret:
		e = effect{basis: withEndpoints, why: "resends all endpoints when it shares a push with an endpoint change"}
		if !r.rules().UnrelatedKindsResendEndpoints {
			e.why = "sends only certificates in this Istio version"
		}
		row.object = t.Object
	case key.Kind == kindEndpoints || key.Kind == kindService || key.Kind == kindDNSName:
		e.usesDNS = r.findService(key, &t)
		r.describeService(&e, &t)
	case pricedKinds[t.Kind] != "":
		routes = r.findConfig(key, &t)
		row.label = mergedName(routes)
		e.why = pricedKinds[t.Kind]
		if !r.rules().PartialUpdates {
			e.why = cmp.Or(resentBeforePartialUpdates[t.Kind], e.why)
		}
		if len(routes) > 0 {
			e.why += "; istiod merges these routes and logs one name for them: " + strings.Join(refNames(routes), ", ")
		}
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
	isMinor := e.basis == predicted && r.minor[resourceOf(key)]
	if isMinor {
		t.Object.Name = ""
		e.why += "; many resources with a small share each"
	}
	if e.basis == predicted {
		row.object = t.Object
	}
	id := effectKey{cause: r.causeOf(row), kind: t.Kind}
	id.cause.isSearched = e.basis == predicted && !e.isAmbient
	id.cause.routes = routes
	if t.Service != nil {
		id.host = t.Service.Host
	}
	if t.New || isMinor {
		if id.cause.merged == nil {
			id.cause.merged = map[string]bool{}
		}
		id.cause.merged[name] = true
	}
	added, isNew := r.add(id, e)
	if isNew && e.basis == predicted {
		added.trigger = len(r.triggers)
		r.triggers = append(r.triggers, t)
	}
	return added
}

func (r *resolver) describeService(e *effect, t *diff.Trigger) {
	e.headless = t.Service != nil && t.Service.Headless
	e.onlyHTTP = e.headless && t.Service.HTTP
	e.isUnlogged = t.Kind == kindEndpoints && !e.headless
	switch {
	case r.current == nil && t.Kind == kindEndpoints:
		e.why = "endpoints change; cost unknown"
	case e.usesDNS:
		e.why = "DNS resolution: each change, even of an endpoint, " + resendsRoutes
	case e.onlyHTTP && r.rules().UnrelatedKindsResendEndpoints:
		e.why = "headless: each pod change resends all endpoints"
	case e.onlyHTTP:
		e.why = "headless: each pod change resends only the DNS name table"
	case e.headless:
		e.why = "headless: each pod change " + resendsRoutes
	default:
		e.why = pricedKinds[t.Kind]
	}
}

// findService completes the trigger of a host. Every key of a headless Service stands for a change of its pods.
// The endpoints of a DNS ServiceEntry are part of its clusters, so every key of one stands for a change of the service.
func (r *resolver) findService(key pushlog.Key, t *diff.Trigger) (usesDNS bool) {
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
			usesDNS = !svc.Kubernetes && (svc.Resolution == mesh.DNSLB || svc.Resolution == mesh.DNSRoundRobinLB)
			switch {
			case t.Service.Headless:
				t.Kind = kindEndpoints
			case usesDNS:
				t.Kind = kindService
			}
			return usesDNS
		}
	}
	t.New = r.current != nil
	t.Object.Kind = "ServiceEntry"
	if name, _, isService := strings.Cut(key.Name, "."+key.Namespace+".svc."); isService {
		t.Object.Kind = "Service"
		t.Object.Name = name
	}
	return false
}

// findConfig completes the trigger of another resource. istiod logs the names of the resources that it generates
// from the Gateway API and from Ingresses, which start with the name of their source. If istiod merged several routes,
// findConfig returns all of them.
func (r *resolver) findConfig(key pushlog.Key, t *diff.Trigger) (routes []result.Ref) {
	if r.current == nil {
		return nil
	}
	snap := r.current.Mesh().Snapshot
	for _, table := range snap.Tables() {
		if meta := table.Find(snapshot.Key(key)); meta != nil {
			t.Object = meta.Ref()
			return nil
		}
	}
	for _, view := range r.views {
		for _, vs := range view.VirtualServices {
			if t.Kind == "VirtualService" && vs.Namespace == key.Namespace && vs.Name == key.Name {
				t.Object = vs.Ref()
				return mergedRoutes(vs)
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
		return nil
	}
	t.New = key.Kind != "TrafficExtension" // istiod generates one for each WasmPlugin
	return nil
}
