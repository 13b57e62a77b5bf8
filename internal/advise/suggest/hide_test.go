package suggest

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const registryOnlyConfig = "{outboundTrafficPolicy: {mode: REGISTRY_ONLY}}"

// runningPod makes the manifests the output of kubectl get.
const runningPod = `---
apiVersion: v1
kind: Pod
metadata: {namespace: ops, name: agent}
spec: {containers: [{name: app, image: app}]}
status: {podIP: 10.9.0.1, phase: Running}
`

// nodeService returns a headless Service with 40 endpoints outside the mesh, and with more metadata.
func nodeService(id string, port int, metadata string) string {
	return strings.Replace(listedService(id, port, 1, 40), "metadata: {", "metadata: {"+metadata, 1)
}

// findHiding returns the note that hides unused Services.
func findHiding(t *testing.T, manifests, observed string, o Options) (*Report, *Note) {
	t.Helper()
	snap, o := prepare(t, baseMesh()+manifests, webToA+observed, o)
	r, err := Run(t.Context(), snap, o)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(r.Notes, func(n Note) bool { return n.HidesUnused() })
	if i < 0 {
		return r, &Note{}
	}
	return r, &r.Notes[i]
}

func TestHidesOnlyServicesThatStayReachable(t *testing.T) {
	const tls = "host: kubelet.ops@, trafficPolicy: {tls: {mode: SIMPLE}}"
	const routed = "hosts: [kubelet], tcp: [{route: [{destination: {host: kubelet}}]}]"
	const vm = "template: {serviceAccount: vm}, metadata: {labels: {app: vm}}"
	exporter := nodeService("ops/exporter", 9100, "")
	entryFor := func(addresses string) string {
		return object("ServiceEntry", "ops/printer", "hosts: [printer.example], addresses: ["+addresses+"], resolution: STATIC, "+
			"endpoints: [{address: 192.0.2.1}], ports: [{name: tcp, number: 10250, protocol: TCP}]")
	}
	for name, c := range map[string]struct {
		config, others, traffic string
		options                 Options
		want                    string
	}{
		"unused":                      {want: "ops/kubelet"},
		"two Services":                {others: exporter, want: "ops/exporter ops/kubelet"},
		"a rival":                     {others: listedService("ops/old", 10250, 1, 2), want: "ops/kubelet ops/old"},
		"a rival among sidecars":      {others: listedService("api/old", 10250, 1, 2)},
		"a rival with a client":       {others: listedService("ops/old", 10250, 1, 2), traffic: "shop,web,old.ops\n"},
		"an observed client":          {others: exporter, traffic: "shop,web,kubelet.ops\n", want: "ops/exporter"},
		"a declared client":           {others: deployment("api/c", 1, "env: [{name: URL, value: 'kubelet.ops:10250'}]")},
		"REGISTRY_ONLY":               {config: registryOnlyConfig},
		"REGISTRY_ONLY in a Sidecar":  {others: object("Sidecar", "api/default", "outboundTrafficPolicy: {mode: REGISTRY_ONLY}")},
		"TLS origination":             {others: object("DestinationRule", "ops/tls", tls)},
		"TLS for one workload":        {others: object("DestinationRule", "api/tls", "workloadSelector: {matchLabels: {app: b}}, "+tls)},
		"a ServiceEntry for its port": {others: exporter + external("ops/printer", "printer.example", 10250, "TCP"), want: "ops/exporter"},
		"a virtual machine":           {others: object("WorkloadGroup", "api/vm", vm), want: "ops/kubelet"},
		"TLS for a virtual machine": {
			others: object("WorkloadGroup", "api/vm", vm) + object("DestinationRule", "api/tls", "workloadSelector: {matchLabels: {app: vm}}, "+tls),
		},
		"the PROXY protocol": {
			others: object("DestinationRule", "ops/header", "host: kubelet.ops@, trafficPolicy: {proxyProtocol: {}}"),
		},
		"a ServiceEntry for some endpoints":  {others: entryFor("10.1.0.32/29")},
		"a ServiceEntry for other addresses": {others: entryFor("10.2.0.0/24"), want: "ops/kubelet"},
		"a tunnel": {
			others: object("DestinationRule", "ops/tunnel", "host: kubelet, trafficPolicy: {tunnel: {targetHost: a.example, targetPort: 443}}"),
		},
		"a server that speaks first": {others: nodeService("ops/db", 3306, ""), want: "ops/db ops/kubelet"},
		"an HTTP host on its port": {
			others: nodeService("ops/db", 3306, "") + external("ops/admin", "admin.example", 3306, "HTTP"), want: "ops/kubelet",
		},
		"a TLS host on its port": {
			others: nodeService("ops/db", 3306, "") + external("ops/cloud", "db.example", 3306, "TLS"), want: "ops/kubelet",
		},
		"a TLS host on a port where the client speaks first": {others: external("ops/cloud", "db.example", 10250, "TLS"), want: "ops/kubelet"},
		"a policy for the whole mesh": {
			others: object("AuthorizationPolicy", "istio-system/all", "rules: [{from: [{source: {namespaces: [shop]}}]}]"), want: "ops/kubelet",
		},
		"a leftover route": {others: object("VirtualService", "ops/kubelet", routed)},
		"a private route":  {others: object("VirtualService", "ops/kubelet", "exportTo: [.], "+routed), want: "ops/kubelet"},
		"an owner": {
			others: nodeService("ops/exporter", 9100, "ownerReferences: [{apiVersion: example.com/v1, kind: Agent, name: a, uid: a}], "),
			want:   "ops/kubelet",
		},
		"a server in the mesh": {
			others: service("data/db", "clusterIP: None, ports: [{name: tcp, port: 5432}]") + deployment("data/db", 12, ""), want: "ops/kubelet",
		},
		"unread manifests": {options: Options{Incomplete: true}},
	} {
		t.Run(name, func(t *testing.T) {
			mesh := meshConfig(cmp.Or(c.config, "{}")) + nodeService("ops/kubelet", 10250, "") + c.others
			r, note := findHiding(t, mesh, c.traffic, c.options)
			var hidden []string
			for _, step := range note.Steps {
				hidden = append(hidden, strings.Fields(step)[2])
				if !strings.HasSuffix(step, `exportTo=".".`) {
					t.Errorf("the step is %q", step)
				}
			}
			slices.Sort(hidden)
			if got := strings.Join(hidden, " "); got != c.want {
				t.Errorf("hides %q, want %q; ranking: %v; skipped: %v", got, c.want, r.Ranking, r.Skipped)
			}
		})
	}
}

func TestHidingNeedsTrafficData(t *testing.T) {
	r := run(t, baseMesh()+meshConfig("{}")+nodeService("ops/kubelet", 10250, ""), "", Options{})
	isOffered := slices.ContainsFunc(r.Ranking, func(c Change) bool { return c.Name == "exportTo on ops/kubelet" })
	if !isOffered || slices.ContainsFunc(r.Notes, func(n Note) bool { return n.HidesUnused() }) {
		t.Errorf("ranking: %v", r.Ranking)
	}
}

func TestHidingSavesTheStatedBytes(t *testing.T) {
	before, note := findHiding(t, meshConfig("{}")+nodeService("ops/kubelet", 10250, ""), "", Options{})
	private := nodeService("ops/kubelet", 10250, "annotations: {"+exportToAnnotation+": .}, ")
	after, again := findHiding(t, meshConfig("{}")+private, "", Options{})
	if saved := before.Bytes - after.Bytes; saved <= 0 || saved != note.Saving.Bytes || again.HidesUnused() {
		t.Errorf("saved %d bytes, but %d were stated; a second run proposes %v", saved, note.Saving.Bytes, again.Steps)
	}
}

func TestHidingCommands(t *testing.T) {
	const (
		both     = "svc -n ops exporter kubelet"
		onlyOne  = "svc -n ops exporter"
		public   = exportToAnnotation + `: "*"`
		helm     = "meta.helm.sh/release-name: agents"
		annotate = "kubectl annotate --context 'my cluster'"
	)
	for name, c := range map[string]struct {
		metadata     string
		isRepository bool
		want         []string
		manualSteps  int
	}{
		"a cluster":        {want: []string{both}},
		"a repository":     {isRepository: true, manualSteps: 2},
		"an annotation":    {metadata: "annotations: {" + public + "}, ", want: []string{onlyOne, "svc -n ops kubelet --overwrite"}},
		"Helm":             {metadata: "annotations: {" + helm + "}, ", want: []string{both}},
		"Helm sets it":     {metadata: "annotations: {" + helm + ", " + public + "}, ", want: []string{onlyOne}, manualSteps: 1},
		"Flux would undo":  {metadata: "labels: {kustomize.toolkit.fluxcd.io/name: apps}, ", want: []string{onlyOne}, manualSteps: 1},
		"Argo CD keeps it": {metadata: "labels: {argocd.argoproj.io/instance: apps}, ", want: []string{both}},
	} {
		t.Run(name, func(t *testing.T) {
			mesh := meshConfig("{}") + nodeService("ops/kubelet", 10250, c.metadata) + listedService("ops/exporter", 9100, 1, 50)
			if !c.isRepository {
				mesh += runningPod
			}
			_, note := findHiding(t, mesh, "", Options{Annotate: annotate})
			var want []string
			for _, args := range c.want {
				want = append(want, annotate+" "+args+" networking.istio.io/exportTo=.")
			}
			if !slices.Equal(note.Commands, want) || len(note.StepsWithoutCommand()) != c.manualSteps {
				t.Errorf("commands: %q, want %q; other steps: %q", note.Commands, want, note.StepsWithoutCommand())
			}
		})
	}
}

func TestManifestOverAClusterGetsNoCommand(t *testing.T) {
	snap, o := prepare(t, baseMesh()+meshConfig("{}")+nodeService("ops/kubelet", 10250, "")+runningPod, webToA, Options{})
	snapshot.Find(snap.Services, snapshot.Key{Kind: "Service", Namespace: "ops", Name: "kubelet"}).Source.File = "apps/kubelet.yaml"
	r, err := Run(t.Context(), snap, o)
	if err != nil {
		t.Fatal(err)
	}
	if notes := fmt.Sprint(r.Notes); !strings.Contains(notes, "Hide 1 unused Service") || strings.Contains(notes, "kubectl annotate") {
		t.Errorf("notes: %s", notes)
	}
}

// TestHidesTheServicesOfTheEnvoyRecording connects this rule to TestHiddenServicesStayReachable in internal/analyze/explain.
func TestHidesTheServicesOfTheEnvoyRecording(t *testing.T) {
	recorded, err := os.ReadFile("../../../testdata/envoy/hidden-services/mesh.yaml")
	if err != nil {
		t.Fatal(err)
	}
	public := strings.ReplaceAll(string(recorded), "annotations: {"+exportToAnnotation+": .}", "")
	r := run(t, public, "shop,web,web.shop\n", Options{})
	for _, name := range []string{"exporter", "kubelet", "old-kubelet"} {
		step := fmt.Sprintf(`Annotate Service infra/%s with %s=".".`, name, exportToAnnotation)
		if !slices.ContainsFunc(r.Notes, func(n Note) bool { return n.HidesUnused() && slices.Contains(n.Steps, step) }) {
			t.Errorf("%s is not hidden: %v", name, r.Ranking)
		}
	}
}

const injectionWebhook = `---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: istio-sidecar-injector, labels: {istio.io/rev: default, app: sidecar-injector}}
webhooks:
- name: namespace.sidecar-injector.istio.io
  clientConfig: {url: "https://injector.example/inject"}
  namespaceSelector: {matchLabels: {istio-injection: enabled}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
`

func TestHidingConsidersLaterPods(t *testing.T) {
	const closed = "outboundTrafficPolicy: {mode: REGISTRY_ONLY}"
	const injected = "---\n{apiVersion: v1, kind: Namespace, metadata: {name: agents, labels: {istio-injection: enabled}}}\n"
	server := func(labels string) string {
		toEndpoint := strings.NewReplacer("namespace: ops", "labels: {"+labels+"}, namespace: agents", "10.9.0.1", "10.1.0.7")
		return injected + toEndpoint.Replace(runningPod)
	}
	for name, c := range map[string]struct{ others, reason string }{
		"a Sidecar imports the host":      {object("Sidecar", "batch/a", closed+", egress: [{hosts: [ops/kubelet.ops@]}]"), "Sidecar batch/a"},
		"a Sidecar imports all hosts":     {object("Sidecar", "batch/a", closed), "Sidecar batch/a"},
		"a Sidecar selects no pod":        {object("Sidecar", "api/a", closed+", workloadSelector: {labels: {app: step}}"), "Sidecar api/a"},
		"a Sidecar imports other hosts":   {object("Sidecar", "batch/a", closed+", egress: [{hosts: [./*, api/*]}]"), ""},
		"a Sidecar allows passthrough":    {object("Sidecar", "batch/a", "egress: [{hosts: [ops/*]}]"), ""},
		"a Sidecar in the same namespace": {object("Sidecar", "ops/a", closed), ""},
		"a server awaits its sidecar":     {server(""), "agents/agent get a sidecar"},
		"a webhook selects the server":    {server("") + injectionWebhook, "agents/agent get a sidecar"},
		"a server opts out":               {server(`sidecar.istio.io/inject: "false"`), ""},
	} {
		t.Run(name, func(t *testing.T) {
			r, note := findHiding(t, meshConfig("{}")+nodeService("ops/kubelet", 10250, "")+c.others, "", Options{})
			if note.HidesUnused() != (c.reason == "") || !strings.Contains(fmt.Sprint(r.Skipped), c.reason) {
				t.Errorf("steps: %v; skipped: %v, want %q", note.Steps, r.Skipped, c.reason)
			}
		})
	}
}
