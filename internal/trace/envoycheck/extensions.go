package envoycheck

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/anypb"
)

// categories names the kinds of extensions by the start of their packages. Envoy finds an extension by its type, among those of the
// category that the field accepts (getFactory in source/common/config/utility.h).
var categories = map[string]string{
	"envoy.extensions.filters.listener.":  "listener filter",
	"envoy.extensions.filters.network.":   "network filter",
	"envoy.extensions.filters.http.":      "http filter",
	"envoy.extensions.access_loggers.":    "access logger",
	"envoy.extensions.transport_sockets.": "transport socket",
	"envoy.extensions.compression.":       "compression library",
	"envoy.config.trace.":                 "tracer",
}

func typeName(url string) protoreflect.FullName {
	return protoreflect.FullName(url[strings.LastIndexByte(url, '/')+1:])
}

var removedAPI = regexp.MustCompile(`^envoy\.(api|config)\.(.*\.)?v[12](alpha\d*)?\.`)

// checkTypeName returns a problem if no build of Envoy has a type that is not linked in.
func checkTypeName(name protoreflect.FullName) *Problem {
	switch {
	case removedAPI.MatchString(string(name)):
		return problemf(string(name), "%s belongs to Envoy's v2 API, which was removed", name)
	case strings.HasPrefix(string(name), "envoy.") && protoregistry.GlobalFiles.NumFilesByPackage(name.Parent()) > 0:
		return problemf(string(name), "package %s has no type %s", name.Parent(), name.Name())
	}
	return nil
}

// extensionType returns the type of an extension's configuration, also inside a TypedStruct.
func extensionType(config *anypb.Any) protoreflect.FullName {
	name := typeName(config.GetTypeUrl())
	if name.Name() == "TypedStruct" {
		var typed anypb.Any // it has the same field numbers, and leaves the value encoded
		err := proto.Unmarshal(config.GetValue(), &typed)
		if err == nil {
			return typeName(typed.GetTypeUrl())
		}
	}
	return name
}

func categoryOf(name protoreflect.FullName) string {
	for prefix, category := range categories {
		if strings.HasPrefix(string(name), prefix) {
			return category
		}
	}
	return ""
}

type extension interface {
	GetName() string
	GetTypedConfig() *anypb.Any
}

func checkCategory(e extension, accepted string) *Problem {
	if actual := categoryOf(extensionType(e.GetTypedConfig())); actual != "" && actual != accepted {
		return problemf(e.GetName(), "%s %s is inserted into a list that accepts only %ss", actual, e.GetName(), accepted)
	}
	return nil
}

// checkDirection separates the two categories of transport sockets, which share their packages.
func checkDirection(socket *corev3.TransportSocket, wrong, owner string) *Problem {
	if name := string(extensionType(socket.GetTypedConfig()).Name()); strings.Contains(name, wrong) {
		return problemf("", "%s cannot be the transport socket of a %s", name, owner)
	}
	return nil
}

type filter interface {
	extension
	GetConfigDiscovery() *corev3.ExtensionConfigSource
}

func checkFilterType(f filter, category string) *Problem {
	if f.GetTypedConfig() == nil && f.GetConfigDiscovery() == nil {
		return problemf(f.GetName(), "filter %s has no typed_config, which Envoy needs to find the filter's implementation", f.GetName())
	}
	kind := strings.TrimPrefix(string(extensionType(f.GetTypedConfig()).Parent().Parent()), "envoy.extensions.filters.")
	if slices.Contains(omittedFilters, kind) {
		return problemf(f.GetName(), "Istio's build of Envoy does not include the filter envoy.filters.%s", kind)
	}
	return checkCategory(f, category)
}

// omittedFilters are in Envoy's API, but not in bazel/extension_config/extensions_build_config.bzl of istio/proxy (August 2026).
var omittedFilters = strings.Fields(`listener.local_ratelimit listener.set_filter_state
	network.ext_proc network.generic_proxy network.geoip network.reverse_tunnel network.tcp_bandwidth_limit
	http.a2a http.ai_protocol_manager http.api_key_auth http.aws_eventstream_parser http.bandwidth_share http.body_size_limit http.cache_v2
	http.custom_response http.file_server http.file_system_buffer http.filter_chain http.geoip http.grpc_json_reverse_transcoder http.gzip
	http.mcp http.mcp_json_rest_bridge http.mcp_router http.proto_api_scrubber http.proto_message_extraction http.sse_to_metadata
	http.thrift_to_metadata http.transform`)

// checkPerRoute returns a problem if typed_per_filter_config has the main configuration of a filter that has another type for routes.
// Envoy does not decode an empty message.
func checkPerRoute(configs map[string]*anypb.Any) *Problem {
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		known, err := protoregistry.GlobalTypes.FindMessageByURL(configs[key].GetTypeUrl())
		if err != nil || len(configs[key].GetValue()) == 0 {
			continue
		}
		given := known.Descriptor()
		if categoryOf(given.FullName()) != "http filter" || strings.Contains(string(given.Name()), "PerRoute") {
			continue
		}
		for i, siblings := 0, given.ParentFile().Messages(); i < siblings.Len(); i++ {
			if name := siblings.Get(i).Name(); strings.Contains(string(name), "PerRoute") {
				return problemf(key, "typed_per_filter_config of %s has type %s, but routes need %s", key, given.Name(), name)
			}
		}
	}
	return nil
}

// terminalFilters end a filter chain. Envoy's other HTTP filters do not, except for routers and dynamic modules.
var terminalFilters = []string{
	"http.router", "network.http_connection_manager", "network.tcp_proxy", "network.redis_proxy", "network.thrift_proxy",
	"network.dubbo_proxy", "network.direct_response", "network.echo", "network.generic_proxy",
}

func isTerminal(f filter) bool {
	name := string(extensionType(f.GetTypedConfig()))
	return slices.ContainsFunc(terminalFilters, func(kind string) bool { return strings.Contains(name, ".filters."+kind+".") })
}

// checkFilterOrder follows validateTerminalFilters in Envoy's source/common/config/utility.h.
func checkFilterOrder[F filter](filters []F) *Problem {
	for i, f := range filters {
		name := string(extensionType(f.GetTypedConfig()))
		is := func(kind string) bool { return strings.Contains(name, ".filters."+kind+".") }
		nonTerminal := f.GetName() == "istio.stats" || is("network.rbac") || is("network.ext_authz") ||
			is("http") && !strings.Contains(name, "router") && !is("http.dynamic_modules")
		switch last := i == len(filters)-1; {
		case !last && isTerminal(f):
			next := filters[i+1].GetName()
			return problemf(next, "filter %s follows the terminal filter %s, which must be last", next, f.GetName())
		case last && nonTerminal:
			return problemf("", "the filter chain ends with %s, which is not a terminal filter such as the router or TCP proxy", f.GetName())
		}
	}
	return nil
}
