package bigmesh_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// workspace runs the plugin as a process, so that its CPU time and peak memory are what users see.
type workspace struct{ dir, plugin, generator string }

// newWorkspace builds the plugin, unless BIGMESH_PLUGIN names a binary. The files are kept if
// BIGMESH_DIR names a directory.
func newWorkspace(b *testing.B) *workspace {
	b.Helper()
	w := &workspace{dir: cmp.Or(os.Getenv("BIGMESH_DIR"), b.TempDir()), plugin: os.Getenv("BIGMESH_PLUGIN")}
	build := func(name, pkg string) string {
		binary := filepath.Join(w.dir, name)
		if out, err := exec.CommandContext(b.Context(), "go", "build", "-o", binary, pkg).CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
		return binary
	}
	if w.generator = build("bigmesh", "./cmd"); w.plugin == "" {
		w.plugin = build("plugin", "../../../cmd/kubectl-mesh_audit")
	}
	return w
}

func (w *workspace) write(b *testing.B, name, text string) {
	b.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600); err != nil {
		b.Fatal(err)
	}
}

// run returns the CPU seconds and the peak memory, in MB, of a command.
func (w *workspace) run(b *testing.B, program, args string) (seconds, megabytes float64) {
	b.Helper()
	p := startProcess(b, program, w.dir, args)
	<-p.exited
	used := p.usage(b)
	return used.cpuSeconds, used.peakMegabytes
}

// compare reports the cost of a command, and its ratio to a reference command in the same run.
func (w *workspace) compare(b *testing.B, args, reference, unit string) {
	b.Helper()
	var total, referenceTotal, peak float64
	var elapsed time.Duration
	for b.Loop() {
		referenceSeconds, _ := w.run(b, w.plugin, reference)
		start := time.Now()
		seconds, megabytes := w.run(b, w.plugin, args)
		elapsed += time.Since(start)
		total, referenceTotal, peak = total+seconds, referenceTotal+referenceSeconds, max(peak, megabytes)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(total/float64(b.N), "cpu-s")
	b.ReportMetric(total/elapsed.Seconds(), "cpu/wall") // the number of busy cores; meaningful only on an idle machine
	b.ReportMetric(peak, "peak-MB")
	b.ReportMetric(total/referenceTotal, unit)
}

// BenchmarkCommands measures lint and diff relative to scope, on meshes in which a quarter of the
// services have an AuthorizationPolicy. "open" has 250 old faults, and "faulty" has 200 among 300 proxies.
// The shape "large" runs only if BIGMESH_LARGE is set.
func BenchmarkCommands(b *testing.B) {
	w := newWorkspace(b)
	w.write(b, "policy.yaml", meshtest.Object("AuthorizationPolicy", "shop-0000/read-only", "rules: [{to: [{operation: {methods: [GET]}}]}]"))
	// In "probed", the first policy also denies the probes of some pods, which changes their requests to every host. This one does not.
	w.write(b, "deny.yaml", meshtest.Object("AuthorizationPolicy", "shop-0000/no-admin", "action: DENY",
		"rules: [{to: [{operation: {ports: ['8080'], paths: ['/admin*']}}]}]"))
	w.write(b, "sidecar.yaml", meshtest.Object("Sidecar", "istio-system/default", "egress: [{hosts: [./*, istio-system/*]}]"))
	w.write(b, "strict.yaml", meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}"))
	w.write(b, "peer.yaml", meshtest.Object("PeerAuthentication", "shop-0000/default", "mtls: {mode: STRICT}"))
	for _, shape := range []string{"open", "probed", "faulty", "scoped", "edge", "large"} {
		b.Run(shape, func(b *testing.B) {
			if shape == "large" && os.Getenv("BIGMESH_LARGE") == "" {
				b.Skip("takes minutes")
			}
			file := shape + ".snap"
			quarter, faults := bigmesh.Shapes[shape].Services/4, bigmesh.Shapes[shape].Faults
			if shape == "open" || shape == "probed" {
				faults = quarter
			}
			w.run(b, w.generator, fmt.Sprintf("-shape %s -policies %d -faults %d -format snap -o %s", shape, quarter, faults, file))
			w.write(b, "route.yaml", editedRoute(b, bigmesh.Shapes[shape], ""))
			w.write(b, "subset.yaml", editedRoute(b, bigmesh.Shapes[shape], "missing"))
			w.write(b, "httproute.yaml", addedHTTPRoute(b, bigmesh.Shapes[shape]))
			for _, command := range []struct{ name, args string }{
				{"scope", "scope -f " + file},
				{"lint", "lint -f " + file},
				{"unchanged", "diff " + file + " " + file},
				{"route", "diff --base " + file + " -f route.yaml"},
				{"httproute", "diff --base " + file + " -f httproute.yaml"},
				{"policy", "diff --base " + file + " -f policy.yaml"},
				{"deny", "diff --base " + file + " -f deny.yaml"},
				{"subset", "diff --base " + file + " -f subset.yaml"},
				{"peer", "diff --base " + file + " -f peer.yaml"},
				{"upgrade", "diff --base " + file + " --head-istio-version 1.30.3"},
				{"upgrade-1.32", "diff --base " + file + " --head-istio-version 1.32.0"},
				{"sidecar", "diff --base " + file + " -f sidecar.yaml"},
				{"strict", "diff --base " + file + " -f strict.yaml"},
			} {
				b.Run(command.name, func(b *testing.B) { w.compare(b, command.args, "scope -f "+file, "times-scope") })
			}
		})
	}
}

// BenchmarkJSON measures scope on JSON manifests, relative to a snapshot of the same mesh. The shape is "large" if BIGMESH_LARGE is
// set, and otherwise a tenth of it.
func BenchmarkJSON(b *testing.B) {
	shape := "-shape large"
	if os.Getenv("BIGMESH_LARGE") == "" {
		shape += " -namespaces 100 -sidecars 100 -services 2000 -endpoints 20000 -proxies 10000 -rules 100 -virtualservices 100 -external 10"
	}
	w := newWorkspace(b)
	w.run(b, w.generator, shape+" -format json -o mesh.json")
	w.run(b, w.generator, shape+" -format snap -o mesh.snap")
	w.compare(b, "scope -f mesh.json", "scope -f mesh.snap", "times-snapshot")
}

// editedRoute returns the first VirtualService of a mesh without its last route. The other route goes to the given subset.
func editedRoute(b *testing.B, shape bigmesh.Shape, subset string) string {
	b.Helper()
	shape.Endpoints, shape.Proxies = 0, 0
	for object := range shape.Objects() {
		if vs, ok := object.(*networkingv1.VirtualService); ok {
			vs.Spec.Http = vs.Spec.GetHttp()[:1]
			vs.Spec.GetHttp()[0].GetRoute()[0].GetDestination().Subset = subset
			if text, err := json.Marshal(vs); err == nil {
				return string(text)
			}
		}
	}
	b.Fatal("the mesh has no VirtualService")
	return ""
}

// addedHTTPRoute returns a route that sets a timeout for the last Service of a mesh that has port 80.
func addedHTTPRoute(b *testing.B, shape bigmesh.Shape) (route string) {
	b.Helper()
	shape.Endpoints, shape.Proxies, shape.Gateways = 0, 0, 0
	for object := range shape.Objects() {
		if svc, ok := object.(*corev1.Service); ok && svc.Spec.Ports[0].Port == 80 {
			route = meshtest.Object("HTTPRoute", svc.Namespace+"/"+svc.Name, "parentRefs: [{group: '', kind: Service, name: "+svc.Name+"}]",
				"rules: [{timeouts: {request: 5s}, backendRefs: [{name: "+svc.Name+", port: 80}]}]")
		}
	}
	if route == "" {
		b.Fatal("the mesh has no Service with port 80")
	}
	return route
}

// BenchmarkGrowth measures how much more diff costs for ten times as many faults or gateway policies.
func BenchmarkGrowth(b *testing.B) {
	w := newWorkspace(b)
	for _, c := range []struct {
		name     string
		size     int
		generate func(size int) (base, change string)
	}{{"faults", 30, brokenRoutes}, {"policies", 200, gatewayPolicies}} {
		b.Run(c.name, func(b *testing.B) {
			command := func(size int) string {
				name := fmt.Sprint(c.name, size)
				base, change := c.generate(size)
				w.write(b, name+".yaml", base)
				w.write(b, name+"-change.yaml", change)
				return "diff --base " + name + ".yaml -f " + name + "-change.yaml"
			}
			w.compare(b, command(10*c.size), command(c.size), "times-tenth")
		})
	}
}

func application(name string) string {
	return meshtest.Workload{Name: "shop/" + name}.String() +
		meshtest.Object("Service", "shop/"+name, "selector: {app: "+name+"}", "ports: [{name: http, port: 80}]")
}

// brokenRoutes routes each of a number of services to a subset that does not exist.
func brokenRoutes(size int) (base, change string) {
	base = meshtest.Namespaces("shop")
	for i := range size {
		name := fmt.Sprint("app", i)
		base += application(name)
		change += meshtest.Object("VirtualService", "shop/"+name, "hosts: ["+name+"]",
			"http: [{route: [{destination: {host: "+name+", subset: v9}}]}]")
	}
	return base, change
}

// gatewayPolicies puts a number of policies on one gateway, and removes a method from one of them.
func gatewayPolicies(size int) (base, change string) {
	policy := func(i int, methods string) string {
		return meshtest.Object("AuthorizationPolicy", fmt.Sprint("shop/tenant", i), "selector: {matchLabels: {app: ingress}}",
			fmt.Sprintf("rules: [{to: [{operation: {hosts: [t%d.example.com], paths: ['/t%d/*'], methods: [%s]}}]}]", i/2, i, methods))
	}
	objects := []string{
		meshtest.Namespaces("shop"), meshtest.GatewayWorkload("shop/ingress"), application("web"),
		meshtest.Object("Service", "shop/ingress", "selector: {app: ingress}", "ports: [{name: http, port: 80, targetPort: 8080}]"),
		meshtest.Object("Gateway", "shop/public", "selector: {app: ingress}",
			"servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*.example.com']}]"),
		meshtest.Object("VirtualService", "shop/web", "hosts: ['*.example.com']", "gateways: [public]",
			"http: [{route: [{destination: {host: web}}]}]"),
	}
	for i := range size {
		objects = append(objects, policy(i, "GET, POST"))
	}
	return strings.Join(objects, ""), policy(0, "GET")
}

// BenchmarkVaried measures a random mesh in which few proxies share a scope, and which has many findings and possible savings.
func BenchmarkVaried(b *testing.B) {
	w := newWorkspace(b)
	text, err := exec.CommandContext(b.Context(), "gzip", "-dc", "testdata/varied.yaml.gz").Output()
	if err != nil {
		b.Fatal(err)
	}
	w.write(b, "varied.yaml", string(text))
	for _, command := range []string{"lint", "suggest", "capacity"} {
		b.Run(command, func(b *testing.B) { w.compare(b, command+" -f varied.yaml", "scope -f varied.yaml", "times-scope") })
	}
}

// BenchmarkSince measures scope --since for a mesh that has gained policies. It predicts both meshes,
// so the ratio is meaningful only if scope takes about as long on each.
func BenchmarkSince(b *testing.B) {
	w := newWorkspace(b)
	w.run(b, w.generator, "-shape open -format snap -o earlier.snap")
	w.run(b, w.generator, "-shape open -policies 10 -format snap -o current.snap")
	w.compare(b, "scope -f current.snap --since earlier.snap", "scope -f current.snap", "times-scope")
}
