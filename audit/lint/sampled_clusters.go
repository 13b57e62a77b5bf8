package lint

import (
	"iter"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// sampledClusters identifies the default clusters of services, for the sidecars of one Kubernetes cluster and network.
type sampledClusters struct {
	byKey    map[[2]string]*sampledCluster // by name and DestinationRule
	segments xdslist.Segments[*result.Resource, []*sampledCluster]
}

type sampledCluster struct {
	name                            string
	withEndpoints, withoutEndpoints sampleSlot
}

type sampleSlot struct {
	sample  *serviceSample // nil if the cluster needs none
	isKnown bool
}

// in yields the default clusters of a list.
func (x *sampledClusters) in(list []*result.Resource) iter.Seq[*sampledCluster] {
	return func(yield func(*sampledCluster) bool) {
		for _, segment := range x.segments.Of(list, x.identify) {
			for _, cluster := range segment {
				if !yield(cluster) {
					return
				}
			}
		}
	}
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
