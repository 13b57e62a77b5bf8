package xds

import (
	"sync/atomic"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// UseWorker makes Project divide its work between two goroutines, with the same result.
func (b *Builder) UseWorker() {
	b.usesWorker = !b.run.View.Multicluster() && b.run.Keep == nil && !b.run.Rec.Explains()
}

// clusterTask is the building of the outbound clusters and load assignments that a scope shares with similar ones.
type clusterTask struct {
	*scopeMembers
	clusters, endpoints []*result.Resource
	hasGaps             bool
}

// inboundTask is the building of the inbound resources of a scope's proxy.
type inboundTask struct {
	*scopeMembers
	proxy int
}

// inboundQueue divides tasks between builders.
type inboundQueue struct {
	tasks []inboundTask
	taken atomic.Int64
}

func (q *inboundQueue) drain(b *Builder) {
	for i := q.taken.Add(1) - 1; i < int64(len(q.tasks)); i = q.taken.Add(1) - 1 {
		task := q.tasks[i]
		task.inbound[task.proxy] = new(b.inbound(task.scope, task.proxies[task.proxy], &shared{}))
	}
}

// buildWithWorker builds listeners and routes while a worker builds clusters. Whichever finishes first starts on the
// inbound resources. Dividing the scopes instead would build everything that they share twice.
func (b *Builder) buildWithWorker(scopes []*scopeMembers, finished func(*scopeMembers)) {
	clusters, inbound := b.tasksOf(scopes)
	worker, built := b.newWorker(), make(chan *clusterTask, len(clusters))
	var failure any
	go func() {
		defer close(built)
		defer func() { failure = recover() }()
		for _, task := range clusters {
			gaps := len(worker.run.Gaps)
			task.clusters, task.endpoints = worker.outboundClusters(task.scope, task.proxies[0])
			task.hasGaps = len(worker.run.Gaps) > gaps
			built <- task
		}
		inbound.drain(worker)
	}()
	addUp := func(task *clusterTask) {
		sh := task.shared
		sh.common.clusters, sh.common.endpoints = b.sharedListOf(task.scope, task.clusters), b.sharedListOf(task.scope, task.endpoints)
		sh.hasGaps = sh.hasGaps || task.hasGaps
	}
	for _, members := range scopes {
		b.addRouting(members.shared, members.scope, members.proxies[0])
		finished(members)
	}
	for len(built) > 0 {
		addUp(<-built)
	}
	inbound.drain(b)
	for task := range built {
		addUp(task)
	}
	if failure != nil {
		panic(failure)
	}
	b.adopt(worker)
	for _, members := range scopes {
		members.shared.useClusters()
	}
	for _, task := range inbound.tasks {
		own, sh := task.inbound[task.proxy], task.shared
		own.EDS, own.ECDS = without(own.EDS, sh.EDS), without(own.ECDS, sh.ECDS)
	}
}

// tasksOf copies what it can from an earlier prediction, and returns the remaining work.
func (b *Builder) tasksOf(scopes []*scopeMembers) (clusters []*clusterTask, inbound *inboundQueue) {
	inbound, assigned := &inboundQueue{}, map[*commonLists]bool{}
	for _, members := range scopes {
		b.copyEarlier(members)
		if common := members.shared.common; common.clusters == nil && !assigned[common] {
			clusters, assigned[common] = append(clusters, &clusterTask{scopeMembers: members}), true
		}
		for i, p := range members.proxies {
			if members.replicaOf[i] == p && members.inbound[i] == nil {
				inbound.tasks = append(inbound.tasks, inboundTask{members, i})
			}
		}
	}
	return clusters, inbound
}

// newWorker returns a builder for the same scopes, with its own caches.
func (b *Builder) newWorker() *Builder {
	rec := b.run.Rec.Fork()
	w := New(b.run.View, scope.NewScoper(b.run.View, rec), rec)
	w.run.Brief, w.run.Digests, w.run.Retain, w.run.Pool = b.run.Brief, b.run.Digests, b.run.Retain, b.run.Pool
	w.run.Attribute = b.run.Attribute
	w.run.Only = b.run.Only
	w.listenersOnly = b.listenersOnly
	w.ShareWith(b)
	w.ReuseInbound(b)
	return w
}

// adopt takes over the gaps and exclusions of a worker that has finished.
func (b *Builder) adopt(w *Builder) {
	for _, gap := range w.run.Gaps {
		b.run.AddGap(gap)
	}
	for _, e := range w.run.Rec.Exclusions() {
		b.run.Rec.Record(e)
	}
}
