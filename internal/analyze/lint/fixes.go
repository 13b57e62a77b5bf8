package lint

import (
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// mostTried bounds the edits that are tried, each of which makes the mesh anew: so many
// proxies and VirtualServices are computed for them at the most.
const mostTried = 20_000

// leastTried is what a try counts at least.
const leastTried = 500

// fix keeps for each finding the first edit that removes it and brings no new error. It
// returns of how many not all could be tried, as the mesh is too large for so many.
func (p *Pass) fix(o *Options, list []*finding) (untried int) {
	size := len(p.Audit.Proxies)
	for _, view := range p.Mesh.Views {
		size += len(view.VirtualServices)
	}
	o.witnesses = p.witnessesOfDeadEnds()
	left := mostTried / max(size, leastTried)
	list = slices.DeleteFunc(inTurns(list), func(f *finding) bool { return f.dead == nil && len(f.edits) == 0 })
	for len(list) > 0 && left > 0 {
		first := p.tryFirstEdits(o, list, left)
		for k, f := range list[:len(first)] {
			for i := range f.edits {
				if left--; left < 0 {
					untried++
					break
				}
				if i == 0 && first[k].resolves() || i > 0 && p.try(&f.edits[i], f, o).resolves() {
					f.Fix = append(f.Fix, f.edits[i])
					break
				}
			}
		}
		list = list[len(first):]
	}
	return untried + len(list)
}

// tryFirstEdits concurrently tries the first edit of each finding that the remaining tries will reach, even if all earlier edits fail.
// A finding without edits has an empty trial.
func (p *Pass) tryFirstEdits(o *Options, list []*finding, left int) (trials []trial) {
	var controls []func() *control
	for i := 0; i < len(list) && left > 0; i++ {
		f := list[i]
		if f.dead != nil {
			f.edits = append(f.edits, p.editsFor(f.dead)...)
		}
		if controls, left = append(controls, nil), left-len(f.edits); len(f.edits) > 0 {
			controls[i] = p.startControl(&f.edits[0], f, o)
		}
	}
	for _, wait := range slices.Backward(controls) { // the spare cores start from the other end
		if wait != nil {
			wait()
		}
	}
	trials = make([]trial, len(controls))
	for i, control := range controls {
		if control != nil {
			trials[i] = p.tryOn(control(), &list[i].edits[0], list[i], o)
		}
	}
	for _, t := range slices.Backward(trials) {
		if t.after != nil {
			t.after()
		}
	}
	return trials
}

// inTurns sorts findings so that the first of each rule come before the second ones:
// thousands of one kind leave tries for the others.
func inTurns(list []*finding) []*finding {
	turn, count := make(map[*finding]int, len(list)), map[string]int{}
	for _, f := range list {
		turn[f] = count[f.Rule]
		count[f.Rule]++
	}
	out := slices.Clone(list)
	slices.SortStableFunc(out, func(a, b *finding) int { return turn[a] - turn[b] })
	return out
}

// reportDeadEnd is Report of a finding whose fixes are, after its own, those of a dead end's
// causes. They are looked for when they are tried.
func (p *Pass) reportDeadEnd(f result.Finding, d *deadEnd, touched ...*result.Group) *finding {
	reported := p.Report(f, touched...)
	reported.dead = d
	reported.related = append(reported.related, d.causes[0].Object)
	return reported
}

// editsFor are the edits that may take away the causes of a dead end, those of its route first.
func (p *Pass) editsFor(d *deadEnd) (out []result.Fix) {
	at := cause.Site{Proxy: p.Proxy(d.groups[0]), Cluster: d.ClusterName, Host: d.Host, Asked: d.call.Authority, Port: d.Port, HTTP: true}
	for i := range d.causes {
		out = append(out, p.Causes.Edits(&d.causes[i], at)...)
	}
	route := p.destinationOf(d).object
	slices.SortStableFunc(out, func(a, b result.Fix) int {
		if (a.Object == route) == (b.Object == route) {
			return 0
		} else if a.Object == route {
			return -1
		}
		return 1
	})
	return out
}

// list is a list of texts in YAML, with one of them replaced.
func list(texts []string, old, replacement string) string {
	quoted := make([]string, len(texts))
	for i, text := range texts {
		if text == old {
			text = replacement
		}
		quoted[i] = strconv.Quote(text)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// otherHosts lead a route whose host nobody has to services that may be meant: those of
// the same first name, and those of which it is a typing error.
func (p *Pass) otherHosts(d *deadEnd, to destination) (out []result.Fix) {
	if d.causes[0].Word != cause.UnknownHost {
		return nil
	}
	return to.hosts(p.Proxy(d.groups[0]).View, d.Host)
}

// hosts are those that may be meant by one that nobody has.
func (to destination) hosts(view *mesh.View, host string) (out []result.Fix) {
	if to.object.Kind != "VirtualService" || to.field == "" {
		return nil
	}
	if full := inFull(view, host); full != "" {
		return []result.Fix{{Object: to.object, Field: to.field, YAML: yamltext.Sprintf("host: %s", full)}}
	}
	nearest := view.Nearest(host)
	for _, svc := range view.Services {
		if svc.Host == nearest || isTypoOf(host, svc.Host) {
			out = append(out, result.Fix{Object: to.object, Field: to.field, YAML: yamltext.Sprintf("host: %s", svc.Host)})
		}
	}
	return out[:min(len(out), 3)]
}

func isTypoOf(host, defined string) bool {
	return snapshot.Nearly(defined, host) || letterMore(defined, host) || letterMore(host, defined)
}

// letterMore reports a host that has a letter more than another one: where nobody has that it is
// likely to be meant, however short the word is.
func letterMore(a, b string) bool {
	i := 0
	for i < len(b) && i < len(a) && a[i] == b[i] {
		i++
	}
	return i > 2 && len(a) == len(b)+1 && a[i+1:] == b[i:] && a[i] > '9'
}

// subsets lead a route to a subset that differs in case or in a letter.
func (to destination) subsets(view *mesh.View, host, subset string) (out []result.Fix) {
	for _, rule := range view.DestinationRules {
		if to.object.Kind != "VirtualService" || to.field == "" || !cause.Covers(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace), host) {
			continue
		}
		for _, defined := range rule.Spec.GetSubsets() {
			if name := defined.GetName(); strings.EqualFold(name, subset) || snapshot.Nearly(name, subset) {
				out = append(out, result.Fix{Object: to.object, Field: to.field, YAML: yamltext.Sprintf("subset: %s", name)})
			}
		}
	}
	return out
}

// newRule is a DestinationRule with the subsets that routes name, by the label whose value
// the subset's name is; none if another rule could have them.
func (p *Pass) newRule(d *deadEnd, subsets []string) []result.Fix {
	view := p.Proxy(d.groups[0]).View
	found := view.ServicesByHost(d.Host)
	if len(found) == 0 || d.causes[0].Object.Kind == "DestinationRule" {
		return nil
	}
	return []result.Fix{cause.NewRule(view, found[0], d.Port, subsets...)}
}
