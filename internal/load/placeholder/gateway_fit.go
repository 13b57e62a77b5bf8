package placeholder

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// maxReadings bounds the placeholders of one gateway, because each is a proxy to predict and trace.
const maxReadings = 8

// fit finds the gateways with which the input's routes work.
//
// The base's routes, and the new ones, are presumed to admit the real gateway. An edit for a working route is not,
// so it gets a gap if it admits only some of the possible gateways. If it admits none, the trace shows the failure.
type fit struct {
	*gatewayPlan
	universe
	gateways []snapshot.Key // that select the missing pods
	known    identity       // from manifests

	// readings has one set if a single gateway can serve all routes. Otherwise, some route is broken, and each set is one explanation.
	readings []identities
	required []identities // by the routes that some gateway can serve
	hints    []identities // the likely gateways among the clients that policies list
	cache    map[string]restriction
}

// passage is one destination of a route.
type passage struct {
	route snapshot.Key
	to    destination
}

func (p *gatewayPlan) newFit(gateways []snapshot.Key, known identity) *fit {
	f := &fit{gatewayPlan: p, gateways: gateways, known: known, cache: map[string]restriction{}}
	f.homes = sets.New(known.exact(attribute{kind: namespaceName}))
	f.ownNames = sets.New[string]()
	for _, c := range known {
		f.ownNames.Insert(c.pattern)
	}
	for _, key := range gateways {
		f.ownNames.Insert(key.Namespace)
	}
	f.isApplication = func(namespace string) bool {
		return p.before().applications.Has(namespace) || p.after().applications.Has(namespace)
	}
	f.labelsOf = func(namespace string) map[string]string {
		for _, x := range []*index{p.base, p.head} {
			if ns := x.namespaces[namespace]; ns != nil {
				return union(ns.Labels)
			}
		}
		return nil
	}
	return f
}

func (f *fit) routesIn(e *evidence) (routes []*gatewayRoute) {
	for _, key := range f.gateways {
		routes = append(routes, e.routes[key]...)
	}
	return routes
}

func (f *fit) restrictions(e *evidence, route *gatewayRoute, to destination) []restriction {
	all, port := e.exportRestrictions(route, to), e.backendPort(to)
	if len(port.network) > 0 {
		all = append(all, f.cached(port.network, port.number, func() restriction { return f.admittedPeers(port.network, port.number) }))
	}
	if len(port.istio) > 0 {
		all = append(all, f.cached(port.istio, port.number, func() restriction { return f.authorized(port.istio, port.number, anyRequest) }))
	}
	return all
}

// cached keeps a policy for a whole namespace from being evaluated for each of its Services.
func (f *fit) cached(guards []*guard, port int32, compute func() restriction) restriction {
	key := fmt.Sprint(port)
	for _, g := range guards {
		key += fmt.Sprintf(" %p", g)
	}
	r, isKnown := f.cache[key]
	if !isKnown {
		r = compute()
		r.admitted = f.prune(r.admitted)
		f.cache[key] = r
	}
	return r
}

// prune records the hints of a policy, which are lost if another of its rules is open to all.
func (f *fit) prune(admitted identities) identities {
	if named := admitted.filter(identity.isNamedLikeGateway); len(named) > 0 {
		f.hints = append(f.hints, named)
	}
	return f.intersect(identities{f.known}, admitted)
}

func (f *fit) passing(restrictions []restriction) identities {
	set := identities{f.known}
	for _, r := range restrictions {
		set = f.intersect(set, r.admitted)
	}
	return set
}

// admittedIn returns the passages of a revision, and the gateways that can use each.
func (f *fit) admittedIn(e *evidence) (order []passage, admitted map[passage]identities) {
	admitted = map[passage]identities{}
	for _, route := range f.routesIn(e) {
		for _, to := range route.destinations {
			key := passage{inventory.KeyOf(route.ref), to}
			if _, isDone := admitted[key]; !isDone {
				admitted[key] = f.passing(f.restrictions(e, route, to))
				order = append(order, key)
			}
		}
	}
	return order, admitted
}

// solve sets the readings. The selectors are those that the change gives to the Gateways.
func (f *fit) solve(selectors []restriction) {
	f.readings = []identities{{f.known}}
	order, before := f.admittedIn(f.before())
	for _, key := range order {
		f.require(before[key])
	}
	if f.base != f.head {
		f.applyChange(before)
	}
	for _, r := range selectors {
		f.narrow(r, anyGateway())
	}
	for i := 1; i < len(f.readings); i++ { // a later reading must also serve the earlier routes that allow it
		for _, set := range f.required {
			f.readings[i] = f.prefer(f.readings[i], set)
		}
	}
}

// require adds a route's evidence, and reports whether all readings agree with it. A route that admits no gateway shows nothing.
func (f *fit) require(admitted identities) (agrees bool) {
	if len(admitted) == 0 {
		return true
	}
	f.required = append(f.required, admitted)
	agreeing := 0
	for i, reading := range f.readings {
		if both := f.intersect(reading, admitted); len(both) > 0 {
			f.readings[i] = both
			agreeing++
		}
	}
	agrees = agreeing == len(f.readings)
	if agreeing == 0 && len(f.readings) < maxReadings {
		f.readings = append(f.readings, admitted)
	}
	return agrees
}

// applyChange handles the edits first, so that a new route cannot vouch for an edit in the same change.
func (f *fit) applyChange(before map[passage]identities) {
	type addition struct {
		route    result.Ref
		admitted identities
	}
	var additions []addition
	kept := f.passagesAfter()
	for key := range before {
		// A repair can lose no request. Without one, the destination more likely works, with parts that the input lacks.
		isRepaired := f.before().alwaysFails(key.to) && (!kept.Has(key) || !f.after().alwaysFails(key.to))
		if isRepaired {
			before[key] = nil
		}
	}
	replaced, checked := f.replacedPassages(before, kept), sets.New[destination]()
	for _, route := range f.routesIn(f.after()) {
		for _, to := range route.destinations {
			restrictions := f.restrictions(f.after(), route, to)
			was, isOld := before[passage{inventory.KeyOf(route.ref), to}]
			if !isOld {
				was = replaced.of(route)
			}
			if len(was) == 0 {
				additions = append(additions, addition{route.ref, f.passing(restrictions)})
				continue
			}
			f.applyEdit(was, restrictions)
			if !checked.Has(to) {
				checked.Insert(to)
				f.applyRuleEdits(to)
			}
		}
	}
	for _, a := range additions {
		if !f.require(a.admitted) {
			f.reportConflict(a.route)
		}
	}
}

// replacements has the gateways that could use the passages which a change removes, by route and by host.
type replacements map[snapshot.Key]identities

func (f *fit) passagesAfter() sets.Set[passage] {
	kept := sets.New[passage]()
	for _, route := range f.routesIn(f.after()) {
		for _, to := range route.destinations {
			kept.Insert(passage{inventory.KeyOf(route.ref), to})
		}
	}
	return kept
}

func (f *fit) replacedPassages(before map[passage]identities, kept sets.Set[passage]) replacements {
	replaced := replacements{}
	for _, route := range f.routesIn(f.before()) {
		for _, to := range route.destinations {
			if key := (passage{inventory.KeyOf(route.ref), to}); !kept.Has(key) && len(before[key]) > 0 {
				for _, name := range namesOf(route) {
					replaced[name] = before[key]
				}
			}
		}
	}
	return replaced
}

func (r replacements) of(route *gatewayRoute) identities {
	for _, name := range namesOf(route) {
		if set := r[name]; set != nil {
			return set
		}
	}
	return nil
}

// namesOf includes the hosts, because a renamed route still gets the same requests.
func namesOf(route *gatewayRoute) []snapshot.Key {
	names := []snapshot.Key{inventory.KeyOf(route.ref)}
	for _, host := range route.hosts {
		names = append(names, snapshot.Key{Name: host})
	}
	return names
}

// applyEdit handles a passage that was open to some gateways.
func (f *fit) applyEdit(was identities, restrictions []restriction) {
	now := f.passing(restrictions)
	still := f.intersect(was, now)
	if len(still) == 0 && f.mayCorrectTypo(was, now) {
		f.require(now) // the gateway gets a reading for each spelling
		respelled := slices.IndexFunc(restrictions, func(r restriction) bool { return !f.includes(r.admitted, was) })
		f.report(f.editedSource(restrictions[max(0, respelled)]),
			effect.Problem("the change edits the spelling of a gateway's namespace, service account or label.").
				Explain("The gateway's pods are not in the input, so either spelling might be the right one."))
	}
	if len(still) == 0 || f.includes(still, was) {
		return
	}
	for _, r := range restrictions {
		f.narrow(r, was)
	}
	f.require(still) // if only other routes contradict the edit, the gateway gets a second reading, and the trace shows the doubt
}

// usualWords are the parts of the names that installations give to a gateway, its account and its namespace.
var usualWords = sets.New("istio", "system", "ingress", "egress", "gateway",
	"ingressgateway", "egressgateway", "service", "account", "edge")

// mayCorrectTypo reports whether an edit replaces a name with a similar one, without misspelling a familiar word.
func (f *fit) mayCorrectTypo(was, now identities) bool {
	isFamiliar := func(name string) bool { return usualWords.Has(name) || f.ownNames.Has(name) }
	misspells := func(old, name string) bool {
		before, after := sets.New(strings.Split(old, "-")...), sets.New(strings.Split(name, "-")...)
		losesWord := isFamiliar(old) || slices.ContainsFunc(before.Difference(after).UnsortedList(), isFamiliar)
		return losesWord && !slices.ContainsFunc(after.Difference(before).UnsortedList(), isFamiliar)
	}
	before, after := slices.Concat(was...), slices.Concat(now...)
	return slices.ContainsFunc(before, func(old condition) bool {
		return !slices.Contains(after, old) && slices.ContainsFunc(after, func(c condition) bool {
			isSimilar := c.attribute == old.attribute && snapshot.Nearly(c.pattern, old.pattern)
			return isSimilar && !misspells(old.pattern, c.pattern)
		})
	})
}

// applyRuleEdits handles the edited rules that cover only some requests, such as those to one path.
func (f *fit) applyRuleEdits(to destination) {
	before, after := f.before().backendPort(to), f.after().backendPort(to)
	checked := sets.New("")
	for _, g := range after.istio {
		if !f.editedPolicies().Has(inventory.KeyOf(g.ref)) {
			continue
		}
		for _, rule := range g.istio.GetRules() {
			if requests := requestsOf(rule); !checked.Has(requests) && namesSources(rule) {
				checked.Insert(requests)
				f.narrow(f.authorized(after.istio, after.number, requests), f.authorized(before.istio, before.number, requests).admitted)
			}
		}
	}
}

// narrow reports a restriction that admits some, but not all, of the possible gateways that passed before.
func (f *fit) narrow(r restriction, was identities) {
	for i, reading := range f.readings {
		served := f.intersect(reading, was)
		if still := f.intersect(served, r.admitted); len(still) > 0 && !f.includes(r.admitted, served) {
			f.readings[i] = still
			source := f.editedSource(r)
			f.report(source, effect.Problem("a route now works only with some gateways, and the pods of its gateway are not in the input.").
				Explain("The result depends on their namespace, service account or labels."))
		}
	}
}

func (f *fit) editedSource(r restriction) result.Ref {
	isEdited := func(ref result.Ref) bool { return f.editedPolicies().Has(inventory.KeyOf(ref)) }
	return r.sources[max(0, slices.IndexFunc(r.sources, isEdited))]
}

func (f *fit) reportConflict(object result.Ref) {
	f.report(object, effect.Problem("the routes disagree about a gateway whose pods are not in the input.").
		Explain("No gateway satisfies the exportTo settings and policies of all its routes, so at least one route fails."))
}

// checkCommitted reports the pods that a change adds for an assumed gateway, if a route shows that the cluster might have other pods.
func (f *fit) checkCommitted(workload result.Ref, pods identity) {
	excludes := func(set identities) bool { return len(f.intersect(set, identities{pods})) == 0 }
	_, before := f.admittedIn(f.before())
	_, after := f.admittedIn(f.after())
	for key, was := range before {
		if len(was) > 0 && excludes(was) && excludes(after[key]) {
			f.gaps.Block(gatewayMissing, workload,
				effect.Problem("the added gateway pods cannot use a route that already refers to their Gateway.").
					Explain("The route's exportTo settings or policies admit only other pods, which this manifest might replace.").
					Next("Check the namespace, service account and labels of the pods, or use --on with a cluster snapshot."))
		}
	}
}
