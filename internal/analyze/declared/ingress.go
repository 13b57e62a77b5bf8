package declared

import (
	"cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// newIngressRules checks the new hosts and paths of the Ingresses that a load balancer or another controller serves.
func (c *checker) newIngressRules(base *checker) (failures []*Failure) {
	if base.Mesh.Snapshot.EdgeAnnotationsUnread { // it lists no rules
		return nil
	}
	known := map[[2]string]bool{}
	for _, rule := range base.IngressRules() {
		known[[2]string{rule.Host, rule.Path}] = true
	}
	for _, rule := range c.IngressRules() {
		if known[[2]string{rule.Host, rule.Path}] || rule.Status != 0 || snapshot.HasVariable(rule.Host) {
			continue
		}
		if f := c.checkIngressRule(rule); f != nil {
			f.Declaration = result.Declaration{Kind: result.NewRoute, Object: rule.Object, Field: rule.Field}
			f.Host = rule.Host
			failures = append(failures, f)
		}
	}
	return failures
}

func (c *checker) checkIngressRule(rule *dataplane.IngressRule) *Failure {
	backend := c.Inventory().Object(snapshot.Key{Kind: "Service", Namespace: rule.Object.Namespace, Name: rule.Backend})
	if backend.Reason != "" {
		return nil
	}
	request := rule.Request(requestTo(rule.Host))
	request.Source = dataplane.Source{External: true, Address: calls.Caller}
	if rule.Pod != nil {
		request.Source = rule.Pod.Source()
		request.Source.Address = calls.Caller
	}
	request.Path = cmp.Or(rule.Path, "/")
	f := c.prove(request, target{
		ingress: rule,
		accepts: func(r *dataplane.Request) bool { return c.MatchIngress(r) == rule },
		uses: func(p *dataplane.Path) bool { // another repository can add the gateway's route
			return !rule.ToGateway || !p.Outcome.Failed() || p.Backend().Host != ""
		},
	})
	if f != nil {
		f.Client = rule.Pod
	}
	return f
}
