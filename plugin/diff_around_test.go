package plugin_test

import (
	"strings"
	"testing"
)

// redirects is pair with an annotation on the pods of one of its Deployments.
func redirects(app, annotation string) string {
	return strings.Replace(pair, "{metadata: {labels: {app: "+app+"}}", "{metadata: {annotations: {traffic.sidecar.istio.io/"+annotation+"}, labels: {app: "+app+"}}", 1)
}

// outside is a ServiceEntry of namespace a for a host that DNS resolves.
func outside(name, port, more string) string {
	return "\n---\napiVersion: networking.istio.io/v1\nkind: ServiceEntry\nmetadata: {name: " + name + ", namespace: a" + more + "}\nspec: {hosts: [" + name + ".example.com], ports: [" + port + "], resolution: DNS}"
}

// toward is a DestinationRule with TLS settings for a host.
func toward(host, tls string) string {
	return "\n---\napiVersion: networking.istio.io/v1\nkind: DestinationRule\nmetadata: {name: rule, namespace: a}\nspec: {host: " + host + ", trafficPolicy: {tls: {" + tls + "}}}"
}

// portOf is pair, whose srv has such a port, and is headless or not.
func portOf(port, more string) string {
	return strings.Replace(pair, "{selector: {app: srv}, ports: [{name: http, port: 80}]", "{selector: {app: srv}, ports: ["+port+"]"+more, 1)
}

func alias(to string) string {
	return pair + "\n---\napiVersion: v1\nkind: Service\nmetadata: {name: old, namespace: a}\nspec: {type: ExternalName, externalName: " + to + ", ports: [{name: http, port: 80}]}"
}

// listening is a mesh whose first container declares a port.
func listening(port, text string) string {
	return strings.Replace(text, "image: i}", "image: i, ports: [{containerPort: "+port+"}]}", 1)
}

// virtual is a ServiceEntry for 10.250.0.10:3306.
func virtual(endpoint string) string {
	return "\n---\napiVersion: networking.istio.io/v1\nkind: ServiceEntry\nmetadata: {name: db, namespace: a}\n" +
		"spec: {hosts: [db.example.com], addresses: [10.250.0.10], resolution: STATIC, ports: [{number: 3306, name: sql, protocol: TCP}], endpoints: [" + endpoint + "]}"
}

// TestDiffAroundProxies covers failures that the client's xDS configuration does not show:
// iptables rules, DNS, certificates and the protocols that an application supports.
func TestDiffAroundProxies(t *testing.T) {
	const (
		https  = "{number: 443, name: https, protocol: HTTPS}"
		tcp443 = "{number: 443, name: tcp, protocol: TCP}"
		sql    = "{number: 5432, name: tcp, protocol: TCP}"
		since  = ", creationTimestamp: '2025-01-01T00:00:00Z'"
		before = ", creationTimestamp: '2024-01-01T00:00:00Z'"
	)
	placed := strings.Replace(outside("api", https, ""), "spec: {", "spec: {addresses: [198.51.100.9], ", 1)
	younger := strings.Replace(portOf("{name: tcp, port: 80}", ""), "{name: srv, namespace: a}", "{name: srv, namespace: a"+since+"}", 1)
	ranged := strings.NewReplacer("spec: {", "spec: {addresses: [10.20.0.0/16], ", "DNS", "NONE").Replace(outside("api", sql, ""))
	for name, c := range map[string]struct{ base, head, want string }{
		"a range of addresses that is let out no more": {
			pair + ranged + out("{hosts: ['*/*']}"), pair + out("{hosts: ['*/*']}"), `tcp://10\.20\.0\.0:5432 from a/\S+ .* → blocked by .*REGISTRY_ONLY\S* because ServiceEntry a/api`,
		},
		"a range of addresses that gets wider": {pair + ranged + out("{hosts: ['*/*']}"), pair + strings.Replace(ranged, "/16", "/15", 1) + out("{hosts: ['*/*']}"), ""},
		// https://istio.io/latest/docs/reference/config/annotations/
		"calls that leave past the proxy, to a STRICT server": {
			pair + strict, redirects("web", "excludeOutboundPorts: '80'") + strict,
			`GET http://srv\S+/ from a/web-\S+ .*→ connection closed \(no matching filter chain\) because Deployment a/web .*excludeOutboundPorts`,
		},
		"ranges that leave the server out": {
			pair + strict, redirects("web", "includeOutboundIPRanges: 192.0.2.0/24") + strict,
			`GET http://srv\S+/ from a/web-\S+ .*→ connection closed \(no matching filter chain\) because Deployment a/web .*includeOutboundIPRanges`,
		},
		"a caller in interception mode NONE, of a server that turns STRICT": {
			uncaught, uncaught + strict, `GET http://srv\S+/ from a/web-\S+ .*→ connection closed \(no matching filter chain\) because PeerAuthentication`,
		},
		"calls that leave past the proxy, where plaintext will do": {pair, redirects("web", "excludeOutboundPorts: '80'"), ""},
		"a port that nobody calls":                                 {pair + strict, redirects("web", "excludeOutboundPorts: '9999'") + strict, ""},
		"callers' mutual TLS to an application": {
			pair, redirects("srv", "excludeInboundPorts: '80'"),
			`GET http://srv\S+/ from a/web-\S+ .* → 503 UF because Deployment a/srv .*excludeInboundPorts`,
		},
		// https://istio.io/latest/docs/ops/common-problems/network-issues/#double-tls
		"TLS around the caller's own": {
			pair + outside("api", https, ""), pair + outside("api", https, "") + toward("api.example.com", "mode: SIMPLE"),
			`tls://api\.example\.com:443 from \S+ .* → connection closed \(TLS origination for a connection that already uses TLS\) because DestinationRule a/rule`,
		},
		"TLS for a caller who has none": {
			pair + outside("api", "{number: 80, name: http, protocol: HTTP}", ""), pair + outside("api", "{number: 80, name: http, protocol: HTTP, targetPort: 443}", "") + toward("api.example.com", "mode: SIMPLE"), "",
		},
		"a name that the server's certificate does not have": {
			pair, pair + toward("srv", "mode: ISTIO_MUTUAL, subjectAltNames: [spiffe://cluster.local/ns/a/sa/other]"),
			`GET http://srv\S+/ from \S+ .* → 503 UF because DestinationRule a/rule`,
		},
		"the name that it has": {pair, pair + toward("srv", "mode: ISTIO_MUTUAL, subjectAltNames: [spiffe://cluster.local/ns/a/sa/srv]"), ""},
		// https://istio.io/latest/docs/ops/configuration/traffic-management/traffic-routing/#unmatched-traffic
		"a whole port, from another host": {
			pair + outside("own", sql, since), pair + outside("own", sql, since) + outside("db", sql, before),
			`tcp://own\.example\.com:5432 from \S+ .*routed to own\S+ → misrouted to db\S+ \(.*\) because ServiceEntry a/db`,
		},
		"a Service whose name a ServiceEntry has, too": { // DNS has the Service's address
			younger + namesake, strings.Replace(younger, "{selector: {app: srv}", "{selector: {app: gone}", 1) + namesake,
			`tcp://srv\S+:80 from \S+ .* → connection closed \(UH: no healthy upstream\) because Service a/srv`,
		},
		"a headless Service's targetPort": {
			portOf("{name: tcp, port: 5432, targetPort: 5432}", ", clusterIP: None"), portOf("{name: tcp, port: 5432, targetPort: 15432}", ", clusterIP: None"),
			`tcp://srv\S+:5432 from a/web-\S+ .* targetPort that its pods listen on\) because Service a/srv`,
		},
		"a headless Service's pods": { // DNS has the addresses of its pods alone
			portOf("{name: tcp, port: 80}", ", clusterIP: None"), strings.Replace(portOf("{name: tcp, port: 80}", ", clusterIP: None"), "{selector: {app: srv}", "{selector: {app: gone}", 1),
			`tcp://srv\S+:80 from \S+ .* → unreachable \(the Service has no ready endpoints\) because Service a/srv`,
		},
		"TLS around the caller's own, to an address": {
			pair + placed, pair + placed + toward("api.example.com", "mode: SIMPLE"),
			`tls://api\.example\.com:443 from \S+ .* → connection closed \(TLS origination for a connection that already uses TLS\) because DestinationRule a/rule`,
		},
		"a host that loses its address, by its server name": {
			pair + out("{hosts: ['*/*']}") + placed, pair + out("{hosts: ['*/*']}") + strings.Replace(placed, "addresses: [198.51.100.9], ", "", 1), "",
		},
		"a denied namespace that is not here": {pair, pair + guarding("new", "DENY", "from: [{source: {namespaces: [staging]}}]"), ""},
		"another Service's targetPort":        {portOf("{name: tcp, port: 5432, targetPort: 5432}", ""), listening("15432", portOf("{name: tcp, port: 5432, targetPort: 15432}", "")), ""},
		"a targetPort that no container declares": {
			listening("80", portOf("{name: http, port: 80}", "")), listening("80", portOf("{name: http, port: 80, targetPort: 8080}", "")),
			`GET http://srv\S+/ from a/web-\S+ .* → connection refused, unless the application listens on port 8080 \(no container declares this port\) because Service a/srv`,
		},
		"a container's port that its Service does not follow": {
			listening("80", pair), listening("8080", pair), `GET http://srv\S+/ .* → connection refused, unless the application listens on port 80 \(no container declares this port\) because Deployment a/srv`,
		},
		"a defaultEndpoint that no container declares": {
			listening("80", pair), listening("80", pair) + "\n---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: srv, namespace: a}\n" +
				"spec: {workloadSelector: {labels: {app: srv}}, ingress: [{port: {number: 80, protocol: HTTP, name: http}, defaultEndpoint: '127.0.0.1:8080'}]}",
			`GET http://srv\S+/ .* → connection refused, unless the application listens on port 8080 \(no container declares this port\) because Sidecar a/srv`,
		},
		"a port of the metrics, declared as the first": {pair, listening("9090", pair), ""},
		"an address that only a ServiceEntry led elsewhere": {
			pair + virtual("{address: 10.250.1.5}"), pair, `tcp://db\.example\.com:3306 from \S+ .* → unreachable, unless something outside the mesh listens on 10\.250\.0\.10:3306 because ServiceEntry a/db`,
		},
		"a port that only a ServiceEntry led elsewhere": {
			pair + virtual("{address: 10.250.0.10, ports: {sql: 13306}}"), pair, `tcp://db\.example\.com:3306 from \S+ .* → unreachable, unless .* because ServiceEntry a/db`,
		},
		"an address that the server has":  {pair + virtual("{address: 10.250.0.10}"), pair, ""},
		"an address that a name may have": {pair + strings.Replace(virtual("{address: db.example.com}"), "STATIC", "DNS", 1), pair, ""},
		"an ExternalName that nothing has": {
			alias("www.example.com"), alias("gone.a.svc.cluster.local"),
			`GET http://old\S+/ from \S+ .* → unreachable \(no Service or pod with this name\) because Service a/old`,
		},
		"an ExternalName that a Service has": {alias("www.example.com"), alias("srv.a.svc.cluster.local"), ""},
		"a database as HTTP": {
			portOf("{name: tcp, port: 5432}", ""), portOf("{name: http, port: 5432}", ""),
			`tcp://srv\S+:5432 from \S+ .* → connection closed \(the port expects HTTP\) because Service a/srv`,
		},
		"a port that policies let nobody in by": {
			portOf("{name: http, port: 80}, {name: http-b, port: 81}", "") + denyAll, portOf("{name: http, port: 80}", "") + denyAll, "",
		},
		// Clients of a gateway call its Service, whatever Envoy listens on.
		"a port of a gateway's Service": {
			edge + routed("one", "a.example.com", toInfo), strings.Replace(edge, "{name: http, port: 80, targetPort: 8080}, ", "", 1) + routed("one", "a.example.com", toInfo),
			`\[fails\] GET http://a\.example\.com/ at gateway \S+ .*→ unreachable \(no Service exposes this port\) because Service web/gateway`,
		},
		"another port of a gateway's Service": {
			edge + routed("one", "a.example.com", toInfo), strings.Replace(edge, "{name: http, port: 80, targetPort: 8080}, ", "{name: http, port: 80, targetPort: 8080}, {name: more, port: 81, targetPort: 8080}, ", 1) + routed("one", "a.example.com", toInfo), "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, c.base, c.head, c.want)
		})
	}
}

// namesake is a ServiceEntry for the name of pair's srv, with an address and without its port.
const namesake = "\n---\napiVersion: networking.istio.io/v1\nkind: ServiceEntry\nmetadata: {name: srv, namespace: b, creationTimestamp: '2020-01-01T00:00:00Z'}\nspec: {hosts: [srv.a.svc.cluster.local], addresses: [198.51.100.5], ports: [{number: 443, name: tls, protocol: TLS}], resolution: DNS}"

// denyAll admits nobody to srv.
const denyAll = "\n---\napiVersion: security.istio.io/v1\nkind: AuthorizationPolicy\nmetadata: {name: srv, namespace: a}\nspec: {selector: {matchLabels: {app: srv}}}"
