package plugin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// withContainer adds fields, such as env, to the container of a meshtest.Workload.
func withContainer(workload, fields string) string {
	return strings.Replace(workload, "image: app", "image: app, "+fields, 1)
}

func TestFilteredScrape(t *testing.T) {
	m := newOutageMesh(t)
	monitor := func(relabeling string) string {
		return m.object("monitoring.coreos.com/v1", "PodMonitor", "shop/cart", "selector: {matchLabels: {app: cart}}",
			"podMetricsEndpoints: [{portNumber: 9090, relabelings: ["+relabeling+"]}]")
	}
	filtered, rewritten := monitor("{action: keep, sourceLabels: [__meta_kubernetes_pod_name], regex: cart.*}"),
		monitor("{targetLabel: __address__}")
	strict := meshtest.Object("PeerAuthentication", "shop/default", "mtls: {mode: STRICT}")
	exempt := meshtest.Object("PeerAuthentication", "shop/cart", "selector: {matchLabels: {app: cart}}",
		"portLevelMtls: {9090: {mode: PERMISSIVE}}")
	m.diff(filtered, filtered+strict, noVerdict, "cart.shop.pod")
	m.diff(monitor("{targetLabel: __tmp_job}"), monitor("{targetLabel: __tmp_job}")+strict, breaks, "cart.shop.pod")
	m.diff(rewritten, rewritten+strict, passes, "")
	moved := monitor("{targetLabel: __metrics_path__, replacement: /stats}")
	deny := func(path string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/scrape", "action: DENY",
			"rules: [{to: [{operation: {ports: ['9090'], paths: ["+path+"]}}]}]")
	}
	m.diff(moved, moved+strict, noVerdict, "cart.shop.pod")
	m.diff(moved, moved+deny("/stats"), noVerdict, "cart.shop.pod")
	m.diff(moved, moved+deny("/metrics"), passes, "")
	m.diff(moved+strict, moved+strict+exempt, passes, "")
	m.diff("", moved, passes, "")
	m.diff(filtered+strict, filtered, passes, "")
	m.diff(filtered+strict, filtered+strict+exempt, passes, "")
	m.diff("", filtered, passes, "")
	m.omits("MA1081", "lint", "-f", m.file(filtered+strict))
}

func TestServerThatKEDAStarts(t *testing.T) {
	m := newOutageMesh(t)
	idle := meshtest.Namespaces("pay") + strings.Replace(m.app("pay/pay", ""), "replicas: 1", "replicas: 0", 1) +
		meshtest.Object("PeerAuthentication", "pay/default", "mtls: {mode: STRICT}")
	scaler := m.object("keda.sh/v1alpha1", "ScaledObject", "pay/pay", "scaleTargetRef: {name: pay}", "triggers: [{type: cron}]")
	sidecar := func(hosts string) string {
		return meshtest.Object("Sidecar", "shop/default", "egress: [{hosts: ["+hosts+"]}]")
	}
	hides := sidecar("'./*', 'edge/*'")
	for scaler, status := range map[string]int{
		scaler: breaks,
		meshtest.Annotated(scaler, "autoscaling.keda.sh/paused-replicas: '2'"): breaks,
		meshtest.Annotated(scaler, "autoscaling.keda.sh/paused-replicas: '0'"): passes,
		meshtest.Annotated(scaler, "autoscaling.keda.sh/paused: 'true'"):       passes,
		strings.Replace(scaler, "{name: pay}", "{name: other}", 1):             passes,
	} {
		m.diff(idle+scaler, idle+scaler+hides, status, "")
	}
	m.diff(idle+scaler, idle+hides, passes, "")
	m.diff(idle+scaler+hides, idle+scaler+sidecar("'./*', 'edge/*', 'pay/*'"), passes, "")
	m.diff("", idle+scaler, passes, "")
	m.diff(idle+scaler, "", passes, "")
}

func TestClientThatKEDAStarts(t *testing.T) {
	m := newOutageMesh(t)
	running := meshtest.Namespaces("jobs") + meshtest.Workload{Name: "jobs/worker"}.String()
	idle := strings.Replace(running, "replicas: 1", "replicas: 0", 1)
	scaler := m.object("keda.sh/v1alpha1", "ScaledObject", "jobs/worker", "scaleTargetRef: {name: worker}", "triggers: [{type: cron}]")
	m.shared += meshtest.Namespaces("pay") + m.app("pay/pay", "") +
		meshtest.Object("PeerAuthentication", "pay/default", "mtls: {mode: STRICT}")
	hides := meshtest.Object("Sidecar", "jobs/default", "egress: [{hosts: ['./*']}]")
	for scaler, status := range map[string]int{
		scaler: breaks,
		"":     passes,
		meshtest.Annotated(scaler, "autoscaling.keda.sh/paused-replicas: '0'"): passes,
		strings.Replace(scaler, "{name: worker}", "{name: other}", 1):          passes,
	} {
		m.diff(idle+scaler, idle+scaler+hides, status, "")
		m.diff(running+scaler, idle+scaler+hides, status, "")
		m.diff(idle+scaler, running+scaler+hides, status, "")
		m.diff(running+scaler, idle+scaler, passes, "")
	}
	m.diff(idle, idle+scaler+hides, breaks, "")
	m.diff(idle+scaler, idle+hides, passes, "")
	m.diff(idle+scaler+hides, idle+scaler, passes, "")
	m.diff("", idle+scaler+hides, passes, "")
}

func TestScaleDownNeedsAnAlternativeInTheSameValue(t *testing.T) {
	m := newOutageMesh(t)
	db := func(replicas int) string {
		return meshtest.Workload{Name: "shop/db", Stateful: true, Replicas: replicas}.String() +
			meshtest.Object("Service", "shop/db", "clusterIP: None, selector: {app: db}, ports: [{name: tcp, port: 7000}]")
	}
	for fields, status := range map[string]int{
		"env: [{name: A, value: 'db-0.db:7000'}, {name: B, value: 'db-1.db:7000'}]":              noVerdict,
		"env: [{name: A, value: 'db-0.db:7000,db-1.db:7000'}, {name: B, value: 'db-1.db:7000'}]": noVerdict,
		"env: [{name: A, value: 'db-0.db:7000'}, {name: B, value: 'db-1.db:7000,db-2.db:7000'}]": noVerdict,
		"env: [{name: A, value: 'db-2.db:7000,db-0.db.shop:7000'}]":                              passes,
		"env: [{name: A, value: 'db:7000,db-1.db:7000'}]":                                        passes,
		"args: ['--writer=db-0.db:7000', --reader, 'db-1.db:7000']":                              noVerdict,
		"args: [--seed, 'db-0.db:7000', '--seed=db-1.db:7000']":                                  passes,
	} {
		client := withContainer(meshtest.Workload{Name: "shop/client"}.String(), fields)
		m.diff(client+db(3), client+db(1), status, "")
		m.diff(client+db(1), client+db(3), passes, "")
	}

	mounting := strings.Replace(withContainer(meshtest.Workload{Name: "shop/client"}.String(), "volumeMounts: [{name: c, mountPath: /c}]"),
		"containers:", "volumes: [{name: c, configMap: {name: c}}], containers:", 1)
	for file, status := range map[string]int{
		"writer: db-0.db:7000\nreader: db-1.db:7000\n":                 noVerdict,
		"seeds:\n- db-0.db:7000\n- db-1.db:7000\n":                     passes,
		"server.1=db-0.db:7000\nserver.2=db-1.db:7000\n":               passes,
		"cluster: a=http://db-0.db:7000,b=http://db-1.db:7000\nx: y\n": passes,
	} {
		client := mounting + fmt.Sprintf("---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: shop}, data: {c: %q}}\n", file)
		m.diff(client+db(3), client+db(1), status, "")
	}

	base := m.file(db(3))
	saved := t.TempDir() + "/mesh.snap"
	m.expect(passes, "", "snapshot", "-f", base, "-o", saved)
	m.expect(passes, "No difference", "diff", "--base", saved, "-f", base)
	renamed := m.file(strings.Replace(db(3), "serviceName: db", "serviceName: other", 1))
	m.expect(breaks, "serviceName", "diff", "--base", saved, "-f", renamed, "--fail-on", "any", "--all")
}

func TestServersOfProxylessClient(t *testing.T) {
	m := newOutageMesh(t)
	server := meshtest.Namespaces("pay") + strings.Replace(m.app("pay/pay", ""), "name: http", "name: grpc", 1)
	unnamed := server + m.app("shop/rpc", "inject.istio.io/templates: grpc-agent")
	named := server + withContainer(m.app("shop/rpc", "inject.istio.io/templates: grpc-agent"),
		"env: [{name: PAY, value: 'xds:///pay.pay.svc.cluster.local:8080'}]")
	strict := meshtest.Object("PeerAuthentication", "pay/default", "mtls: {mode: STRICT}")
	mutual := meshtest.Object("DestinationRule", "pay/pay", "host: pay", "trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}")
	for _, client := range []string{named, unnamed} {
		m.diff(client, client+strict, noVerdict, "sends plaintext")
		m.diff(client+strict+mutual, client+strict, noVerdict, "sends plaintext")
		m.diff(client, client+strict+mutual, passes, "")
		m.diff(client+strict, client+strict+mutual, passes, "")
		m.diff(client+strict, client+strict+m.app("shop/other", ""), passes, "")
	}
	hides := meshtest.Object("Sidecar", "shop/rpc", "workloadSelector: {labels: {app: rpc}}", "egress: [{hosts: ['./*', 'edge/*']}]")
	m.expect(noVerdict, "no longer receives", "diff", m.file(named), m.file(named+hides), "--fail-on", "lost", "--all")
	m.diff(unnamed, unnamed+hides, passes, "")
	m.diff(named+hides, named, passes, "")
	direct := strings.Replace(named, "xds:///", "http://", 1)
	m.diff(direct, direct+hides, passes, "")
}

func TestNewIdentityAtVirtualMachine(t *testing.T) {
	m := newOutageMesh(t)
	vm := machine("labels: {app: billing}", "serviceAccount: billing")
	client := func(account string) string { return meshtest.Workload{Name: "shop/client", Account: account}.String() }
	const old, current = "cluster.local/ns/shop/sa/old", "cluster.local/ns/shop/sa/new"
	from := func(source string) string { return "{from: [{source: {" + source + "}}]}" }
	for _, c := range []struct {
		action, rules string
		status        int
	}{
		{"ALLOW", from("principals: [" + old + "]"), noVerdict},
		{"ALLOW", from("serviceAccounts: [shop/old]"), noVerdict},
		{"ALLOW", "{when: [{key: source.principal, values: ['*/sa/old']}]}", noVerdict},
		{"DENY", from("notPrincipals: [" + old + "]"), noVerdict},
		{"ALLOW", from("principals: [" + old + ", " + current + "]"), passes},
		{"ALLOW", from("principals: ["+old+"]") + ", " + from("namespaces: [shop]"), passes},
		{"ALLOW", from("principals: [" + current + "]"), passes},
		{"DENY", from("principals: [" + old + "]"), passes},
	} {
		policy := meshtest.Object("AuthorizationPolicy", "vm/billing", "action: "+c.action, "rules: ["+c.rules+"]")
		m.diff(vm+policy+client("old"), vm+policy+client("new"), c.status, "")
	}
}

func TestPoliciesOfAlphaPool(t *testing.T) {
	m := newOutageMesh(t)
	m.shared = m.withIstiodEnv("1.27.3", "ENABLE_GATEWAY_API_INFERENCE_EXTENSION", "true")
	pool := meshtest.Workload{Name: "shop/model"}.String() + m.app("shop/picker", "") +
		m.object("gateway.networking.k8s.io/v1", "Gateway", "shop/ai", "gatewayClassName: istio",
			"listeners: [{name: http, port: 80, protocol: HTTP}]") +
		m.object("inference.networking.x-k8s.io/v1alpha2", "InferencePool", "shop/llm", "selector: {app: model}",
			"targetPortNumber: 8000", "extensionRef: {name: picker}") +
		meshtest.Object("HTTPRoute", "shop/llm", "parentRefs: [{name: ai}]",
			"rules: [{backendRefs: [{group: inference.networking.x-k8s.io, kind: InferencePool, name: llm}]}]")
	const selected = "selector: {matchLabels: {app: model}}"
	for policy, status := range map[string]int{
		meshtest.Object("AuthorizationPolicy", "shop/model", selected, "action: DENY", "rules: [{}]"):               noVerdict,
		meshtest.Object("NetworkPolicy", "shop/model", "podSelector: {matchLabels: {app: model}}", "ingress: []"):   noVerdict,
		meshtest.Object("NetworkPolicy", "shop/model", "podSelector: {matchLabels: {app: model}}", "ingress: [{}]"): passes,
		meshtest.Object("PeerAuthentication", "shop/model", selected, "mtls: {mode: STRICT}"):                       passes,
	} {
		m.diff(pool, pool+policy, status, "")
		m.diff(pool+policy, pool, passes, "")
	}
}

func TestAddressRangesOfReplicas(t *testing.T) {
	m := newOutageMesh(t)
	var pods string
	for subnet := 1; subnet <= 2; subnet++ {
		pods += fmt.Sprintf(`---
apiVersion: v1
kind: Pod
metadata:
  {name: client-%[1]d, namespace: shop, generateName: client-, labels: {app: client},
   ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: client, uid: a, controller: true}]}
spec: {containers: [{name: app, image: app}]}
status: {phase: Running, podIP: 10.8.%[1]d.5, conditions: [{type: Ready, status: 'True'}]}
`, subnet)
	}
	policy := func(action, source, to string) string {
		return pods + meshtest.Object("AuthorizationPolicy", "shop/cart", "selector: {matchLabels: {app: cart}}", "action: "+action,
			"rules: [{from: [{source: {"+source+"}}], to: ["+to+"]}]")
	}
	const second, divided = "ipBlocks: [10.8.2.0/24]", "denies some pods of shop/client"
	m.diff(pods, policy("DENY", second, ""), noVerdict, divided)
	m.diff(pods, policy("DENY", second, "{operation: {paths: [/admin]}}"), noVerdict, divided)
	m.diff(pods, policy("ALLOW", "notIpBlocks: [10.8.2.5]", ""), noVerdict, divided)
	m.diff(policy("DENY", second, ""), pods, passes, "")
	m.diff(pods, policy("DENY", second+", namespaces: [other]", ""), passes, "")
	m.diff(pods, policy("ALLOW", "ipBlocks: [10.8.1.0/24, 10.8.2.0/24, 10.244.0.0/14]", ""), passes, "")

	except := func(cidr string) string {
		return pods + meshtest.Object("NetworkPolicy", "shop/cart", "podSelector: {matchLabels: {app: cart}}",
			"ingress: [{from: [{ipBlock: {cidr: 10.8.0.0/16, except: ["+cidr+"]}}, "+
				"{namespaceSelector: {}, podSelector: {matchExpressions: [{key: app, operator: NotIn, values: [client]}]}}]}]")
	}
	m.diff(except("10.8.3.0/24"), except("10.8.2.0/24"), noVerdict, divided)
	m.diff(except("10.8.2.0/24"), except("10.8.3.0/24"), passes, "")
}
