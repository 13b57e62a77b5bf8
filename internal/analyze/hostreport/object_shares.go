package hostreport

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// share is the part of an xDS resource that the prediction attributes to an Istio resource.
type share struct {
	resource *result.Resource
	bytes    int64
	reason   *result.Reason // can be nil
	isSubset bool           // the Istio resource defines the cluster, and therefore its endpoints
}

// shareReader reads the attribution for one Istio resource. It searches the lists that scopes share only once.
type shareReader struct {
	audit    *result.Audit
	object   result.Ref
	isNamed  []bool // by reason ID
	segments xdslist.Segments[*result.Resource, []share]
}

func newShareReader(a *result.Audit, object result.Ref) *shareReader {
	x := &shareReader{audit: a, object: object, isNamed: make([]bool, len(a.Reasons))}
	for id := range a.Reasons {
		x.isNamed[id] = x.is(a.Reasons[id].Object)
	}
	return x
}

// is ignores the cluster, because each primary cluster has its own copy of a resource.
func (x *shareReader) is(ref result.Ref) bool {
	return ref.Name == x.object.Name && ref.Namespace == x.object.Namespace && ref.Kind == x.object.Kind
}

// of returns a row with the sizes in one proxy of a group. Its cause is zero if no recorded reason names the resource.
func (x *shareReader) of(g *result.Group) (row result.HostGroup) {
	scope := x.audit.ScopeByID(g.Scope)
	add := func(xdsType string, bytes int64) {
		*row.Receives.Of(xdsType) += bytes
		row.Bytes += bytes
	}
	for _, xdsType := range result.Types {
		search := func(list []*result.Resource) []share { return x.search(xdsType, list) }
		shares := search(*g.Resources.Of(xdsType))
		for _, shared := range x.segments.Of(*scope.Resources.Of(xdsType), search) {
			shares = append(shares, shared...)
		}
		for _, s := range shares {
			if slices.Contains(*g.Without.Of(xdsType), s.resource.Name) {
				continue
			}
			row.Knows = true
			add(xdsType, s.bytes)
			if endpoints := xdslist.Find(scope.Resources.EDS, s.resource.Name); s.isSubset && endpoints != nil {
				add("eds", hostxds.SizeIn(g, "eds", endpoints))
			}
			if s.reason != nil && row.Because.Text == "" {
				row.Because = causeOf(s.reason)
			}
		}
	}
	return row
}

func (x *shareReader) search(xdsType string, list []*result.Resource) (shares []share) {
	for _, resource := range list {
		if s, found := x.shareOf(xdsType, resource); found {
			shares = append(shares, s)
		}
	}
	return shares
}

// shareOf measures what scope --by resource charges to the resource, before it settles the bytes that depend on two resources.
func (x *shareReader) shareOf(xdsType string, resource *result.Resource) (s share, found bool) {
	s.resource = resource
	if policy, isPolicy := resource.Message.(*wds.Authorization); isPolicy {
		s.bytes = resource.Bytes
		return s, policy.Source != nil && x.is(policy.Source.Ref())
	}
	if i := slices.IndexFunc(resource.Because, func(id result.ReasonID) bool { return x.isNamed[id] }); i >= 0 {
		s.reason, found = &x.audit.Reasons[resource.Because[i]], true
	}
	for i := range resource.Contributions {
		if c := &resource.Contributions[i]; x.is(c.Object) {
			s.bytes += c.Bytes
			found = true
		}
	}
	for _, part := range xdslist.Listed(resource) {
		if !x.is(part.By) {
			continue
		}
		found = true
		switch {
		case xdsType == "lds" && part.Service == "" && resource.Service == "": // a service has its filter chains anyway
			s.bytes += part.Bytes
		case xdsType == "cds" && envoy.ParseClusterName(resource.Name).Subset != "":
			s.bytes, s.isSubset = resource.Bytes, true
		}
	}
	return s, found
}
