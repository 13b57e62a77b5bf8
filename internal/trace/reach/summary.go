package reach

import (
	"cmp"
	"math"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// Epsilon is the smallest share that matters. Envoy's finest fractions are millionths.
const Epsilon = 1e-6 / 2

// Summary aggregates the paths of one request in one mesh.
type Summary struct {
	Paths []dataplane.Path
	Worst *dataplane.Path

	Shares   [dataplane.Unreachable + 1]float64 // by disposition
	Backends []BackendShare                     // of the requests that do not fail, largest first
	Filters  []string                           // unmodeled filters that can reject the request, sorted
	Limits   []string                           // of the rate limits on its paths, sorted

	Allowances []netpol.Allowance // of the NetworkPolicies that leave the outcome unknown

	DeclaredPort   float64 // share delivered to a port that a container declares
	UndeclaredPort float64 // share delivered to a pod that declares only other ports
	Authorized     float64 // share that an external authorizer checks

	External      float64        // share that goes to a host outside the mesh
	ViaEgress     float64        // the part of External that an egress gateway or waypoint forwards
	EgressGateway *dataplane.Pod // one of those; nil if ViaEgress is 0
}

// BackendShare is the fraction of requests that a backend receives. The backend is the zero value
// if no proxy routed them to a service.
type BackendShare struct {
	dataplane.Backend
	Share float64
}

// Summarize aggregates the result of a trace.
func Summarize(paths []dataplane.Path) Summary {
	s := Summary{Paths: paths, Worst: dataplane.Worst(paths)}
	for i := range paths {
		s.add(&paths[i])
	}
	slices.SortFunc(s.Backends, func(a, b BackendShare) int {
		return cmp.Or(CompareShares(b.Share, a.Share), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Subset, b.Subset), a.Port-b.Port)
	})
	slices.Sort(s.Filters)
	s.Filters = slices.Compact(s.Filters)
	slices.Sort(s.Limits)
	s.Limits = slices.Compact(s.Limits)
	return s
}

func (s *Summary) add(p *dataplane.Path) {
	s.Shares[p.Outcome.Disposition()] += p.Share
	if p.Outcome.Failed() {
		return
	}
	if backend := p.Backend(); p.Outcome.Disposition() == dataplane.Delivered || backend.Host != "" {
		if i := slices.IndexFunc(s.Backends, func(b BackendShare) bool { return b.Backend == backend }); i >= 0 {
			s.Backends[i].Share += p.Share
		} else {
			s.Backends = append(s.Backends, BackendShare{backend, p.Share})
		}
	}
	if p.Outcome.Reason == dataplane.UndeclaredPort {
		s.UndeclaredPort += p.Share
	} else if p.Outcome.ContainerPort != 0 {
		s.DeclaredPort += p.Share
	}
	for _, step := range p.Steps {
		if step.Block != nil {
			s.Allowances = append(s.Allowances, step.Block.Allowances...)
		}
	}
	s.Filters = append(s.Filters, p.DecidingFilters()...)
	for _, filter := range p.Harmless {
		if filter.Limit != "" {
			s.Limits = append(s.Limits, filter.Limit+" (filter "+filter.Name+")")
		}
	}
	s.addExternal(p)
	authorized := false
	for step := range p.Proxies() {
		authorized = authorized || len(step.Envoy.Effects.Checks) > 0
	}
	if authorized {
		s.Authorized += p.Share
	}
}

func (s *Summary) addExternal(p *dataplane.Path) {
	svc := p.BackendService()
	isPassthrough := p.Outcome.Disposition() == dataplane.LeftMesh || p.Outcome.LeavesMeshIfResolved
	if !isPassthrough && (svc == nil || !svc.External) {
		return
	}
	s.External += p.Share
	isRouted := false // an ingress gateway is the first proxy of its requests
	for _, step := range p.Steps {
		at := step.Flow.At
		isSharedProxy := step.Envoy != nil && (at.IsGateway() || at.IsWaypoint())
		if isRouted && isSharedProxy {
			s.ViaEgress += p.Share
			s.EgressGateway = at
			return
		}
		isRouted = isRouted || step.Backend().Host != ""
	}
}

// Failed returns the share of requests that fail.
func (s *Summary) Failed() float64 {
	return s.Shares[dataplane.Rejected] + s.Shares[dataplane.Unreachable]
}

// AlwaysFails reports whether the request fails on every path.
func (s *Summary) AlwaysFails() bool { return s.Failed() > 1-Epsilon }

// alwaysDenied reports whether access control ends the request on every path.
func (s *Summary) alwaysDenied() bool {
	return !slices.ContainsFunc(s.Paths, func(p dataplane.Path) bool { return !p.IsDenied() })
}

// SameRouting reports whether the same backends receive the same shares, with the same redirects.
func (s *Summary) SameRouting(other *Summary) bool {
	if s.repeatsProxyResponse(other.Worst) && other.repeatsProxyResponse(s.Worst) {
		return true // no backend receives the request, so it does not matter which cluster led to the proxy
	}
	same := func(a, b BackendShare) bool { return a.Backend == b.Backend && CompareShares(a.Share, b.Share) == 0 }
	return slices.EqualFunc(s.Backends, other.Backends, same) && s.Worst.Outcome.Location == other.Worst.Outcome.Location
}

// repeatsProxyResponse reports whether every path ends with the same redirect as another, or the same workload's direct response.
func (s *Summary) repeatsProxyResponse(other *dataplane.Path) bool {
	want := &other.Outcome
	isRedirect := want.Reason == dataplane.Redirected || want.Reason == dataplane.RedirectedToHTTPS
	if !isRedirect && want.Reason != dataplane.DirectResponse {
		return false
	}
	for i := range s.Paths {
		p := &s.Paths[i]
		isSameResponse := p.Outcome.Reason == want.Reason && p.Outcome.Status == want.Status && p.Outcome.Location == want.Location
		if !isSameResponse || !isRedirect && !isSameWorkload(p.Last().Flow.At, other.Last().Flow.At) {
			return false
		}
	}
	return true
}

func isSameWorkload(a, b *dataplane.Pod) bool {
	return a != nil && b != nil && WorkloadName(a) == WorkloadName(b)
}

// Equal reports whether two summaries are equivalent for a client. All failures are equivalent.
func (s *Summary) Equal(other *Summary) bool {
	shares := func(s *Summary) []float64 {
		return []float64{s.Failed(), s.Shares[dataplane.Unknown], s.Shares[dataplane.LeftMesh], s.UndeclaredPort, s.Authorized, s.ViaEgress}
	}
	return slices.CompareFunc(shares(s), shares(other), CompareShares) == 0 && s.SameRouting(other) &&
		slices.Equal(s.Filters, other.Filters) && slices.Equal(s.Limits, other.Limits) && slices.Equal(s.Allowances, other.Allowances)
}

// Passthrough returns the share of requests that leave the mesh, provided that their host resolves.
func (s *Summary) Passthrough() float64 {
	share := s.Shares[dataplane.LeftMesh]
	for i := range s.Paths {
		if s.Paths[i].Outcome.LeavesMeshIfResolved {
			share += s.Paths[i].Share
		}
	}
	return share
}

// CompareShares is like cmp.Compare, but ignores rounding errors.
func CompareShares(a, b float64) int {
	if math.Abs(a-b) < Epsilon {
		return 0
	}
	return cmp.Compare(a, b)
}

// RedeclaredBackend returns both declarations of the port that a request is routed to, if only its
// protocol differs between the meshes. Otherwise, it returns nil.
func RedeclaredBackend(before, after *Summary) (old, current *mesh.Port) {
	old, current = before.Worst.BackendPort(), after.Worst.BackendPort()
	if old == nil || current == nil || old.Protocol == current.Protocol || before.Worst.Backend() != after.Worst.Backend() {
		return nil, nil
	}
	return old, current
}
