package access

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// ClientNames returns the names under which a report lists the workloads of some pods.
func ClientNames(m *mesh.Mesh, pods []result.Proxy) map[string]bool {
	network, names := dataplane.New(m), map[string]bool{}
	for i := range pods {
		source := dataplane.Source{Namespace: pods[i].Namespace, Pod: pods[i].Name}
		if pods[i].Cluster != m.LocalName() {
			source.Cluster = pods[i].Cluster
		}
		if pod := network.Pod(source); pod != nil {
			names[reach.WorkloadName(pod)] = true
		}
	}
	return names
}
