package diff

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// object is what an input object is known by on both sides.
type object struct{ kind, namespace, name, cluster string }

func objectOf(r result.Ref) object { return object{r.Kind, r.Namespace, r.Name, r.Cluster} }

// inputs is which objects and settings changed.
type inputs struct {
	index    map[string]int // Input.ID to the index in Diff.Inputs
	byObject map[object]int
	// completed are the owners of assumed objects that changed: what was made
	// of their change.
	completed map[object]bool
	makers    *endpointMakers // once asked for
	// selections are those that were asked for.
	selections map[object][]selection

	gatewayFilter gatewayFilter
}

// readInputs lists the manifests and control plane settings that differ. Other edits never decide whether a manifest is listed.
func (c *comparer) readInputs() {
	c.inputs = inputs{index: map[string]int{}, byObject: map[object]int{}, completed: map[object]bool{}, selections: map[object][]selection{}}
	var differences []*difference
	c.eachChanged(func(change string, was, is *result.Object) {
		d := newDifference(change, was, is)
		differences = append(differences, d)
		if one := cmp.Or(is, was); one.Assumed {
			c.inputs.completed[objectOf(one.Owner)] = true
		}
	})
	c.addObjects(c.withoutOwned(c.editedManifests(differences)))
	c.readControlPlanes()
	c.linkGenerated(differences)
	c.addIndirectInputs(differences)
}

// eachChanged tells of the objects that are not the same on both sides. One that
// completion made up on one side is not there.
func (c *comparer) eachChanged(note func(change string, was, is *result.Object)) {
	var gone []*result.Object
	for was, is := range xdslist.Merge(c.base.Objects, c.head.Objects, xdslist.CompareObjects) {
		replaced := was != nil && is != nil && was.Assumed != is.Assumed && was.Digest != is.Digest && !onlyMarked(was, is)
		switch {
		case is == nil, replaced && is.Assumed: // an assumed object stands in for a removed one
			gone = append(gone, was)
		case (was == nil || replaced) && c.lacks(c.base, is):
			note(result.InputUnread, nil, is)
		case was == nil, replaced:
			note("added", nil, is)
		case is.Moved && !is.Assumed: // the tag or label is the input
		case was.Digest != is.Digest && !onlyMarked(was, is) && !c.differsOnlyInUnsavedFields(was, is):
			note("changed", was, is)
		}
	}
	for _, was := range gone {
		if c.lacks(c.head, was) {
			note(result.InputUnread, was, nil)
		} else {
			note("removed", was, nil)
		}
	}
}

// onlyMarked reports whether an object is all that completion made up of it on the
// other side: a Namespace that is now written down, say.
func onlyMarked(was, is *result.Object) bool {
	return was.Assumed != is.Assumed && len(was.Content) > 0 && len(is.Content) > 0 && len(fieldChanges(was.Content, is.Content)) == 0
}

// addObjects adds inputs in order of kind, namespace and name.
func (c *comparer) addObjects(list []result.Input) {
	slices.SortFunc(list, func(x, y result.Input) int { return compareObjects(objectOf(x.Ref()), objectOf(y.Ref())) })
	for _, in := range list {
		c.inputs.byObject[objectOf(in.Ref())] = len(c.out.Inputs)
		c.addInput(in)
	}
}

// withoutOwned leaves out what controllers make of a workload's change: its Pods
// and ReplicaSets, and the slices that stand anew for those that it had.
func (c *comparer) withoutOwned(changed []result.Input) []result.Input {
	has, migrated := map[object]bool{}, map[string]bool{}
	workloads := map[string]bool{} // namespaces of changed ones
	for i := range changed {
		o := objectOf(changed[i].Ref())
		has[o] = true
		migrated[o.name] = migrated[o.name] || changesDataplaneMode(&changed[i])
		workloads[o.namespace] = workloads[o.namespace] || effect.IsWorkload(o.kind)
	}
	return slices.DeleteFunc(changed, func(in result.Input) bool {
		o := objectOf(in.Ref())
		if o.kind == "EndpointSlice" {
			return workloads[o.namespace] && c.inputs.completed[c.sliceOf(&in)]
		}
		if o.kind == "Pod" && in.Change == "changed" && migrated[o.namespace] {
			return true
		}
		if o.kind != "Pod" && o.kind != "ReplicaSet" {
			return false
		}
		for _, owner := range c.controllers(o) {
			if has[owner] {
				return true
			}
		}
		return false
	})
}

// controllers returns the owner of a Pod or ReplicaSet, and the owner of that. A ReplicaSet that was not read is assumed to be
// a Deployment's, which names it with a hash.
func (c *comparer) controllers(o object) (owners []object) {
	for range 2 {
		one := cmp.Or(c.head.object(o), c.base.object(o))
		switch dash := strings.LastIndexByte(o.name, '-'); {
		case one != nil && !cmp.Or(one.Owner, one.Manifest).IsZero():
			o = objectOf(cmp.Or(one.Owner, one.Manifest))
		case o.kind == "ReplicaSet" && dash > 0:
			o = object{"Deployment", o.namespace, o.name[:dash], o.cluster}
		default:
			return owners
		}
		owners = append(owners, o)
	}
	return owners
}

// object returns an input object, or nil. A Rollout is represented by its ReplicaSet, which has the analyzed content.
func (s *side) object(o object) *result.Object {
	if effect.IsRolloutKind(o.kind) && s.generatedFrom(o) != nil {
		return s.generatedFrom(o)
	}
	i, ok := s.search(o)
	if !ok {
		return nil
	}
	return &s.Objects[i]
}

func (s *side) search(o object) (index int, found bool) {
	return slices.BinarySearchFunc(s.Objects, o, func(x result.Object, o object) int { return compareObjects(objectOf(x.Ref), o) })
}

func (c *comparer) addInput(in result.Input) {
	in.ID = id("i", len(c.out.Inputs))
	c.inputs.index[in.ID] = len(c.out.Inputs)
	c.out.Inputs = append(c.out.Inputs, in)
}

// readControlPlanes tells which settings of each istiod changed: with the
// object that has them where that changed, else as an input of their own.
func (c *comparer) readControlPlanes() {
	planes := map[string]*result.ControlPlane{}
	for i := range c.base.Mesh.ControlPlanes {
		was := &c.base.Mesh.ControlPlanes[i]
		planes[result.InCluster(was.Revision, c.base.Mesh.RemoteName(was.Cluster))] = was
	}
	several := len(c.head.Mesh.ControlPlanes) > 1
	for i := range c.head.Mesh.ControlPlanes {
		is := &c.head.Mesh.ControlPlanes[i]
		cluster := c.head.Mesh.RemoteName(is.Cluster)
		was := planes[result.InCluster(is.Revision, cluster)]
		if was == nil {
			continue
		}
		prefix := ""
		if several {
			prefix = "revision " + result.InCluster(is.Revision, is.Cluster) + ": "
		}
		deployment := objectOf(is.Ref)
		config := object{"ConfigMap", is.Namespace, "istio", cluster}
		if is.Revision != "default" {
			if named := (object{"ConfigMap", is.Namespace, "istio-" + is.Revision, cluster}); c.has(named) {
				config = named
			}
		}
		c.setting(result.InputVersion, deployment, prefix, versionChange(was, is))
		flags := c.setting(result.InputFlags, deployment, prefix, mapChanges(was.Flags, is.Flags, true))
		c.inputs.gatewayFilter.note(was, is, flags)
		c.setting(result.InputMeshConfig, config, prefix, mapChanges(was.MeshConfig, is.MeshConfig, false))
	}
}

func (c *comparer) has(o object) bool { return c.base.object(o) != nil || c.head.object(o) != nil }

// setting records changed settings, and returns the index of their input. It returns -1 if there are none.
func (c *comparer) setting(kind result.InputKind, holder object, prefix string, changes []string) int {
	if len(changes) == 0 {
		return -1
	}
	said := prefix + strings.Join(changes, ", ")
	if i, ok := c.inputs.byObject[holder]; ok {
		in := &c.out.Inputs[i]
		in.Text = strings.TrimPrefix(in.Text+"; "+said, "; ")
		return i
	}
	c.addInput(result.Input{Kind: kind, Change: "changed", Text: said})
	return len(c.out.Inputs) - 1
}

func versionChange(was, is *result.ControlPlane) []string {
	if was.Version == is.Version {
		return nil
	}
	return []string{fmt.Sprintf("Istio %s -> %s", was.Version, is.Version)}
}

// mapChanges names the keys with other values, and the values if they can be shown.
func mapChanges(was, is map[string]string, show bool) []string {
	keys := map[string]bool{}
	for k := range was {
		keys[k] = true
	}
	for k := range is {
		keys[k] = true
	}
	var out []string
	value := func(m map[string]string, k string) string {
		if v, ok := m[k]; ok {
			return v
		}
		return "unset"
	}
	for _, k := range slices.Sorted(maps.Keys(keys)) {
		x, y := value(was, k), value(is, k)
		switch {
		case x == y:
		case show:
			out = append(out, fmt.Sprintf("%s: %s -> %s", k, x, y))
		default:
			out = append(out, k)
		}
	}
	if !show && len(out) > 0 {
		out[0] = "mesh config " + out[0]
	}
	return out
}

// mergeGaps joins the gaps of both sides; those that both have stand once, the
// others say which side they are of.
func mergeGaps(base, head []result.Gap) []result.Gap {
	key := func(g result.Gap) string {
		return string(g.Kind) + "\x00" + g.Object.Kind + "\x00" + g.Object.Namespace + "/" + g.Object.Name + "\x00" + g.Text + g.Object.Cluster
	}
	out := merge(base, head, key, func(g *result.Gap) *string { return &g.Side })
	slices.SortStableFunc(out, func(x, y result.Gap) int { return cmp.Or(-cmp.Compare(x.Kind, y.Kind), cmp.Compare(key(x), key(y))) })
	return out
}

func mergeDiagnostics(base, head []result.Diagnostic) []result.Diagnostic {
	return merge(base, head, func(d result.Diagnostic) result.Diagnostic { return d }, func(d *result.Diagnostic) *string { return &d.Side })
}

// merge lists what either side has, head's first, and notes the side of what the
// other does not have.
func merge[T any, K comparable](base, head []T, key func(T) K, side func(*T) *string) []T {
	out := append(slices.Clone(head), make([]T, 0, len(base))...)
	inBase, inHead := map[K]bool{}, map[K]bool{}
	for _, x := range base {
		inBase[key(x)] = true
	}
	for i := range out {
		k := key(out[i])
		if inHead[k] = true; !inBase[k] {
			*side(&out[i]) = "head"
		}
	}
	for _, x := range base {
		if !inHead[key(x)] {
			*side(&x) = "base"
			out = append(out, x)
		}
	}
	return out
}
