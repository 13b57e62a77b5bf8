package proxymem

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// ztunnelModel has the resident bytes of the process, and of each unit.
type ztunnelModel struct{ process, workload, service, endpoint, addressByte, policy, policyByte, localPod float64 }

// The coefficients are fitted to testdata/ztunnel.jsonl: the resident memory of ztunnel 62d8265 without traffic, with up to
// 100,000 pods. About 14 MiB of it is file-backed, and will differ in a release build. No test repeats these measurements.
var (
	ztunnelIdle = ztunnelModel{19_000_000, 450, 930, 0, 5.5, 3050, 3.7, 84_000}
	ztunnelPeak = ztunnelModel{18_700_000, 1310, 1490, 353, 3.15, 3200, 3.56, 85_400}
)

// maxPodsPerNode is the kubelet's default limit.
const maxPodsPerNode = 110

// ZtunnelCounts describes the configuration that every ztunnel of a control plane receives.
type ZtunnelCounts struct{ Workloads, Services, AddressBytes, Policies, PolicyBytes, Endpoints int64 }

// Bytes returns the memory of an idle ztunnel, and its peak during start-up.
func (c *ZtunnelCounts) Bytes(localPods int) (idle, peak int64) {
	apply := func(m *ztunnelModel) int64 {
		return int64(m.process + m.workload*float64(c.Workloads) + m.service*float64(c.Services) + m.addressByte*float64(c.AddressBytes) +
			m.endpoint*float64(c.Endpoints) + m.policy*float64(c.Policies) + m.policyByte*float64(c.PolicyBytes) + m.localPod*float64(localPods))
	}
	idle = apply(&ztunnelIdle)
	return idle, max(idle, apply(&ztunnelPeak))
}

// Ztunnels estimates the ztunnels of one control plane.
type Ztunnels struct {
	counts ZtunnelCounts
	pods   map[string]int // ambient pods, by the node of a ztunnel
	spread int            // each ztunnel's share of the other ambient pods
}

// NewZtunnels takes the view's WDS and WADS resources. The view must have a ztunnel.
func NewZtunnels(view *mesh.View, addresses, policies *wds.List) *Ztunnels {
	config := wds.Of(view)
	z := &Ztunnels{pods: map[string]int{}, counts: ZtunnelCounts{
		int64(len(config.Workloads)), int64(len(config.Services)), addresses.Bytes, int64(len(policies.Resources)), policies.Bytes, 0,
	}}
	scheduled, others := view.Ztunnels[0].Pod.Node != "", 0
	for _, w := range config.Workloads {
		z.counts.Endpoints += int64(len(w.Services))
		switch {
		case w.Pod == nil || !mesh.IsAmbient(w.Pod):
		case scheduled && w.Node != "":
			z.pods[w.Node]++
		default:
			others++
		}
	}
	z.spread = min(maxPodsPerNode, (others+len(view.Ztunnels)-1)/len(view.Ztunnels))
	return z
}

// Estimate returns the memory of one ztunnel.
func (z *Ztunnels) Estimate(p *mesh.Proxy, s Settings) result.ProxyMemory {
	pods := z.pods[p.Pod.Node] + z.spread
	m := result.ProxyMemory{LimitBytes: s.Limit, LocalPods: int32(pods), PerNode: p.Pod.Assumed && p.Pod.Node == "" && len(p.View.Nodes) == 0}
	m.StartBytes, m.PeakBytes = z.counts.Bytes(pods)
	m.MayExceedLimit = s.Limit > 0 && m.PeakBytes > s.Limit
	return m
}

// Check returns nil if a ztunnel's start-up fits its limit. Only the pods that are known to be on the node prove a failure.
func (z *Ztunnels) Check(p *mesh.Proxy, s Settings) *Excess {
	estimate := z.Estimate(p, s)
	if !estimate.MayExceedLimit {
		return nil
	}
	_, least := z.counts.Bytes(z.pods[p.Pod.Node])
	idle, peak := estimate.StartBytes, estimate.PeakBytes
	field, source := limitSource(p, s)
	e := &Excess{
		CannotStart: float64(least) > (1+Error)*float64(s.Limit) && !p.RequestsOnDemand(), Field: field,
		Cause: fmt.Sprintf("ztunnel needs %s to start and %s when idle, but %s limits it to %s", textui.Memory(peak), textui.Memory(idle),
			source, textui.Memory(s.Limit)),
		Fix: raiseLimit(peak, 0),
	}
	if float64(peak) > 2*ztunnelPeak.process {
		e.Fix += ", or exclude namespaces with meshConfig.discoverySelectors"
	}
	return e
}
