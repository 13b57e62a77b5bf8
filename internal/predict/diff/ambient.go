package diff

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// isAmbientType reports whether all subscribers of a revision receive the same resources of an xDS type.
func isAmbientType(xdsType string) bool { return xdsType == "wds" || xdsType == "wads" }

// ambientKey identifies the WDS and WADS lists of two scopes. Scopes share these lists.
type ambientKey [4]listID

// ambientChanges are the changed WDS and WADS resources. istiod pushes only those (ZT-6).
type ambientChanges struct {
	found     []*found
	addresses []*result.Resource // all WDS resources of the head
	byInput   map[string]deliveries
	// byWaypoint has the services that gateways reach through a waypoint, by its "namespace/name". It is built on first use.
	byWaypoint map[string][]*wds.Service
	all        deliveries
}

func (a *ambientChanges) add(pushed deliveries, inputs []string) {
	a.all.with(pushed)
	for _, input := range inputs {
		if a.byInput[input] == nil {
			a.byInput[input] = deliveries{}
		}
		a.byInput[input].with(pushed)
	}
}

// ambientChangesOf compares each distinct pair of lists once.
func (c *comparer) ambientChangesOf(p *pair) *ambientChanges {
	base, head := c.baseScope(p), c.headScope(p)
	was, is := &base.Resources, &head.Resources
	key := ambientKey{idOfList(was.WDS), idOfList(is.WDS), idOfList(was.WADS), idOfList(is.WADS)}
	if known := c.ambient[key]; known != nil {
		return known
	}
	x := &pairView{base: groupView{scope: base}, head: groupView{scope: head}}
	out := &ambientChanges{addresses: is.WDS, byInput: map[string]deliveries{}, all: deliveries{}}
	out.found = append(withoutRenamedWorkloads(c.list("wds", was.WDS, is.WDS)), c.list("wads", was.WADS, is.WADS)...)
	c.explain(x, out.found)
	for _, f := range out.found {
		pushed := deliveries{f.Type: {sent: true}}
		if f.head != nil {
			pushed[f.Type] = delivery{true, f.head.Bytes}
		}
		out.add(pushed, f.Inputs)
	}
	c.ambient[key] = out
	return out
}

// withoutRenamedWorkloads drops the pods that differ only in their names. Any change to a pod template,
// such as a new image, renames its synthesized pods.
func withoutRenamedWorkloads(list []*found) []*found {
	lost, renamed := map[result.Digest]*found{}, map[*found]bool{}
	for _, f := range list {
		if f.head == nil && f.base.Digest != 0 {
			lost[f.base.Digest] = f
		}
	}
	for _, f := range list {
		if f.base == nil && lost[f.head.Digest] != nil {
			renamed[f], renamed[lost[f.head.Digest]] = true, true
			delete(lost, f.head.Digest)
		}
	}
	return slices.DeleteFunc(list, func(f *found) bool { return renamed[f] })
}

// ambientCauses returns the inputs that can explain a changed WDS or WADS resource, or nil for other types.
func (c *comparer) ambientCauses(x *pairView, f *found) []int {
	if !isAmbientType(f.Type) {
		return nil
	}
	named := c.reasonEvidence(x, f) // the first object defines the resource
	if len(named) == 0 {
		return nil
	}
	source := named[0]
	if f.base == nil || f.head == nil {
		gateway := source // istiod names a waypoint's Deployment and Service after its Gateway
		gateway.kind = gatewayKind
		named = []object{source, gateway}
	} else if f.Type == "wds" {
		named = append(named, object{kind: "Namespace", name: source.namespace})
	}
	if causes := c.changed(named); len(causes) > 0 {
		return causes
	}
	if f.Type != "wads" && f.Kind != result.Changed {
		return nil
	}
	var causes []int
	for i := range c.out.Inputs {
		o := objectOf(c.out.Inputs[i].Ref())
		inScope := source.namespace == "" || o.namespace == source.namespace || c.isRoot(o.namespace)
		if o.kind == "PeerAuthentication" && inScope {
			causes = append(causes, i)
		}
	}
	return causes
}

// changesDataplaneMode reports whether an input moves a namespace into or out of ambient mode, which also changes its running pods.
func changesDataplaneMode(in *result.Input) bool {
	return in.Ref().Kind == "Namespace" &&
		slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool { return f.Path == `metadata.labels["istio.io/dataplane-mode"]` })
}
