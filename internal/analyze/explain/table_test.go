package explain

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// declaredReasons returns the constants of type Reason in the source of the data plane model. Each has its name as its value.
func declaredReasons(t *testing.T) (reasons []dataplane.Reason) {
	t.Helper()
	files, err := filepath.Glob("../../trace/dataplane/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.ValueSpec); ok && len(spec.Values) > 0 && fmt.Sprint(spec.Type) == "Reason" {
				reasons = append(reasons, dataplane.Reason(spec.Names[0].Name))
			}
		}
	}
	return reasons
}

func TestEveryReason(t *testing.T) {
	reasons := append(declaredReasons(t), "")
	if len(reasons) != len(table) {
		t.Errorf("the data plane model has %d reasons, and the table has %d rows", len(reasons), len(table))
	}
	for _, reason := range reasons {
		t.Run(cmp.Or(string(reason), "Delivered"), func(t *testing.T) {
			if r := table[reason]; r.text == nil || r.causes == nil {
				t.Fatal("table.go needs a row with a text and causes")
			}
			e, found := examples[reason]
			if !found {
				t.Fatal("examples_test.go needs an example")
			}
			answer := e.explain(t)
			if answer.Outcome.Reason != reason || answer.Outcome.Text == "" {
				t.Fatalf("the example ends with reason %q: %s", answer.Outcome.Reason, answer.Outcome.Text)
			}
			blamed := func(c result.Cause) bool { return c.Object.Kind+" "+c.Object.Name == e.blames || c.Field == e.blames }
			if failed := answer.Outcome.Judged && !answer.Outcome.Works; failed && e.blames == "" {
				t.Error("the example of a failure must name its cause")
			} else if e.blames != "" && !slices.ContainsFunc(answer.Why, blamed) {
				t.Errorf("got the causes %+v, want %s", answer.Why, e.blames)
			}
		})
	}
}

func (e *example) load(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	if e.west == "" {
		return meshtest.Load(t, e.mesh)[0]
	}
	clusters := meshtest.Load(t, e.mesh, e.west)
	clusters[1].MarkRemote("west")
	return clusters[0].WithCluster("west", clusters[1])
}

func (e *example) explain(t *testing.T) *Answer {
	t.Helper()
	ways := follow.New(mesh.New(e.load(t)))
	if e.compared {
		ways.Network().CompareStartup(map[dataplane.StartupKey]bool{})
	}
	x, ends := trace(t, ways, e.request, e.external)
	return x.answer(ends, false)
}

// trace follows a request in the form of example.request.
func trace(t *testing.T, ways *follow.Follower, request string, external bool) (*explainer, []follow.End) {
	t.Helper()
	fields := strings.SplitN(request, " ", 3)
	target, err := ParseTarget(fields[1])
	if err != nil {
		t.Fatal(err)
	}
	if len(fields) == 3 {
		name, value, _ := strings.Cut(fields[2], ":")
		target.Header = http.Header{name: {value}}
	}
	namespace, workload, _ := strings.Cut(fields[0], "/")
	pod := ways.Network().Pod(dataplane.Source{Namespace: namespace, Workload: workload})
	if pod == nil {
		t.Fatalf("the mesh has no workload %s", fields[0])
	}
	x, err := explainerWith(ways.Network().Mesh, ways, namespace, pod.Name)
	if err != nil {
		t.Fatal(err)
	}
	x.target = target
	r := x.request()
	r.Source.External = r.Source.External || external
	ends, err := ways.Trace(r)
	if err != nil {
		t.Fatal(err)
	}
	return x, ends
}

func TestEveryFailureHasACause(t *testing.T) {
	var requests []string
	for _, client := range meshtest.Clients {
		for _, url := range meshtest.MeshURLs {
			requests = append(requests, client+" "+url)
		}
	}
	for _, host := range meshtest.GatewayHosts {
		requests = append(requests, "edge/ingress http://"+host)
	}
	failures := map[dataplane.Reason]int{}
	for seed := range meshtest.Seeds(60, 200) {
		random := meshtest.NewRandom
		if seed%2 == 1 {
			random = meshtest.NewRandomAmbient
		}
		ways := follow.New(mesh.New(meshtest.Load(t, random(seed).String())[0]))
		for i, request := range requests {
			if strings.Contains(request, "http://") {
				request += meshtest.Paths[(i+int(seed))%len(meshtest.Paths)]
			}
			x, ends := trace(t, ways, request, false)
			for _, e := range ends {
				if !e.Path.Outcome.Failed() {
					continue
				}
				failures[e.Path.Outcome.Reason]++
				if traced, r := x.traced(&e); !slices.ContainsFunc(r.causes(traced), func(c result.Cause) bool { return !isUnnamed(c) }) {
					t.Errorf("mesh %d, %s: no object or setting for %q: %+v", seed, request, r.text(traced), r.causes(traced))
				}
			}
		}
	}
	if t.Log(failures); len(failures) < 10 {
		t.Errorf("the meshes cover only %d reasons", len(failures))
	}
}

// A pod's policy omits the waypoint. No edit of the waypoint's Gateway changes that.
func TestFixMustChangeTheOutcome(t *testing.T) {
	e := example{request: webToCart, mesh: edited(ambientShop, meshtest.Ambient, meshtest.Ambient+", "+meshtest.UseWaypoint) +
		edited(meshtest.Waypoint("shop/waypoint"), "from: All", "from: Same") +
		object("AuthorizationPolicy", "shop/web-only", "rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/web]}}]}]")}
	if answer := e.explain(t); answer.Outcome.Reason != dataplane.DeniedByPolicy || len(answer.Fix) > 0 {
		t.Errorf("got %q with the fixes %+v, want a denial without a fix", answer.Outcome.Text, answer.Fix)
	}
}

func TestOtherCauses(t *testing.T) {
	https := func(host string) string {
		return "{port: {number: 80, name: " + host + ", protocol: HTTPS}, tls: {mode: SIMPLE, credentialName: cert}, hosts: [" +
			host + ".example.com]}"
	}
	for name, c := range map[string]struct {
		example
		field string
	}{
		"the server rejects the client's trust domain": {example{
			mesh: east + cartService, west: cluster("west", "west.example") + cart + eastWest, request: webToCart,
		}, "trustDomainAliases"},
		"the SNI selects another server": {example{
			mesh:    edited(shop, "{port: {number: 80, name: http, protocol: HTTP}, hosts: ['*']}", https("blog")+", "+https("shop")),
			request: "edge/ingress https://blog.example.com:80 Host:shop.example.com",
		}, "spec.servers[0]"},
		"distribute names only an empty zone": {example{
			mesh: edited(shop, "tier: api", "istio-locality: north.b", "app: web, version: v1", "app: web, istio-locality: north.a") +
				object("DestinationRule", "shop/cart", "host: cart", "trafficPolicy: {outlierDetection: {consecutive5xxErrors: 5}, "+
					"loadBalancer: {localityLbSetting: {distribute: [{from: '*', to: {north/a/*: 100}}]}}}"),
			request: webToCart,
		}, "spec.trafficPolicy.loadBalancer.localityLbSetting.distribute"},
	} {
		t.Run(name, func(t *testing.T) {
			if answer := c.explain(t); answer.Outcome.Works || len(answer.Why) == 0 || answer.Why[0].Field != c.field {
				t.Errorf("got %q with the causes %+v, want a failure caused by %s", answer.Outcome.Text, answer.Why, c.field)
			}
		})
	}
}
