package mesh

import (
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// entryTLSMode follows getTLSModeFromWorkloadEntry in Istio's pilot/pkg/serviceregistry/serviceentry/conversion.go.
func entryTLSMode(entry *networking.WorkloadEntry, labels map[string]string) string {
	if mode, found := labels[tlsModeLabel]; found {
		return mode
	}
	if entry.GetServiceAccount() != "" {
		return "istio"
	}
	return tlsDisabled
}

// EntryLabels returns the labels by which Services and policies select a WorkloadEntry.
func EntryLabels(entry *snapshot.Config[*networking.WorkloadEntry]) map[string]string {
	return joined(entry.Spec.GetLabels(), entry.Labels)
}

// HasSidecar reports whether a WorkloadEntry is a virtual machine with a sidecar. That sidecar's configuration is not predicted.
func HasSidecar(entry *snapshot.Config[*networking.WorkloadEntry]) bool {
	return !entry.Placeholder() && entryTLSMode(entry.Spec, EntryLabels(entry)) == "istio"
}

// virtualMachineGaps names the first machine, so that the limitation concerns no proxy.
func (m *Mesh) virtualMachineGaps(g *gaps) {
	var machines []result.Ref
	for _, c := range m.Clusters {
		for i := range c.Snapshot.WorkloadEntries {
			if entry := &c.Snapshot.WorkloadEntries[i]; HasSidecar(entry) {
				machines = append(machines, entry.Ref())
			}
		}
	}
	if len(machines) > 0 {
		g.add(result.Gap{Kind: result.Assumed, Counted: true, Code: "virtual-machines", Object: machines[0],
			Text: "the figures omit " + textui.Count(len(machines), "virtual machine", "virtual machines") + " with a sidecar, " +
				"because the configuration of a WorkloadEntry's proxy is not predicted"})
	}
}
