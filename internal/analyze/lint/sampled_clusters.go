package lint

import (
	"iter"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// sampledClusters identifies the default clusters of services, for the sidecars of one Kubernetes cluster and network.
type sampledClusters struct {
	byKey    map[[2]string]*sampledCluster // by name and DestinationRule
	segments xdslist.Segments[*result.Resource, []*sampledCluster]
	empty    xdslist.Segments[*result.Resource, []string]
}

type sampledCluster struct {
	name                            string
	withEndpoints, withoutEndpoints sampleSlot
	emptyIn                         *result.Scope // the last scope in which it has no endpoints
}

type sampleSlot struct {
	sample  *serviceSample // nil if the cluster needs none
	isKnown bool
}

// in yields the names of a scope's default clusters, with the slots for their samples.
func (x *sampledClusters) in(s *result.Scope) iter.Seq2[string, *sampleSlot] {
	return func(yield func(string, *sampleSlot) bool) {
		for _, name := range xdslist.Convert(&x.empty, s.Resources.EDS, emptyAssignments) {
			for _, cluster := range x.identify(xdslist.FindAll(s.Resources.CDS, name)) {
				cluster.emptyIn = s
			}
		}
		for _, segment := range x.segments.Of(s.Resources.CDS, x.identify) {
			for _, cluster := range segment {
				slot := &cluster.withEndpoints
				if cluster.emptyIn == s {
					slot = &cluster.withoutEndpoints
				}
				if !yield(cluster.name, slot) {
					return
				}
			}
		}
	}
}

func emptyAssignments(list []*result.Resource) (names []string) {
	for _, r := range list {
		if r.Endpoints == 0 {
			names = append(names, r.Name)
		}
	}
	return names
}

func (x *sampledClusters) identify(list []*result.Resource) (clusters []*sampledCluster) {
	for _, r := range list {
		if r.Service == "" || !strings.HasPrefix(r.Name, "outbound|") || !strings.Contains(r.Name, "||") {
			continue
		}
		key := [2]string{r.Name}
		if len(r.Parts) > 0 && r.Parts[0].Rule != nil {
			key[1] = *r.Parts[0].Rule
		}
		if x.byKey[key] == nil {
			x.byKey[key] = &sampledCluster{name: r.Name}
		}
		clusters = append(clusters, x.byKey[key])
	}
	return clusters
}
