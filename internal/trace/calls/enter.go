package calls

import (
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	networkauthzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/ext_authz/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	networkrbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/rbac/v3"
	tcpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// chain is a filter chain with its configuration decoded, once a call needs it.
type chain struct {
	message *listenerv3.FilterChain
	memo    *memo // can be nil
	decoded bool
	tls     *tlsv3.DownstreamTlsContext // nil: plaintext
	socket  string                      // a transport socket that is not modelled
	filters []proto.Message             // nil: not one that decides here
	manager *manager
	digest  uint64    // 0 until an Analyzer has analyzed the chain
	names   *[]string // see serverNameKeys
	rbac    *bool     // see mentionsRBAC
	// uncertain has the fields of the chain and its network filters that are not simulated.
	uncertain []string
}

// unpack decodes an extension's configuration if it is one of those given; nil: it
// is none of them, or damaged.
func unpack(config *anypb.Any, known ...proto.Message) proto.Message {
	for _, m := range known {
		if config.MessageIs(m) {
			out := m.ProtoReflect().New().Interface()
			if config.UnmarshalTo(out) != nil {
				return nil
			}
			return out
		}
	}
	return nil
}

func (c *chain) decode() {
	if c.decoded {
		return
	}
	c.decoded = true
	if socket := c.message.GetTransportSocket(); socket != nil && !strings.HasSuffix(socket.GetName(), "raw_buffer") {
		config := c.memo.unpack(socket.GetTypedConfig(), (*tlsv3.DownstreamTlsContext)(nil))
		if c.tls, _ = config.message.(*tlsv3.DownstreamTlsContext); c.tls == nil {
			c.socket = socket.GetName()
		}
	}
	c.uncertain = unsimulated(c.message)
	for _, f := range c.message.GetFilters() {
		config := c.memo.unpack(f.GetTypedConfig(),
			(*networkrbacv3.RBAC)(nil), (*networkauthzv3.ExtAuthz)(nil), (*tcpv3.TcpProxy)(nil), (*hcmv3.HttpConnectionManager)(nil))
		c.filters, c.uncertain = append(c.filters, config.message), append(c.uncertain, config.uncertain...)
	}
}

// enter ends TLS, and takes the connection through the network filters.
func (w *walk) enter(t trail, c *chain) {
	c.decode()
	if c.socket != "" {
		w.unjudged(t, "transport socket "+c.socket)
		return
	}
	if problem := w.handshake(c.tls); problem != "" {
		w.end(t, Outcome{Fate: Refused, Details: problem})
		return
	}
	t = t.mayBe(c.uncertain)
	cluster := "" // that a filter has chosen for the TCP proxy
	var metadata map[string]any
	for i, f := range c.message.GetFilters() {
		step := Step{Stage: NetworkFilter, Name: f.GetName(), Message: f, Index: i, Of: len(c.filters)}
		switch config := c.filters[i].(type) {
		case *networkrbacv3.RBAC:
			if config.GetMatcher() != nil {
				w.unjudged(t.step(step), "the matcher of "+f.GetName())
				return
			}
			if shadow := config.GetShadowRules(); shadow != nil { // istiod puts these rules directly before their ext_authz filter
				metadata = map[string]any{"envoy.filters.network.rbac": w.shadowResult(config.GetShadowRulesStatPrefix(), shadow, nil)}
			}
			t = w.dryRun(t, config.GetShadowRulesStatPrefix(), config.GetShadowRules(), nil)
			ended := false
			if t, ended = w.authorize(t, step, config.GetRules(), nil); ended {
				return
			}
		case *networkauthzv3.ExtAuthz:
			var ended bool
			if t, ended = w.connectionAuthorization(t, step, config, metadata); ended {
				return
			}
		case *tcpv3.TcpProxy:
			w.proxyTCP(t, config, cluster)
			return
		case *hcmv3.HttpConnectionManager:
			w.http(t, c.http(config))
			return
		default:
			switch kind := filterKind(f.GetName(), f.GetTypedConfig()); {
			case kind == "sni_cluster":
				cluster = w.sni
			case kind == "sni_dynamic_forward_proxy" && i < len(c.filters)-1:
				w.resolvesSNI = true
			case kind == "ext_authz" || strings.Contains(kind, "ratelimit") || kind == "wasm" || kind == "connection_limit" || kind == "lua",
				f.GetConfigDiscovery() != nil && i < len(c.filters)-1:
				step.Note = "may deny the connection"
				var ended bool
				if t, ended = w.unsimulatedFilter(t, step, f.GetTypedConfig(), nil); ended {
					return
				}
			case i == len(c.filters)-1 || kind == "rbac": // one that is not modelled, or damaged
				w.unjudged(t.step(step), "filter "+f.GetName())
				return
			}
		}
	}
	w.end(t, Outcome{Fate: Refused, Details: "no network filter"}) // Envoy closes such connections
}

// filterKind is a filter's own name: rbac of envoy.filters.http.rbac. The type of
// its configuration tells it better than the name, which is free.
func filterKind(name string, config *anypb.Any) string {
	kind := config.GetTypeUrl()
	if _, kind, ok := strings.Cut(kind, ".filters."); ok {
		if parts := strings.Split(kind, "."); len(parts) > 1 {
			return parts[1]
		}
	}
	return name[strings.LastIndexByte(name, '.')+1:]
}

// handshake ends a layer of TLS where the chain does; the result says why the
// connection is closed instead.
func (w *walk) handshake(server *tlsv3.DownstreamTlsContext) string {
	if server == nil {
		return ""
	}
	if w.call.ProxyHeader != nil {
		return UnexpectedProxyHeader
	}
	if len(w.call.TLS) == 0 {
		return TLSRequired
	}
	client := w.call.TLS[0]
	if server.GetRequireClientCertificate().GetValue() {
		if !client.Certificate {
			return NoClientCertificate
		}
		if names := accepted(server.GetCommonTlsContext()); client.Identity != "" && len(names) > 0 &&
			!slices.ContainsFunc(names, func(m *nameMatcher) bool { return w.proxy.text(m, client.Identity) != no }) {
			return WrongClientCertificate
		}
	}
	if !server.GetRequireClientCertificate().GetValue() && server.GetCommonTlsContext().GetValidationContextType() == nil {
		client.Certificate, client.Identity = false, "" // the server does not ask for it
	}
	w.peer, w.call.TLS = &client, w.call.TLS[1:]
	return ""
}

// authorize applies rules of RBAC; r is nil for a connection. ended: it goes no further.
func (w *walk) authorize(t trail, step Step, rules *rbacv3.RBAC, r *request) (on trail, ended bool) {
	if rules == nil || rules.GetAction() == rbacv3.RBAC_LOG {
		return t, false
	}
	matches, policy := w.policies(rules, r)
	if rules.GetAction() == rbacv3.RBAC_DENY {
		matches = matches.not()
	}
	if matches == no {
		if assumed, allows := w.allowsWithSupplied(rules, r); allows {
			step.Note, step.Rule, step.Allowed = "allows the request if the external authorizer adds the required headers", assumed, true
			return t.step(step), false
		}
	}
	step.Rule = policy
	if policy == "" {
		policy = "none"
	}
	if matches == yes {
		step.Note, step.Allowed = "allows: "+policy, true
		return t.step(step), false
	}
	if matches == maybe {
		step.Note = "cannot be evaluated: " + policy
		what := "policy " + policy
		if !w.call.Source.Addr().IsValid() || r != nil && !r.remote.IsValid() {
			what = ClientAddress
		}
		w.unjudged(t.step(step), what)
		w.refuse(r, rules, policy)
		return t, true
	}
	step.Note = "denies: " + policy
	o := Outcome{Fate: Refused, Details: "rbac_access_denied_matched_policy[" + policy + "]"}
	if r != nil {
		o.Status = 403
	}
	w.end(t.step(step), o)
	w.refuse(r, rules, policy)
	return t, true
}
