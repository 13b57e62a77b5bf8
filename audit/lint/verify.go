package lint

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/edit"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/background"
)

// A mesh is large if its scopes have more clusters than this in total. A fix is then tried on an excerpt of the mesh.
const maxClustersPerTry = 5000

// trial is an edit that is being tried for a finding.
type trial struct {
	before *Pass
	after  func() outcome // waits for the analysis of the edited mesh
}

// outcome is what remains after an edit. It does not refer to the edited mesh, which can be large.
type outcome struct {
	removed bool // the finding is gone
	errors  []ruleErrors
}

// ruleErrors counts all findings of a rule at each place that has an error.
type ruleErrors struct {
	rule   *Rule
	counts map[findingPlace]int
}

// try starts to analyze the mesh with an edit, on a spare core if there is one.
func (p *Pass) try(e *result.Fix, f *finding, o *Options) trial {
	if e.Text == "" {
		e.Text = "to " + e.Field
	}
	if e.Field == "" { // a new resource
		e.Object.Cluster = f.Object.Cluster
	}
	before, snap := p, p.input()
	predict := func(snap *snapshot.Snapshot) (*audit.Computation, error) { return compute(snap, o) }
	if part := p.excerptFor(e, f); part != nil {
		// The excerpt has findings of its own, so the edit is compared with the same excerpt.
		if control := p.control(part, o); control != nil && control.countAt(Find(f.Rule))[placeOfFinding(f)] > 0 {
			before, snap, predict = control, control.input(), part.compute
		}
	}
	if before == p && (p.focus != nil || p.settled != nil) { // it has skipped findings that the edited mesh also has
		if p.controls[""] == nil {
			p.controls[""] = newPass(p.computed, o)
		}
		before = p.controls[""]
	}
	count := before.countAt(Find(f.Rule))[placeOfFinding(f)]
	return trial{before, background.Start(func() outcome {
		edited, err := edit.Apply(snap, e)
		if err != nil {
			return outcome{}
		}
		computed, err := predict(edited)
		if err != nil {
			return outcome{}
		}
		return outcomeOf(newPass(computed, o), f, count, o.Rules)
	})}
}

// resolves reports whether the edit removes the finding without causing a new error.
func (t trial) resolves() bool {
	after := t.after()
	return after.removed && !slices.ContainsFunc(after.errors, func(e ruleErrors) bool {
		was := t.before.countAt(e.rule)
		for place, count := range e.counts {
			if count > was[place] {
				return true
			}
		}
		return false
	})
}

type findingPlace struct{ rule, kind, namespace, name, field string }

func placeOfFinding(f *finding) findingPlace {
	return findingPlace{f.Rule, f.Object.Kind, f.Object.Namespace, result.InCluster(f.Object.Name, f.Object.Cluster), f.Field}
}

// findingsOf returns the findings of a rule, and runs the rule first if necessary.
func (p *Pass) findingsOf(rule *Rule) []*finding {
	if !slices.Contains(p.judged, rule) {
		p.run([]*Rule{rule})
	}
	return slices.DeleteFunc(slices.Clone(p.findings), func(f *finding) bool { return f.Rule != rule.ID })
}

func (p *Pass) countAt(rule *Rule) map[findingPlace]int {
	counts := map[findingPlace]int{}
	for _, f := range p.findingsOf(rule) {
		counts[placeOfFinding(f)]++
	}
	return counts
}

// outcomeOf analyzes an edited mesh for a finding whose rule had count findings at its place. That rule runs first, because most
// useless edits leave the finding.
func outcomeOf(after *Pass, gone *finding, count int, rules []*Rule) outcome {
	own, at := Find(gone.Rule), placeOfFinding(gone)
	if after.countAt(own)[at] >= count || slices.ContainsFunc(after.findings, func(f *finding) bool {
		return placeOfFinding(f) == at && sameDescription(&f.Finding, &gone.Finding)
	}) {
		return outcome{}
	}
	out := outcome{removed: true}
	for _, rule := range append([]*Rule{own}, rules...) {
		if rule != own && (rule == alwaysFails || rule.Severity != result.SeverityError && !strings.HasPrefix(rule.ID, "MA1")) {
			continue // it reports no errors
		}
		all, counts := after.countAt(rule), map[findingPlace]int{}
		for _, f := range after.findingsOf(rule) {
			if f.Severity == result.SeverityError {
				counts[placeOfFinding(f)] = all[placeOfFinding(f)]
			}
		}
		if len(counts) > 0 {
			out.errors = append(out.errors, ruleErrors{rule, counts})
		}
	}
	return out
}

// excerpt is the part of a large mesh that an edit concerns.
type excerpt struct {
	edited     string          // the namespace of the edited object
	namespaces map[string]bool // whose Services, pods and routes are kept
	pods       map[string]bool // whose proxies are predicted
}

// excerptFor returns the namespaces that a finding and its fix name, with one affected proxy, one sidecar next to the edited object
// and one gateway that routes there. It returns nil if the mesh is small.
func (p *Pass) excerptFor(e *result.Fix, f *finding) *excerpt {
	clusters := 0
	for s := range p.scopes() {
		clusters += len(s.Resources.CDS)
	}
	if clusters <= maxClustersPerTry {
		return nil
	}
	part := &excerpt{edited: cmp.Or(e.Object.Namespace, e.Object.Name), namespaces: map[string]bool{}, pods: map[string]bool{}}
	texts, affected := []string{f.Message, f.Cause, e.YAML}, func(g *result.Group) bool { return f.touched[g] }
	if d := f.dead; d != nil { // only its first group was traced
		texts, affected = append(texts, d.Host, d.route.Namespace), func(g *result.Group) bool { return g == d.groups[0] }
	}
	for _, view := range p.Mesh.Views {
		for _, vs := range view.VirtualServices {
			if vs.Ref() == f.Object || f.dead != nil && vs.Ref() == f.dead.route {
				texts = slices.Concat(texts, vs.Spec.GetHosts(), vs.Spec.GetGateways())
			}
		}
	}
	names := strings.FieldsFunc(strings.Join(texts, " "), func(r rune) bool {
		return r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	for _, view := range p.Mesh.Views {
		for _, name := range append(names, f.Object.Namespace, part.edited, view.Namespace, view.RootNamespace) {
			if view.Namespaces[name] != nil {
				part.namespaces[name] = true
			}
		}
	}
	for _, wanted := range []func(*result.Group) bool{
		affected,
		func(g *result.Group) bool { return g.Kind == result.Sidecar && g.Namespace == part.edited },
		func(g *result.Group) bool { return g.Kind == result.Router && p.routesInto(g, part.edited) },
	} {
		for g, proxy := range p.ofKind(result.Sidecar, result.Router, result.Waypoint) {
			if wanted(g) {
				part.namespaces[g.Namespace], part.pods[g.Namespace+"/"+proxy.QualifiedName()] = true, true
				break
			}
		}
	}
	return part
}

// routesInto reports whether a gateway has a route to a Service of a namespace.
func (p *Pass) routesInto(g *result.Group, namespace string) bool {
	for cluster := range p.leads(p.Audit.ScopeByID(g.Scope)) {
		if strings.Contains(cluster, "."+namespace+".svc.") {
			return true
		}
	}
	return false
}

func (x *excerpt) compute(snap *snapshot.Snapshot) (*audit.Computation, error) {
	return audit.Compute(snap, audit.Options{Select: audit.Selection{Pods: x.pods}, Brief: true, Parts: true, Messages: true, Watch: Watched})
}

// of omits the Services and pods of other namespaces, and their routes unless those lead to the edited namespace.
func (x *excerpt) of(snap *snapshot.Snapshot) *snapshot.Snapshot {
	out := snap.Around(x.namespaces)
	unrelated := func(vs snapshot.Config[*networking.VirtualService]) bool {
		text, _ := proto.Marshal(vs.Spec) // cannot fail for a decoded message
		return !x.namespaces[vs.Namespace] && len(vs.Spec.GetHosts()) > 0 && !bytes.Contains(text, []byte("."+x.edited+".svc."))
	}
	out.VirtualServices = slices.DeleteFunc(slices.Clone(out.VirtualServices), unrelated)
	return out
}

// control returns the pass for an excerpt without an edit, or nil. Its rules run on demand.
func (p *Pass) control(x *excerpt, o *Options) *Pass {
	key := fmt.Sprint(*x) // maps are printed in order
	if p.controls[key] == nil {
		computed, err := x.compute(x.of(p.input()))
		if err != nil {
			return nil
		}
		p.controls[key] = newPass(computed, o)
	}
	return p.controls[key]
}
