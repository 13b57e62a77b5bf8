package calls

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/mesh-audit/mesh-audit/internal/lib/protofields"
)

// uncertainFields can change the outcome of a request, but are not simulated. istiod sets none of them. A request that passes
// one lists it in Branch.Perhaps, like a filter that is not simulated. testdata/fields.yaml classifies all other fields.
var uncertainFields = map[protoreflect.FullName]string{
	"envoy.config.listener.v3.Listener":    "fcds_config api_listener",
	"envoy.config.listener.v3.FilterChain": "use_proxy_proto",
	"envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager": `scoped_routes scheme_header_transformation
		original_ip_detection_extensions early_header_mutation_extensions forward_client_cert_matcher path_normalization_options
		typed_header_validation_config forward_proto_config represent_ipv4_remote_address_as_ipv4_mapped_ipv6`,
	"envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy":            "on_demand metadata_match",
	"envoy.config.route.v3.RouteConfiguration":                          "vhds route_specifiers",
	"envoy.config.route.v3.VirtualHost":                                 "cors route_specifiers",
	"envoy.config.route.v3.Route":                                       "route_specifiers",
	"envoy.config.route.v3.RouteAction":                                 "metadata_match path_rewrite host_rewrite cors",
	"envoy.config.route.v3.RedirectAction":                              "path_rewrite",
	"envoy.config.route.v3.WeightedCluster.ClusterWeight":               "metadata_match typed_per_filter_config",
	"envoy.config.cluster.v3.Cluster":                                   "transport_socket_matcher upstream_config health_checks",
	"envoy.config.core.v3.UpstreamHttpProtocolOptions":                  "override_auto_sni_header",
	"envoy.extensions.upstreams.http.v3.HttpProtocolOptions":            "header_validation_config",
	"envoy.extensions.filters.listener.proxy_protocol.v3.ProxyProtocol": "disallowed_versions",
	"envoy.extensions.filters.network.rbac.v3.RBAC":                     "shadow_matcher",
	"envoy.extensions.filters.http.rbac.v3.RBAC":                        "shadow_matcher",
	"envoy.extensions.filters.http.router.v3.Router":                    "strict_check_headers upstream_http_filters",
	"envoy.extensions.filters.http.fault.v3.FaultAbort":                 "header_abort",
	"envoy.extensions.filters.common.fault.v3.FaultDelay":               "header_delay",
	"envoy.extensions.filters.http.jwt_authn.v3.JwtClaimToHeader":       "claim_path",
	"envoy.extensions.filters.http.jwt_authn.v3.JwtRequirement":         "extract_only_without_validation",
	"envoy.extensions.filters.http.fault.v3.HTTPFault":                  "upstream_cluster downstream_nodes",
	"envoy.extensions.filters.http.health_check.v3.HealthCheck":         "cluster_min_healthy_percentages",
	"envoy.extensions.filters.http.jwt_authn.v3.JwtAuthentication":      "filter_state_rules",
	"envoy.extensions.filters.http.jwt_authn.v3.JwtProvider": `subjects require_expiration max_lifetime header_in_metadata
		failed_status_in_metadata`,

	"envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager.UpgradeConfig": "filters",
	"envoy.extensions.upstreams.http.v3.HttpProtocolOptions.ExplicitHttpConfig":                       "http3_protocol_options",
}

// uncertainDescriptors omits the fields that the linked version of Envoy's API does not have.
var uncertainDescriptors = func() map[protoreflect.MessageDescriptor][]protoreflect.FieldDescriptor {
	out := map[protoreflect.MessageDescriptor][]protoreflect.FieldDescriptor{}
	for message, names := range uncertainFields {
		known, err := protoregistry.GlobalTypes.FindMessageByName(message)
		if err != nil {
			continue
		}
		for name := range strings.FieldsSeq(names) {
			if field := known.Descriptor().Fields().ByName(protoreflect.Name(name)); field != nil {
				out[known.Descriptor()] = append(out[known.Descriptor()], field)
			}
		}
	}
	return out
}()

// unsimulatedWithin is like unsimulated, but also searches the fields of a message, except for extensions and routes.
func unsimulatedWithin(message proto.Message) (names []string) {
	if message == nil {
		return nil
	}
	var visit func(proto.Message)
	visit = func(m proto.Message) {
		if name := proto.MessageName(m); name.Parent() == "google.protobuf" || opaqueMessages[name] {
			return
		}
		names = append(names, unsimulated(m)...)
		protofields.EachChild(m, visit)
	}
	visit(message)
	slices.Sort(names)
	return slices.Compact(names)
}

// opaqueMessages are large, and have no uncertain fields or are checked when a request uses them.
var opaqueMessages = map[protoreflect.FullName]bool{
	"envoy.config.route.v3.RouteConfiguration": true, "envoy.config.rbac.v3.RBAC": true, "envoy.config.accesslog.v3.AccessLog": true,
	"envoy.extensions.filters.network.http_connection_manager.v3.HttpFilter":                    true,
	"envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager.Tracing": true,
}

// unsimulated returns the uncertain fields that are set in some messages, as in "RouteAction.metadata_match". A message can be nil.
func unsimulated(messages ...proto.Message) (names []string) {
	for _, message := range messages {
		if message == nil {
			continue
		}
		if m := message.ProtoReflect(); m.IsValid() {
			for _, field := range uncertainDescriptors[m.Descriptor()] {
				if m.Has(field) {
					names = append(names, string(m.Descriptor().Name())+"."+string(field.Name()))
				}
			}
		}
	}
	return names
}
