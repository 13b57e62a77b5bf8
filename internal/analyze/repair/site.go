package repair

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// A site is the place where a request ends in one mesh.
type site struct {
	*search
	need     *Need
	ways     *follow.Follower
	client   *dataplane.Pod
	ends     []follow.End
	end      *follow.End // the worst
	outcomes string      // identifies all ends
}

// trace returns nil if the mesh lacks the client.
func (s *search) trace(ways *follow.Follower, need *Need) *site {
	at := s.traceRequest(ways, need, need.request)
	if at == nil || at.isAnswered() || need.urlPath() == "" || strings.HasSuffix(need.request.Path, "/") {
		return at
	}
	below := need.request // an application usually appends to the path of its URL
	below.Path += "/"
	if other := s.traceRequest(ways, need, below); other != nil && len(other.end.Path.Steps) > len(at.end.Path.Steps) {
		return other
	}
	return at
}

func (s *search) traceRequest(ways *follow.Follower, need *Need, request result.Call) *site {
	namespace, name, _ := strings.Cut(need.Client, "/")
	for _, pod := range ways.Network().Pods() {
		if pod.Namespace != namespace || pod.Workload() != name && pod.Name != name {
			continue
		}
		ends, err := explain.Trace(ways, pod, &request)
		if err != nil {
			break
		}
		at := &site{search: s, need: need, ways: ways, client: pod, ends: ends, end: new(follow.Worst(ends))}
		for i := range ends {
			path := &ends[i].Path
			isEgress := path.Last().Block != nil && path.Last().Block.Egress
			at.outcomes += fmt.Sprintln(path.Outcome.Reason, len(path.Steps), path.Backend().Host, path.Backend().Subset, isEgress)
		}
		return at
	}
	return nil
}

// before returns where the request ended in the base, or nil if it did not work there.
func (at *site) before() *site {
	if at.baseWays == nil {
		at.baseWays = follow.New(mesh.New(at.Base))
	}
	if old := at.trace(at.baseWays, at.need); old != nil && old.isAnswered() {
		return old
	}
	return nil
}

// differsFrom also compares the main causes, because a host that is neither exported nor imported fails in the same way twice.
func (at *site) differsFrom(old *site) bool {
	return at.outcomes != old.outcomes || !at.isDenied() && cmp.Or(at.causes()...).Object != cmp.Or(old.causes()...).Object
}

func (at *site) mesh() *snapshot.Snapshot { return at.ways.Network().Mesh.Snapshot }
func (at *site) causes() []result.Cause   { return explain.Causes(at.ways, at.end) }
func (at *site) isDenied() bool           { return at.end.Path.Outcome.Reason == dataplane.DeniedByPolicy }
func (at *site) isAnswered() bool         { return at.end.Outcome.Fate == calls.Answered }

// mayStop reports a failure that remains after a repair: that of an example client which no policy admits, or a missing token.
func (at *site) mayStop() bool {
	if at.need.isKnown {
		return at.isDenied() && at.need.lacksCredentials
	}
	return at.isDenied() || at.end.Path.Outcome.Reason == dataplane.BlockedByNetworkPolicy
}

// refuse records why an obstacle must stay, and returns no steps.
func (at *site) refuse(reason string) []step {
	if at.need.isKnown {
		at.refusal = reason
	}
	return nil
}

// candidates returns the steps that might remove the obstacle, the narrowest first.
func (at *site) candidates() []step {
	steps := slices.Concat(at.dropCanary(), at.registerHost(), at.companions())
	switch {
	case len(steps) > 0 || !at.need.isKnown:
		return steps
	case at.need.Declaration != nil && at.need.Declaration.Ambiguous:
		return at.refuse("a shared ConfigMap does not show which of these requests the applications send")
	case at.need.NewDestination != "" && !at.isNewlyRouted():
		return nil // the requests fall through to a server that is not meant to get them
	case at.isDenied():
		return at.allowClient()
	case at.end.Path.Outcome.Reason == dataplane.BlockedByNetworkPolicy:
		return at.allowConnection()
	}
	return nil
}
