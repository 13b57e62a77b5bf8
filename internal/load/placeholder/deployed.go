package placeholder

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const gapAmbiguousNamespace result.GapCode = "ambiguous-namespace"

const namespaceAdvice = "specify -n, or set namespace in .mesh-audit.yaml."

// PlaceAsDeployed moves manifests without a namespace to the namespace in which a mesh has the same resources.
// In the default namespace, they would be a second copy, and the deployed copy would hide the effect of every edit.
func PlaceAsDeployed(mesh *snapshot.Snapshot, revisions ...*load.Result) {
	resources := map[unit][]snapshot.Key{}
	for _, files := range revisions {
		for _, o := range files.Objects {
			if u, guessed := unitOf(files, o); guessed && u.namespace == metav1.NamespaceDefault {
				resources[u] = append(resources[u], keyOf(o.Obj))
			}
		}
	}
	if len(resources) == 0 {
		return
	}
	var targets []string
	reported := map[string]bool{}
	candidates := indexDeployed(mesh).place(resources)
	for _, u := range slices.SortedFunc(maps.Keys(candidates), func(a, b unit) int { return strings.Compare(a.path, b.path) }) {
		namespaces := candidates[u]
		if len(namespaces) == 0 || slices.Equal(namespaces, []string{metav1.NamespaceDefault}) {
			continue
		}
		gap, names := placementGap(u, namespaces), strings.Join(namespaces, ",")
		for _, files := range revisions {
			if len(namespaces) == 1 {
				relocation{unit: u, to: namespaces[0]}.apply(files)
			}
			if !reported[names] {
				files.Gaps = append(files.Gaps, gap)
			}
		}
		reported[names] = true
		targets = slices.Compact(append(targets, namespaces...))
	}
	if len(targets) == 1 {
		moveCustomResources(revisions, targets[0])
	}
}

func placementGap(u unit, namespaces []string) result.Gap {
	const problem = "the input does not specify a namespace for %s"
	if len(namespaces) == 1 {
		return result.Gap{Kind: result.Assumed, Counted: true, Text: textui.Sentence(fmt.Sprintf(
			problem+". mesh-audit assumes namespace %s, which has the same resources. To override, %s", u.path, namespaces[0], namespaceAdvice))}
	}
	return effect.Unknown(gapAmbiguousNamespace, result.Ref{},
		effect.Problem(problem+", and several namespaces have the same resources: %s", u.path, strings.Join(namespaces, ", ")).
			Next("To select one, "+namespaceAdvice))
}

// moveCustomResources assumes that other tools' resources, whose files are not recorded, are deployed with the rest.
func moveCustomResources(revisions []*load.Result, namespace string) {
	for _, files := range revisions {
		for i := range files.AppConfigs {
			if ref := &files.AppConfigs[i].Object; ref.Namespace == metav1.NamespaceDefault {
				ref.Namespace = namespace
			}
		}
		for i := range files.CustomResources {
			if key := &files.CustomResources[i]; key.Namespace == metav1.NamespaceDefault {
				key.Namespace = namespace
			}
		}
	}
}

// deployedIndex has the namespaces in which each kind and name exists.
type deployedIndex map[snapshot.OwnerRef][]string

func indexDeployed(mesh *snapshot.Snapshot) deployedIndex {
	index := deployedIndex{}
	add := func(ref snapshot.OwnerRef, m *snapshot.Meta) {
		// Unrelated namespaces each have a Sidecar or policy named "default".
		if ref.Name != "" && ref.Name != "default" && !m.Placeholder() && !slices.Contains(index[ref], m.Namespace) {
			index[ref] = append(index[ref], m.Namespace)
		}
	}
	for _, t := range mesh.Tables() {
		for m := range t.All() {
			add(snapshot.OwnerRef{Kind: m.Kind, Name: m.Name}, m)
		}
	}
	for i := range mesh.Workloads {
		add(mesh.Workloads[i].Owner, &mesh.Workloads[i].Meta)
	}
	return index
}

// place returns the possible namespaces of each unit. If a file's own resources leave a choice, its directory decides,
// and then the whole input.
func (index deployedIndex) place(resources map[unit][]snapshot.Key) map[unit][]string {
	groups := map[string][]snapshot.Key{} // by directory; "" has all resources
	for u, keys := range resources {
		for _, name := range []string{filepath.Dir(u.path), ""} {
			groups[name] = append(groups[name], keys...)
		}
	}
	byGroup, byUnit := map[string][]string{}, map[unit][]string{}
	for name, keys := range groups {
		byGroup[name] = index.candidates(keys)
	}
	for u, keys := range resources {
		own := index.candidates(keys)
		for _, wider := range [][]string{byGroup[filepath.Dir(u.path)], byGroup[""]} {
			if !u.chart && (len(own) == 0 || len(wider) == 1 && slices.Contains(own, wider[0])) {
				own = wider
			}
		}
		byUnit[u] = own
	}
	return byUnit
}

// candidates returns the namespaces that have more than half as many of the resources as the best match.
// If no namespace is a better match than the default namespace, kubectl's choice stands.
func (index deployedIndex) candidates(keys []snapshot.Key) []string {
	counts, best := map[string]int{}, 0
	for _, key := range slices.Compact(slices.SortedFunc(slices.Values(keys), snapshot.Key.Compare)) {
		for _, namespace := range index[snapshot.OwnerRef{Kind: key.Kind, Name: key.Name}] {
			counts[namespace]++
			best = max(best, counts[namespace])
		}
	}
	if best > 0 && counts[metav1.NamespaceDefault] == best {
		return []string{metav1.NamespaceDefault}
	}
	maps.DeleteFunc(counts, func(_ string, count int) bool { return 2*count <= best })
	return slices.Sorted(maps.Keys(counts))
}
