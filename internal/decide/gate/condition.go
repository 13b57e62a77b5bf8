package gate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// subject is the part of the analysis that a condition depends on.
type subject int

const (
	proxyConfig subject = iota
	requests
	findings
	proxyMemory
	totalConfig
	proxySize
)

// Condition is one value of diff --fail-on.
type Condition struct {
	text    string
	subject subject
	match   func(*result.Diff) string // why the condition matches, or empty if it does not
	limit   *limit                    // nil unless it limits a size
	implied bool                      // see Effective
}

var namedConditions = []struct {
	text    string
	subject subject
	match   func(*result.Diff) string
}{
	{"lost", requests, func(d *result.Diff) string {
		return join(requestsTo(d, effect.IsLost, "will fail"),
			count(d.Summary.WithoutProxy, "workload will run without a proxy", "workloads will run without a proxy"),
			count(d.Summary.Rejected, "setting makes Envoy reject its configuration", "settings make Envoy reject its configuration"))
	}},
	{"unreachable", requests, func(d *result.Diff) string {
		return join(requestsTo(d, isDeclared, "do not work as the change declares"), mistakesText(d))
	}},
	{"rerouted", requests, func(d *result.Diff) string {
		bypasses := func(c *result.CallChange) bool { return c.BypassedGateway != "" }
		moves := func(c *result.CallChange) bool { return c.Rerouted() && !bypasses(c) }
		return join(requestsTo(d, moves, "are routed to a different service"), requestsTo(d, bypasses, "bypass the egress gateway"))
	}},
	{"admitted", requests, func(d *result.Diff) string {
		return requestsTo(d, (*result.CallChange).Admitted, "were denied and are now allowed")
	}},
	{"gained", proxyConfig, func(d *result.Diff) string {
		return count(d.Summary.Gained, "proxy configuration item, such as a cluster or route, is added",
			"proxy configuration items, such as clusters or routes, are added")
	}},
	{"changed", proxyConfig, func(d *result.Diff) string {
		return count(d.Summary.Altered+d.Summary.Moved, "proxy configuration item, such as a cluster or route, is modified or moved",
			"proxy configuration items, such as clusters or routes, are modified or moved")
	}},
	{"any", requests, differences},
	{"unsafe-order", requests, func(d *result.Diff) string { return d.Order.Unsafe }},
	{"finding", findings, func(d *result.Diff) string {
		n := 0
		for i := range d.Findings.New {
			if d.Findings.New[i].Severity != result.SeverityInfo {
				n++
			}
		}
		return count(n, "new lint finding", "new lint findings")
	}},
	{"never", proxyConfig, func(*result.Diff) string { return "" }},
}

// Parse reads the name of a condition, or a limit such as bytes>10% or size>40kB.
func Parse(text string) (Condition, error) {
	for _, c := range namedConditions {
		if c.text == text {
			return Condition{text: c.text, subject: c.subject, match: c.match}, nil
		}
	}
	name, amount, found := strings.Cut(text, ">")
	measured, isLimit := limitSubjects[name]
	if !found || !isLimit {
		return Condition{}, errors.New("use " + strings.Join(Names(), ", ") + ", size>200kB, bytes>10%, bytes>200KiB, memory>10% or istiod>5%")
	}
	l := &limit{condition: text, subject: measured, isCeiling: name == "size"}
	if err := l.setAmount(amount); err != nil {
		return Condition{}, err
	}
	return Condition{text: text, subject: measured, match: l.match, limit: l}, nil
}

func isDeclared(c *result.CallChange) bool { return c.Declaration != nil }

// Names lists the conditions that take no amount.
func Names() (names []string) {
	for _, c := range namedConditions {
		names = append(names, c.text)
	}
	return names
}

// CanFail reports whether the user chose a condition that can match.
func CanFail(conditions []Condition) bool {
	return slices.ContainsFunc(conditions, func(c Condition) bool { return c.text != "never" })
}

// NeedsVerifiedOrder reports whether a condition requires tracing every step of the rollout.
func NeedsVerifiedOrder(conditions []Condition) bool {
	return slices.ContainsFunc(conditions, func(c Condition) bool { return c.text == "unsafe-order" })
}

// FailingRequests counts the requests that start to fail, and the observed requests that become passthrough traffic.
func FailingRequests(d *result.Diff) (n int) {
	for i := range d.Calls {
		if effect.IsLost(&d.Calls[i]) {
			n += 1 + d.Calls[i].Alike
		}
	}
	return n
}

// requestsTo counts hosts, as the headline does, because the requests are only samples. It returns "" if no change matches.
func requestsTo(d *result.Diff, matches func(*result.CallChange) bool, effect string) string {
	if n := len(Hosts(d, matches)); n > 0 {
		return "requests to " + count(n, "host ", "hosts ") + effect
	}
	return ""
}

// Hosts returns the hosts of the changed requests that match.
func Hosts(d *result.Diff, matches func(*result.CallChange) bool) sets.Set[string] {
	hosts := sets.New[string]()
	for i := range d.Calls {
		if c := &d.Calls[i]; matches(c) {
			hosts.Insert(cmp.Or(c.Host, c.Call.Host))
		}
	}
	return hosts
}

// ReportedHosts counts the hosts whose requests match the first condition that fails.
func ReportedHosts(d *result.Diff, conditions []Condition) int {
	d = d.Unaccepted().Proven()
	first := slices.IndexFunc(conditions, func(c Condition) bool { return c.match(d) != "" })
	if first < 0 || conditions[first].text == "any" {
		return 0
	}
	blocks := Blocks(conditions[first : first+1])
	return len(Hosts(d, func(c *result.CallChange) bool { return c.Fate != result.CallUnjudged && blocks(c) }))
}

func differences(d *result.Diff) string {
	changed := 0
	for i := range d.Calls {
		if d.Calls[i].Fate != result.CallUnreachable { // such a request did not work before either
			changed++
		}
	}
	return join(
		count(d.Summary.Changed, "proxy changes", "proxies change"),
		count(d.Summary.IdleChanged, "idle workload changes", "idle workloads change"),
		count(d.Summary.AssumedChanged, "assumed sidecar changes", "assumed sidecars change"),
		count(d.Summary.AssumedGatewaysChanged, "assumed gateway changes", "assumed gateways change"),
		count(d.Summary.Added, "proxy is added", "proxies are added"),
		count(d.Summary.Removed, "proxy is removed", "proxies are removed"),
		count(d.Summary.IdleAdded, "idle workload gains a proxy", "idle workloads gain a proxy"),
		count(d.Summary.IdleRemoved, "idle workload loses its proxy", "idle workloads lose their proxies"),
		count(changed, "request has a different outcome", "requests have a different outcome"),
		count(d.Summary.Unknown, "changed resource has an unknown effect", "changed resources have an unknown effect"),
		requestsTo(d, func(c *result.CallChange) bool { return c.Fate == result.CallUnreachable }, "do not work as the change declares"),
		mistakesText(d))
}

// count returns a number with its phrase, or nothing for zero.
func count(n int, singular, plural string) string {
	switch n {
	case 0:
		return ""
	case 1:
		return "1 " + singular
	}
	return fmt.Sprintf("%d %s", n, plural)
}

func join(phrases ...string) string {
	return strings.Join(slices.DeleteFunc(phrases, func(p string) bool { return p == "" }), "; ")
}
