package explain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// ViaGateway returns the answers for the requests of external clients that a gateway delivers to the service in a question,
// under whichever public host. If the question has a path other than /, the service must receive that path.
// With anyCredentials, the clients also have the tokens, headers and addresses that routes and policies require.
// It stops at the first request that is known to work. The answers come from Outcome.
func (c *Calls) ViaGateway(ctx context.Context, namespace, pod string, q Question, anyCredentials bool) (answers []*Answer, err error) {
	x, err := explainerWith(c.mesh, c.ways, namespace, pod)
	if err != nil {
		return nil, err
	}
	x.target = q.Target
	port := x.request().Port
	service := x.serviceCalled()
	if service == nil {
		return nil, nil
	}
	routed, err := c.requestsThrough(ctx, x.pod())
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for _, r := range routed[dataplane.Backend{Host: service.Host, Port: port}] {
		isEgress := service.External && r.Entry.Exposure == dataplane.ClusterOnly // only workloads use it, and they have their own tests
		if isEgress || len(r.Header) > 0 && !anyCredentials {
			continue
		}
		for _, public := range publicQuestions(q, &r, anyCredentials) {
			key := fmt.Sprint(public.Target)
			if seen[key] {
				continue
			}
			seen[key] = true
			answer, err := c.Outcome(namespace, pod, public)
			if err != nil {
				return nil, err
			}
			if !answer.Outcome.Judged || delivers(answer, service.Host, q.Path) {
				answers = append(answers, answer)
			}
			if n := len(answers); n > 0 && answers[n-1].Outcome.Judged {
				return answers, nil
			}
		}
	}
	return answers, nil
}

func isAnyPath(path string) bool { return path == "" || path == "/" }

// publicQuestions adapts a question to a request that a gateway routes to the same service. A route can remove its prefix.
func publicQuestions(q Question, r *dataplane.Request, anyCredentials bool) (list []Question) {
	public := q
	public.Scheme, public.Host, public.Port, public.SNI = string(r.Scheme), r.Host, r.Port, r.SNI
	public.Header = http.Header{}
	maps.Copy(public.Header, r.Header)
	maps.Copy(public.Header, q.Header)
	if anyCredentials {
		public.Client = cmp.Or(q.Client, r.Source.Address)
		public.ClientCert = q.ClientCert || r.Certificate
	}
	paths := []string{inRequest(r.Path)}
	if isAnyPath(q.Path) {
		public.Method = cmp.Or(q.Method, r.Method)
	} else {
		prefix := strings.TrimSuffix(strings.TrimSuffix(paths[0], calls.Anything), "/")
		paths = append(paths, q.Path, prefix+q.Path)
	}
	for _, public.Path = range paths {
		list = append(list, public)
	}
	return list
}

func delivers(a *Answer, host, path string) bool {
	backends := slices.Clone(a.Outcome.AnsweredBy)
	for i := range a.Others {
		backends = append(backends, a.Others[i].AnsweredBy...)
	}
	return slices.ContainsFunc(backends, func(to result.Answer) bool {
		isOpaque := to.Request == nil || to.Request.Path == ""
		return to.Service == host && (isAnyPath(path) || isOpaque || to.Request.Path == path)
	})
}

// requestsByBackend has sample requests by the host and port to which they are routed.
type requestsByBackend map[dataplane.Backend][]dataplane.Request

// requestsThrough returns the requests that a gateway routes. It surveys each gateway once.
func (c *Calls) requestsThrough(ctx context.Context, gateway *dataplane.Pod) (requestsByBackend, error) {
	name := reach.WorkloadName(gateway)
	if routed, known := c.routed[name]; known {
		return routed, nil
	}
	routed := requestsByBackend{}
	isOfGateway := func(d *reach.Destination) bool {
		return d.Client() != nil && d.Client().Kind == reach.GatewayClient && reach.WorkloadName(d.Client().Pods[reach.Base]) == name
	}
	record := func(g *reach.Group) {
		for _, t := range g.Traces {
			for i := range t.Paths[0] {
				backend := t.Paths[0][i].Backend()
				backend.Subset = ""
				routed[backend] = append(routed[backend], t.Request)
			}
		}
	}
	if err := reach.Single(c.ways.Network(), reach.Options{}).Survey(ctx, reach.Survey{Destination: isOfGateway, Visit: record}); err != nil {
		return nil, err
	}
	c.routed[name] = routed
	return routed, nil
}
