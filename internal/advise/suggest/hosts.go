package suggest

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/validation"
)

// entry is an egress host, with "." resolved to the Sidecar's namespace.
type entry struct{ namespace, host string }

func (e entry) covers(other entry) bool {
	return (e.namespace == "*" || e.namespace == other.namespace) && hostname.Within(other.host, e.host)
}

// hostList builds the hosts of one egress listener.
type hostList struct {
	namespace string
	lines     needs               // evidence by entry, as written
	patterns  map[string][]string // hosts of the entries, by namespace
	// limits are the entries being replaced. New entries stay within them, so that
	// narrowing never imports anything new.
	limits  []entry
	secrets delivery.Secrets
	routed  map[string]bool // see routedHosts
}

// hasVariable reports a text with a placeholder, which matches nothing in the cluster, or with a value that must not be in Git.
func (l *hostList) hasVariable(text string) bool {
	return snapshot.HasVariable(text) || l.secrets.VariableIn(text) != ""
}

func (l *hostList) parse(text string) entry {
	namespace, host, _ := strings.Cut(text, "/")
	if namespace == "." {
		namespace = l.namespace
	}
	return entry{namespace, host}
}

func (l *hostList) keep(text, evidence string) {
	e := l.parse(text)
	if l.hasVariable(evidence) {
		evidence = "needed for a name that contains a variable"
	}
	l.lines.add(text, evidence)
	l.patterns[e.namespace] = append(l.patterns[e.namespace], e.host)
}

func (l *hostList) contains(e entry) bool {
	return slices.ContainsFunc(l.patterns[e.namespace], func(pattern string) bool { return hostname.Within(e.host, pattern) })
}

func (l *hostList) add(e entry, evidence string) {
	if l.contains(e) || !slices.ContainsFunc(l.limits, func(limit entry) bool { return limit.covers(e) }) {
		return
	}
	switch {
	case l.hasVariable(e.host) && e.namespace == "*" && l.routed[e.host]: // --update then skips this Sidecar, and explains why
		l.keep("*/"+e.host, evidence)
	case l.hasVariable(e.host) && e.namespace == "*": // the input does not define it, and */* would import the whole mesh
	case l.hasVariable(e.host):
		l.add(entry{e.namespace, "*"}, "a needed host contains a variable, so its entire namespace is imported")
	case e.host != "*" && !validEntry(e.namespace+"/"+e.host):
		l.add(entry{e.namespace, "*"}, e.host+" is not a valid Sidecar egress host, so its entire namespace is imported: "+evidence)
	case e.namespace == l.namespace:
		l.keep("./"+e.host, evidence)
	default:
		l.keep(e.namespace+"/"+e.host, evidence)
	}
}

// addNamespace adds as much of a namespace as the limits allow.
func (l *hostList) addNamespace(namespace, evidence string) {
	for _, limit := range l.limits {
		if hostname.IsWildcard(limit.host) {
			l.add(entry{namespace, limit.host}, evidence)
		}
	}
}

// addHosts adds the services that the listener has for the hosts, then the routes of all
// imported services. A service imported without its routes would silently be routed differently.
func (l *hostList) addHosts(x *dependency.Hosts, from *importedServices, hosts needs, withRoutesOfOthers bool) {
	routed := maps.Clone(hosts)
	for _, svc := range from.relevantTo(l, hosts) {
		if !hosts.has(svc.Host) {
			if withRoutesOfOthers && (l.contains(entry{svc.Namespace, svc.Host}) || l.contains(entry{"*", svc.Host})) {
				routed.add(svc.Host, "imported")
			}
			continue
		}
		if dependency.IsGenerated(svc.Service) {
			l.addNamespace(svc.Namespace, "the next release replaces "+svc.Host+" with a Service of another name")
		}
		l.add(entry{svc.Namespace, svc.Host}, hosts[svc.Host])
		for _, alias := range svc.Aliases {
			l.addAlias(alias.Host, entry{svc.Namespace, svc.Host})
		}
	}
	for _, host := range sortedKeys(routed) {
		for _, vs := range x.RoutesMatching(host) {
			if from.routes.has(vs) {
				l.addRoutes(vs, host)
			}
		}
	}
}

// addAlias adds an ExternalName Service. istiod matches it against the entries for the namespace of its target (SC-13).
func (l *hostList) addAlias(alias string, target entry) {
	l.add(entry{target.namespace, alias},
		"ExternalName alias of "+target.host+"; Istio requires the alias to be listed under the target Service's namespace")
}

// addRoutes imports a VirtualService, which requires an entry for its own namespace (SC-11).
func (l *hostList) addRoutes(vs *mesh.VirtualService, host string) {
	for _, own := range vs.Spec.GetHosts() {
		if slices.ContainsFunc(l.patterns[vs.Namespace], func(pattern string) bool { return hostname.Overlap(own, pattern) }) {
			return
		}
	}
	for _, own := range vs.Spec.GetHosts() {
		if hostname.Within(strings.ToLower(own), strings.ToLower(host)) {
			host = own
		}
	}
	l.add(entry{vs.Namespace, host}, "routes of "+refText(vs.Ref()))
}

// addUndefined adds the needed hosts that the input has no service for, in case the cluster does.
func (l *hostList) addUndefined(x *dependency.Hosts, hosts needs) {
	for _, host := range sortedKeys(hosts) {
		for _, alias := range x.View.ServicesByHost(host) {
			if target := x.UndefinedTarget(alias); target != "" {
				l.addAlias(host, entry{x.NamespaceOf(target), target})
			}
		}
		namespace := x.NamespaceOf(host)
		if x.View.ServicesByHost(host) != nil || host == "*" || !validEntry("*/"+host) ||
			namespace == "" && (x.View.Whole || x.RoutesFor[host] != nil && x.RoutesTo[host] == nil) {
			continue
		}
		reason := hosts[host]
		if host != dependency.APIServer(x.View) {
			reason += "; not defined in the input"
		}
		for _, limit := range l.limits {
			l.add(entry{cmp.Or(namespace, limit.namespace), host}, reason)
		}
	}
}

// validEntries caches validEntry, because every workload's Sidecar lists mostly the same hosts.
// At 10,000 services, the garbage of validating them again was an eighth of the heap at its peak.
var validEntries sync.Map

func validEntry(text string) bool {
	if valid, known := validEntries.Load(text); known {
		isValid, _ := valid.(bool)
		return isValid
	}
	s := &networkingv1.Sidecar{}
	s.Spec.Egress = []*networking.IstioEgressListener{{Hosts: []string{text}}}
	valid := len(validation.Object(s)) == 0
	validEntries.Store(text, valid)
	return valid
}

// writeHosts computes the draft's egress listeners and reports whether they differ from the current ones.
func (dr *drafter) writeHosts(d *draft) (changed bool) {
	t := d.target
	listeners := []*networking.IstioEgressListener{{Hosts: []string{"*/*"}}}
	if t.applied != nil && len(t.applied.Spec.GetEgress()) > 0 {
		listeners = proto.CloneOf(t.applied.Spec).GetEgress()
	}
	if len(d.missing) > 0 && listeners[len(listeners)-1].GetPort() != nil {
		listeners = append(listeners, &networking.IstioEgressListener{})
	}
	d.hosts, d.sidecar.Spec.Egress = nil, listeners
	d.earlier = dr.earlierNeeds(d)
	for i, listener := range listeners {
		l := dr.narrow(d, i, listener)
		// The traffic data has no ports, so a missing host is added for all of them.
		if len(d.missing) > 0 {
			l.limits = []entry{{"*", "*"}}
			for _, proxy := range samplesOf(d.clients) {
				from := dr.importedBy(dr.imports.Unscoped(proxy), 0)
				l.addHosts(dr.index(proxy.View), from, missingOn(listener, from.EgressListener, d.missing), false)
				if listener.GetPort() == nil {
					l.addUndefined(dr.index(proxy.View), d.missing)
				}
			}
		}
		if len(l.lines) == 0 {
			l.keep(delivery.ImportNothing, "the workloads need no outbound hosts")
		}
		hosts := sortedKeys(l.lines)
		changed = changed || !slices.Equal(hosts, slices.Compact(slices.Sorted(slices.Values(listener.GetHosts()))))
		if own := slices.Index(hosts, "./*"); own > 0 {
			hosts = slices.Insert(slices.Delete(hosts, own, own+1), 0, "./*")
		}
		listener.Hosts = hosts
		for _, host := range hosts {
			d.hosts = append(d.hosts, Host{Listener: i, Host: host, Evidence: l.lines[host]})
		}
	}
	return changed
}

// missingOn selects the missing hosts that belong on a listener. A listener with a port
// takes precedence over the catch-all listener on that port.
func missingOn(listener *networking.IstioEgressListener, from *scope.EgressListener, missing needs) needs {
	if listener.GetPort() == nil {
		return missing
	}
	out := needs{}
	for _, svc := range from.Services {
		if missing.has(svc.Host) && !dialedDirectly(listener) && svc.Port(int(listener.GetPort().GetNumber())) != nil {
			out.add(svc.Host, missing[svc.Host])
		}
	}
	return out
}

// dialedDirectly reports a listener that applications connect to explicitly. It would
// disappear with its last service, so its hosts are never changed.
func dialedDirectly(l *networking.IstioEgressListener) bool {
	return l.GetPort() != nil && (l.GetBind() != "" || l.GetCaptureMode() == networking.CaptureMode_NONE ||
		mesh.ParseProtocol(l.GetPort().GetProtocol()) == mesh.HTTPProxy)
}

// narrow replaces the broad wildcards of one listener with the hosts that the draft needs.
func (dr *drafter) narrow(d *draft, index int, listener *networking.IstioEgressListener) *hostList {
	t := d.target
	l := dr.newHostList(t)
	if slices.Equal(listener.GetHosts(), []string{delivery.ImportNothing}) {
		return l
	}
	for _, text := range listener.GetHosts() {
		e := l.parse(text)
		isReplaced := d.replaceable(e) && !dr.Destination.keeps(t.applied, e) || dr.servesNeighbors(d, text, e)
		if isReplaced && !d.addOnly && !dialedDirectly(listener) {
			l.limits = append(l.limits, e)
		} else if text == "./*" {
			l.keep(text, "own namespace")
		} else if t.applied == nil {
			l.keep(text, cmp.Or(importsKept(d.clients), "imported today"))
		} else {
			l.keep(text, cmp.Or(d.needs[e.host], d.earlier[e.host], "kept from "+refText(t.applied.Ref())))
		}
	}
	if len(l.limits) > 0 {
		dr.addNeeded(l, d, index)
	}
	return l
}

func (dr *drafter) newHostList(t *target) *hostList {
	return &hostList{namespace: t.namespace, lines: needs{}, patterns: map[string][]string{}, secrets: dr.Secrets, routed: dr.report.routed}
}

// addNeeded adds the hosts of a draft that one listener imports now.
func (dr *drafter) addNeeded(l *hostList, d *draft, index int) {
	t := d.target
	if !d.listsOwn {
		l.addNamespace(t.namespace, "own namespace")
	}
	hosts := maps.Clone(d.needs)
	hosts.merge(d.support)
	hosts.merge(d.earlier)
	for _, s := range t.scopes {
		from := dr.importedBy(s, index)
		if !dr.Exact {
			for _, namespace := range dr.mostlyNeeded(s, from, d.needs) {
				if namespace != t.namespace {
					l.addNamespace(namespace, "the entire namespace is imported, because the workloads may need at least half of its services")
				}
			}
		}
		dr.addUnknownNamespaces(l, s.View, hosts)
		l.addHosts(dr.index(s.View), from, hosts, true)
		l.addUndefined(dr.index(s.View), d.needs)
	}
}

// addUnknownNamespaces imports the namespace of a needed Service that an operator or another repository creates. The input
// shows neither the hosts that route to that Service, such as a Canary's, nor its headless peers, such as Kafka's brokers.
func (dr *drafter) addUnknownNamespaces(l *hostList, view *mesh.View, hosts needs) {
	for _, host := range sortedKeys(hosts) {
		namespace := dr.index(view).NamespaceOf(host)
		isUndefined := namespace != "" && view.ServicesByHost(host) == nil && host != dependency.APIServer(view)
		if isUndefined && validEntry(namespace+"/*") && dr.inventory().Host(host).Presence == inventory.Unknown {
			l.addNamespace(namespace, "for "+host+" ("+hosts[host]+"), whose routes and headless Services are not in the input")
		}
	}
}

// replaceable reports a wildcard for the whole mesh, for another namespace or, with listsOwn, for its own. Everything else
// is a deliberate choice, as are the namespaces that the root Sidecar lists for all workloads.
func (d *draft) replaceable(e entry) bool {
	t := d.target
	view := t.scopes[0].View
	switch {
	case !hostname.Within("*.svc."+view.Domain, e.host), strings.HasPrefix(e.namespace, "~"):
		return false
	case e.namespace == "*", e.namespace == t.namespace && d.listsOwn:
		return true
	case e.namespace == t.namespace, e.namespace == view.Namespace, e.namespace == view.RootNamespace:
		return false
	case !slices.ContainsFunc(view.Services, func(svc *mesh.Service) bool { return svc.Namespace == e.namespace }):
		return false // nothing to save, and its services may be deployed from elsewhere
	}
	return !slices.ContainsFunc(view.Sidecars, func(s *sidecar) bool {
		return s.Namespace == view.RootNamespace && s.Spec.GetWorkloadSelector() == nil &&
			slices.ContainsFunc(s.Spec.GetEgress(), func(l *networking.IstioEgressListener) bool {
				return slices.Contains(l.GetHosts(), e.namespace+"/"+e.host)
			})
	})
}

// mostlyNeeded lists the namespaces of which at least half of the visible services, and more than one, are needed.
func (dr *drafter) mostlyNeeded(s *scope.Scope, from *importedServices, hosts needs) []string {
	needed := map[string]int{}
	for _, i := range from.positionsOf(hosts) {
		needed[from.Services[i].Namespace]++
	}
	return slices.DeleteFunc(sortedKeys(needed), func(namespace string) bool {
		visible := 0
		for _, svc := range dr.index(s.View).ByNamespace[namespace] {
			if dr.base.revisions[s.View.Revision].scoper.Visible(svc, s.Namespace) {
				visible++
			}
			if visible > 2*needed[namespace] {
				break
			}
		}
		return needed[namespace] < 2 || 2*needed[namespace] < visible
	})
}
