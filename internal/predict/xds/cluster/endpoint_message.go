package cluster

import (
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// mtls reports that clients use Istio mTLS with the endpoint: what the
// DestinationRule says, else the workload's policy (Istio
// pilot/pkg/xds/endpoints/mtls_checker.go). An endpoint without a sidecar never.
func (e *endpointSource) mtls(row *mesh.Endpoint) bool {
	if !row.MTLS {
		return false
	}
	if e.ruleTLS != nil {
		return *e.ruleTLS == networking.ClientTLSSettings_ISTIO_MUTUAL
	}
	return e.View.MTLSMode(row.Namespace, row.Labels, row.Port) != mesh.MTLSDisable
}

// workload is the value of the metadata field that telemetry reads (SIZE-10, SIZE-12).
func (e *endpointSource) workload(row *mesh.Endpoint) string {
	namespace := row.Namespace
	name, revision := mesh.CanonicalService(row.Labels, row.Workload)
	if e.View.Flags.CanonicalForExternalSE && e.service.External {
		namespace = e.service.Namespace
		if own, ok := e.service.Labels[mesh.CanonicalNameLabel]; ok {
			name, revision = own, e.service.Labels[mesh.CanonicalRevisionLabel]
		}
	}
	if revision == "latest" {
		revision = ""
	}
	return strings.Join([]string{row.Workload, namespace, name, revision, row.Cluster}, ";")
}

func workloadMetadata(workload string) *structpb.Struct {
	return &structpb.Struct{Fields: map[string]*structpb.Value{"workload": structpb.NewStringValue(workload)}}
}

func hasMTLS(ep *endpointv3.LbEndpoint) bool {
	return ep.GetMetadata().GetFilterMetadata()["envoy.transport_socket_match"].GetFields()["tlsMode"].GetStringValue() == "istio"
}

// endpointMetadataKey is what decides the metadata of an endpoint.
type endpointMetadataKey struct {
	mtls      bool
	telemetry bool
	workload  string // with telemetry
}

// metadata is an endpoint's metadata, which the replicas of a workload share. It
// must not be changed.
func (e *endpointSource) metadata(row *mesh.Endpoint) *corev3.Metadata {
	key := endpointMetadataKey{mtls: e.mtls(row), telemetry: e.View.Flags.TelemetryLabel && e.View.Flags.EndpointTelemetryLabel}
	if key.telemetry {
		key.workload = e.workload(row)
	}
	known := e.memo.metadata[key]
	if known == nil {
		known = &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{}}
		if key.mtls {
			known.FilterMetadata["envoy.transport_socket_match"] = &structpb.Struct{
				Fields: map[string]*structpb.Value{"tlsMode": structpb.NewStringValue("istio")},
			}
		}
		if key.telemetry {
			known.FilterMetadata["istio"] = workloadMetadata(key.workload)
		}
		e.memo.metadata[key] = known
	}
	return known
}

// lbEndpoint is an endpoint as Envoy gets it (SIZE-10).
func (e *endpointSource) lbEndpoint(row *mesh.Endpoint) *endpointv3.LbEndpoint {
	health := row.Health
	if row.Labels.Get(drainingLabel) != "" {
		health = mesh.Draining
	}
	out := &endpointv3.LbEndpoint{
		HealthStatus:        healthStatus(health),
		LoadBalancingWeight: defaultWeight,
		Metadata:            e.metadata(row),
	}
	if row.Weight > 1 {
		out.LoadBalancingWeight = wrapperspb.UInt32(row.Weight)
	}
	if e.tunnels(row) {
		e.throughTunnel(out, row)
		return out
	}
	message := &endpointv3.Endpoint{Address: socketAddress(row.Address, row.Port)}
	for _, extra := range row.Extra {
		message.AdditionalAddresses = append(message.AdditionalAddresses, &endpointv3.Endpoint_AdditionalAddress{Address: socketAddress(extra, row.Port)})
	}
	out.HostIdentifier = &endpointv3.LbEndpoint_Endpoint{Endpoint: message}
	return out
}

func textFields(name, value string) *structpb.Struct {
	return &structpb.Struct{Fields: map[string]*structpb.Value{name: structpb.NewStringValue(value)}}
}

func healthStatus(h mesh.Health) corev3.HealthStatus {
	switch h {
	case mesh.Healthy:
		return corev3.HealthStatus_HEALTHY
	case mesh.Unhealthy:
		return corev3.HealthStatus_UNHEALTHY
	case mesh.Draining:
		return corev3.HealthStatus_DRAINING
	}
	return corev3.HealthStatus_UNKNOWN
}

// socketAddress is a TCP address, or a pipe for port 0.
func socketAddress(address string, port int) *corev3.Address {
	if port == 0 {
		return pipeAddress(strings.TrimPrefix(address, "unix://"))
	}
	m := &struct { // one allocation, because a diff keeps an address for each endpoint
		address corev3.Address
		kind    corev3.Address_SocketAddress
		socket  corev3.SocketAddress
		port    corev3.SocketAddress_PortValue
	}{}
	m.address.Address, m.kind.SocketAddress = &m.kind, &m.socket
	m.socket.Address, m.socket.PortSpecifier, m.port.PortValue = address, &m.port, uint32(port)
	return &m.address
}

// defaultWeight is shared by most endpoints, and must not be changed.
var defaultWeight = wrapperspb.UInt32(1)
