package migration

import (
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// proxyMemory is the idle memory of a mesh's proxies.
type proxyMemory struct {
	sidecars, waypoints map[string]int64 // by namespace
	ztunnels            int64
	nodes               int // that run a ztunnel
}

func memoryOf(a *result.Audit) proxyMemory {
	m := proxyMemory{sidecars: map[string]int64{}, waypoints: map[string]int64{}}
	for i := range a.Proxies {
		switch p := &a.Proxies[i]; p.Kind {
		case result.Sidecar:
			if !p.Idle {
				m.sidecars[p.Namespace] += p.Memory.StartBytes
			}
		case result.Waypoint:
			m.waypoints[p.Namespace] += p.Memory.StartBytes
		case result.Ztunnel:
			m.ztunnels += p.Memory.StartBytes
			m.nodes++
		}
	}
	return m
}

// finalMemory estimates the waypoints and ztunnels after the last step.
func (d *draft) finalMemory(ctx context.Context) (proxyMemory, error) {
	if len(d.stages) == 0 {
		return memoryOf(d.current.Audit), nil
	}
	states, err := d.states(ctx, 0)
	if err != nil {
		return proxyMemory{}, err
	}
	final := states[len(states)-1]
	selected := audit.Selection{Pods: map[string]bool{}}
	isAmbientProxy := func(argument string) bool { return argument == result.Waypoint || argument == result.Ztunnel }
	for i := range final.Pods {
		if pod := &final.Pods[i]; pod.Proxy != nil && slices.ContainsFunc(pod.Proxy.Args, isAmbientProxy) {
			selected.Pods[pod.Namespace+"/"+pod.Name] = true
		}
	}
	predicted, err := audit.Run(final, audit.Options{Select: selected, Brief: true, Sizes: true})
	if err != nil {
		return proxyMemory{}, err
	}
	return memoryOf(predicted), nil
}

// addMemory sets the savings of the planned namespaces, and the total.
func (d *draft) addMemory(ctx context.Context, plan *Plan) error {
	before := memoryOf(d.current.Audit)
	after, err := d.finalMemory(ctx)
	if err != nil {
		return err
	}
	total := &plan.Memory
	for i := range plan.Namespaces {
		ns := &plan.Namespaces[i]
		ns.SidecarMemory = before.sidecars[ns.Name]
		if ns.Planned {
			ns.SavedByAmbient = saving(ns.Name, before, after)
			total.Sidecars += ns.SidecarMemory
		}
	}
	for namespace, size := range after.waypoints { // including the namespaces that keep their sidecars
		total.Waypoints += size - before.waypoints[namespace]
	}
	total.Saved = total.Sidecars - total.Waypoints
	total.PerNode = (after.ztunnels - before.ztunnels) / int64(max(after.nodes, 1))
	if len(d.snap.Nodes) > 0 {
		total.Nodes = after.nodes
		total.Saved -= total.PerNode * int64(total.Nodes)
	} else if total.PerNode > 0 && total.Saved > 0 {
		total.BreakEvenNodes = (total.Saved + total.PerNode - 1) / total.PerNode
	}
	return nil
}

func saving(namespace string, before, after proxyMemory) int64 {
	return before.sidecars[namespace] + before.waypoints[namespace] - after.waypoints[namespace]
}

// addPossibleSavings shows what the other namespaces would save if their obstacles were removed.
func (s *survey) addPossibleSavings(ctx context.Context, plan *Plan) error {
	refused := map[string]bool{}
	for i := range plan.Namespaces {
		if ns := &plan.Namespaces[i]; !ns.Planned && !ns.Migrated && !s.current.Mesh().Multicluster() {
			refused[ns.Name] = true
		}
	}
	before := memoryOf(s.current.Audit)
	after, err := s.translate(refused).finalMemory(ctx)
	if err != nil {
		return err
	}
	for i := range plan.Namespaces {
		if ns := &plan.Namespaces[i]; refused[ns.Name] {
			ns.SavedByAmbient = saving(ns.Name, before, after)
		}
	}
	return nil
}
