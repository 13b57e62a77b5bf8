package change_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// lostRequests returns the requests that a change breaks, and whether they can be others once all pods are ready.
func lostRequests(t *testing.T, base, head *snapshot.Snapshot) (lost []string, dependsOnReadiness bool) {
	t.Helper()
	before, err := audit.Compute(base, audit.Options{Details: true, Messages: true, BriefReasons: true, SharedRoutes: true})
	if err != nil {
		t.Fatal(err)
	}
	after, err := before.Change(head, nil)
	if err != nil {
		t.Fatal(err)
	}
	check := &change.Check{Blocks: effect.IsLost, OnlyRequests: true}
	d, depends, err := change.DiffForCheck(t.Context(), change.SideOf(before, ""), change.SideOf(after, ""), check, change.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range d.Calls {
		if c := &d.Calls[i]; effect.IsLost(c) {
			lost = append(lost, fmt.Sprintln(c.Call.Host, c.Call.Port, c.Alike))
		}
	}
	slices.Sort(lost)
	return lost, depends.Check
}

func TestOnlyChangesThatReachAnUnreadyPodDependOnIt(t *testing.T) {
	service := func(name, app string) string {
		return meshtest.Object("Service", name, "selector: {app: "+app+"}", "ports: [{name: http, port: 80}]")
	}
	route := func(name, to string) string {
		return meshtest.Object("VirtualService", "a/"+name, "hosts: ["+name+"]", "http: [{route: [{destination: {host: "+to+"}}]}]")
	}
	sidecar := func(hosts string) string {
		return meshtest.Object("Sidecar", "a/default", "outboundTrafficPolicy: {mode: REGISTRY_ONLY}", "egress: [{hosts: ["+hosts+"]}]")
	}
	base := meshtest.Namespaces("a", "b") + meshtest.Workload{Name: "a/web"}.String() + service("a/web", "web") +
		meshtest.UnreadyPod("b/down", "192.0.2.7") + service("b/down", "down")
	pending := meshtest.Namespaces("c") + strings.Replace(meshtest.UnreadyPod("c/new", "''"), "Running", "Pending", 1)
	private := meshtest.Object("VirtualService", "c/web", "hosts: [web.a.svc.cluster.local]", "exportTo: [.]",
		"http: [{route: [{destination: {host: missing}}]}]")
	const down = "down.b.svc.cluster.local"
	idle := strings.Replace(meshtest.Workload{Name: "a/idle"}.String(), "replicas: 1", "replicas: 0", 1) + service("a/idle", "idle")
	timeout := meshtest.Object("VirtualService", "b/down", "hosts: [down]", "http: [{route: [{destination: {host: down}}], timeout: 5s}]")
	// Clients reach a/web through a gateway whose only pod is unready.
	gateway := strings.Replace(meshtest.UnreadyPod("b/relay", "192.0.2.8"), "proxy, sidecar", "proxy, router", 1) +
		meshtest.Object("Service", "b/relay", "selector: {app: relay}", "ports: [{name: http, port: 80, targetPort: 8080}]") +
		meshtest.Object("Gateway", "b/relay", "selector: {app: relay}",
			"servers: [{hosts: ['*'], port: {number: 80, name: http, protocol: HTTP}}]") +
		meshtest.Object("DestinationRule", "b/relay", "host: relay", "trafficPolicy: {tls: {mode: DISABLE}}") +
		route("web", "relay.b.svc.cluster.local")
	relayed := func(to, timeout string) string {
		return gateway + meshtest.Object("VirtualService", "a/relayed", "hosts: [web]", "gateways: [b/relay]",
			"http: [{route: [{destination: {host: "+to+"}}], timeout: "+timeout+"}]")
	}
	store := meshtest.Object("Service", "b/store", "clusterIP: None", "selector: {app: down}", "ports: [{port: 9200}]")
	brokenStore := meshtest.Object("VirtualService", "b/store", "hosts: [store]", "http: [{route: [{destination: {host: missing}}]}]")
	// The endpoint of this host is the unready pod's Service, although no route or full name says so.
	entry := func(endpoint string) string {
		return meshtest.Namespaces("ext") + meshtest.Object("ServiceEntry", "ext/partner", "hosts: [partner.example.com]", "resolution: DNS",
			"ports: [{name: http, number: 80, protocol: HTTP}]", "endpoints: [{address: "+endpoint+"}]")
	}
	everything, onlyServices := sidecar("'*/*'"), sidecar("a/*, b/*")
	for name, test := range map[string]struct {
		before, after string
		depends       bool
	}{
		"harmless route elsewhere":           {after: route("web", "web")},
		"broken route elsewhere":             {after: route("web", "missing")},
		"route to the pod":                   {after: route("web", down), depends: true},
		"route away from the pod":            {before: route("web", down), after: route("web", "missing"), depends: true},
		"harmless route of a pending client": {before: pending, after: pending + route("web", "web")},
		"broken route of a pending client":   {before: pending, after: pending + private, depends: true},
		"Sidecar that keeps it":              {before: sidecar("'*/*'"), after: sidecar("a/*, b/*")},
		"Sidecar that drops it":              {before: sidecar("'*/*'"), after: sidecar("a/*"), depends: true},
		"Sidecar that drops an outside host": {before: entry("example.org") + everything, after: entry("example.org") + onlyServices},
		"Sidecar that drops a host for it":   {before: entry("down.b") + everything, after: entry("down.b") + onlyServices, depends: true},
		"timeout for the pod":                {before: idle, after: idle + timeout},
		"route to an idle Service instead":   {before: idle + route("web", down), after: idle + route("web", "idle"), depends: true},
		"harmless policy for the mesh":       {after: meshtest.Object("AuthorizationPolicy", "istio-system/allow", "rules: [{}]")},
		"timeout at an unready gateway":      {before: relayed("web", "1s"), after: relayed("web", "2s")},
		"broken route at an unready gateway": {before: relayed("web", "1s"), after: relayed("missing", "1s"), depends: true},
		"timeout beside a headless Service":  {before: store, after: store + timeout},
		"broken route of a headless Service": {before: store, after: store + brokenStore, depends: true},
		"policy for the pod":                 {after: meshtest.Object("AuthorizationPolicy", "b/deny"), depends: true},
	} {
		sides := meshtest.Load(t, base+test.before, base+test.after)
		if _, depends := lostRequests(t, sides[0], sides[1]); depends != test.depends {
			t.Errorf("%s: dependsOnReadiness is %t", name, depends)
		}
	}
}

func TestReadinessHidesNoFailure(t *testing.T) {
	meshtest.ShareShortLists(t)
	reroute := func(to string) string { // blue/extra is unready, and green/extra is idle
		return meshtest.Object("VirtualService", "blue/extra", "hosts: [extra]", "http: [{route: [{destination: {host: "+to+"}}]}]")
	}
	additions := []string{
		meshtest.Object("Sidecar", "red/default", "outboundTrafficPolicy: {mode: REGISTRY_ONLY}", "egress: [{hosts: [./*]}]"),
		meshtest.Object("AuthorizationPolicy", "blue/allow", "rules: [{from: [{source: {namespaces: [blue, red]}}]}]"),
		meshtest.Object("PeerAuthentication", "istio-system/default", "mtls: {mode: STRICT}"),
		reroute("extra"), reroute("missing"), reroute("extra.green.svc.cluster.local"),
	}
	independent := 0
	for seed := range meshtest.Seeds(3, 30) {
		meshes := meshtest.Teams(seed, 4)
		for _, added := range additions {
			meshes = append(meshes, meshes[0]+added)
		}
		sides := meshtest.Load(t, meshes...)
		for edit, head := range sides[1:] {
			got, depends := lostRequests(t, sides[0], head)
			if depends {
				continue
			}
			independent++
			readyBase, readyHead := overlay.AssumeReady(sides[0], head)
			if want, _ := lostRequests(t, readyBase, readyHead); !slices.Equal(got, want) {
				t.Errorf("seed %d, edit %d: got the failures %q, but %q once all pods are ready", seed, edit, got, want)
			}
		}
	}
	if independent == 0 {
		t.Error("every change depends on the unready pod")
	}
}
