package reach

import (
	"cmp"
	"context"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// outcomeKey identifies the new outcome of the requests to a host, regardless of where they start.
type outcomeKey struct {
	host    string
	reason  dataplane.Reason
	backend dataplane.Backend
}

func (d *Difference) outcomeKey() outcomeKey {
	return outcomeKey{d.Request.Host, d.After.Worst.Outcome.Reason, d.After.Worst.Backend()}
}

// ingressRules returns the rules of the base mesh, unless the head is a snapshot that lacks their annotations.
func (c *Comparison) ingressRules() []*dataplane.IngressRule {
	if c.Networks[Head].Mesh.Snapshot.EdgeAnnotationsUnread {
		return nil
	}
	return c.Networks[Base].IngressRules()
}

// compareIngressRules traces the requests that enter the base mesh through an Ingress. Each revision resolves them with its own rules.
// It omits the outcomes that requests to a gateway have already shown.
func (c *Comparison) compareIngressRules(ctx context.Context, shown map[outcomeKey]bool, visit func(*Difference)) error {
	rules, hosts := slices.Concat(c.ingressRules(), c.Networks[Head].IngressRules()), &orderedSet{}
	examples := map[*dataplane.IngressRule][]string{}
	for _, rule := range rules {
		hosts.add(rule.Host)
		examples[rule] = c.Networks[Base].ExamplePaths(rule)
	}
	for _, d := range c.destinations {
		if d.client != nil && d.client.Kind == GatewayClient {
			hosts.add(d.Name())
		}
	}
	for _, rule := range c.ingressRules() {
		client := c.ingressClient(rule)
		for _, host := range hosts.list {
			if client == nil || !hostname.Within(host, rule.Host) || !rule.ToGateway && host != rule.Host {
				continue
			}
			d := newDestination(dataplane.HTTP, host, 0, hosts)
			d.Request, d.client = rule.Request(d.Request), client
			e := explorer{networks: c.Networks[:], sources: client.Sources[:], destination: d, budget: c.options.Budget, ingress: rule}
			e.limited = func(Limit) {} // the search of the gateway or the backend reports its limits
			for _, other := range rules {
				for _, example := range examples[other] {
					if other == rule || hostname.Within(host, other.Host) && rule.Matches(host, example) {
						e.firstPaths = append(e.firstPaths, example, path.Join("/", example, calls.Anything))
					}
				}
			}
			e.visit = func(t *Trace) {
				found := &Difference{
					Destination: d, Request: t.Request, Client: client, Clients: SetOf(client.ID), TestsMethod: t.TestsMethod,
					Before: Summarize(t.Paths[Base]), After: Summarize(t.Paths[Head]),
				}
				if !sameResult(&found.Before, &found.After) && !shown[found.outcomeKey()] && c.Networks[Base].MatchIngress(&t.Request) == rule {
					visit(found)
				}
			}
			if err := e.run(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// sameResult is like Summary.Equal, but ignores how a request reaches its Service.
func sameResult(a, b *Summary) bool {
	old, current := a.Worst.Backend().Host, b.Worst.Backend().Host
	return CompareShares(a.Failed(), b.Failed()) == 0 &&
		(a.AlwaysFails() || b.Worst.Outcome.Verdict() <= max(a.Worst.Outcome.Verdict(), dataplane.LeftMesh) &&
			cmp.Or(old, current) == cmp.Or(current, old) && a.Worst.Outcome.Status == b.Worst.Outcome.Status)
}

// ingressClient returns the gateway or ingress controller of a rule, or nil if the rule is not a first hop into the mesh.
func (c *Comparison) ingressClient(rule *dataplane.IngressRule) *Client {
	if rule.Pod == nil {
		return nil
	}
	source := rule.Pod.Source()
	pods := [2]*dataplane.Pod{rule.Pod, c.Networks[Head].Pod(source)}
	if !rule.ToGateway && !slices.ContainsFunc(pods[:], (*dataplane.Pod).HasProxy) {
		return nil
	}
	for _, client := range c.Clients {
		if pod := client.Pods[Base]; client.Kind != Workload && pod != nil && pod.Cluster == "" && workloadOf(pod) == workloadOf(rule.Pod) {
			return client
		}
	}
	source.System = dataplane.SystemClient(WorkloadName(rule.Pod))
	return c.addClient(&Client{Kind: System, Pods: pods, Sources: [2]dataplane.Source{source, source}, Replicas: 1})
}

// isRetiredController reports whether the change removes an ingress controller with all its Ingresses, whose requests are compared.
func (c *Comparison) isRetiredController(pod *dataplane.Pod) bool {
	return pod.HasProxy() && c.Networks[Head].Pod(pod.Source()) == nil &&
		slices.ContainsFunc(c.ingressRules(), func(old *dataplane.IngressRule) bool {
			return old.Pod == pod &&
				!slices.ContainsFunc(c.Networks[Head].IngressRules(), func(rule *dataplane.IngressRule) bool { return rule.Class == old.Class })
		})
}

// fromFirstHop replaces a request to a gateway with the request to its Ingress, if that has another outcome in the head mesh.
// The Ingress can follow a change of the gateway's Service, and it receives the gateway's redirects.
// It returns nil for a lost node port that only served Ingresses, because compareIngressRules covers their requests.
func (c *Comparison) fromFirstHop(d *Difference) *Difference {
	if d.Client.Kind != GatewayClient || !d.Request.Scheme.IsHTTP() || d.Request.Source.Cluster != "" || d.Before.Failed() > 0 {
		return d
	}
	entry := d.Request.Entry
	svc := c.Networks[Head].Service(entry.Namespace, entry.Service)
	lessExposed := svc != nil && svc.Exposure() < entry.Exposure
	if lessExposed && entry.Exposure == dataplane.LoadBalancer {
		return c.throughNewIngress(d)
	}
	for _, rule := range c.ingressRules() {
		port, fronts := rule.Fronts(entry)
		if fronts && lessExposed {
			return nil
		}
		if !fronts || port != d.Request.Port && d.After.Worst.Outcome.Reason != dataplane.NotExposed ||
			!rule.Matches(d.Request.Host, d.Request.Path) {
			continue
		}
		outer := *d
		outer.Request = rule.Request(d.Request)
		before, _ := c.Networks[Base].Trace(outer.Request) // an external client always exists
		after, _ := c.Networks[Head].Trace(d.Client.Request(outer.Request, Head))
		outer.Before, outer.After = Summarize(before), Summarize(after)
		if c.Networks[Base].MatchIngress(&outer.Request) == rule && outer.Before.Failed() == 0 && outer.outcomeKey() != d.outcomeKey() {
			return &outer
		}
	}
	return d
}

// throughNewIngress sends a request to the Ingress that replaces the load balancer of a gateway's Service, if there is one.
func (c *Comparison) throughNewIngress(d *Difference) *Difference {
	old := c.Networks[Base].Service(d.Request.Entry.Namespace, d.Request.Entry.Service)
	rule := c.Networks[Head].MatchIngress(&d.Request)
	if old == nil || old.Port(d.Request.Port) == nil || rule == nil || !rule.ToGateway || d.Request.Port != 80 && d.Request.Port != 443 {
		return d
	}
	r, moved := rule.Request(d.Client.Request(d.Request, Head)), *d
	if !r.Entry.Public && old.Listener(old.Port(d.Request.Port)).Scheme == edge.InternetFacing {
		return d
	}
	r.Entry.Exposure = dataplane.NodePort // nothing shows that the controller has another default target type
	after, _ := c.Networks[Head].Trace(r) // an external client always exists
	moved.After = Summarize(after)
	return &moved
}
