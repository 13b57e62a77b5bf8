package xds_test

import (
	"compress/gzip"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// What proxies get by sharing (scopes, groups, memos, added sizes) is what each
// gets when it is built alone with nothing shared, whatever one changes in the
// input: a key that leaves out what the bytes read fails these tests.

// TestSharing changes a sample of all fields of the recorded meshes, the same in
// each run; MESH_AUDIT_CHANGES says how many of each mesh, MESH_AUDIT_SEED which.
func TestSharing(t *testing.T) {
	changes, seed, step := number(t, "MESH_AUDIT_CHANGES", 0), number(t, "MESH_AUDIT_SEED", 1), 1
	if changes == 0 {
		changes, step = int(meshtest.Seeds(1, 6)), 6
	}
	files, err := filepath.Glob("../../../testdata/oracle/1.31/*.yaml.gz")
	if err != nil || len(files) < 20 {
		t.Fatalf("%d meshes, %v", len(files), err)
	}
	for i := 0; i < len(files); i += step {
		t.Run(filepath.Base(files[i]), func(t *testing.T) {
			t.Parallel()
			snap := recorded(t, files[i])
			compareSharing(t, snap, "as it is")
			random := rand.New(rand.NewPCG(uint64(seed), uint64(i)))
			compareChanged(t, snap, sample(random, sites(snap), changes))
		})
	}
}

// TestSharingOfPods changes each field of a small mesh, and gives one replica of
// each workload whatever the model reads of pods.
func TestSharingOfPods(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/sharing.yaml")
	if err != nil {
		t.Fatal(err)
	}
	read, err := load.Bytes(t.Context(), "sharing.yaml", text, "")
	if err != nil || len(read.Diagnostics) > 0 {
		t.Fatal(err, read.Diagnostics)
	}
	complete.Apply(read, complete.Options{})
	snap := read.Snapshot()
	compareSharing(t, snap, "as it is")
	list, step := sites(snap), 40
	view := mesh.New(snap).Views[0]
	unchanged := project(view, view.Proxies)
	if meshtest.Thorough() {
		step = 10
		unchanged = nil
	}
	for i := 0; i < len(list); i += step {
		compareChanged(t, snap, list[i:i+1])
	}
	var owners []snapshot.OwnerRef
	var pods []string
	var replicas [][]site // the same changes, for one pod of each owner
	for i := range snap.Pods {
		if p := &snap.Pods[i]; p.Proxy != nil && !slices.Contains(owners, p.Owner) {
			owners = append(owners, p.Owner)
			pods = append(pods, p.Namespace+"/"+p.Name)
			replicas = append(replicas, podSites(t, snap, i))
		}
	}
	for i, first := range replicas[0] {
		var undos []func()
		others := maps.Clone(unchanged)
		for j, changes := range replicas {
			if meshtest.Thorough() || (i+j)%3 == 0 { // outside CI, each change is tried on a third of the workloads
				undos = append(undos, changes[i].apply())
				delete(others, pods[j])
			}
		}
		compareSharingExcept(t, snap, first.path+", or the same in other workloads", others)
		for _, undo := range undos {
			undo()
		}
	}
}

func TestSharingOfLivedInCluster(t *testing.T) {
	t.Parallel()
	compareSharing(t, meshtest.Load(t, bigmesh.SmallLivedIn.Company().Manifests)[0], "as it is")
}

func compareChanged(t *testing.T, snap *snapshot.Snapshot, changes []site) {
	t.Helper()
	for _, change := range changes {
		undo := change.apply()
		compareSharing(t, snap, change.path)
		undo()
	}
}

func number(t *testing.T, name string, otherwise int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// sample takes n of the list at random.
func sample(random *rand.Rand, list []site, n int) []site {
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list[:min(n, len(list))]
}

func recorded(t *testing.T, file string) *snapshot.Snapshot {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	r, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	read, err := load.Bytes(t.Context(), filepath.Base(file), text, "")
	if err != nil {
		t.Fatal(err)
	}
	return read.Snapshot()
}

// compareSharing compares what the proxies of a mesh get together with what
// each gets alone.
func compareSharing(t *testing.T, snap *snapshot.Snapshot, what string) {
	t.Helper()
	compareSharingExcept(t, snap, what, nil)
}

// compareSharingExcept does not build an unchanged pod alone if it still gets its earlier sizes.
func compareSharingExcept(t *testing.T, snap *snapshot.Snapshot, what string, unchanged map[string]map[string]int64) {
	t.Helper()
	for _, view := range mesh.New(snap).Views {
		together := project(view, view.Proxies)
		for _, p := range view.Proxies {
			id := p.Namespace + "/" + p.Name
			if earlier := unchanged[id]; earlier != nil && maps.Equal(earlier, together[id]) {
				continue
			}
			alone := project(view, []*mesh.Proxy{p})
			if !maps.Equal(alone[id], together[id]) {
				t.Errorf("%s: %s: alone (-), together (+):\n%s", what, id, gocmp.Diff(alone[id], together[id]))
				break
			}
		}
	}
}

// project is the bytes of each resource of each proxy, by "type name".
func project(view *mesh.View, proxies []*mesh.Proxy) map[string]map[string]int64 {
	rec := scope.NewRecorder()
	if len(proxies) == 1 { // a scope that explains itself is not derived from the common one
		rec = scope.NewExplainRecorder(func(string) bool { return false })
	}
	out := map[string]map[string]int64{}
	for _, s := range xds.New(view, scope.NewScoper(view, rec), rec).Project(proxies, func(int) {}).Scopes {
		for _, g := range s.Groups {
			sizes := map[string]int64{}
			for _, t := range result.Types {
				for _, r := range slices.Concat(*s.Resources.Of(t), *g.Resources.Of(t)) {
					sizes[t+" "+r.Name] += r.Bytes
				}
				for _, r := range *g.Resized.Of(t) {
					sizes[t+" "+r.Name] = r.Bytes
				}
				for _, name := range *g.Without.Of(t) {
					delete(sizes, t+" "+name)
				}
			}
			for _, p := range g.Members {
				out[p.Namespace+"/"+p.Name] = sizes
			}
		}
	}
	return out
}

func sortedKeys(m map[string]bool) []string { return slices.Sorted(maps.Keys(m)) }
