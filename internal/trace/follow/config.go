package follow

import (
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/sharedroutes"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Relative costs for each service, as Work counts them.
const (
	lookupCost     = 1
	exclusionsCost = 25
	predictionCost = 200
)

// Work returns a deterministic measure of the time spent on Engine, Config and Exclusions. One unit
// is about half a microsecond.
func (f *Follower) Work() int { return f.work }

// Exclusions returns the decisions that keep some subjects out of a proxy's configuration.
func (f *Follower) Exclusions(p *mesh.Proxy, about func(subject string) bool) []scope.Exclusion {
	f.work += exclusionsCost * len(p.View.Services)
	// A prediction for all subjects costs about as much as two for a few, and answers every later question.
	if f.asked[p]++; f.asked[p] <= 2 {
		return sent.TurnedAway(p, about)
	}
	all, known := f.exclusions[p]
	if !known {
		if f.keptExclusions > maxKeptExclusions {
			clear(f.exclusions)
			clear(f.asked)
			f.keptExclusions = 0
		}
		all = sent.TurnedAway(p, nil)
		f.exclusions[p], f.keptExclusions = all, f.keptExclusions+len(all)
	}
	var wanted []scope.Exclusion
	for i := range all {
		if about(all[i].Subject) {
			wanted = append(wanted, all[i])
		}
	}
	return wanted
}

// maxKeptExclusions limits the cache of Exclusions to about 50 MB.
const maxKeptExclusions = 150_000

// Cluster returns one of a proxy's outbound clusters, or nil. If there is an audit, it costs much less than Config.
func (f *Follower) Cluster(p *mesh.Proxy, name string) *clusterv3.Cluster {
	if computed, group := f.network.AuditedGroup(p); group != nil {
		r := xdslist.Find(computed.ScopeByID(group.Scope).Resources.CDS, name)
		if r == nil {
			return nil
		}
		cluster, _ := r.Message.(*clusterv3.Cluster)
		return cluster
	}
	config, err := f.Config(p)
	if err != nil {
		return nil // the trace has reported it
	}
	cluster, _ := config.Message("cds", name, nil).(*clusterv3.Cluster)
	return cluster
}

// Config is like Engine.Config, but reads the audit if there is one. The result then has the
// reasons of all proxies, and no gaps.
func (f *Follower) Config(p *mesh.Proxy) (*sent.Config, error) {
	if known := f.configs[p]; known != nil {
		return known, nil
	}
	computed, group := f.network.AuditedGroup(p)
	// An audit does not record which delegate a route comes from.
	delegates := func(vs *mesh.VirtualService) bool { return vs.MadeOf == nil && len(vs.Origins) > 0 }
	if group == nil || slices.ContainsFunc(p.View.VirtualServices, delegates) {
		e, err := f.Engine(p)
		if err != nil {
			return nil, err
		}
		return e.Config, nil
	}
	config := &sent.Config{Resources: computed.Resolve(group), Reasons: computed.Reasons, Messages: map[string][]proto.Message{}}
	for _, xdsType := range result.Types {
		for _, r := range *config.Resources.Of(xdsType) {
			if m, ok := sharedroutes.Message(r).(proto.Message); ok {
				config.Messages[xdsType] = append(config.Messages[xdsType], m)
			}
		}
	}
	f.configs[p], f.work = config, f.work+lookupCost*len(config.Resources.CDS)
	return config, nil
}
