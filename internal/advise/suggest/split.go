package suggest

import (
	"maps"
	"regexp"
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// application is a set of workloads, such as the versions of a service, that one workloadSelector selects.
type application struct {
	selector map[string]string
	clients  []*client
}

// applicationLabels identify an application. The first set of which a pod has any label applies.
// Version labels are absent, because the next release would not match the selector.
var applicationLabels = [][]string{
	{dependency.KnativeServiceLabel},
	{"app", "component"},
	{"app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/component"},
	{"k8s-app", "name", "service", "run"},
}

// applicationSelector returns the application labels that all pods of a client have.
func applicationSelector(c *client) map[string]string {
	for _, keys := range applicationLabels {
		selector := commonLabels(c)
		if maps.DeleteFunc(selector, func(key, _ string) bool { return !slices.Contains(keys, key) }); len(selector) > 0 {
			return selector
		}
	}
	return nil
}

var versionSuffix = regexp.MustCompile(`-(v\d+|blue|green)$`)

// isVersioned reports a selector such as app=web-v1. The next release gets the namespace's Sidecar, which must then have its hosts.
func isVersioned(selector map[string]string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(selector)), versionSuffix.MatchString)
}

// applications groups a target's clients by selector. It omits a group whose selector also matches another workload,
// because Istio does not define which of two Sidecars applies to a pod.
func (dr *drafter) applications(t *target) (out []*application) {
	bySelector := map[string]*application{}
	for _, c := range t.clients {
		if selector := c.selector; selector != nil && !dr.inseparable[c] && !isVersioned(selector) {
			key := labels.Set(selector).String()
			if bySelector[key] == nil {
				bySelector[key] = &application{selector: selector}
			}
			bySelector[key].clients = append(bySelector[key].clients, c)
		}
	}
	for _, key := range sortedKeys(bySelector) {
		if a := bySelector[key]; dr.selectsOnly(a.selector, a.clients) {
			out = append(out, a)
		}
	}
	return out
}

// selectsOnly reports whether a selector matches no workload other than the given ones, which share a namespace.
func (dr *drafter) selectsOnly(selector map[string]string, clients []*client) bool {
	if dr.labeled == nil {
		dr.labeled = map[[3]string][]*client{}
		for _, c := range dr.allClients() {
			for _, proxy := range slices.Concat(c.samples, c.proxies) {
				for name, value := range proxy.Labels.Map() {
					key := [3]string{c.namespace, name, value}
					if list := dr.labeled[key]; len(list) == 0 || list[len(list)-1] != c {
						dr.labeled[key] = append(list, c)
					}
				}
			}
		}
	}
	name := sortedKeys(selector)[0]
	matches := func(proxy *mesh.Proxy) bool { return proxy.Labels.Include(selector) }
	return !slices.ContainsFunc(dr.labeled[[3]string{clients[0].namespace, name, selector[name]}], func(c *client) bool {
		return !slices.Contains(clients, c) && (slices.ContainsFunc(c.samples, matches) || slices.ContainsFunc(c.proxies, matches))
	})
}

// destinationsKnown reports whether --exact can replace "./*" for some clients.
func (dr *drafter) destinationsKnown(clients []*client) bool {
	if dr.traffic == nil {
		return !dr.DeclaredOnly // the proposals only estimate the largest possible saving
	}
	return !slices.ContainsFunc(clients, func(c *client) bool { return !c.reported })
}

// countForeign counts the hosts that a scope imports from other namespaces.
func countForeign(s *scope.Scope, hosts needs) (foreign int) {
	for host := range hosts {
		if svc := s.Service(host); svc != nil && svc.Namespace != s.Namespace {
			foreign++
		}
	}
	return foreign
}

// minimumExclusive is the number of hosts that only one application needs, and that justify a Sidecar for that application.
const minimumExclusive = 8

// split returns the workload Sidecars of a namespace. An application gets one to keep its imports, to list its hosts,
// or because it alone needs most of the namespace's imports.
func (dr *drafter) split(t *target) []*draft {
	if t.hasSelector() {
		return nil
	}
	s := t.scopes[0]
	all := countForeign(s, dr.needsOfTarget(t))
	narrowsAll := t.applied == nil || t.lists(t.applied, entry{"*", "*"})
	applications := dr.applications(t)
	out := dr.exemptions(t, applications)
	for _, a := range applications {
		if importsKept(a.clients) != "" {
			continue
		}
		required := dr.needsOf(t, a.clients)
		foreign := countForeign(s, required)
		listed := t.importsOwnNamespace() && dr.getsHostList(t, a.clients)
		heavy := !listed && narrowsAll && 2*foreign > all && foreign >= minimumExclusive && len(a.clients) < len(t.clients)
		if heavy {
			shared := countForeign(s, dr.needsOf(t, without(t.clients, a.clients), &t.absent))
			heavy = all-shared >= minimumExclusive && 2*shared < all
		}
		if listed || heavy {
			out = append(out, dr.workloadDraft(t, a, "", required, listed))
		}
	}
	return out
}

func without(clients, removed []*client) []*client {
	return slices.DeleteFunc(slices.Clone(clients), func(c *client) bool { return slices.Contains(removed, c) })
}

// workloadDraft returns a Sidecar for an application. The suffix extends its name.
func (dr *drafter) workloadDraft(t *target, a *application, suffix string, required needs, listsOwn bool) *draft {
	d := dr.newDraft(t, a.clients, required)
	d.listsOwn = d.listsOwn || listsOwn
	d.sidecar.Meta = dr.newMeta(t.namespace, sidecarName(a.selector, a.clients)+suffix)
	dr.drafted[d.sidecar.Key()] = true
	d.sidecar.Spec.WorkloadSelector = &networking.WorkloadSelector{Labels: a.selector}
	dr.writeHosts(d)
	return d
}

// declareOwnServices adds the services that a workload can need although the traffic data does not show them.
func (t *target) declareOwnServices() {
	for _, c := range t.clients {
		for _, proxy := range c.samples {
			// Replicas connect to each other, and the Service's DestinationRule also configures the inbound cluster.
			for _, own := range proxy.Targets {
				c.declared.add(own.Service.Host, "the workload's own service")
			}
		}
	}
}
