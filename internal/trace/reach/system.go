package reach

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// compareSystemClients traces the requests of the API server, istiod and Prometheus. Resources specify them completely,
// so there is nothing to search. A request is compared only if both meshes specify it, although its port can differ.
func (c *Comparison) compareSystemClients(ctx context.Context, visit func(*Difference)) error {
	type origin struct{ kind, namespace, name, target, cluster string }
	originOf := func(r *dataplane.SystemRequest) origin {
		return origin{r.Object.Kind, r.Object.Namespace, r.Object.Name, r.Target, r.Source.Cluster}
	}
	earlier := map[origin][]*dataplane.SystemRequest{}
	requests := c.Networks[Base].SystemRequests()
	for i := range requests {
		if r := &requests[i]; !r.Unannotated {
			earlier[originOf(r)] = append(earlier[originOf(r)], r)
		}
	}
	if len(earlier) == 0 {
		return nil
	}
	clients := map[dataplane.Source]*Client{}
	for _, head := range c.Networks[Head].SystemRequests() {
		if err := ctx.Err(); err != nil {
			return err
		}
		candidates := earlier[originOf(&head)]
		sameServer := func(r *dataplane.SystemRequest) bool { return r.Host == head.Host && r.Port == head.Port }
		i := slices.IndexFunc(candidates, func(r *dataplane.SystemRequest) bool { return sameServer(r) && r.Path == head.Path })
		if i < 0 {
			i = slices.IndexFunc(candidates, sameServer)
		}
		if i < 0 {
			i = slices.IndexFunc(candidates, func(r *dataplane.SystemRequest) bool { return r.Field == head.Field })
		}
		if i < 0 {
			continue
		}
		summaries, err := c.traceBoth(candidates[i].Request, head.Request)
		if err != nil {
			return err
		}
		if head.PassesWithCertificate(summaries[Head].Worst) {
			continue
		}
		mayLoseKeys := head.Source.System == dataplane.Istiod && summaries[Base].Shares[dataplane.Delivered] > 0 &&
			summaries[Head].Worst.Outcome.Reason == dataplane.NetworkPolicyUnknown
		if CompareShares(summaries[Base].Failed(), summaries[Head].Failed()) == 0 && !mayLoseKeys {
			continue
		}
		request := head.Request
		if clients[head.Source] == nil {
			clients[head.Source] = c.addClient(&Client{Kind: System, Sources: [2]dataplane.Source{candidates[i].Source, head.Source}, Replicas: 1})
		}
		request.Source = candidates[i].Source
		visit(&Difference{
			Destination: &Destination{Request: request, Filtered: head.Filtered, UnknownClass: head.UnknownClass},
			Request:     request, Client: clients[head.Source], Clients: SetOf(clients[head.Source].ID),
			Before: summaries[Base], After: summaries[Head],
		})
	}
	return nil
}
