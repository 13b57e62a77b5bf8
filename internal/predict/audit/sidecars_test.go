package audit_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// withNarrowSidecars returns a shallow copy of a snapshot, in which each namespace imports only itself and the next one.
func withNarrowSidecars(snap *snapshot.Snapshot) *snapshot.Snapshot {
	out := *snap
	out.Sidecars = nil
	for i := range snap.Namespaces {
		next := snap.Namespaces[(i+1)%len(snap.Namespaces)].Name
		out.Sidecars = append(out.Sidecars, snapshot.Config[*networking.Sidecar]{
			Meta: snapshot.Meta{Kind: "Sidecar", Namespace: snap.Namespaces[i].Name, Name: "default"},
			Spec: &networking.Sidecar{Egress: []*networking.IstioEgressListener{{Hosts: []string{"./*", next + "/*"}}}},
		})
	}
	return &out
}

func TestChangeOfSidecarsEqualsCompleteBuild(t *testing.T) {
	withoutObjects := audit.Options{Brief: true, Parts: true, Digests: true, Messages: true}
	for seed := range meshtest.Seeds(4, 40) {
		for i, base := range meshtest.Load(t, meshtest.NewRandom(seed).String(), meshtest.Teams(seed, 1)[0]) {
			name := fmt.Sprintf("seed %d, mesh %d", seed, i)
			head := withNarrowSidecars(base)
			checkChangeWith(t, name, base, head, withoutObjects)
			checkChangeWith(t, name+", reversed", head, base, withoutObjects)
			checkChange(t, name+", moved", base, moved(head))
			head.Slices = nil
			head.AuthorizationPolicies = nil
			checkChangeWith(t, name+", with other edits", base, head, withoutObjects)
		}
	}
}

// Each step edits the Sidecar of one more namespace, and starts from the last step's computation.
func TestSizesAfterSomeSidecarsEqualCompleteBuild(t *testing.T) {
	options := audit.Options{Brief: true, Sizes: true, Parts: true, Digests: true}
	withoutReasons := []gocmp.Option{gocmp.AllowUnexported(result.Ref{}), cmpopts.IgnoreFields(result.Resource{}, "Because"), skipEqual}
	shared := 0
	for seed := range meshtest.Seeds(4, 40) {
		for i, snap := range meshtest.Load(t, meshtest.NewRandom(seed).String(), meshtest.Teams(seed, 1)[0]) {
			before, err := audit.Compute(snap, options)
			if err != nil {
				t.Fatal(err)
			}
			narrow := withNarrowSidecars(snap).Sidecars
			for _, sidecar := range narrow[:min(4, len(narrow))] {
				snap = withOnlySidecar(snap, sidecar)
				after, err := before.Change(snap, nil)
				if err != nil {
					t.Fatal(err)
				}
				want, err := audit.Run(snap, options)
				if err != nil {
					t.Fatal(err)
				}
				if diff := gocmp.Diff(want, after.Audit, withoutReasons...); diff != "" {
					t.Fatalf("seed %d, mesh %d, namespace %s (-computed +changed):\n%.3000s", seed, i, sidecar.Namespace, diff)
				}
				shared += sharedListeners(before.Audit, after.Audit)
				before = after
			}
		}
	}
	if shared == 0 {
		t.Error("no scope was kept")
	}
}

// withOnlySidecar replaces the Sidecars of one namespace.
func withOnlySidecar(snap *snapshot.Snapshot, s snapshot.Config[*networking.Sidecar]) *snapshot.Snapshot {
	out := *snap
	out.Sidecars = slices.DeleteFunc(slices.Clone(snap.Sidecars), func(other snapshot.Config[*networking.Sidecar]) bool {
		return other.Namespace == s.Namespace
	})
	out.Sidecars = append(out.Sidecars, s)
	slices.SortStableFunc(out.Sidecars, func(x, y snapshot.Config[*networking.Sidecar]) int { return cmp.Compare(x.Namespace, y.Namespace) })
	return &out
}

// sharedListeners counts the scopes that have the same list of listeners in both audits.
func sharedListeners(before, after *result.Audit) (count int) {
	for _, s := range after.Scopes {
		isSame := func(old result.Scope) bool { return xdslist.KeyOf(old.Resources.LDS) == xdslist.KeyOf(s.Resources.LDS) }
		if len(s.Resources.LDS) > 0 && slices.ContainsFunc(before.Scopes, isSame) {
			count++
		}
	}
	return count
}

func TestListenerBytesEqualThoseOfCompleteBuild(t *testing.T) {
	for seed := range meshtest.Seeds(4, 40) {
		meshes := meshtest.Load(t, meshtest.NewRandom(seed).String(), meshtest.NewRandomAmbient(seed).String(), meshtest.Teams(seed, 1)[0])
		for i, snap := range meshes {
			complete, err := audit.Run(snap, audit.Options{})
			if err != nil {
				t.Fatal(err)
			}
			if got, want := audit.ListenerBytes(snap), audit.ListenerBytesOf(complete); got != want {
				t.Errorf("seed %d, mesh %d: got %d bytes, want %d", seed, i, got, want)
			}
		}
	}
}

// Without digests, no pool shares the messages.
func TestChangeOfSidecarsBuildsNoClusterAgain(t *testing.T) {
	base := meshtest.Load(t, meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/web"}.String()+
		meshtest.Object("Service", "shop/web", "selector: {app: web}", "ports: [{name: http, port: 80}]"))[0]
	before, err := audit.Compute(base, audit.Options{Brief: true, Parts: true, Messages: true})
	if err != nil {
		t.Fatal(err)
	}
	after, err := before.Change(withNarrowSidecars(base), nil)
	if err != nil {
		t.Fatal(err)
	}
	messages := func(a *result.Audit) [3]any {
		const name = "outbound|80||web.shop.svc.cluster.local"
		outbound := a.Scopes[0].Resources
		return [3]any{xdslist.Find(outbound.CDS, name).Message, xdslist.Find(outbound.EDS, name).Message, a.Groups[0].Resources.LDS[0].Message}
	}
	if messages(before.Audit) != messages(after.Audit) {
		t.Error("the cluster, its endpoints or the inbound listener were built again")
	}
}

func TestChangeOfExportsEqualsCompleteBuild(t *testing.T) {
	withoutObjects := audit.Options{Brief: true, Parts: true, Digests: true, Messages: true}
	for seed := range meshtest.Seeds(2, 20) {
		for i, base := range meshtest.Load(t, meshtest.NewRandom(seed).String(), meshtest.Teams(seed, 1)[0]) {
			for _, exportTo := range []string{".", ".,istio-system", "~"} {
				name := fmt.Sprintf("seed %d, mesh %d, exportTo %s", seed, i, exportTo)
				head := withExports(base, exportTo)
				checkChangeWith(t, name, base, head, withoutObjects)
				checkChangeWith(t, name+", reversed", head, base, withoutObjects)
				checkChange(t, name+", with details", base, head)
			}
		}
	}
}

// withExports annotates every second Service.
func withExports(base *snapshot.Snapshot, exportTo string) *snapshot.Snapshot {
	head := *base
	head.Services = slices.Clone(base.Services)
	for i := 0; i < len(head.Services); i += 2 {
		annotations := map[string]string{}
		maps.Copy(annotations, head.Services[i].Annotations)
		annotations["networking.istio.io/exportTo"] = exportTo
		head.Services[i].Annotations = annotations
	}
	return &head
}
