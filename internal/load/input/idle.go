package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// IdleClients selects the workloads without running pods that get a simulated pod; see snapshot.Pod.Idle.
type IdleClients int

const (
	// IdleInComparison simulates the clients that Sides can compare, and none in a single mesh.
	IdleInComparison IdleClients = iota
	// IdleNone simulates no client, for reports on running proxies.
	IdleNone
	// IdleWithTemplate simulates the clients whose requests can be traced. With Sides, it applies only to the head.
	IdleWithTemplate
	// IdleAll also includes finished Jobs and workloads of which only the pod labels are known, for checks of Sidecars.
	IdleAll
)

// simulate adds the idle pods to a mesh that is not compared with another one.
func (i IdleClients) simulate(m *Mesh, inject complete.Injection) {
	if m.Snapshot == nil || i != IdleWithTemplate && i != IdleAll {
		return
	}
	find := idle.Find
	if i == IdleAll {
		find = idle.FindAll
	}
	for name, cluster := range m.Snapshot.Clusters() {
		options := idle.Options{Cluster: name}
		if name == "" {
			options.Inject = inject
		}
		m.Snapshot = idle.Run(m.Snapshot, find(cluster), options)
	}
}

// WithIdleClients returns the snapshot with the idle pods that IdleAll would have added. It is Snapshot itself if there are none.
func (m *Mesh) WithIdleClients() *snapshot.Snapshot {
	simulated := *m
	IdleAll.simulate(&simulated, m.inject)
	return simulated.Snapshot
}

// simulatePair adds the idle pods to a cluster that both sides have.
func (i IdleClients) simulatePair(base, head *Mesh, o idle.Options) {
	if i != IdleInComparison || base.Snapshot == nil || head.Snapshot == nil {
		return
	}
	if o.Cluster == "" || len(base.Snapshot.In(o.Cluster).Namespaces) > 0 {
		base.Snapshot, head.Snapshot = idle.RunPair(base.Snapshot, head.Snapshot, o)
	}
}

// unreadScaledObjects warns if a client counts as possibly retired, although KEDA might start it.
func unreadScaledObjects(head *Mesh) []result.Warning {
	if head.Snapshot == nil {
		return nil
	}
	isUnread := slices.ContainsFunc(head.Snapshot.Gaps, func(g result.Gap) bool { return g.Object == result.Ref{Kind: "ScaledObject"} })
	if !isUnread || !slices.ContainsFunc(head.Snapshot.Pods, func(p snapshot.Pod) bool { return idle.MayBeRetired(&p) }) {
		return nil
	}
	return []result.Warning{{Text: "The cluster's ScaledObjects could not be listed, " +
		"so workloads that KEDA scaled to zero count as retired. " +
		"To print the role that allows it, run: kubectl mesh-audit rbac"}}
}
