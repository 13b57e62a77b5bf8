package audit_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

func TestExcerptHasTheResourcesOfTheWholePrediction(t *testing.T) {
	filter := func(applyTo, match, value string) string {
		return meshtest.Object("EnvoyFilter", "istio-system/rename",
			"configPatches: [{applyTo: "+applyTo+", match: {"+match+"}, patch: {operation: MERGE, value: {"+value+"}}}]")
	}
	service := meshtest.Object("Service", "red/odd", "ports: [{name: http, port: 7777}]")
	for name, added := range map[string]string{
		"no filter":        "",
		"renamed cluster":  filter("CLUSTER", "cluster: {portNumber: 7777}", "name: renamed"),
		"renamed listener": filter("LISTENER", "context: SIDECAR_OUTBOUND, listener: {portNumber: 7777}", "name: renamed"),
	} {
		snap := meshtest.Load(t, meshtest.Teams(1, 1)[0]+service+added)[0]
		whole, err := audit.Run(snap, audit.Options{Details: true, SharedRoutes: true, BriefReasons: true})
		if err != nil {
			t.Fatal(err)
		}
		proxy := &whole.Proxies[slices.IndexFunc(whole.Proxies, func(p result.Proxy) bool { return p.Namespace == "red" })]
		group := whole.GroupByID(proxy.Group)
		shared := whole.ScopeByID(group.Scope).Resources
		selected := audit.Selection{Namespace: proxy.Namespace}
		omitted := 0
		for _, xdsType := range []string{"lds", "rds", "cds", "eds"} {
			for _, want := range *shared.Of(xdsType) {
				excerpt, err := audit.ComputeExcerpt(snap, snap, selected, []*result.Change{{Type: xdsType, Resource: want.Name}})
				if err != nil {
					t.Fatal(err)
				}
				found := excerpt.Find(proxy.Namespace, proxy.Name)
				resources := found.Shared
				got := xdslist.Find(*resources.Of(xdsType), want.Name)
				if got == nil || ownBytes(got, found.Resized) != ownBytes(want, group.Resized) || got.Digest != want.Digest {
					t.Errorf("%s: %s %s is %+v, want %+v", name, xdsType, want.Name, got, want)
				}
				omitted += len(shared.RDS) - len(resources.RDS)
			}
		}
		if omitted == 0 {
			t.Errorf("%s: every excerpt has all route configurations", name)
		}
	}
}

func ownBytes(r *result.Resource, resized result.Lists[result.Resized]) int64 {
	if i := slices.IndexFunc(resized.LDS, func(own result.Resized) bool { return own.Name == r.Name }); i >= 0 {
		return resized.LDS[i].Bytes
	}
	return r.Bytes
}
