package explain

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// LookUp finds the page of a response flag or status, in any case; of several
// ("503 NC", "UF,URX") the page of the first flag. nil: Envoy has none of the name, or
// there is no page.
func LookUp(name string) *result.Code {
	var status *result.Code
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == ' ' || r == ',' }) {
		i := slices.IndexFunc(codes, func(c result.Code) bool { return strings.EqualFold(c.Name, word) })
		switch {
		case i < 0:
			return nil
		case codes[i].IsFlag():
			return &codes[i]
		case status == nil:
			status = &codes[i]
		}
	}
	return status
}

// Codes are the names of all pages, flags first.
func Codes() []string {
	var out []string
	for i := range codes {
		out = append(out, codes[i].Name)
	}
	return out
}

const stale = "the proxy's configuration is out of date (to check, run kubectl mesh-audit verify)"

// codes: what a flag stands for is Envoy's (docs, access log usage: %RESPONSE_FLAGS%;
// source/common/stream_info/utility.h); the causes are Istio's.
var codes = []result.Code{
	{Name: "NC", Status: "503", Title: "no cluster", Means: "The route refers to a cluster that the proxy does not have.", Causes: []string{
		"the exportTo setting of the Service or ServiceEntry excludes the proxy's namespace",
		"the client's Sidecar resource does not import the service",
		"the route names a subset that the applicable DestinationRule does not define",
		"the route names a port that the Service does not have",
		"discoverySelectors exclude the service's namespace, or PILOT_FILTER_GATEWAY_CLUSTER_CONFIG removes the cluster from a gateway",
		"the route's destination is an ExternalName Service, which has no Envoy cluster of its own",
	}, Runtime: stale},
	{Name: "NR", Status: "404", Title: "no route",
		Means: "No virtual host or route matches the request. For TCP and TLS, no filter chain matches, and the connection is closed.",
		Causes: []string{
			"no VirtualService for the host is bound to the Gateway (check name, namespace, hosts, exportTo)",
			"no route matches the path, method or headers, and there is no default route",
			"an older VirtualService for the same host takes precedence",
			"no Gateway server matches the SNI",
			"the server requires mutual TLS, but the client sends plaintext (the client's proxy logs response flag UC)",
		}, Runtime: stale},
	{Name: "UH", Status: "503", Title: "no healthy upstream", Means: "The cluster exists but has no healthy endpoints.", Causes: []string{
		"no pod matches the Service's selector, or no pod matches the labels of the DestinationRule subset",
		"no pod is ready",
		"internalTrafficPolicy is Local, and no endpoint is on the client's node",
		"a ServiceEntry with resolution STATIC has no endpoints",
		"REGISTRY_ONLY sends connections for unknown hosts to BlackHoleCluster",
		"a TLS route leads to a host with resolution DYNAMIC_DNS",
	}, Runtime: "outlier detection has ejected all endpoints"},
	{Name: "UO", Status: "503", Title: "upstream overflow",
		Means: "A circuit breaker limit on connections, pending requests or concurrent requests was reached.", Causes: []string{
			"the DestinationRule's connectionPool limits are too low for the load",
		}, Runtime: "the load exceeds the connection pool limits"},
	{Name: "UF", Status: "503", Title: "upstream connection failure", Means: "The connection to the endpoint could not be made.", Causes: []string{
		"the client and server disagree about TLS (check the DestinationRule's tls.mode and the PeerAuthentication)",
		"the server's certificate does not match the DestinationRule's subjectAltNames or sni",
	}, Runtime: "the endpoint is not listening, a firewall drops the connection, or DNS returns the wrong address"},
	{Name: "UC", Status: "503", Title: "upstream connection termination", Means: "The server closed the connection before it responded.",
		Causes: []string{
			"the server requires mTLS (STRICT), but the client sends plaintext. Either the client's Sidecar does not import the Service, or a " +
				"DestinationRule disables TLS",
			"an AuthorizationPolicy on the server denies the TCP connection",
		}, Runtime: "the application crashed, or it closes idle connections earlier than Envoy does"},
	{
		Name: "URX", Status: "503", Title: "retry limit exceeded", Means: "All retry attempts failed.",
		Causes:  []string{"every attempt failed; the other response flag in the same access log entry shows why"},
		Runtime: "every attempt failed; the other response flag in the same access log entry shows why",
	},
	{
		Name: "UT", Status: "504", Title: "upstream request timeout", Means: "The response took longer than the route's timeout.",
		Causes: []string{"the route's timeout is shorter than the server's response time"}, Runtime: "the server is slow",
	},
	{
		Name: "UR", Status: "503", Title: "upstream remote reset", Means: "The server reset the stream.",
		Runtime: "the application or an intermediate proxy reset the request",
	},
	{Name: "UPE", Status: "502", Title: "upstream protocol error",
		Means: "The server's response did not use the protocol that Envoy expected.", Causes: []string{
			"the port's name or appProtocol does not declare gRPC or HTTP/2, so Envoy uses HTTP/1.1",
			"the port serves TLS or a protocol other than HTTP",
		}, Runtime: "the application sends invalid HTTP"},
	{Name: "DPE", Status: "400", Title: "downstream protocol error", Means: "The request was not valid HTTP.", Causes: []string{
		"the client sends TLS or another protocol to a port that is declared as HTTP",
		"the client sends plaintext HTTP to a TLS port",
	}, Runtime: "the client sends invalid HTTP"},
	{
		Name: "DC", Title: "downstream connection termination", Means: "The client disconnected before it received the response.",
		Runtime: "the client or a load balancer in front of the gateway timed out",
	},
	{
		Name: "NFCF", Status: "500", Title: "no filter configuration", Means: "A filter has not received its extension configuration (ECDS).",
		Causes: []string{
			"Envoy rejects the EXTENSION_CONFIG patch of an EnvoyFilter", "no EXTENSION_CONFIG patch has the name of a filter with config_discovery",
		}, Runtime: stale,
	},
	{
		Name: "FI", Title: "fault injected", Means: "Fault injection aborted the request.",
		Causes: []string{"a VirtualService route sets fault.abort"},
	},
	{
		Name: "DI", Title: "delay injected", Means: "Fault injection delayed the request.",
		Causes: []string{"a VirtualService route sets fault.delay"},
	},
	{
		Name: "UAEX", Status: "403", Title: "denied by external authorization", Means: "An external authorizer denied the request.",
		Causes: []string{"an AuthorizationPolicy with action CUSTOM sends the request to an " +
			"external authorizer"},
		Runtime: "the authorizer denied the request or was unavailable",
	},
	{
		Name: "RL", Status: "429", Title: "rate limited", Means: "A rate limit rejected the request.",
		Causes: []string{"an EnvoyFilter configures a rate limit"}, Runtime: "the request rate exceeds the limit",
	},
	{
		Name: "RLSE", Status: "500", Title: "rate limit service error",
		Means:   "The proxy could not reach its rate limit service, and the filter sets failure_mode_deny.",
		Causes:  []string{"a Sidecar, exportTo or PILOT_FILTER_GATEWAY_CLUSTER_CONFIG hides the service from the proxy"},
		Runtime: "the rate limit service is unavailable or too slow",
	},
	{
		Name: "IH", Status: "400", Title: "invalid header", Means: "Envoy rejected the request because an x-envoy-* header has an invalid value.",
		Runtime: "the client sent an invalid header",
	},
	{
		Name: "SI", Status: "408", Title: "stream idle timeout", Means: "Envoy closed the stream because no data was sent within " +
			"the idle timeout.",
		Causes: []string{"an idle timeout in the mesh config or an EnvoyFilter is too short"}, Runtime: "the client or the server is slow",
	},
	{Name: "LR", Title: "connection local reset", Means: "The proxy itself reset the connection.", Runtime: "the connection was idle, or the proxy is draining"},
	{
		Name: "DF", Status: "503", Title: "DNS resolution failure", Means: "The name of the endpoint could not be resolved.",
		Causes: []string{"a ServiceEntry with resolution DNS names a host that does not exist"}, Runtime: "the DNS server did not respond",
	},
	{Name: "400", Title: "bad request", Means: "Envoy could not read the request.", SeenWith: []string{"DPE", "IH"}},
	{
		Name: "401", Title: "unauthorized", Means: "The request's authentication token (JWT) is missing or invalid.",
		Causes: []string{"a RequestAuthentication rejects the JWT"},
	},
	{Name: "403", Title: "forbidden", Means: "An AuthorizationPolicy on the server denies the request: \"RBAC: access denied\".",
		Causes: []string{
			"an AuthorizationPolicy with action DENY matches the request",
			"the workload has at least one ALLOW policy, and none matches the request",
			"the client has no identity because it does not use mutual TLS",
		}, SeenWith: []string{"UAEX"}},
	{
		Name: "404", Title: "not found",
		Means:    "The proxy has no matching route. If the access log shows no response flag, the application returned the 404.",
		SeenWith: []string{"NR"},
	},
	{Name: "429", Title: "too many requests", Means: "A rate limit rejected the request.", SeenWith: []string{"RL"}},
	{Name: "502", Title: "bad gateway",
		Means: "If the access log shows no response flag, " +
			"outboundTrafficPolicy REGISTRY_ONLY probably blocked a host that is unknown to the proxy.",
		Causes: []string{
			"no Service or ServiceEntry defines the host, or a Sidecar resource or exportTo setting hides the host from the client",
		}, SeenWith: []string{"UPE"}},
	{
		Name: "503", Title: "service unavailable",
		Means:    "Envoy or the application returned 503. If the access log shows no response flag, the 503 came from the application.",
		SeenWith: []string{"NC", "UH", "UF", "UC", "UO", "URX", "UR", "DF"},
	},
	{Name: "504", Title: "gateway timeout", Means: "The server did not respond in time.", SeenWith: []string{"UT"}},
}
