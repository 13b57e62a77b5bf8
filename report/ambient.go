package report

import (
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// resourceCounts lists the numbers of resources that each proxy of a group receives.
func resourceCounts(g *result.Group) string {
	if g.Kind == result.Ztunnel {
		return count(g.Counts.WDS, "workload or service", "workloads and services") + ", " +
			count(g.Counts.WADS, "authorization policy", "authorization policies")
	}
	text := fmt.Sprintf("%s, %s, %s, %s",
		count(g.Counts.LDS, "listener", "listeners"), count(g.Counts.RDS, "route configuration", "route configurations"),
		count(g.Counts.CDS, "cluster", "clusters"), count(g.Counts.Endpoints, "endpoint", "endpoints"))
	if g.Counts.WDS > 0 {
		text += ", " + count(g.Counts.WDS, "workload", "workloads")
	}
	return text
}

func printWaypointServices(w *textui.Printer, s *result.Scope, most int) {
	w.Blank()
	if len(s.WaypointFor) == 0 {
		w.Text("No service uses this waypoint. To add one, label the Service or its Namespace with istio.io/use-waypoint.")
		return
	}
	rows := [][]string{{"SERVICE USING THIS WAYPOINT", "LABEL", "SET ON"}}
	for i := range min(len(s.WaypointFor), most) {
		service := &s.WaypointFor[i]
		rows = append(rows, []string{service.Host, service.Label, refText(service.LabeledObject)})
	}
	w.AnnotatedTable(rows)
	printOmitted(w, len(s.WaypointFor)-most)
}

// printAmbientSizes explains the bytes that the columns of the scope table do not account for.
func printAmbientSizes(w *textui.Printer, a *result.Audit) {
	var ztunnel *result.Group
	subscribers, bytes := 0, int64(0)
	for i := range a.Groups {
		switch g := &a.Groups[i]; {
		case g.Kind == result.Ztunnel && (ztunnel == nil || g.Bytes.Total > ztunnel.Bytes.Total):
			ztunnel = g
		case g.Kind != result.Ztunnel && g.Bytes.WDS > 0:
			subscribers, bytes = subscribers+g.Proxies, bytes+g.Bytes.WDS*int64(g.Proxies)
		}
	}
	if ztunnel != nil {
		w.Text("Each ztunnel receives " + resourceCounts(ztunnel) + ".")
	}
	if subscribers > 0 {
		w.Text(fmt.Sprintf("%s metadata about every workload for use in telemetry (WDS), %s in total.",
			count(subscribers, "Envoy proxy also receives", "Envoy proxies also receive"), bytesText(bytes)))
	}
}

// contentText is like fieldsText for an xDS resource, but summarizes the fields that change with a pod's data plane mode.
func contentText(fields []result.FieldChange) string {
	for _, f := range fields {
		tunnel := strings.HasPrefix(f.Path, "endpoints[") && strings.HasSuffix(f.Path, ".server_listener_name")
		switch {
		case tunnel && f.Before == "":
			return ": now reached over HBONE"
		case tunnel && f.After == "":
			return ": no longer reached over HBONE"
		case f.Path != "native_tunnel" || len(fields) > 1:
		case f.After == "true":
			return ": HBONE connections now end at a sidecar instead of at ztunnel"
		default:
			return ": HBONE connections now end at ztunnel instead of at a sidecar"
		}
	}
	return fieldsText(fields)
}
