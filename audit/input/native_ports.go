package input

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// alignNativeSidecarPorts treats all container ports alike if one side is a snapshot file of format 11 or less.
// Such a file does not mark the ports of native sidecars, and must still equal its manifests.
func alignNativeSidecarPorts(base, head *Mesh) {
	if base.Snapshot == nil || head.Snapshot == nil || !base.Snapshot.MentionsUnread && !head.Snapshot.MentionsUnread {
		return
	}
	for _, pods := range [][]snapshot.Pod{base.Snapshot.Pods, head.Snapshot.Pods} {
		for i := range pods {
			if !slices.ContainsFunc(pods[i].Ports, func(port snapshot.ContainerPort) bool { return port.NativeSidecar }) {
				continue
			}
			pods[i].Ports = slices.Clone(pods[i].Ports) // the list can be shared
			for j := range pods[i].Ports {
				pods[i].Ports[j].NativeSidecar = false
			}
		}
	}
}
