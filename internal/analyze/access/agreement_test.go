package access_test

import (
	"flag"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/access"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

var meshes = flag.Uint64("meshes", 12, "number of random meshes")

// TestAgreesWithExplain compares the report with explain, for every workload and gateway and every destination of random meshes.
// A third of them use ambient mode.
func TestAgreesWithExplain(t *testing.T) {
	counts := map[string]int{}
	for seed := uint64(1); seed <= *meshes; seed++ {
		random := meshtest.NewRandom(seed)
		if seed%3 == 0 {
			random = meshtest.NewRandomAmbient(seed)
		}
		m := mesh.New(meshtest.Load(t, random.String())[0])
		report, err := access.Report(t.Context(), m, access.Options{})
		if err != nil {
			t.Fatal(err)
		}
		c := &checker{T: t, seed: seed, report: report, calls: explain.NewCalls(m), counts: counts}
		// The report has examples for regular expressions and suffixes, so only then can it list too much or too little.
		c.exact = !regexp.MustCompile(`regex|Regex|\*\.php`).MatchString(random.String())
		checked := map[string]bool{}
		for _, pod := range dataplane.New(m).Pods() {
			switch name := reach.WorkloadName(pod); {
			case checked[name] || pod.IsWaypoint() || pod.Namespace == "istio-system":
			case pod.IsGateway():
				checked[name] = true
				c.gateway(pod)
			default:
				checked[name] = true
				c.workload(pod)
			}
		}
		if t.Failed() {
			t.Fatalf("seed %d:\n%s", seed, random)
		}
	}
	t.Log(counts)
	for _, kind := range []string{"all", "some", "none", "exact", "gateway"} {
		if counts[kind] == 0 {
			t.Errorf("no case of kind %q was checked", kind)
		}
	}
}

type checker struct {
	*testing.T
	seed   uint64
	report *result.AccessReport
	calls  *explain.Calls
	exact  bool
	counts map[string]int
}

// explained returns whether some of the requests get through, and whether all do.
func (c *checker) explained(pod *dataplane.Pod, target explain.Target) (e *result.Explanation, some, all, known bool) {
	answer, err := c.calls.Explain(pod.Namespace, pod.Name, explain.Question{Target: target, NoFix: true})
	if err != nil {
		c.Fatal(err)
	}
	some, all, known = answer.Outcome.Works, answer.Outcome.Works, answer.Outcome.Judged
	for _, other := range answer.Others {
		some, all, known = some || other.Works, all && other.Works, known && other.Judged
	}
	return answer.Explanation, some, all, known
}

func requestsTo(target explain.Target) (requests []explain.Target) {
	if target.Scheme != "http" {
		return []explain.Target{target}
	}
	for _, target.Path = range meshtest.Paths {
		for _, target.Method = range meshtest.Methods {
			requests = append(requests, target)
		}
	}
	target.Header = http.Header{"X-Team": {"ops"}}
	return append(requests, target)
}

func (c *checker) workload(pod *dataplane.Pod) {
	targets := slices.Clone(c.report.Unreachable)
	for i := range c.report.Entries {
		targets = append(targets, c.report.Entries[i].AccessTarget)
	}
	for _, host := range []string{"cart", "pay"} { // in case the report omits them
		targets = append(targets, result.AccessTarget{Host: host + ".shop.svc.cluster.local", Port: 80, Namespace: "shop", Service: host})
	}
	seen := map[result.AccessTarget]bool{}
	for i, target := range targets {
		isDeclared := slices.ContainsFunc(targets[:len(targets)-2], func(t result.AccessTarget) bool { return t.Host == target.Host })
		if seen[target] || i >= len(targets)-2 && isDeclared || target.Port == 0 {
			continue
		}
		seen[target] = true
		entry := &result.AccessEntry{Permission: result.Permission{Access: result.AccessNone}}
		for i, e := range c.report.Entries {
			if e.AccessTarget == target && e.ClientKind == result.ClientWorkload && slices.Contains(e.Clients, reach.WorkloadName(pod)) {
				entry = &c.report.Entries[i]
			}
		}
		host := strings.Replace(target.Host, "*.", calls.Anything+".", 1)
		if host == "*" {
			host = calls.Unknown
		}
		scheme := map[int]string{443: "tls", 5432: "tcp"}[target.Port]
		if scheme == "" {
			scheme = "http"
		}
		c.counts[string(entry.Access)]++
		for _, request := range requestsTo(explain.Target{Scheme: scheme, Host: host, Port: target.Port}) {
			c.request(pod, request, entry)
		}
	}
}

func (c *checker) request(pod *dataplane.Pod, request explain.Target, entry *result.AccessEntry) {
	e, some, all, known := c.explained(pod, request)
	name := fmt.Sprintf("seed %d: %s %s %s %v", c.seed, pod.Name, request.Method, &request, request.Header)
	switch {
	case entry.Access == result.AccessUnknown:
	case e.Unknown && !some: // the mesh has no such Service
	case entry.Host == "*" && len(e.Outcome.AnsweredBy) > 0 && e.Outcome.Fate != "passed on": // a service captures the port
	case !known:
		c.Errorf("%s: explain says %q, but the access is %s", name, e.Outcome.Text, entry.Access)
	case entry.Access == result.AccessAll && !all, entry.Access == result.AccessNone && some:
		c.Errorf("%s: explain says %q, but the access is %s", name, e.Outcome.Text, entry.Access)
	case entry.Access == result.AccessSome && c.exact && request.Header == nil:
		if c.counts["exact"]++; allows(entry.Allowed, request) != some {
			c.Errorf("%s: explain says %q, but allowed is %+v", name, e.Outcome.Text, entry.Allowed)
		}
	}
	if n := len(e.Connections); all && n > 0 && entry.TLS != nil && e.Connections[n-1].TLS.Mode == "DISABLE" && entry.TLS.Mode != "DISABLE" {
		c.Errorf("%s: explain shows plaintext, but the TLS mode is %s", name, entry.TLS.Mode)
	}
}

// gateway checks that each backend that explain reaches has an entry that allows the request, and that no other does.
func (c *checker) gateway(pod *dataplane.Pod) {
	for _, host := range meshtest.GatewayHosts {
		for _, request := range requestsTo(explain.Target{Scheme: "http", Host: host, Port: 80, Client: calls.Caller}) {
			e, some, all, known := c.explained(pod, request)
			if !known || some != all || request.Header != nil {
				continue
			}
			var listed, allowing []string
			for _, entry := range c.report.Entries {
				if entry.ClientKind == result.ClientExternal {
					if listed = append(listed, entry.Host); allows(entry.Allowed, request) {
						allowing = append(allowing, entry.Host)
					}
				}
			}
			if c.counts["gateway"]++; c.exact && all != (len(allowing) > 0) {
				c.Errorf("seed %d: %s %s: explain says %q, but it is allowed for %v", c.seed, request.Method, &request, e.Outcome.Text, allowing)
			}
			for _, backend := range e.Outcome.AnsweredBy {
				if all && (!slices.Contains(listed, backend.Service) || c.exact && !slices.Contains(allowing, backend.Service)) {
					c.Errorf("seed %d: %s %s reaches %s, but no entry says so", c.seed, request.Method, &request, backend.Service)
				}
			}
		}
	}
}

// allows interprets a description for a request without headers.
func allows(allowed []result.AllowedRequests, r explain.Target) bool {
	matches := func(value string, patterns ...string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool {
			return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$").MatchString(value)
		})
	}
	return slices.ContainsFunc(allowed, func(a result.AllowedRequests) bool {
		for _, condition := range a.Conditions {
			hosts, excludes := strings.CutPrefix(condition, "not for host ")
			if strings.HasPrefix(condition, "with ") || excludes && matches(r.Host, strings.Split(hosts, " or ")...) {
				return false
			}
		}
		return (a.Hosts == nil || matches(r.Host, a.Hosts...)) && (a.Paths == nil || matches(r.Path, a.Paths...)) &&
			(a.Methods == nil || matches(r.Method, a.Methods...)) && !matches(r.Path, a.NotPaths...) && !matches(r.Method, a.NotMethods...)
	})
}
