package lint

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var subsetUndefined = &Rule{
	ID: "MA1004", Name: "subset-undefined", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"DestinationRule"},
	Run: func(p *Pass) {
		// Several subsets of one host are missing for one reason: the rule that has them.
		type lack struct {
			route result.Ref
			host  string
		}
		subsets, first := map[lack][]string{}, map[lack]*deadEnd{}
		groups := map[lack][]*result.Group{}
		var order []lack
		for _, d := range p.deadEnds() {
			if d.causes[0].Word != cause.UnknownSubset || !p.hiddenRule(d).IsZero() {
				continue
			}
			if !p.knowsSubsets(d) {
				p.NotJudged(d.route, "no DestinationRule in the input defines subset %s of %s", d.Subset, d.Host)
				continue
			}
			l := lack{d.route, d.Host}
			if first[l] == nil {
				first[l] = d
				order = append(order, l)
			}
			if !slices.Contains(subsets[l], d.Subset) {
				subsets[l] = append(subsets[l], d.Subset)
			}
			groups[l] = append(groups[l], d.groups...)
		}
		for _, l := range order {
			to, view := p.destinationOf(first[l]), p.Proxy(first[l].groups[0]).View
			reported := p.reportDeadEnd(result.Finding{
				Object: to.object, Field: to.field, Symptom: symptom(first[l].outcome), Fix: append(to.subsets(view, l.host, first[l].Subset), p.newRule(first[l], subsets[l])...),
				Message: fmt.Sprintf("no DestinationRule defines subset %s of %s", strings.Join(subsets[l], ", "), l.host),
				Cause:   definedSubsets(subsetsOf(view, l.host)), Assumed: p.isAssumedService(view, l.host),
			}, first[l], groups[l]...)
			reported.subjects = slices.Sorted(slices.Values(subsets[l]))
			reported.related = append(reported.related, namesakeRules(view, l.host)...)
		}
		for a := range p.aims() {
			defined := subsetsOf(a.view, a.GetHost())
			switch {
			case a.GetSubset() == "" || slices.Contains(defined, a.GetSubset()):
			case len(defined) == 0 && !p.holds(a.GetHost()):
				p.NotJudged(a.at.object, "no DestinationRule in the input defines subset %s of %s", a.GetSubset(), a.GetHost())
			default:
				reported := p.Report(result.Finding{
					Object: a.at.object, Field: a.at.field, Fix: a.at.subsets(a.view, a.GetHost(), a.GetSubset()),
					Message: fmt.Sprintf("no DestinationRule defines subset %s of %s", a.GetSubset(), a.GetHost()),
					Cause:   definedSubsets(defined),
				})
				reported.related = namesakeRules(a.view, a.GetHost())
				if len(defined) == 0 && len(a.view.ServicesByHost(a.GetHost())) == 0 { // the rule might be stored with the Service
					reported.missing = missingHost(a.GetHost())
				}
			}
		}
		p.mirrorsNowhere()
	},
}

// knowsSubsets reports whether the input would have the DestinationRule for a dead end. The repository of an assumed Service
// can have it too, unless the input already has one, or the Service is that of a gateway. Gateway charts have no DestinationRule.
func (p *Pass) knowsSubsets(d *deadEnd) bool {
	view := p.Proxy(d.groups[0]).View
	if !p.isAssumedService(view, d.Host) {
		return p.holds(d.Host)
	}
	_, isBackend := inventory.AssumedBackend(p.Mesh.Snapshot, d.Host)
	return !isBackend || d.causes[0].Object.Kind == "DestinationRule"
}

// namesakeRules returns the DestinationRules for a Service's name in any namespace.
func namesakeRules(view *mesh.View, host string) (rules []result.Ref) {
	name, _, _ := strings.Cut(host, ".")
	for _, rule := range view.DestinationRules {
		if strings.HasPrefix(rule.Spec.GetHost()+".", name+".") {
			rules = append(rules, rule.Ref())
		}
	}
	return rules
}

func definedSubsets(defined []string) string {
	if len(defined) == 0 {
		return "The host has no subsets."
	}
	return "The host has only these subsets: " + strings.Join(defined, ", ") + "."
}

// subsetsOf are the subsets that there are of a host.
func subsetsOf(view *mesh.View, host string) (out []string) {
	for _, rule := range view.DestinationRules {
		for _, subset := range rule.Spec.GetSubsets() {
			if cause.Covers(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace), host) && !slices.Contains(out, subset.GetName()) {
				out = append(out, subset.GetName())
			}
		}
	}
	return out
}

// mirrorsNowhere tells of copies of calls for a subset that there is not: nobody notices.
func (p *Pass) mirrorsNowhere() {
	for m := range p.mirrors() {
		defined := slices.ContainsFunc(m.view.DestinationRules, func(rule *destinationRule) bool {
			return cause.Covers(m.view.ResolveHost(rule.Spec.GetHost(), rule.Namespace), m.GetHost()) &&
				slices.ContainsFunc(rule.Spec.GetSubsets(), func(s *networking.Subset) bool { return s.GetName() == m.GetSubset() })
		})
		if m.GetSubset() == "" || defined || len(m.view.ServicesByHost(m.GetHost())) == 0 {
			continue
		}
		p.Report(result.Finding{
			Severity: result.SeverityWarning, Object: m.object, Field: m.field,
			Message: fmt.Sprintf("requests mirrored to subset %s of %s are dropped", m.GetSubset(), m.GetHost()),
			Cause:   "No DestinationRule defines this subset.",
		})
	}
}

// mirror is where copies of the calls of a route go.
type mirror struct {
	*networking.Destination
	view   *mesh.View
	object result.Ref
	field  string
}

// mirrors are those of the routes that proxies have.
func (p *Pass) mirrors() iter.Seq[mirror] {
	return func(yield func(mirror) bool) {
		for view, vs := range p.written() {
			for i, route := range vs.Spec.GetHttp() {
				to := map[string]*networking.Destination{".mirror": route.GetMirror()}
				for j, m := range route.GetMirrors() {
					to[fmt.Sprintf(".mirrors[%d].destination", j)] = m.GetDestination()
				}
				for part, to := range to {
					object, field := vs.Route("http", i, part)
					if to != nil && p.hasRoutes(vs) && !yield(mirror{to, view, object, field}) {
						return
					}
				}
			}
		}
	}
}
