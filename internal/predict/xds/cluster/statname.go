package cluster

import (
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// StatName renders meshConfig.outboundClusterStatName or
// inboundClusterStatName for a cluster (Istio pilot/pkg/networking/telemetry).
func StatName(pattern string, svc *mesh.Service, host, subset string, port mesh.Port, targetPort int) string {
	return ListenerStatName(strings.ReplaceAll(pattern, "%TARGET_PORT%", strconv.Itoa(targetPort)), svc, host, subset, port)
}

// ListenerStatName renders all placeholders of such a pattern but %TARGET_PORT%.
func ListenerStatName(pattern string, svc *mesh.Service, host, subset string, port mesh.Port) string {
	short, name := host, host
	if svc.Kubernetes {
		short, name = svc.Name+"."+svc.Namespace, svc.Name
	}
	return strings.NewReplacer(
		"%SERVICE%", short, "%SERVICE_NAME%", name, "%SERVICE_FQDN%", host, "%SUBSET_NAME%", subset,
		"%SERVICE_PORT%", strconv.Itoa(port.Number), "%SERVICE_PORT_NAME%", port.Name,
	).Replace(pattern)
}
