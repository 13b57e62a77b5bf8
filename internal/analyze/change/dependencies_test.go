package change_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// namedAddress is the value of a variable, the request that it stands for, and the host of its service.
type namedAddress struct{ value, url, service string }

const kvHost = "kv.data.svc.cluster.local"

var namedAddresses = []namedAddress{
	{"kv-0." + kvHost + ":7946", "tcp://kv-0." + kvHost + ":7946", kvHost},
	{"kv.data.svc:7946", "tcp://kv.data.svc:7946", kvHost},
	{"http://kv-1." + kvHost + ":8080", "http://kv-1." + kvHost + ":8080", kvHost},
	{"http://kv.data:9090", "http://kv.data:9090", kvHost},
	{"amqp://mq.vendor.example:5672", "tcp://mq.vendor.example:5672", "mq.vendor.example"},
	{"https://mq.vendor.example", "https://mq.vendor.example:443", "mq.vendor.example"},
	{"http://mq.vendor.example:8080", "http://mq.vendor.example:8080", "mq.vendor.example"},
	{"ssh://git@git.other.example:22/tools.git", "tcp://git.other.example:22", "git.other.example"},
}

// peerSlots has the alternatives for each resource of a mesh in which app/client names an address. The first ones work together.
var peerSlots = func() [][]string {
	const sidecars, dnsProxy = "istio-injection: enabled", `defaultConfig: {proxyMetadata: {ISTIO_META_DNS_CAPTURE: "true"}}`
	object := meshtest.Object
	namespace := func(name string) []string {
		return []string{meshtest.Namespace(name, sidecars), meshtest.Namespace(name, meshtest.Ambient), meshtest.Namespace(name)}
	}
	service := func(ports string) string {
		return object("Service", "data/kv", "clusterIP: None, selector: {app: kv}", "ports: [{name: http, port: 8080}"+ports+"]")
	}
	entry := func(hosts, port string) string {
		return object("ServiceEntry", "data/vendor", hosts, "ports: [{name: main, "+port+"}]")
	}
	const mq, wildcard = "hosts: [mq.vendor.example], resolution: DNS", "hosts: ['*.vendor.example']"
	sidecar := func(fields string) string { return object("Sidecar", "app/default", fields) }
	policy := func(fields string) string { return object("AuthorizationPolicy", "data/kv", fields) }
	return [][]string{
		namespace("app"), namespace("data"),
		{service(""), service(", {name: tcp-gossip, port: 7946}"), service(", {name: http-admin, port: 9090}")},
		{
			meshtest.MeshConfig("enableAutoMtls: true"), meshtest.MeshConfig(dnsProxy), meshtest.MeshConfig(dnsProxy),
			meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}"),
		},
		{
			"", entry(mq, "number: 443, protocol: TLS"), entry(mq, "number: 5672, protocol: TCP"), entry(mq, "number: 22, protocol: TCP"),
			entry(mq, "number: 8080, protocol: HTTP"), entry(wildcard, "number: 443, protocol: TLS"),
		},
		{"", object("PeerAuthentication", "data/default", "mtls: {mode: STRICT}")},
		{"", sidecar("egress: [{hosts: ['./*']}]"), sidecar("egress: [{hosts: ['*/*']}], outboundTrafficPolicy: {mode: REGISTRY_ONLY}")},
		{
			"", policy("rules: [{from: [{source: {namespaces: [app]}}]}]"), policy("rules: [{to: [{operation: {ports: ['8080']}}]}]"),
			policy("action: DENY, rules: [{to: [{operation: {ports: ['7946', '9090']}}]}]"),
		},
		{
			"", object("NetworkPolicy", "data/ports", "podSelector: {}", "ingress: [{ports: [{port: 8080}, {port: 15008}]}]"),
			object("NetworkPolicy", "app/egress", "podSelector: {}, policyTypes: [Egress]",
				"egress: [{to: [{namespaceSelector: {}}]}, {ports: [{port: 443}]}]"),
		},
	}
}()

// peerMesh returns the mesh with one alternative for each of peerSlots.
func peerMesh(address namedAddress, choices []int) string {
	client := meshtest.Workload{Name: "app/client"}.String()
	text := strings.Replace(client, "image: app", "image: app, env: [{name: PEER_ADDRESS, value: '"+address.value+"'}]", 1) +
		meshtest.Workload{
			Name: "data/kv", Stateful: true, Replicas: 2, Ports: "{containerPort: 8080}, {containerPort: 7946}, {containerPort: 9090}",
		}.String()
	text += meshtest.Namespaces("edge") + meshtest.GatewayWorkload("edge/ingress") // diff compares nothing in a mesh without proxies
	for slot, choice := range choices {
		text += peerSlots[slot][choice]
	}
	return text
}

// silentTraffic returns traffic data in which app/client uses none of the named addresses.
func silentTraffic(t *testing.T, base, head revision) *traffic.Seen {
	t.Helper()
	file := filepath.Join(t.TempDir(), "traffic.csv")
	const rows = "namespace,workload,host\napp,client,unrelated.example\ndata,kv,unrelated.example\n"
	if err := os.WriteFile(file, []byte(rows), 0o600); err != nil {
		t.Fatal(err)
	}
	seen, err := traffic.ReadFiles([]string{file})
	if err != nil {
		t.Fatal(err)
	}
	seen.Attribute(base.Mesh, head.Mesh)
	return seen
}

func explainAddress(t *testing.T, r revision, url string) result.Outcome {
	t.Helper()
	target, err := explain.ParseTarget(url)
	if err != nil {
		t.Fatal(err)
	}
	pod := dataplane.New(r.Mesh).Pod(dataplane.Source{Namespace: "app", Workload: "client"})
	answer, err := explain.NewCalls(r.Mesh).Explain(pod.Namespace, pod.Name, explain.Question{Target: target, NoFix: true})
	if err != nil {
		t.Fatal(err)
	}
	return answer.Outcome
}

// TestNamedAddresses checks that diff agrees with explain. If an edit breaks an address that a workload names, diff reports that
// address as lost, even if the traffic data lacks it. It reports no such failure if the address works before and after a restart.
func TestNamedAddresses(t *testing.T) {
	broken, total := 0, 0
	for seed := range meshtest.Seeds(24, 200) {
		rng, address := rand.New(rand.NewPCG(seed, 0)), namedAddresses[int(seed)%len(namedAddresses)] //nolint:gosec // repeatable
		choices := make([]int, len(peerSlots))
		for range 3 {
			slot := rng.IntN(len(choices))
			choices[slot] = rng.IntN(len(peerSlots[slot]))
		}
		texts := []string{peerMesh(address, choices)}
		for range editsPerMesh {
			edited := slices.Clone(choices)
			for range 1 + rng.IntN(2) {
				slot := rng.IntN(len(choices))
				edited[slot] = (choices[slot] + 1 + rng.IntN(len(peerSlots[slot])-1)) % len(peerSlots[slot])
			}
			texts = append(texts, peerMesh(address, edited))
		}
		revisions := audited(t, audit.Selection{}, texts...)
		base := revisions[0]
		if before := explainAddress(t, base, address.url); !before.Works || !before.Judged {
			continue
		}
		for i, head := range revisions[1:] {
			t.Run(fmt.Sprintf("%d.%d", seed, i), func(t *testing.T) {
				total++
				if checkAddress(t, address, base, head) {
					broken++
				}
				if t.Failed() {
					t.Logf("base:\n%s\nhead:\n%s", base.text, head.text)
				}
			})
		}
	}
	t.Logf("%d of %d edits break the address", broken, total)
	if broken*10 < total {
		t.Error("the generator makes too few breaking edits")
	}
}

// withRunningProxies returns the head before the pods that keep their proxies restart.
// For example, a sidecar accepts HBONE from an ambient client only after its restart.
func withRunningProxies(t *testing.T, base, head revision) revision {
	t.Helper()
	snap := *head.Mesh.Snapshot
	snap.Pods = slices.Clone(snap.Pods)
	for i, pod := range snap.Pods {
		running := snapshot.Find(base.Mesh.Snapshot.Pods, pod.Key())
		if running != nil && running.Proxy != nil && pod.Proxy != nil {
			snap.Pods[i] = *running
		}
	}
	computed, err := audit.Compute(&snap, audit.Options{Details: true, Messages: true})
	if err != nil {
		t.Fatal(err)
	}
	return revision{Side: change.SideOf(computed, "")}
}

// checkAddress reports whether the address fails in the head.
func checkAddress(t *testing.T, address namedAddress, base, head revision) (fails bool) {
	t.Helper()
	after := explainAddress(t, head, address.url)
	if !after.Judged {
		return false
	}
	for _, seen := range []*traffic.Seen{nil, silentTraffic(t, base, head)} {
		d := &result.Diff{}
		if _, err := change.Analyze(t.Context(), base.Side, head.Side, d, change.Options{Traffic: seen}); err != nil {
			t.Fatal(err)
		}
		groups := d.ClientsByGroup()
		isLost := slices.ContainsFunc(d.Calls, func(c result.CallChange) bool {
			hasPort := strings.HasSuffix(address.url, fmt.Sprint(":", c.Call.Port))
			parent, isWildcard := strings.CutPrefix(c.Host, calls.Anything+".")
			hasHost := strings.HasSuffix(c.Host, address.service) || isWildcard && strings.HasSuffix(address.service, parent)
			isAddress := seen == nil && c.Host == traffic.Unregistered || hasHost && hasPort
			return isAddress && c.Fate == result.CallFails && slices.Contains(groups[c.ClientGroup].Clients, "app/client")
		})
		isFalseAlarm := isLost && after.Works && seen != nil // without traffic data, the client can also lose other hosts
		if isFalseAlarm && len(d.Restarts) > 0 {
			isFalseAlarm = explainAddress(t, withRunningProxies(t, base, head), address.url).Works
		}
		if isFalseAlarm || !isLost && !after.Works {
			t.Errorf("%s, with traffic data: %t: diff reports a loss: %t, but explain has: %s", address.url, seen != nil, isLost, after.Text)
		}
	}
	return !after.Works
}
