package input

import (
	"encoding/json"
	"net/netip"
)

// keepClusterIPs gives Services in manifests the cluster IPs that they have in a stored
// snapshot or report. Applying a manifest never changes a cluster IP, so a newly
// synthesized address would appear as a false difference.
func (c *comparison) keepClusterIPs(stored *reading) {
	keep := func(namespace, name, ip string) {
		if _, err := netip.ParseAddr(ip); err == nil { // Headless Services have "None".
			c.assigned.Service(namespace, name, ip)
		}
	}
	switch {
	case stored.report != nil:
		for _, object := range stored.report.Objects {
			var service struct{ Spec struct{ ClusterIP string } }
			if object.Kind == "Service" && json.Unmarshal(object.Content, &service) == nil {
				keep(object.Namespace, object.Name, service.Spec.ClusterIP)
			}
		}
	case stored.isSnapshotFile():
		for _, service := range stored.files.Saved.Snapshot.Services {
			if service.Spec != nil {
				keep(service.Namespace, service.Name, service.Spec.ClusterIP)
			}
		}
	}
}
