package plugin

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/expect"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// record writes what becomes of calls to the hosts, from each workload.
func (f *testFlags) record(g *global, m *audit.Mesh, followed *explain.Calls) error {
	var file struct {
		Calls []expect.Call `yaml:"calls"`
	}
	for _, host := range f.write {
		target, err := explain.ParseTarget(host)
		if err != nil {
			return usageError("--write: %w", err)
		}
		callers := firstOfEach(slices.DeleteFunc(meshMembers(m, audit.Selection{Namespace: g.selectedNamespace()}), onlyForwards))
		list, err := f.callsFrom(followed, callers, target)
		if err != nil {
			return unreadError(err)
		}
		if !slices.ContainsFunc(list, func(c written) bool { return c.judged && !c.Expect.Unreached }) {
			return usageError("--write: found no proxy that can reach %s. Check that the value is a HOST, HOST:PORT or URL in the mesh", host)
		}
		kept, left := f.chosen(telling(list))
		if left != "" {
			g.notef("note: no tests were generated for some requests to %s: %s", host, left)
		}
		if len(kept) == 0 && !f.refuse {
			g.notef("note: no request to %s currently succeeds. Use --write-failing to include failing requests.", host)
		}
		file.Calls = append(file.Calls, byService(m, callers, kept)...)
	}
	if len(file.Calls) == 0 {
		return usageError("--write: no tests were generated")
	}
	if err := g.printSimulatedComment(); err != nil {
		return unreadError(fmt.Errorf("cannot write the tests: %w", err))
	}
	out := yaml.NewEncoder(g.streams.Out)
	out.SetIndent(2)
	if err := out.Encode(file); err != nil {
		return unreadError(fmt.Errorf("cannot write the tests: %w", err))
	}
	return out.Close()
}

// byService has calls that all workloads of a Service make, and that end alike, come from the
// Service: its versions come and go.
func byService(m *audit.Mesh, callers []result.Proxy, list []expect.Call) (out []expect.Call) {
	services, behind := map[string]string{}, map[string]int{} // of workloads; how many a Service has
	for i := range callers {
		p := &callers[i]
		if svc := serviceOf(m.Snapshot.OfCluster(p.Cluster), p); svc != "" {
			services[workloadOf(p)] = svc
			behind[svc]++
		}
	}
	key := func(c expect.Call) string {
		c.From, c.Source = services[c.From], result.Source{}
		return fmt.Sprintf("%+v", c)
	}
	alike := map[string]int{}
	for _, c := range list {
		alike[key(c)]++
	}
	for _, c := range list {
		k, svc := key(c), services[c.From]
		if svc != "" && alike[k] == behind[svc] {
			c.From, alike[k] = svc, -1
		} else if alike[k] < 0 {
			continue
		}
		out = append(out, c)
	}
	return out
}

// serviceOf is the first Service that selects a proxy's pod; empty: none does.
func serviceOf(snap *snapshot.Snapshot, p *result.Proxy) string {
	pod := snapshot.Find(snap.Pods, snapshot.Key{Kind: "Pod", Namespace: p.Namespace, Name: p.Name})
	i := slices.IndexFunc(snap.Services, func(svc snapshot.Config[*corev1.ServiceSpec]) bool {
		return pod != nil && !pod.Idle && svc.Namespace == p.Namespace && snapshot.Selects(svc.Spec.Selector, pod.Labels)
	})
	if i < 0 {
		return ""
	}
	return p.Namespace + "/" + result.InCluster(snap.Services[i].Name, p.Cluster)
}

// written is a call for a file, with what decides whether it gets there.
type written struct {
	expect.Call
	asked  explain.Question
	judged bool
	alike  bool // all of such calls end so
	works  bool
	stray  bool // it does not reach the host, or is passed on to it
}

// chosen are the calls that are written; left counts the others.
func (f *testFlags) chosen(list []written) (kept []expect.Call, left string) {
	var unjudged, mixed, failing, broken int
	for _, c := range list {
		switch {
		case !c.judged:
			unjudged++
		case !c.alike && c.Expect.Refused:
			broken++
		case !c.alike:
			mixed++
		case f.refuse || c.works:
			kept = append(kept, c.Call)
		default:
			failing++
		}
	}
	var parts []string
	for _, p := range []struct {
		n    int
		text string
	}{
		{failing, "currently failing (use --write-failing to include them)"},
		{broken, "failing without a status or a denial"},
		{mixed, "with mixed outcomes, for example from fault injection"}, {unjudged, "whose outcome mesh-audit cannot predict"},
	} {
		if p.n > 0 {
			parts = append(parts, fmt.Sprint(p.n, " ", p.text))
		}
	}
	return kept, strings.Join(parts, ", ")
}

// callsFrom are the calls to a host from all workloads, or by URLs from gateways' clients: to a host
// without a scheme if nobody else is led there.
func (f *testFlags) callsFrom(followed *explain.Calls, callers []result.Proxy, target explain.Target) ([]written, error) {
	if target.Scheme != "" {
		return f.callsTo(followed, callers, target)
	}
	var workloads, gateways []result.Proxy
	for _, p := range callers {
		if p.Kind == result.Router {
			gateways = append(gateways, p)
		} else {
			workloads = append(workloads, p)
		}
	}
	list, err := f.callsTo(followed, workloads, target)
	if err != nil || !slices.ContainsFunc(list, func(c written) bool { return !c.stray }) {
		for _, target.Scheme = range []string{"http", "https"} {
			more, err := f.callsTo(followed, gateways, target)
			if err != nil {
				return nil, err
			}
			list = append(list, slices.DeleteFunc(more, func(c written) bool { return c.stray })...)
		}
	}
	return list, err
}

// callsTo are the calls of proxies to a host, one for each route, as they end now.
func (f *testFlags) callsTo(followed *explain.Calls, callers []result.Proxy, target explain.Target) (list []written, err error) {
	asked := map[string]bool{}
	ask := func(p *result.Proxy, q explain.Question) error {
		key := fmt.Sprint(workloadOf(p), q.Target)
		if asked[key] {
			return nil
		}
		asked[key] = true
		answer, err := followed.Outcome(p.Namespace, p.QualifiedName(), q)
		if err != nil {
			return err
		}
		call := recorded(workloadOf(p), &q, answer.Explanation)
		one, err := checkAnswer(&call, answer)
		if err != nil {
			return err
		}
		judged := answer.Outcome.Judged
		list = append(list, written{
			call, q, judged, one.Passed, answer.Outcome.Works,
			judged && (call.Expect.PassedOn || call.Expect.Unreached || answer.Unknown),
		})
		return nil
	}
	for _, p := range callers {
		variants, err := followed.Variants(p.Namespace, p.QualifiedName(), explain.Question{Target: target, NoFix: true, Refused: f.refuse})
		if err != nil {
			return nil, err
		}
		for _, q := range variants {
			if err := ask(&p, q); err != nil {
				return nil, err
			}
		}
	}
	if !f.refuse {
		return list, nil
	}
	for _, c := range slices.Clone(list) { // what one caller may ask, and another perhaps not
		for _, p := range callers {
			if c.judged && !c.Expect.Fails() && p.Kind != result.Router {
				if err := ask(&p, c.asked); err != nil {
					return nil, err
				}
			}
		}
	}
	return list, nil
}

// telling leaves out who does not reach the host or is passed on to it, if others are led
// there: for a URL of a gateway these are all but the gateway.
func telling(list []written) []written {
	if slices.ContainsFunc(list, func(c written) bool { return !c.stray }) {
		return slices.DeleteFunc(list, func(c written) bool { return c.stray })
	}
	return list
}

// recorded is a call to a host as a file has it.
func recorded(from string, q *explain.Question, e *result.Explanation) expect.Call {
	c := expect.Call{From: from, Call: q.Target.String(), Method: q.Method, Expect: expect.EndingOf(&e.Outcome)}
	for i, name := range c.Expect.AnsweredBy { // subsets come and go with versions
		c.Expect.AnsweredBy[i], _, _ = strings.Cut(name, "/")
	}
	c.Expect.AnsweredBy = slices.Compact(c.Expect.AnsweredBy)
	if q.Client.IsValid() {
		c.Client = q.Client.String()
	}
	for name, values := range q.Header {
		if c.Headers == nil {
			c.Headers = map[string]string{}
		}
		c.Headers[name] = strings.Join(values, ",")
	}
	return c
}
