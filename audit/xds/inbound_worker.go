package xds

import (
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
)

// BuildInboundConcurrently makes Project build the inbound resources of sidecars on a second goroutine, with the same result.
// That goroutine computes the scopes again, so it pays only if most proxies share their imports.
func (b *Builder) BuildInboundConcurrently() { b.concurrent = true }

// inboundWorker builds inbound resources with its own builder and recorder.
type inboundWorker struct {
	*Builder
	built   map[*mesh.Proxy]result.Resources // for the first proxy with each workload key
	done    chan any                         // receives the value of a panic, or nil
	adopted map[*result.Resource]bool
}

// startInbound returns nil if the builder has to build the inbound resources itself.
func (b *Builder) startInbound(scopes []*scopeMembers) *inboundWorker {
	view := b.run.View
	if !b.concurrent || view.Multicluster() || b.run.Keep != nil || b.run.Rec.Explains() {
		return nil
	}
	w := &inboundWorker{built: map[*mesh.Proxy]result.Resources{}, done: make(chan any, 1), adopted: map[*result.Resource]bool{}}
	rec := scope.NewRecorder()
	w.Builder = New(view, scope.NewScoper(view, rec), rec)
	w.run.Brief, w.run.Digests, w.run.Retain, w.run.Pool = b.run.Brief, b.run.Digests, b.run.Retain, b.run.Pool
	w.ShareWith(b)
	w.ReuseInbound(b)
	go func() {
		defer func() { w.done <- recover() }()
		for _, members := range scopes {
			s := w.run.Scoper.For(members.proxies[0])
			for i, p := range members.proxies {
				if members.replicaOf[i] == p {
					w.built[p] = w.inbound(s, p, &shared{})
				}
			}
		}
	}()
	return w
}

// await waits for a worker, and takes over its gaps and its listeners.
func (b *Builder) await(w *inboundWorker) {
	if failure := <-w.done; failure != nil {
		panic(failure)
	}
	for _, gap := range w.run.Gaps {
		b.run.AddGap(gap)
	}
	b.ReuseInbound(w.Builder)
}

// adopt returns what inbound would, from a worker that has finished.
func (b *Builder) adopt(w *inboundWorker, p *mesh.Proxy, sh *shared) result.Resources {
	own, reasons := w.built[p], w.run.Rec.Reasons()
	own.EDS, own.ECDS = without(own.EDS, sh.EDS), without(own.ECDS, sh.ECDS)
	for _, xdsType := range result.Types {
		for _, r := range *own.Of(xdsType) {
			if w.adopted[r] {
				continue
			}
			w.adopted[r] = true
			for i, id := range r.Because {
				r.Because[i] = b.run.Rec.Included(reasons[id])
			}
		}
	}
	return own
}
