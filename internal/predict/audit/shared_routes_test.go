package audit_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	gocmp "github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/route"
	xdsrun "github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/sharedroutes"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// threeNamespaces has the Service web in the namespaces a and b, and only a client in c.
func threeNamespaces() string {
	text := meshtest.Namespaces("a", "b", "c") + meshtest.Workload{Name: "c/client"}.String()
	for _, name := range []string{"a/web", "b/web"} {
		text += meshtest.Workload{Name: name}.String() +
			meshtest.Object("Service", name, "selector: {app: web}", "ports: [{name: http, port: 80}]")
	}
	return text
}

func httpEntry(name, host, addresses string) string {
	return meshtest.Object("ServiceEntry", name, "hosts: ["+host+"]", "addresses: ["+addresses+"]", "resolution: NONE",
		"ports: [{name: http, number: 80, protocol: HTTP}]")
}

func webRoute(fields string) string {
	return meshtest.Object("VirtualService", "a/web", "hosts: [web]", "http: [{route: [{destination: {host: web}}], "+fields+"}]")
}

// checkRoutes compares the route configuration of each scope with one that shares nothing. It returns the namespaces
// that do not have the same list as the namespace c.
func checkRoutes(t *testing.T, c *audit.Computation) (withOwnList string) {
	t.Helper()
	view := c.Mesh().Views[0]
	lists := map[string]xdslist.PartsKey{}
	anyOrder := protocmp.SortRepeatedFields(&routev3.VirtualHost{}, "domains") // an audit stores such virtual hosts once
	for _, p := range view.Proxies {
		recorder := scope.NewRecorder()
		alone := &xdsrun.Run{View: view, Scoper: scope.NewScoper(view, recorder), Rec: recorder, Digests: true, Retain: true}
		group := c.Audit.GroupByID(c.Audit.Find(p.Namespace, p.Name).Group)
		got := xdslist.Find(c.Audit.ScopeByID(group.Scope).Resources.RDS, "80")
		want := route.New(alone, patch.New(alone)).Sidecar(alone.Scoper.For(p), p, "80", nil)
		if got.Bytes != want.Bytes || got.Objects != want.Objects || !reflect.DeepEqual(xdslist.PartValues(got), want.Parts) {
			t.Errorf("namespace %s: got %+v with the parts %+v, want %+v", p.Namespace, got, xdslist.PartValues(got), want)
		}
		if diff := gocmp.Diff(want.Message, sharedroutes.Message(got), protocmp.Transform(), anyOrder); diff != "" {
			t.Errorf("namespace %s (-alone +shared): %s", p.Namespace, diff)
		}
		lists[p.Namespace] = xdslist.KeyOfParts(got)
	}
	for _, namespace := range []string{"a", "b"} {
		if lists[namespace] != lists["c"] {
			withOwnList += namespace
		}
	}
	return withOwnList
}

func compute(t *testing.T, snap *snapshot.Snapshot, o audit.Options) *audit.Computation {
	t.Helper()
	o.Details, o.Messages = true, true
	c, err := audit.Compute(snap, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestNamespacesOverrideOneListOfVirtualHosts(t *testing.T) {
	alias := meshtest.Object("Service", "b/other", "type: ExternalName", "externalName: web.a.svc.cluster.local")
	httpRoute := func(namespace string) string {
		return meshtest.Object("HTTPRoute", namespace+"/web", `parentRefs: [{group: "", kind: Service, name: web, namespace: a}]`,
			"rules: [{backendRefs: [{name: web, port: 80}], timeouts: {request: 3s}}]")
	}
	for name, test := range map[string]struct{ objects, withOwnList string }{
		"short names":          {},
		"alias":                {objects: alias},
		"headless":             {objects: meshtest.Object("Service", "a/db", "clusterIP: None", "ports: [{name: http, port: 80}]")},
		"duplicate address":    {objects: httpEntry("a/x", "x.example", "10.9.9.9") + httpEntry("a/z", "y.example", "10.9.9.9")},
		"lost qualified name":  {objects: httpEntry("a/x", "web.a", "")},
		"colliding short name": {objects: httpEntry("a/x", "web", ""), withOwnList: "ab"},
		"short name *":         {objects: httpEntry("a/x", "'*.b.svc.cluster.local'", ""), withOwnList: "b"},
		"source namespace":     {objects: webRoute("match: [{sourceNamespace: b}]"), withOwnList: "b"},
		"producer route":       {objects: httpRoute("a")},
		"consumer route":       {objects: httpRoute("b"), withOwnList: "b"},
		"patched routes": {withOwnList: "a", objects: meshtest.Object("EnvoyFilter", "a/retries",
			"configPatches: [{applyTo: VIRTUAL_HOST, patch: {operation: MERGE, value: {include_attempt_count_in_response: true}}}]")},
	} {
		t.Run(name, func(t *testing.T) {
			snap := meshtest.Load(t, threeNamespaces()+test.objects)[0]
			shared, plain := compute(t, snap, audit.Options{SharedRoutes: true}), compute(t, snap, audit.Options{})
			if got := checkRoutes(t, shared); got != test.withOwnList {
				t.Errorf("the namespaces %q have their own list, want %q", got, test.withOwnList)
			}
			if !reflect.DeepEqual(shared.Audit.Services, plain.Audit.Services) || !slices.Equal(shared.Audit.Remainder, plain.Audit.Remainder) {
				t.Errorf("got the services %+v, want %+v", shared.Audit.Services, plain.Audit.Services)
			}
			checkRoutes(t, plain)
			for _, s := range plain.Audit.Scopes {
				if len(s.Resources.RDS[0].Overrides) > 0 {
					t.Errorf("scope %s has overrides without SharedRoutes", s.ID)
				}
			}
		})
	}
}

func TestEditedRouteKeepsTheListShared(t *testing.T) {
	other := strings.Replace(webRoute("timeout: 1s"), "namespace: a", "namespace: b", 1) // moves down in the head
	snaps := meshtest.Load(t, threeNamespaces()+webRoute("timeout: 1s")+other, threeNamespaces()+webRoute("timeout: 20s")+"\n\n"+other)
	for _, o := range []audit.Options{{SharedRoutes: true}, {}} {
		base := compute(t, snaps[0], o)
		head, err := base.Change(snaps[1], nil)
		if err != nil {
			t.Fatal(err)
		}
		if withOwnList := checkRoutes(t, base) + checkRoutes(t, head); o.SharedRoutes && withOwnList != "" {
			t.Errorf("the namespaces %q have their own list", withOwnList)
		}
	}
}

func TestReusedInboundListenersReportTheirPatches(t *testing.T) {
	filter := meshtest.Object("EnvoyFilter", "istio-system/custom", `configPatches: [{applyTo: HTTP_FILTER, match: {context: SIDECAR_INBOUND},
    patch: {operation: INSERT_FIRST, value: {name: custom, typed_config: {"@type": type.googleapis.com/google.protobuf.Empty},
    disabled: maybe}}}, {applyTo: HTTP_FILTER, match: {context: SIDECAR_INBOUND}, patch: {operation: INSERT_FIRST, value: {name: valid}}}]`)
	sidecar := meshtest.Object("Sidecar", "istio-system/default", "egress: [{hosts: [./*]}]")
	snaps := meshtest.Load(t, threeNamespaces()+filter, threeNamespaces()+sidecar+filter)
	base := compute(t, snaps[0], audit.Options{})
	head, err := base.Change(snaps[1], nil)
	if err != nil {
		t.Fatal(err)
	}
	fresh := compute(t, snaps[1], audit.Options{})
	isOfFilter := func(gap result.Gap) bool { return gap.Object.Kind == "EnvoyFilter" }
	if !slices.ContainsFunc(fresh.Audit.Gaps, isOfFilter) || !reflect.DeepEqual(head.Audit.Gaps, fresh.Audit.Gaps) {
		t.Errorf("got the gaps %+v, want %+v, with one for the invalid patch", head.Audit.Gaps, fresh.Audit.Gaps)
	}
	reasons := func(a *result.Audit, group int) (all []result.Reason) {
		for _, id := range a.Groups[group].Resources.LDS[0].Because {
			all = append(all, a.Reasons[id])
		}
		return all
	}
	for i, group := range head.Audit.Groups {
		if group.Resources.LDS[0].Digest != fresh.Audit.Groups[i].Resources.LDS[0].Digest {
			t.Errorf("%s has another listener", group.Workload)
		}
		if got, want := reasons(head.Audit, i), reasons(fresh.Audit, i); !slices.Equal(got, want) {
			t.Errorf("%s: got the reasons %+v, want %+v", group.Workload, got, want)
		}
	}
}
