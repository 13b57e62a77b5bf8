package audit_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	gocmp "github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	model "github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/sharedroutes"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// describeScope has a line for each resource and part, with its reasons.
func describeScope(resources *result.Resources, reasons []result.Reason) (lines []string) {
	for _, xdsType := range result.Types {
		for _, r := range *resources.Of(xdsType) {
			var because []string
			for _, id := range r.Because {
				because = append(because, fmt.Sprint(reasons[id]))
			}
			for _, c := range r.Contributions {
				because = append(because, fmt.Sprint(c))
			}
			slices.Sort(because)
			lines = append(lines, fmt.Sprintln(xdsType, r.Name, r.Service, r.Bytes, r.Digest, r.Objects, because))
			for _, part := range r.AllParts() {
				lines = append(lines, fmt.Sprintln(r.Name, part.Name, part.Service, part.Domains, part.To, part.By, part.Bytes, part.Digest))
			}
			routes, _ := sharedroutes.Message(r).(*routev3.RouteConfiguration)
			for _, host := range routes.GetVirtualHosts() {
				lines = append(lines, fmt.Sprintln("message", r.Name, host.GetName(), proto.Size(host)))
			}
		}
	}
	return lines
}

func describeServices(s *scope.Scope) (lines []string) {
	for _, svc := range slices.Concat(s.Services, s.Egress[0].Services) {
		lines = append(lines, fmt.Sprintln(svc.Host, svc.Ref, svc.Ports, svc.Pulled))
	}
	return lines
}

// checkDefaultScopes compares each scope with one that explains its decisions, which is never derived from another.
func checkDefaultScopes(t *testing.T, c *audit.Computation, withCosts bool) {
	t.Helper()
	view := c.Mesh().Views[0]
	derived := scope.NewScoper(view, scope.NewRecorder())
	for _, p := range view.Proxies {
		recorder := scope.NewExplainRecorder(func(string) bool { return false })
		scoper := scope.NewScoper(view, recorder)
		if diff := gocmp.Diff(describeServices(scoper.For(p)), describeServices(derived.For(p))); diff != "" {
			t.Fatalf("services of %s (-alone +derived):\n%s", p.Namespace, diff)
		}
		builder := xds.New(view, scoper, recorder)
		builder.MeasureFor(view.Proxies[slices.IndexFunc(view.Proxies, func(p *model.Proxy) bool { return p.Kind == model.SidecarProxy })])
		builder.DigestContents()
		builder.RetainMessages()
		if withCosts {
			builder.Attribute()
		}
		got := c.Audit.ScopeByID(c.Audit.GroupByID(c.Audit.Find(p.Namespace, p.Name).Group).Scope)
		neighbors := slices.DeleteFunc(slices.Clone(view.Proxies), func(other *model.Proxy) bool { return derived.For(other) != derived.For(p) })
		want := builder.Project(neighbors, func(int) {}).Scopes[0]
		if diff := gocmp.Diff(describeScope(&want.Resources, recorder.Reasons()), describeScope(&got.Resources, c.Audit.Reasons)); diff != "" {
			t.Fatalf("resources of %s (-alone +derived):\n%s", p.Namespace, diff)
		}
	}
}

func TestDefaultScopesEqualCompleteBuilds(t *testing.T) {
	meshtest.ShareShortLists(t)
	for seed := range meshtest.Seeds(12, 150) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			snaps := meshtest.Load(t, meshtest.Teams(seed, 2)...)
			checkDefaultScopes(t, compute(t, snaps[0], audit.Options{SharedRoutes: true, Costs: true}), true)
			checkExclusions(t, snaps[0])
			head, err := compute(t, snaps[0], audit.Options{SharedRoutes: true}).Change(snaps[1], nil)
			if err != nil {
				t.Fatal(err)
			}
			checkDefaultScopes(t, head, false)
		})
	}
	for name, addition := range livedInAdditions {
		t.Run("lived-in "+name, func(t *testing.T) {
			company := bigmesh.SmallLivedIn.Company()
			base := company.Manifests + addition
			snaps := meshtest.Load(t, base, strings.Replace(base, "timeout: 10s", "timeout: 20s", 1))
			o := audit.Options{SharedRoutes: true, Watch: listenerRules}
			c := compute(t, snaps[0], o)
			checkDefaultScopes(t, c, false)
			head, err := c.Change(snaps[1], nil)
			if err != nil {
				t.Fatal(err)
			}
			checkDefaultScopes(t, head, false)
			checkExclusions(t, snaps[0])
		})
	}
}

var livedInAdditions = map[string]string{
	"cluster": "",
	"with a Sidecar, failover priorities and an extension": meshtest.Object("Sidecar", "payments-1/default", "egress: [{hosts: ['*/*']}]") +
		meshtest.Object("DestinationRule", "monitoring/collector", "host: otel-collector", "trafficPolicy: {outlierDetection: {}, "+
			"loadBalancer: {localityLbSetting: {failoverPriority: [topology.kubernetes.io/zone, app]}}}") +
		strings.Replace(meshtest.Object("WasmPlugin", "istio-system/audit", "url: 'oci://registry.example/audit:1'"),
			"networking.istio.io/v1", "extensions.istio.io/v1alpha1", 1),
}

var listenerRules = []string{"LDS-3", "LDS-9", "HL-2"}

// checkExclusions compares the exclusions that each scope takes from shared listeners with those that it finds itself.
func checkExclusions(t *testing.T, snap *snapshot.Snapshot) {
	t.Helper()
	defer func() { edits.NoShortcuts = false }()
	describe := func(noShortcuts bool) (lines []string) {
		edits.NoShortcuts = noShortcuts
		c := compute(t, snap, audit.Options{Watch: listenerRules})
		for _, s := range c.Audit.Scopes {
			for _, e := range c.TurnedAwayIn(s.ID) {
				lines = append(lines, fmt.Sprint(s.ID, e))
			}
		}
		return lines
	}
	if diff := gocmp.Diff(describe(true), describe(false)); diff != "" {
		t.Errorf("exclusions (-alone +derived):\n%s", diff)
	}
}

func TestShortNameOfTLSAliasStaysInItsNamespace(t *testing.T) {
	text := meshtest.Object("Service", "b/bank", "type: ExternalName", "externalName: api.bank.example") +
		meshtest.Object("ServiceEntry", "a/bank", "hosts: [api.bank.example]", "resolution: DNS",
			"ports: [{name: tls, number: 443, protocol: TLS}]")
	for _, namespace := range []string{"a", "b", "c"} {
		text += meshtest.Namespaces(namespace) + meshtest.Workload{Name: namespace + "/web"}.String()
	}
	checkDefaultScopes(t, compute(t, meshtest.Load(t, text)[0], audit.Options{SharedRoutes: true}), false)
}

func TestDefaultScopesKeepTheirCosts(t *testing.T) {
	totals := func(snap *snapshot.Snapshot, o audit.Options, shared bool) []any {
		defer func(usual int) { xdslist.SegmentLength = usual }(xdslist.SegmentLength)
		defer func() { edits.NoShortcuts = false }()
		edits.NoShortcuts = !shared
		if shared {
			xdslist.SegmentLength = 1
		}
		a, err := audit.Run(snap, o)
		if err != nil {
			t.Fatal(err)
		}
		all := []any{a.Mesh.Totals, a.Services, a.Remainder, a.Costs}
		for i := range a.Scopes {
			all = append(all, a.Scopes[i].Services, fmt.Sprint(a.Scopes[i].Uses))
		}
		return all
	}
	var meshes []string
	for seed := range meshtest.Seeds(12, 100) {
		meshes = append(meshes, meshtest.Teams(seed, 1)...)
	}
	for i, text := range append(meshes, bigmesh.SmallLivedIn.Company().Manifests) {
		snap := meshtest.Load(t, text)[0]
		for _, o := range []audit.Options{{Brief: true, Costs: true}, {Details: true, SharedRoutes: true, Costs: true}} {
			if diff := gocmp.Diff(totals(snap, o, false), totals(snap, o, true)); diff != "" {
				t.Fatalf("mesh %d, brief %t (-alone +derived):\n%s", i, o.Brief, diff)
			}
		}
	}
}
