package plugin_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// bare is a mesh of which some workloads have no sidecar.
func bare(mesh string, names ...string) string {
	for _, name := range names {
		mesh = strings.Replace(mesh, "{metadata: {labels: {app: "+name+"}}", `{metadata: {labels: {app: `+name+`, sidecar.istio.io/inject: "false"}}`, 1)
	}
	return mesh
}

// renamed is a mesh whose web is called otherwise, with words that come in pairs.
func renamed(mesh string, words ...string) string {
	return strings.NewReplacer(append(words, "kind: Deployment\nmetadata: {name: web,", "kind: Deployment\nmetadata: {name: front,")...).Replace(mesh)
}

// injecting says whether namespace a gets sidecars; b does.
func injecting(yes bool) string {
	labels := ""
	if yes {
		labels = ", labels: {istio-injection: enabled}"
	}
	return "\n---\napiVersion: v1\nkind: Namespace\nmetadata: {name: a" + labels + "}\n---\napiVersion: v1\nkind: Namespace\nmetadata: {name: b, labels: {istio-injection: enabled}}"
}

// selecting is a Sidecar for the pods of namespace a that have a label app: they reach one host.
func selecting(app, host string) string {
	return "\n---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: some, namespace: a}\n" +
		"spec: {workloadSelector: {labels: {app: " + app + "}}, egress: [{hosts: ['./" + host + "']}], outboundTrafficPolicy: {mode: REGISTRY_ONLY}}"
}

// TestDiffSuccessors: workloads that get a sidecar or another name, whose proxies are new to the
// comparison, call others and are called as before. Each change has a harmless twin.
func TestDiffSuccessors(t *testing.T) {
	far := "\n---\n" + strings.ReplaceAll(plainService("far"), "namespace: a", "namespace: b")
	https := strings.Replace(pair, "{selector: {app: srv}, ports: [{name: http, port: 80}]", "{selector: {app: srv}, ports: [{name: https, port: 443}]", 1)
	open := strings.Replace(pair, "spec: {selector: {app: srv}", "spec: {type: LoadBalancer, selector: {app: srv}", 1)
	worker := lacking(pair, "Service", "web")
	account := []string{"serviceAccountName: web", "serviceAccountName: front"}
	labels := []string{"{app: web}", "{app: front}"}
	for name, c := range map[string]struct{ base, head, want string }{
		"a caller comes under a Sidecar": {
			pair + far + injecting(false) + out("{hosts: ['./*']}"), pair + far + injecting(true) + out("{hosts: ['./*']}"),
			`GET http://far\.b\.svc\S+/ from a/\S+ .* → blocked by .*REGISTRY_ONLY, after the pods restart because Namespace a `,
		},
		"a caller comes under no Sidecar":      {pair + far + injecting(false), pair + far + injecting(true), ""},
		"a caller comes under REGISTRY_ONLY":   {bare(pair, "web") + out("{hosts: ['*/*']}"), pair + out("{hosts: ['*/*']}"), `tls://\*:443 from a/web-\S+ .*REGISTRY_ONLY\S* because Deployment a/web`},
		"a caller comes to routes without one": {bare(pair, "web"), pair, ""},
		"a caller comes under a route to nowhere": {
			bare(pair, "web") + inside(noSubset), pair + inside(noSubset), `GET http://srv\S+/ from a/web-\S+ .* → 503 NC because Deployment a/web`,
		},
		"a server comes under STRICT mTLS": {
			bare(pair, "web", "srv") + strict, bare(pair, "web") + strict, `GET http://srv\S+/ from a/web-\S+ .* → connection closed \(no matching filter chain\) because Deployment a/srv`,
		},
		"a server comes under STRICT mTLS with its caller": {bare(pair, "web", "srv") + strict, pair + strict, ""},
		"a server comes under PERMISSIVE mTLS":             {bare(pair, "web", "srv"), bare(pair, "web"), ""},
		"a server comes under a policy for identities": {
			bare(pair, "web", "srv") + onlyWeb, bare(pair, "web") + onlyWeb, `GET http://srv\S+/ from a/web-\S+ .* → 403 because Deployment a/srv`,
		},
		"a server comes under a policy that names its caller": {bare(pair, "srv") + onlyWeb, pair + onlyWeb, ""},
		"a server comes under a policy for methods": {
			bare(pair, "srv") + onlyGet, pair + onlyGet, `POST http://srv\S+/\S* from a/web-\S+ .* → 403 because Deployment a/srv`,
		},
		"another name and account": {
			pair + onlyWeb, renamed(pair, account...) + onlyWeb, `GET http://srv\S+/ from a/front-\S+ .* → 403 because Deployment a/front`,
		},
		"another name and account of who serves nobody": {
			worker + onlyWeb, strings.ReplaceAll(renamed(worker, append(account, labels...)...), "front", "web-v2") + onlyWeb, `GET http://srv\S+/ from a/web-v2-\S+ .* → 403 because Deployment a/web-v2`,
		},
		"another name, and a sidecar, under REGISTRY_ONLY": {
			bare(pair, "web") + out("{hosts: ['*/*']}"), renamed(pair) + out("{hosts: ['*/*']}"), `tls://\*:443 from a/front-\S+ .*REGISTRY_ONLY\S* because Deployment a/front`,
		},
		"another name, and no sidecar, for a server with STRICT mTLS": {
			pair + strict, renamed(bare(pair, "web")) + strict, `GET http://srv\S+/ from a/front-\S+ .* → connection closed \(no matching filter chain\) because Deployment a/front`,
		},
		"another name, of its Service, too": {
			plainService("web"), renamed(plainService("web"), "kind: Service\nmetadata: {name: web,", "kind: Service\nmetadata: {name: front,"),
			`GET http://web\S+/ .* → unreachable`,
		},
		"a prefix for every name": {
			plainService("web"), strings.ReplaceAll(plainService("web"), "ame: web", "ame: dev-web"), `GET http://web\S+/ .* → unreachable`,
		},
		"another name alone":                  {pair + onlyWeb, renamed(pair) + onlyWeb, ""},
		"another name, account and no policy": {pair, renamed(pair, account...), ""},
		"other labels, which a Sidecar selects": {
			pair + selecting("front", "web.a.svc.cluster.local"), renamed(pair, labels...) + selecting("front", "web.a.svc.cluster.local"),
			`GET http://srv\S+/ from a/front-\S+ .*REGISTRY_ONLY\S* because Deployment a/front`,
		},
		"other labels, which a Sidecar selects that has what they call": {
			pair + selecting("front", "*"), renamed(pair, labels...) + selecting("front", "*"), `tls://\*:443 from a/front-\S+ .*REGISTRY_ONLY\S* because Deployment a/front`,
		},
		"other labels": {pair, renamed(pair, labels...), ""},
		"other labels of a server, which a policy selects": {
			pair + strings.Replace(onlyOther, "{app: srv}", "{app: front}", 1), renamed(pair, labels...) + strings.Replace(onlyOther, "{app: srv}", "{app: front}", 1),
			`GET http://web\S+/ from a/srv-\S+ .* → 403 because Deployment a/front`,
		},
		"STRICT mTLS, for callers with TLS of their own": {
			bare(https, "web"), bare(https, "web") + strict, `tls://srv\S+:443 from a/web-\S+ .* because PeerAuthentication a/default`,
		},
		"STRICT mTLS, for clients outside the cluster": {
			open, open + strict, `GET http://srv\S+/ in plaintext .* → connection closed \(no matching filter chain\) because PeerAuthentication a/default`,
		},
		"STRICT mTLS, for callers with TLS of their own and a sidecar": {https, https + strict, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, c.base, c.head, c.want)
		})
	}
}

// TestDiffUnanswered: pods without a proxy call the cluster's Services, whatever istiod knows.
func TestDiffUnanswered(t *testing.T) {
	// The one proxy of the mesh cannot reach namespace a.
	mesh := bare(pair, "web", "srv") + "\n---\n" + strings.ReplaceAll(plainService("far"), "namespace: a", "namespace: b") + injecting(false) +
		"\n---\napiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata: {name: default, namespace: b}\nspec: {egress: [{hosts: [./*]}], " +
		"outboundTrafficPolicy: {mode: REGISTRY_ONLY}}"
	const port = "{selector: {app: srv}, ports: [{name: http, port: 80}]"
	listed := strings.Replace(mesh, "{selector: {app: srv}, ports", "{ports", 1) + "\n---\napiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\n" +
		"metadata: {name: srv-1, namespace: a, labels: {kubernetes.io/service-name: srv}}\naddressType: IPv4\nendpoints: [{addresses: [198.51.100.7]}]\nports: "
	const other = "\n---\napiVersion: v1\nkind: Service\nmetadata: {name: other, namespace: a}\nspec: {ports: [{port: 90}]}"
	for name, c := range map[string]struct{ base, head, want string }{
		"a port of a slice, beside another change": {
			listed + "[{name: http, port: 80}]", listed + "[{name: more, port: 80}]" + other,
			`GET http://srv\S+/ from a/web-\S+ .* → unreachable \(the Service has no ready endpoints\) because EndpointSlice a/srv-1`,
		},
		"a Service":           {mesh, lacking(mesh, "Service", "srv"), `GET http://srv\S+/ from a/web-\S+ .* → unreachable \(no Service or pod with this name\) because Service a/srv`},
		"one that none calls": {lacking(mesh, "Deployment", "web"), lacking(lacking(mesh, "Deployment", "web"), "Service", "srv"), ""},
		"a port":              {strings.Replace(mesh, port, port[:len(port)-1]+", {name: more, port: 81}]", 1), mesh, `srv\S+:81/ from a/web-\S+ .* → unreachable \(the Service has no such port\) because Service a/srv`},
		"a selector":          {mesh, strings.Replace(mesh, port, "{selector: {app: none}, ports: [{name: http, port: 80}]", 1), `GET http://srv\S+/ from a/web-\S+ .* → unreachable \(the Service has no ready endpoints\) because Service a/srv`},
		"the pods":            {mesh, lacking(mesh, "Deployment", "srv"), `GET http://srv\S+/ from a/web-\S+ .* → unreachable \(the Service has no ready endpoints\) because Deployment a/srv`},
		"what was open to the outside": {
			strings.Replace(mesh, "spec: "+port, "spec: {type: NodePort, "+port[1:], 1), mesh,
			`GET http://srv\S+/ in plaintext .* → unreachable ` +
				`\(a Service of type ClusterIP has no external address\) because Service a/srv`,
		},
		"what was open by more than ports of nodes": {
			strings.Replace(mesh, "spec: "+port, "spec: {type: LoadBalancer, "+port[1:], 1), strings.Replace(mesh, "spec: "+port, "spec: {type: NodePort, "+port[1:], 1),
			`GET http://srv\S+/ in plaintext .* → unreachable ` +
				`\(a Service of type NodePort has no external address\) because Service a/srv`,
		},
		"what is open to the outside now": {mesh, strings.Replace(mesh, "spec: "+port, "spec: {type: NodePort, "+port[1:], 1), ""},
		"what istiod exports": {
			mesh, strings.Replace(mesh, "metadata: {name: srv, namespace: a}\nspec: {selector", "metadata: {name: srv, namespace: a, annotations: {networking.istio.io/exportTo: '~'}}\nspec: {selector", 1), "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, c.base, c.head, c.want)
		})
	}
}

// TestDiffSuccessorsSeen: what was seen of a workload by its former name is known of it.
func TestDiffSuccessorsSeen(t *testing.T) {
	head := renamed(pair, "serviceAccountName: web", "serviceAccountName: front") + onlyWeb
	for name, c := range map[string]struct{ seen, want string }{
		"its call":    {"a,web,srv.a.svc.cluster.local", `\[fails\] GET http://srv\S+/ from a/front-\S+ .* → 403`},
		"other calls": {"a,web,other.a.svc.cluster.local", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			gated(t, pair+onlyWeb, head, c.want, "--traffic", seen(t, c.seen))
		})
	}
}

// seen is a file of calls that happen.
func seen(t *testing.T, lines string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "calls.csv")
	if err := os.WriteFile(file, []byte(lines+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
