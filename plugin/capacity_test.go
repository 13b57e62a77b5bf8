package plugin_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// thousandServices is the mesh of Istio's published load test: 1,000 Services with two
// pods each, and one Sidecar that keeps each namespace to itself.
func thousandServices(sidecar bool) string {
	var out strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&out, "---\n"+format+"\n", args...) }
	if sidecar {
		add(`{apiVersion: networking.istio.io/v1, kind: Sidecar, metadata: {name: default, namespace: istio-system}, spec: {egress: [{hosts: ["./*", "istio-system/*"]}]}}`)
	}
	for i := range 1000 {
		namespace, name := fmt.Sprintf("grp-%02d", i/20), fmt.Sprintf("svc-%02d", i%20)
		add(`{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: %s}, spec: {clusterIP: 10.96.%d.%d, selector: {app: %[1]s}, ports: [{name: http, port: 8080}]}}`, name, namespace, i/250, i%250+1)
		for pod := range 2 {
			n := 2*i + pod
			add(`{apiVersion: v1, kind: Pod, metadata: {name: %s-%d, namespace: %s, labels: {app: %[1]s}}, spec: {containers: [{name: istio-proxy, image: docker.io/istio/proxyv2:1.31.0, args: [proxy, sidecar]}]}, status: {phase: Running, podIP: 10.100.%[4]d.%[5]d}}`,
				name, pod, namespace, n/250, n%250+1)
		}
	}
	return out.String()
}

func capacityOf(t *testing.T, args ...string) *result.Istiod {
	t.Helper()
	c := &result.Capacity{}
	status, out, errs := run(t, append([]string{"capacity", "-o", "json"}, args...)...)
	if err := json.Unmarshal([]byte(out), c); err != nil || status != plugin.ExitOK || len(c.Istiods) != 1 {
		t.Fatalf("exit status %d, %v\n%s", status, err, errs)
	}
	return &c.Istiods[0]
}

// TestPublishedSize: Istio's load test with 1,000 services and 2,000 sidecars used
// 1.5 GB and one processor for istiod (istio.io, performance and scalability). It was
// one of other versions and of another rate of change: the order has to be right.
func TestPublishedSize(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mesh.yaml")
	estimate := func(sidecar bool) *result.Istiod {
		if err := os.WriteFile(file, []byte(thousandServices(sidecar)), 0o600); err != nil {
			t.Fatal(err)
		}
		return capacityOf(t, "-f", file)
	}
	scoped := estimate(true)
	if scoped.Load.Connections != 2000 || scoped.Cases[0].Peak < 500_000_000 || scoped.Cases[0].Peak > 3_000_000_000 {
		t.Errorf("%d connections, a peak of %d", scoped.Load.Connections, scoped.Cases[0].Peak)
	}
	if push := scoped.Push.CPU; push[1] < 0.3 || push[0] > 10 {
		t.Errorf("a push to all takes %v s of CPU", push)
	}
	open := estimate(false)
	if open.Cases[0].Peak <= scoped.Cases[0].Peak || open.Push.CPU[0] <= scoped.Push.CPU[0] {
		t.Errorf("without the Sidecar: %d after %d bytes, %v after %v s", open.Cases[0].Peak, scoped.Cases[0].Peak, open.Push.CPU, scoped.Push.CPU)
	}
}

// TestOutsiders: pods without a proxy are sent to all who see their Service
// (istio/istio#36827).
func TestOutsiders(t *testing.T) {
	files, err := filepath.Glob("../testdata/cases/121-*/base.yaml")
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	for _, k := range capacityOf(t, "-f", files[0]).Knobs {
		if k.Text == "Exclude unused namespaces (cron) from discovery" && k.Bytes > 0 {
			return
		}
	}
	t.Error("nothing is said of Service cron/jobs")
}

// An empty Pod struct takes over 1,000 bytes, and istiod caches the pods that discoverySelectors exclude.
func TestUndiscoveredPods(t *testing.T) {
	estimate := func(pods int) *result.Istiod {
		return capacityOf(t, "-f", savedAs(t, "mesh.yaml", []byte(meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/web"}.String()+
			meshtest.MeshConfig("discoverySelectors: [{matchLabels: {istio-injection: enabled}}]")+
			"---\napiVersion: v1\nkind: Namespace\nmetadata: {name: other}\n"+meshtest.Workload{Name: "other/app", Replicas: pods}.String())))
	}
	if few, many := estimate(1), estimate(101); many.Load.UndiscoveredPods != 101 || many.Cases[0].Peak < few.Cases[0].Peak+100*1000 {
		t.Errorf("%+v: the peak grows from %d to %d", many.Load, few.Cases[0].Peak, many.Cases[0].Peak)
	}
}
