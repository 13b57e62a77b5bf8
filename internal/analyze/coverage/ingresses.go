package coverage

import (
	"cmp"
	"path"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkIngresses reports the edits of a gateway's Ingresses that no trace shows. It compares the rules that serve the same request,
// so it also covers an Ingress that is renamed, or that takes requests from another.
func (c *Comparison) checkIngresses() {
	if c.Base.Mesh.Snapshot.EdgeAnnotationsUnread || c.Head.Mesh.Snapshot.EdgeAnnotationsUnread {
		return
	}
	c.checkIngressPaths()
	c.checkRivalIngresses()
	for _, old := range c.Base.IngressRules() {
		if !old.FrontsGateway {
			continue
		}
		for _, r := range c.requestsFor(old) {
			matchedBefore, matchedAfter := c.Base.MatchIngress(&r), c.Head.MatchIngress(&r)
			before, after := matchedBefore, matchedAfter
			if old.Ingress.ProviderAnnotations != nil && (after == nil || after.Ingress.ProviderAnnotations != nil) {
				before, after = c.Base.FirstMatch(before, &r), c.Head.FirstMatch(after, &r)
			}
			if before == old {
				c.compareIngressRules(old, after, old.ToGateway && before == matchedBefore && after == matchedAfter)
			}
		}
	}
}

// requestsFor returns requests that a rule of the base matches, including one for each rule of the head that overlaps it.
func (c *Comparison) requestsFor(rule *dataplane.IngressRule) (requests []dataplane.Request) {
	for _, other := range append([]*dataplane.IngressRule{rule}, c.Head.IngressRules()...) {
		host := strings.Replace(other.Host, "*", calls.Anything, 1)
		if other.Host == "*" {
			host = strings.Replace(rule.Host, "*", calls.Anything, 1)
		}
		for _, example := range []string{other.Path, path.Join("/", other.Path, calls.Anything)} {
			if rule.Matches(host, example) {
				requests = append(requests, rule.Request(dataplane.Request{Host: host, Path: example}))
			}
		}
	}
	return requests
}

// compareIngressRules compares the rules that serve a request before and after the change. now is nil if there is none.
func (c *Comparison) compareIngressRules(old, now *dataplane.IngressRule, isTraced bool) {
	if !isTraced && (now == nil || now.Target() != old.Target()) {
		c.gaps.Block("ingress-rule", cmp.Or(now, old).Object,
			effect.Problem("requests for %s%s might no longer reach the gateway's Service %s, because no Ingress rule matches them or "+
				"another rule takes precedence.", old.Host, old.Path, old.Target()).
				Next("Check the hosts, paths, backends and rule order."))
		return
	}
	if now == nil || !now.FrontsGateway {
		return
	}
	if old.ClassName != now.ClassName {
		c.gaps.Block("ingress-class", now.Object,
			effect.Problem("the Ingress class of a gateway changed from %q to %q.", old.ClassName, now.ClassName).
				Next("Check that a controller serves the new class, and that DNS points to it."))
		return
	}
	if closed := effect.Unmatched(old.ListenPorts(), now.ListenPorts(), strings.Clone); len(closed) > 0 {
		c.gaps.Block("ingress-port", now.Object,
			effect.Problem("the Ingress no longer accepts %s.", effect.Wording(strings.Join(closed, " or "))).
				Next("Check that no client uses it."))
	}
	c.checkProviderAnnotations(old.Ingress, now.Ingress, old.ToGateway)
	c.checkProviderAnnotations(&old.Service().Meta, &now.Service().Meta, old.ToGateway)
}

// checkIngressPaths reports the new paths that a controller might reject or match literally. It can then reject the whole Ingress.
func (c *Comparison) checkIngressPaths() {
	known := map[string]bool{}
	for _, rule := range c.Base.IngressRules() {
		known[rule.PathProblem()] = true
	}
	for _, rule := range c.Head.IngressRules() {
		entersMesh := rule.FrontsGateway || rule.Pod.HasProxy()
		if problem := rule.PathProblem(); entersMesh && problem != "" && !known[problem] && rule.Ingress.ProviderAnnotations != nil {
			c.gaps.Block("ingress-path", rule.Object, effect.Problem("%s.", effect.Wording(problem)))
		}
	}
}
