package suggest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// object returns a manifest. In all test inputs, "@" abbreviates ".svc.cluster.local".
func object(kind, id, spec string) string {
	version := "networking.istio.io/v1"
	switch kind {
	case "Service":
		version = "v1"
	case "Deployment":
		version = "apps/v1"
	case "CronJob":
		version = "batch/v1"
	case "EnvoyFilter":
		version = "networking.istio.io/v1alpha3"
	case "Telemetry":
		version = "telemetry.istio.io/v1"
	case "HTTPRoute":
		version = "gateway.networking.k8s.io/v1"
	case "AuthorizationPolicy", "PeerAuthentication", "RequestAuthentication":
		version = "security.istio.io/v1"
	}
	namespace, name, _ := strings.Cut(id, "/")
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {namespace: %s, name: %s}\nspec: {%s}\n",
		version, kind, namespace, name, spec)
}

func deployment(id string, replicas int, container string) string {
	_, name, _ := strings.Cut(id, "/")
	return object("Deployment", id, fmt.Sprintf(`replicas: %d, selector: {matchLabels: {app: %[2]s}},
  template: {metadata: {labels: {app: %[2]s}}, spec: {containers: [{name: app, image: app, %s}]}}`, replicas, name, container))
}

func service(id, fields string) string {
	_, name, _ := strings.Cut(id, "/")
	return object("Service", id, "selector: {app: "+name+"}, "+fields)
}

func route(id, host, destination string) string {
	return object("VirtualService", id,
		fmt.Sprintf("hosts: [%q], http: [{timeout: 1s, route: [{destination: {host: %s}}]}]", host, destination))
}

func external(id, host string, port int, protocol string) string {
	resolution := "DNS"
	if host[0] == '*' {
		resolution = "NONE"
	}
	return object("ServiceEntry", id,
		fmt.Sprintf("hosts: [%q], resolution: %s, ports: [{name: main, number: %d, protocol: %s}]", host, resolution, port, protocol))
}

func configMap(id, data string) string {
	namespace, name, _ := strings.Cut(id, "/")
	return fmt.Sprintf("---\napiVersion: v1\nkind: ConfigMap\nmetadata: {namespace: %s, name: %s}\ndata: {%s}\n", namespace, name, data)
}

func meshConfig(text string) string {
	return configMap("istio-system/istio", fmt.Sprintf("mesh: %q", text))
}

// cronJob returns a suspended CronJob, which has no pods.
func cronJob(id string) string {
	return object("CronJob", id, `schedule: "0 0 1 * *", suspend: true, jobTemplate: {spec: {template: {metadata: {labels: {app: job}},
  spec: {restartPolicy: Never, containers: [{name: job, image: job}]}}}}`)
}

const httpPort = "ports: [{name: http, port: 8080}]"

// baseMesh has the client shop/web, and the Services a to j in each of the namespaces api and ops.
func baseMesh() string {
	text := deployment("shop/web", 2, "") + service("shop/web", httpPort) + deployment("api/a", 1, "") + deployment("api/b", 1, "")
	for _, name := range "abcdefghij" {
		text += service("api/"+string(name), httpPort) + service("ops/"+string(name), httpPort)
	}
	return text
}

func expand(text string) string { return strings.ReplaceAll(text, "@", ".svc.cluster.local") }

func prepare(t testing.TB, manifests, observed string, o Options) (*snapshot.Snapshot, Options) {
	t.Helper()
	read, err := load.Bytes(t.Context(), "mesh.yaml", []byte(expand(manifests)), "")
	if err != nil || len(read.Diagnostics) > 0 {
		t.Fatalf("load: %v %+v", err, read.Diagnostics)
	}
	for _, obj := range read.Objects {
		o.Manifests = append(o.Manifests, obj.Obj)
	}
	complete.Apply(read, complete.Options{Inject: complete.Injection{Namespaces: []string{"shop", "api", "edge", "data"}}})
	if observed != "" {
		o.Traffic = &traffic.Seen{}
		if err := o.Traffic.Read(strings.NewReader(expand(observed))); err != nil {
			t.Fatal(err)
		}
	}
	snap := read.Snapshot()
	return idle.Run(snap, idle.FindAll(snap), idle.Options{}), o
}

// run also applies the printed YAML. It checks the stated saving, and that a second run proposes nothing.
func run(t *testing.T, manifests, observed string, o Options) *Report {
	t.Helper()
	snap, o := prepare(t, manifests, observed, o)
	r, err := Run(t.Context(), snap, o)
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Proposals) == 0 || o.Canary != "" {
		return r
	}
	printed, _ := prepare(t, manifestsOf(t, r), "", Options{})
	again, err := Run(t.Context(), withSidecars(snap, printed.Sidecars), o)
	if err != nil {
		t.Fatal(err)
	}
	if saved := r.Bytes - again.Bytes; saved != r.Selected.Saving.Bytes {
		t.Errorf("saved %d bytes, but %d were stated", saved, r.Selected.Saving.Bytes)
	}
	if r.Selected == r.Available && len(again.Proposals) > 0 {
		t.Errorf("after applying\n%s\na second run proposes\n%s", manifestsOf(t, r), manifestsOf(t, again))
	}
	return r
}

func manifestsOf(t *testing.T, r *Report) string {
	t.Helper()
	var out strings.Builder
	if err := r.WriteYAML(&out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// summary returns "name: host host" for each proposal, separated by semicolons.
func summary(r *Report) string {
	var lines []string
	for _, p := range r.Proposals {
		line := p.Object.Name + ":"
		for i, h := range p.Hosts {
			if i > 0 && h.Listener != p.Hosts[i-1].Listener {
				line += " |"
			}
			line += " " + strings.ReplaceAll(h.Host, ".svc.cluster.local", "@")
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

func series(labels, samples string) string {
	return `{"status":"success","data":{"result":[{"metric":{"source_workload_namespace":"shop","source_workload":"web",` +
		labels + `},"values":[` + samples + `]}]}}`
}
