package verdict

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

const agesGateway = `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ingress, namespace: shop}
spec:
  selector: {matchLabels: {istio: ingress}}
  template:
    metadata: {labels: {istio: ingress}, annotations: {inject.istio.io/templates: gateway}}
    spec: {containers: [{name: istio-proxy, image: auto}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: door, namespace: shop}
spec: {gatewayClassName: istio, listeners: [{name: http, port: 80, protocol: HTTP}]}
`

var agesMesh = shop + agesGateway + meshtest.Workload{Name: "shop/db"}.String() +
	meshtest.Object("Service", "shop/ingress", "type: LoadBalancer, selector: {istio: ingress}, ports: [{name: https, port: 443}]")

// rivalry is an edit that breaks requests only if the edited resource is older than a working one. Both are in namespace shop.
type rivalry struct {
	kind, working, before, after string
	rest                         string // can refer to the working resource as WORKING
}

// The expectations follow istiod's sortConfigByCreationTime, and the conflict resolution of the Gateway API.
var rivalries = func() []rivalry {
	const (
		toCart = "route: [{destination: {host: cart}}]"
		https  = "port: {number: 443, name: https, protocol: HTTPS}, hosts: [a.example], tls: {mode: SIMPLE, credentialName: a}"
		plain  = "servers: [{port: {number: 443, name: http, protocol: HTTP}, hosts: [b.example]}]"
		onDoor = "parentRefs: [{name: door}], rules: [{backendRefs: [{name: cart, port: %d}]}], hostnames: [%s]"
	)
	return []rivalry{
		{
			kind: "Gateway", working: "selector: {istio: ingress}, servers: [{" + https + "}]",
			before: "selector: {istio: other}, " + plain, after: "selector: {istio: ingress}, " + plain,
			rest: meshtest.Object("VirtualService", "shop/public", "hosts: [a.example], gateways: [WORKING], http: [{"+toCart+"}]"),
		},
		{
			kind: "VirtualService", working: "hosts: [cart], http: [{" + toCart + "}]",
			before: "hosts: [cart], gateways: [unused], http: [{directResponse: {status: 503}}]",
			after:  "hosts: [cart], http: [{directResponse: {status: 503}}]",
		},
		{
			kind: "DestinationRule", working: "host: cart, trafficPolicy: {tls: {mode: ISTIO_MUTUAL}}",
			before: "host: old.example, trafficPolicy: {tls: {mode: DISABLE}}", after: "host: cart, trafficPolicy: {tls: {mode: DISABLE}}",
			rest: strictMesh,
		},
		{
			kind: "Sidecar", working: "workloadSelector: {labels: {app: db}}, egress: [{hosts: [./*]}]",
			before: "workloadSelector: {labels: {app: old}}, egress: [{hosts: [istio-system/*]}]",
			after:  "workloadSelector: {labels: {app: db}}, egress: [{hosts: [istio-system/*]}]",
			rest:   strictMesh,
		},
		{
			kind: "PeerAuthentication", working: "selector: {matchLabels: {app: cart}}, mtls: {mode: PERMISSIVE}",
			before: "selector: {matchLabels: {app: old}}, mtls: {mode: STRICT}", after: "selector: {matchLabels: {app: cart}}, mtls: {mode: STRICT}",
			rest: meshtest.Object("DestinationRule", "shop/plain", "host: cart, trafficPolicy: {tls: {mode: DISABLE}}"),
		},
		{
			kind: "ServiceEntry", working: "hosts: [api.example], resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]",
			before: "hosts: [old.example], resolution: STATIC, ports: [{number: 443, name: tls, protocol: TLS}]",
			after:  "hosts: [old.example, api.example], resolution: STATIC, ports: [{number: 443, name: tls, protocol: TLS}]",
			rest:   registryOnly,
		},
		{
			kind: "HTTPRoute", working: fmt.Sprintf(onDoor, 80, "a.example"),
			before: fmt.Sprintf(onDoor, 81, "old.example"), after: fmt.Sprintf(onDoor, 81, "a.example"),
		},
	}
}()

// meshes names the edited resource, and then one or more copies of the working one.
func (r rivalry) meshes(names ...string) (base, head string) {
	rest := agesMesh + strings.ReplaceAll(r.rest, "WORKING", strings.Join(names[1:], ", "))
	for _, name := range names[1:] {
		rest += meshtest.Object(r.kind, "shop/"+name, r.working)
	}
	return rest + meshtest.Object(r.kind, "shop/"+names[0], r.before), rest + meshtest.Object(r.kind, "shop/"+names[0], r.after)
}

func TestCreationTimesDecideBetweenRivals(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, r := range rivalries {
		for year, want := range map[string]result.GateResult{"2020": result.GateFailed, "2022": result.GatePassed} {
			dated := strings.NewReplacer("name: edited}", "name: edited, creationTimestamp: '"+year+"-01-01T00:00:00Z'}",
				"name: working}", "name: working, creationTimestamp: '2021-01-01T00:00:00Z'}")
			base, head := r.meshes("edited", "working")
			if d := compareTexts(t, dated.Replace(base), dated.Replace(head), "lost"); d.Result != want {
				t.Errorf("%s created in %s: %s, want %s: %+v", r.kind, year, d.Result, want, d.Reasons)
			}
		}
	}
}

func TestRenamingChangesNoVerdict(t *testing.T) {
	t.Chdir(t.TempDir())
	for i, r := range rivalries {
		for seed := range meshtest.Seeds(2, 10) {
			random := rand.New(rand.NewPCG(seed, uint64(i)))
			var names []string
			for _, letter := range random.Perm(26)[:2+seed%2] {
				names = append(names, fmt.Sprintf("%c-rule", 'a'+letter))
			}
			for range names { // the edited resource gets each name
				names = append(names[1:], names[0])
				base, head := r.meshes(names...)
				d := compareTexts(t, base, head, "lost")
				namesEdit := func(g result.Gap) bool { return g.Code == unknownAgeCode && g.Object.Name == names[0] }
				if d.Result != result.GateIncomplete || !slices.ContainsFunc(d.Gaps, namesEdit) {
					t.Errorf("%s %v: %s, want incomplete: %+v", r.kind, names, d.Result, d.Reasons)
				}
			}
		}
	}
}

func TestProbeHasTheSameVerdict(t *testing.T) {
	t.Chdir(t.TempDir())
	request := settings.Request{NoFile: true}
	request.Sides.Base = "old.yaml"
	request.Sides.Head = "new.yaml"
	request.FailOn = []string{"lost"}
	probe := func(_ *input.Mesh, o Options, analyze Analysis) (*result.Diff, error) {
		o.IsProbe = true
		return analyze(o)
	}
	for _, r := range rivalries {
		base, head := r.meshes("a", "z")
		for otherEdit, want := range map[string]result.GateResult{"": result.GateIncomplete, denyAll: result.GateFailed} {
			files{"old.yaml": base, "new.yaml": head + otherEdit}.write(t)
			if got := summarize(runPlan(t, request, PlanOptions{Around: probe})); !strings.Contains(got, string(want)) {
				t.Errorf("%s: %s, want %s", r.kind, got, want)
			}
		}
	}
}

func TestVerdictsThatAgeCannotChange(t *testing.T) {
	t.Chdir(t.TempDir())
	route := rivalries[1]
	for _, names := range [][]string{{"a", "z"}, {"z", "a"}} {
		apart, competing := route.meshes(names...)
		withoutEdited := agesMesh + meshtest.Object(route.kind, "shop/"+names[1], route.working)
		harmlessRival := withoutEdited + meshtest.Object(route.kind, "shop/"+names[0], route.working)
		for name, c := range map[string]struct {
			base, head string
			want       result.GateResult
		}{
			"a new resource is the newest": {withoutEdited, competing, result.GatePassed},
			"both orders work":             {apart, harmlessRival, result.GatePassed},
			"a repair":                     {competing, apart, result.GatePassed},
			"an unrelated edit":            {competing, competing + harmless, result.GatePassed},
			"another outage":               {apart, competing + denyAll, result.GateFailed},
		} {
			if d := compareTexts(t, c.base, c.head, "lost"); d.Result != c.want {
				t.Errorf("%s, %v: %s, want %s: %+v", name, names, d.Result, c.want, d.Reasons)
			}
		}
	}
}

// Only the older of two competing routes applies, so deleting the working one breaks requests only if it is the older one.
func TestDeletionsNeedNoTestedCauses(t *testing.T) {
	t.Chdir(t.TempDir())
	request := settings.Request{NoFile: true}
	request.Sides.Base = "old.yaml"
	request.Sides.Head = "new.yaml"
	request.FailOn = []string{"lost"}
	probe := func(_ *input.Mesh, o Options, analyze Analysis) (*result.Diff, error) {
		o.IsProbe, o.DeletesOnlyRouting = true, true
		return analyze(o)
	}
	route := rivalries[1]
	kept := agesMesh + meshtest.Object(route.kind, "shop/z", route.after)
	working := meshtest.Object(route.kind, "shop/a", route.working)
	unused := meshtest.Object(route.kind, "shop/unused", route.before)
	service := meshtest.Object("Service", "shop/orders", "selector: {app: cart}, ports: [{name: http, port: 80, targetPort: 8080}]")
	for deleted, want := range map[string]result.GateResult{working + unused: result.GateIncomplete, working + service: result.GateFailed} {
		files{"old.yaml": kept + deleted, "new.yaml": kept}.write(t)
		if got := summarize(runPlan(t, request, PlanOptions{Around: probe})); !strings.Contains(got, string(want)) {
			t.Errorf("%s: %s, want %s", deleted, got, want)
		}
	}
}
