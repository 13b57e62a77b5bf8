package capacity

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Sizes of a Pod as protobuf, with its status and managed fields. Snapshots and manifests do not have the real sizes.
const (
	injectedPodBytes = 16_000 // measured
	plainPodBytes    = 6_000  // assumed
)

// decodedListFactor is the memory for a byte of a list response. istiod decodes all pods before it drops their unused fields.
const decodedListFactor = 4

// startup is the resident memory in bytes of a new pod that does not use streaming lists. No proxy is connected yet.
func (l *podLoad) startup() float64 {
	idle := *l
	idle.connections = 0
	return idle.peak() + max(l.times, 1)*l.transient(decodedListFactor*(injectedPodBytes*l.injectedPods+plainPodBytes*l.plainPods))
}

// requestsStreamingLists reports whether istiod asks for streaming lists by default. The API server and etcd must also support them.
func (p *pod) requestsStreamingLists() bool {
	return mesh.BehavioursOf(p.version).StreamsLists
}

// startupAssumption is empty unless a start-up without streaming lists would be tight.
func (e *istiod) startupAssumption() string {
	c := &e.Cases[len(e.Cases)-1]
	switch {
	case float64(c.Startup) <= comfortable*float64(c.Memory) || c.Startup < c.Peak:
		return ""
	case e.pod.requestsStreamingLists():
		return fmt.Sprintf("the API server and etcd support streaming lists (WatchList). "+
			"Otherwise, a new istiod pod needs %d MiB to list all pods, and has %d MiB", c.Startup/mebi, c.Memory/mebi)
	}
	return fmt.Sprintf("a Pod resource has %d kB, or %d kB without a proxy. This istiod does not use streaming lists by default, "+
		"so a new istiod pod needs %d MiB to list all pods", injectedPodBytes/1000, plainPodBytes/1000, c.Startup/mebi)
}

func countPods(snap *snapshot.Snapshot) (injected, plain int) {
	for _, cluster := range snap.Clusters() {
		for i := range cluster.Pods {
			if cluster.Pods[i].Proxy != nil {
				injected++
			} else {
				plain++
			}
		}
	}
	return injected, plain
}
