package genmesh

import "fmt"

// waypointRoutes writes routes and DestinationRules in the namespaces from which waypoints read them.
func (g *gen) waypointRoutes(waypoints []*workload) {
	for i := range g.between(2, 7) {
		s, name := pick(g, g.services...), fmt.Sprintf("ambient-%d", i)
		ns, host, parent := s.ns, s.host(), M{"group": "", "kind": "Service", "name": s.name, "namespace": s.ns}
		if len(g.externals) > 0 && g.chance(25) {
			e := pick(g, g.externals...)
			ns, host = e.ns, e.hosts[0]
			parent = M{"group": "networking.istio.io", "kind": "ServiceEntry", "name": child(e.object, "metadata")["name"], "namespace": ns}
		} else if g.chance(30) {
			parent["port"] = g.number(s)
		}
		if g.chance(20) {
			ns = pick(g, waypoints...).ns
		}
		switch kind := pick(g, "http", "http", "http", "tcp", "tls", "HTTPRoute", "HTTPRoute", "GRPCRoute", "TCPRoute"); kind {
		case "http", "tcp", "tls":
			routes := map[string]L{"http": g.httpRoutes(ns), "tcp": {g.tcpRoute(ns)}, "tls": {g.tlsRoute(ns, L{host})}}
			g.istio("networking", "VirtualService", ns, name, M{"hosts": L{host}, kind: routes[kind]})
		case "HTTPRoute":
			g.add(gatewayAPIv1, kind, ns, name, M{"spec": M{"parentRefs": L{parent}, "rules": L{g.httpRule(ns), g.httpRule(ns)}}})
		default:
			g.add(gatewayAPIv1, kind, ns, name, M{"spec": M{"parentRefs": L{parent}, "rules": L{M{"backendRefs": L{g.backend(ns)}}}}})
		}
		if g.chance(50) {
			spec := M{"host": host, "subsets": g.subsetList()}
			if g.chance(70) {
				spec["trafficPolicy"] = g.trafficPolicy()
			}
			g.istio("networking", "DestinationRule", ns, name, spec)
		}
	}
}

// waypointPolicies writes policies of every kind with every kind of targetRefs.
func (g *gen) waypointPolicies(waypoints []*workload) {
	for i := range g.between(2, 9) {
		group, kind, spec := g.attachablePolicy()
		ns, ref := g.waypointTarget(waypoints)
		switch {
		case g.chance(15): // for the whole namespace
		case g.chance(15) && kind != "EnvoyFilter":
			w := pick(g, append(g.workloads[:2:2], waypoints...)...)
			key := "app"
			if w.labels[key] == nil {
				key = gatewayName
			}
			ns, spec["selector"] = w.ns, M{"matchLabels": M{key: w.labels[key]}}
		default:
			spec["targetRefs"] = L{ref}
		}
		o := g.istio(group, kind, ns, fmt.Sprintf("attached-%d", i), spec)
		if kind == "AuthorizationPolicy" && g.chance(10) {
			child(o, "metadata")["annotations"] = M{"istio.io/dry-run": "true"}
		}
	}
}

func (g *gen) waypointTarget(waypoints []*workload) (ns string, ref M) {
	switch {
	case g.chance(12):
		return g.namespaceOrRoot(85), M{"group": "gateway.networking.k8s.io", "kind": "GatewayClass", "name": "istio-waypoint"}
	case g.chance(35):
		w := pick(g, waypoints...)
		return w.ns, M{"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": w.name}
	case len(g.externals) > 0 && g.chance(35):
		e := pick(g, g.externals...)
		return e.ns, M{"group": "networking.istio.io", "kind": "ServiceEntry", "name": child(e.object, "metadata")["name"]}
	}
	s := pick(g, g.services...)
	return s.ns, M{"group": pick(g, "", "", "core"), "kind": "Service", "name": s.name}
}

func (g *gen) attachablePolicy() (group, kind string, spec M) {
	providers := func(names ...string) L { return L{M{"name": pick(g, names...)}} }
	if g.families["extensions"] && g.chance(40) {
		return "extensions", "TrafficExtension", g.trafficExtension()
	}
	switch g.r.Intn(10) {
	case 0:
		rule := M{"issuer": "issuer@example.com", "jwks": jwks}
		if g.chance(40) {
			rule["outputClaimToHeaders"] = L{M{"header": "x-subject", "claim": "sub"}}
		}
		return "security", "RequestAuthentication", M{"jwtRules": L{rule}}
	case 1, 2:
		match := M{"mode": pick(g, "CLIENT", "SERVER", "CLIENT_AND_SERVER")}
		return "telemetry", "Telemetry", pick(g,
			M{"accessLogging": L{M{"providers": providers("envoy", "file", "als"), "match": match}}},
			M{"accessLogging": L{M{"providers": providers("envoy"), "filter": M{"expression": "response.code >= 400"}}}},
			M{"metrics": L{M{"providers": providers("prometheus"), "overrides": L{M{"match": match, "tagOverrides": M{"x": M{"value": "'y'"}}}}}}},
			M{"tracing": L{M{"providers": providers("otel", "zipkin"), "randomSamplingPercentage": 25, "match": match}}})
	case 3:
		spec = M{"url": "oci://registry.example/filter:1", "phase": pick(g, "AUTHN", "AUTHZ", "STATS"), "type": pick(g, "HTTP", "NETWORK")}
		if g.chance(30) {
			spec["match"] = L{pick(g, M{"mode": "CLIENT"}, M{"mode": "SERVER"}, M{"ports": L{M{"number": 8080}}})}
		}
		return "extensions", "WasmPlugin", spec
	case 4:
		return "networking/v1alpha3", "EnvoyFilter", M{"configPatches": L{g.patch(), g.waypointPatch()}}
	}
	spec = M{"action": pick(g, "ALLOW", "ALLOW", "DENY", "DENY", "AUDIT", "CUSTOM"), "rules": L{g.ambientRule(), g.ambientRule()}}
	if spec["action"] == "CUSTOM" {
		spec["provider"], spec["rules"] = M{"name": "authz"}, L{M{"to": L{M{"operation": M{"ports": L{"8080"}}}}}}
	}
	return "security", "AuthorizationPolicy", spec
}

// ambientRule mixes the fields that ztunnel enforces with those that need a waypoint.
func (g *gen) ambientRule() M {
	rule := M{}
	if g.chance(70) {
		rule["from"] = L{M{"source": pick(g,
			M{"principals": L{"cluster.local/ns/shop/sa/default", "*/sa/web"}}, M{"notPrincipals": L{"cluster.local/ns/pay/*"}},
			M{"namespaces": L{g.anyNamespace()}}, M{"notNamespaces": L{"sh*"}}, M{"serviceAccounts": L{"shop/cart"}}, M{"principals": L{"*"}},
			M{"ipBlocks": L{"10.0.0.0/8"}}, M{"remoteIpBlocks": L{"192.0.2.1"}}, M{"requestPrincipals": L{"issuer@example.com/*"}})}}
	}
	if g.chance(60) {
		rule["to"] = L{M{"operation": pick(g, M{"ports": L{"8080"}}, M{"notPorts": L{"9090"}}, M{"hosts": L{"*.example"}},
			M{"methods": L{"GET"}, "ports": L{"80"}}, M{"paths": L{"/admin*"}})}}
	}
	if g.chance(30) {
		rule["when"] = L{pick(g, M{"key": "request.headers[x]", "values": L{"1"}}, M{"key": "destination.port", "notValues": L{"80"}},
			M{"key": "source.namespace", "values": L{"pay"}}, M{"key": "destination.ip", "values": L{"10.96.0.0/16"}},
			M{"key": "request.auth.claims[group]", "values": L{"admin"}})}
	}
	return rule
}

// waypointPatch is an EnvoyFilter patch that can match the tunnel's and the waypoint's resources.
func (g *gen) waypointPatch() M {
	match := M{"context": pick(g, "ANY", "SIDECAR_INBOUND", "SIDECAR_INBOUND", "SIDECAR_OUTBOUND")}
	patch := func(applyTo, operation string, value M) M {
		return M{"applyTo": applyTo, "match": match, "patch": M{"operation": operation, "value": value}}
	}
	if g.chance(35) {
		return pick(g, patch("CLUSTER", "MERGE", M{"per_connection_buffer_limit_bytes": 4096}),
			patch("VIRTUAL_HOST", "MERGE", M{"include_attempt_count_in_response": true}))
	}
	if g.chance(40) {
		match["listener"] = pick(g, M{"name": "main_internal"}, M{"portNumber": 15008}, M{"portNumber": 8080})
	}
	return pick(g, patch("LISTENER", "MERGE", M{"per_connection_buffer_limit_bytes": 4096}),
		patch("FILTER_CHAIN", "MERGE", M{"transport_socket_connect_timeout": "3s"}),
		patch("HTTP_FILTER", "INSERT_FIRST", M{"name": "buffer", "typed_config": M{
			"@type": "type.googleapis.com/envoy.extensions.filters.http.buffer.v3.Buffer", "max_request_bytes": 1024,
		}}))
}
