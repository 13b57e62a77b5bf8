package input

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestMayAffect(t *testing.T) {
	snap := meshtest.Load(t, meshtest.Namespaces("shop", "edge")+meshtest.GatewayWorkload("edge/ingress")+
		meshtest.Namespace("batch")+meshtest.Workload{Name: "batch/job"}.String())[0]
	snap.Istiods = []snapshot.Istiod{{Meta: snapshot.Meta{Namespace: "control"}}}
	for scope, namespaces := range map[render.Scope]map[string]bool{
		render.AffectsGateways: {"edge": true, "shop": false},
		render.AffectsPods:     {"": true, "istio-system": true, "control": true, "shop": true, "batch": true, "other": false},
	} {
		for namespace, want := range namespaces {
			if mayAffect(&render.Unanalyzed{Scope: scope, Namespace: namespace}, snap) != want {
				t.Errorf("scope %v in namespace %q: want %t", scope, namespace, want)
			}
		}
	}
}

func TestUnknownInBase(t *testing.T) {
	failed, rendered := []release.Release{{Chart: "cart", DownloadFailed: true}}, []release.Release{{Chart: "cart", Rendered: true}}
	for name, c := range map[string]struct {
		base, head []release.Release
		gaps       int
	}{
		"only the head is available": {failed, rendered, 1},
		"neither is available":       {failed, failed, 0},
		"both are available":         {rendered, rendered, 0},
		"removed":                    {failed, nil, 0},
	} {
		if got := unknownInBase(c.base, c.head); len(got) != c.gaps {
			t.Errorf("%s: got %v, want %d gaps", name, got, c.gaps)
		}
	}
}

func TestUnreadableSourceBlocksOnlyIfChanged(t *testing.T) {
	revision := func(digest string) *load.Result {
		chart, file := result.Gap{Kind: result.Unread}, result.Gap{Kind: result.Unread, Object: result.Ref{Kind: "File", Name: "a.yaml"}}
		return &load.Result{
			Gaps: []result.Gap{chart, file}, Releases: []release.Release{{Name: "cart", Digest: digest, Gap: chart}},
			Rendering: &render.Summary{References: []string{"a.yaml"}},
		}
	}
	for digest, changed := range map[string]bool{"old": false, "new": true} {
		base, head := revision("old"), revision(digest)
		pairRevisions(base, head, func(string) bool { return !changed })
		for _, gap := range slices.Concat(base.Gaps, head.Gaps) {
			if gap.Blocking() != changed {
				t.Errorf("changed: %t, but got %+v", changed, gap)
			}
		}
	}
}
