package plugin_test

import (
	"strings"
	"testing"
)

// lacking is a mesh less one of its documents, which has both texts.
func lacking(mesh, kind, name string) string {
	var left []string
	for _, doc := range strings.Split(mesh, "\n---\n") {
		if !strings.Contains(doc, "kind: "+kind+"\n") || !strings.Contains(doc, "{name: "+name+",") {
			left = append(left, doc)
		}
	}
	return strings.Join(left, "\n---\n")
}

// copied is one document of a mesh with other words, which come in pairs.
func copied(mesh, kind, name string, words ...string) string {
	for _, doc := range strings.Split(mesh, "\n---\n") {
		if strings.Contains(doc, "kind: "+kind+"\n") && strings.Contains(doc, "{name: "+name+",") {
			return "\n---\n" + strings.NewReplacer(words...).Replace(doc)
		}
	}
	panic("no " + kind + " " + name)
}

// led is a gateway by which the mesh's calls to a host outside leave it.
const led = `
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: far, namespace: web}
spec: {hosts: [far.example], location: MESH_EXTERNAL, ports: [{number: 80, name: http, protocol: HTTP}], resolution: DNS}`

const ledOut = `
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: far, namespace: web}
spec:
  hosts: [far.example]
  gateways: [mesh, gw]
  http:
  - {match: [{gateways: [mesh]}], route: [{destination: {host: gateway, port: {number: 80}}}]}
  - {match: [{gateways: [gw]}], route: [{destination: {host: far.example, port: {number: 80}}}]}`

// TestDiffGateways: the clients of a gateway that is gone get nowhere, unless another one has
// its place.
func TestDiffGateways(t *testing.T) {
	base := edge + routed("one", "a.example.com", onlyPath)
	const gone = `requests to a\.example\.com \(via a gateway\) will fail.*` +
		`GET http://a\.example\.com/hostname at gateway web/gateway\S+ .*routed to info\S+ ` +
		`→ unreachable \(no gateway serves this host\) because Deployment web/gateway `
	deployment := copied(edge, "Deployment", "gateway", "gateway, namespace", "gateway-v2, namespace")
	inner := copied(edge, "Deployment", "gateway", "name: gateway", "name: inner", "app: gateway", "app: inner", "{app: inner", "{also: gw, app: inner") +
		copied(edge, "Service", "gateway", "name: gateway", "name: inner", "app: gateway", "app: inner")
	both := strings.NewReplacer("selector: {app: gateway}\n", "selector: {also: gw}\n", "{labels: {app: gateway}", "{labels: {app: gateway, also: gw}").Replace(base) +
		strings.Replace(inner, "{labels: {app: inner}", "{labels: {app: inner, also: gw}", 1)
	balanced := strings.Replace(edge, "spec: {selector: {app: gateway}", "spec: {type: LoadBalancer, selector: {app: gateway}", 1)
	daemons := lacking(edge, "Deployment", "gateway") + copied(edge, "Deployment", "gateway", "kind: Deployment", "kind: DaemonSet")
	for name, c := range map[string]struct{ base, head, want string }{
		"a DaemonSet instead": {base, daemons + routed("one", "a.example.com", onlyPath), ""},
		"a DaemonSet instead, and another path": {
			base, daemons + routed("one", "a.example.com", strings.Replace(onlyPath, "/hostname", "/name", 1)),
			`GET http://a\.example\.com/hostname at gateway \S+ .*routed to info\S+ → 404 NR because VirtualService web/one`,
		},
		"removed":              {base, lacking(base, "Deployment", "gateway"), gone + `.*removed`},
		"without replicas":     {base, strings.Replace(base, "spec:\n  selector: {matchLabels: {app: gateway}}", "spec:\n  replicas: 0\n  selector: {matchLabels: {app: gateway}}", 1), gone},
		"a sidecar instead":    {base, strings.Replace(base, ", annotations: {inject.istio.io/templates: gateway}", "", 1), gone},
		"renamed":              {base, lacking(base, "Deployment", "gateway") + deployment, ""},
		"one of two":           {base + deployment, base, ""},
		"in another namespace": {base, strings.NewReplacer("gateway, namespace: web", "gateway, namespace: edge").Replace(base) + "\n---\napiVersion: v1\nkind: Namespace\nmetadata: {name: edge, labels: {istio-injection: enabled}}", ""},
		"beside an inner one":  {both, lacking(both, "Deployment", "gateway"), gone},
		"private now": {
			balanced + routed("one", "a.example.com", onlyPath), base,
			`GET http://a\.example\.com/hostname at gateway \S+ .* → unreachable ` +
				`\(a Service of type ClusterIP has no external address\) because Service web/gateway`,
		},
		"by ports of nodes alone now": {
			balanced + routed("one", "a.example.com", onlyPath), strings.Replace(balanced, "LoadBalancer", "NodePort", 1) + routed("one", "a.example.com", onlyPath),
			`GET http://a\.example\.com/hostname at gateway \S+ .* → unreachable ` +
				`\(a Service of type NodePort has no external address\) because Service web/gateway`,
		},
		"by ports of nodes no longer alone": {
			strings.Replace(balanced, "LoadBalancer", "NodePort", 1) + routed("one", "a.example.com", onlyPath), balanced + routed("one", "a.example.com", onlyPath), "",
		},
		"public now":          {base, balanced + routed("one", "a.example.com", onlyPath), ""},
		"for what is outside": {edge + led + ledOut, lacking(edge+led, "Deployment", "gateway"), ""},
		"for what is outside, too": {
			balanced + led + ledOut, lacking(balanced+led, "Deployment", "gateway"), `far\.example/ at gateway web/gateway\S+ .*no gateway serves this host`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, c.base, c.head, c.want)
		})
	}
}

// as is the edge whose gateway has a service account, with a policy that admits some to info.
func as(account, admitted string) string {
	mesh := strings.Replace(edge, "spec: {containers: [{name: istio-proxy", "spec: {serviceAccountName: "+account+", containers: [{name: istio-proxy", 1) + routed("one", "a.example.com", onlyPath)
	if admitted == "" {
		return mesh
	}
	return mesh + policy("AuthorizationPolicy", "info", "{selector: {matchLabels: {app: info}}, rules: [{from: [{source: {principals: ["+admitted+"]}}]}]}")
}

// TestDiffGatewayIdentity: policies of the servers behind a gateway may name who it was.
func TestDiffGatewayIdentity(t *testing.T) {
	const (
		one, two = "cluster.local/ns/web/sa/one", "cluster.local/ns/web/sa/two"
		refused  = `GET http://a\.example\.com/hostname at gateway \S+ .*routed to info\S+ → 403 because `
	)
	elsewhere := func(mesh string) string {
		return strings.Replace(mesh, "kind: Deployment\nmetadata: {name: gateway, namespace: web}", "kind: Deployment\nmetadata: {name: gateway, namespace: edge}", 1) +
			strings.ReplaceAll(copied(edge, "Service", "gateway", "namespace: web", "namespace: edge"), "namespace: web", "namespace: edge") +
			copied(edge, "Gateway", "gw", "namespace: web", "namespace: edge") +
			"\n---\napiVersion: v1\nkind: Namespace\nmetadata: {name: edge, labels: {istio-injection: enabled}}"
	}
	for name, c := range map[string]struct{ base, head, want string }{
		"another account": {as("one", one), as("two", one), refused + "Deployment web/gateway"},
		"another account, where policies name both": {as("one", one+", "+two), as("two", one+", "+two), ""},
		"another account, without policies":         {as("one", ""), as("two", ""), ""},
		"another namespace":                         {as("one", one), elsewhere(as("one", one)), refused},
		"another namespace, which policies name":    {as("one", one), elsewhere(as("one", "cluster.local/ns/edge/sa/one")), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, c.base, c.head, c.want)
		})
	}
}

// TestDiffWayOut: calls that the mesh's own proxies lead to a gateway, and by it out of the mesh, are
// those of their callers; each proxy on the way reports the next service.
func TestDiffWayOut(t *testing.T) {
	const (
		fails   = `GET http://far\.example\S*/ from web/info-\S+ .*routed to far\.example:80 → `
		toFar   = "{destination: {host: far.example, port: {number: 80}}}"
		toDoor  = "{destination: {host: gateway, port: {number: 80}}}"
		nowhere = "{destination: {host: far.example, subset: gone}}"
	)
	mesh := edge + led + ledOut
	for name, c := range map[string]struct{ head, seen, want string }{
		"the gateway's routes go, and those that lead there": {edge + led, "", ""},
		"the Gateway goes, and the routes that lead there":   {lacking(edge+led, "Gateway", "gw"), "", ""},
		"the Gateway goes":                                       {lacking(mesh, "Gateway", "gw"), "", fails},
		"the gateway's routes lead nowhere":                      {strings.Replace(mesh, toFar, nowhere, 1), "", fails + "503 because VirtualService web/far"},
		"so they do, and the caller's proxy reports it":          {strings.Replace(mesh, toFar, nowhere, 1), "web,info,gateway.web.svc.cluster.local", fails + "503 because"},
		"so they do, and the gateway reports it":                 {strings.Replace(mesh, toFar, nowhere, 1), "web,gateway,far.example", fails + "503 because"},
		"so they do, and nobody was seen to call":                {strings.Replace(mesh, toFar, nowhere, 1), "web,gateway,other.example", ""},
		"the caller's routes lead nowhere, the gateway reports":  {strings.Replace(mesh, toDoor, nowhere, 1), "web,gateway,far.example", fails + "503 NC"},
		"the caller's routes lead nowhere, and it reports calls": {strings.Replace(mesh, toDoor, nowhere, 1), "web,info,gateway.web.svc.cluster.local", fails + "503 NC"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var args []string
			if c.seen != "" {
				args = []string{"--traffic", seen(t, c.seen)}
			}
			gated(t, mesh, c.head, c.want, args...)
		})
	}
}
