package change

import (
	"cmp"
	"regexp"
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// evidence finds the changed inputs that appear on the paths of a request.
type evidence struct {
	diff     *result.Diff
	byObject map[snapshot.Key][]string // input IDs, in all clusters
	groups   map[podName]string        // DiffGroup IDs
	members  map[[2]string]bool        // by audience ID and group ID
	byPart   map[configPart][]*result.Change
	byPod    map[podName][]string // the inputs that add or remove a proxy
	byKind   map[kindIn][]string  // input IDs
	cache    map[groupPart][]string
	sidecars map[string]bool // input IDs
	settings []string        // the inputs that configure the whole mesh

	folded    map[string][]*result.Change // by group ID
	positions map[configPart][]int        // in the catalog of the folded changes
}

type (
	podName    struct{ namespace, name string }
	kindIn     struct{ kind, namespace string }
	configPart struct{ xdsType, resource, virtualHost string }
	groupPart  struct {
		group string
		configPart
	}
)

// lazyEvidence indexes the changed inputs when the first finding needs them.
func (a *Analysis) lazyEvidence() func() *evidence {
	return sync.OnceValue(func() *evidence { return newEvidence(a.diff()) })
}

func noEvidence() *evidence { return nil }

func newEvidence(d *result.Diff) *evidence {
	e := &evidence{
		diff: d, byObject: map[snapshot.Key][]string{}, groups: map[podName]string{}, members: map[[2]string]bool{},
		byPart: map[configPart][]*result.Change{}, byPod: map[podName][]string{}, byKind: map[kindIn][]string{}, cache: map[groupPart][]string{},
		sidecars: map[string]bool{},
	}
	if !e.isAmbiguous() {
		return e
	}
	for i := range d.Inputs {
		in, ref := &d.Inputs[i], d.Inputs[i].Ref()
		kind := kindIn{ref.Kind, ref.Namespace}
		if ref.Kind == "Sidecar" {
			e.sidecars[in.ID] = true
		}
		if e.byObject[keyOf(ref)], e.byKind[kind] = append(e.byObject[keyOf(ref)], in.ID), append(e.byKind[kind], in.ID); isSetting(in) {
			e.settings = append(e.settings, in.ID)
		}
	}
	for i := range d.Groups {
		g := &d.Groups[i]
		for _, pod := range append([]string{g.Was}, g.Proxies...) {
			e.groups[podName{g.Namespace, result.InCluster(pod, remoteName(d, g.Cluster))}] = g.ID
		}
	}
	for _, audience := range d.Audiences {
		for _, group := range audience.Groups {
			e.members[[2]string{audience.ID, group}] = true
		}
	}
	e.indexChanges()
	for _, proxies := range slices.Concat(d.Gone, d.New) {
		for _, pod := range proxies.Proxies {
			e.byPod[podName{proxies.Namespace, result.InCluster(pod, remoteName(d, proxies.Cluster))}] = proxies.Inputs
		}
	}
	return e
}

func (e *evidence) indexChanges() {
	byAudience := map[string][]*result.Change{}
	for i := range e.diff.Changes {
		c := &e.diff.Changes[i]
		if c.Folded != nil {
			byAudience[c.Audience] = append(byAudience[c.Audience], c)
			continue
		}
		for _, part := range configPartsOf(c) {
			e.byPart[part] = append(e.byPart[part], c)
		}
	}
	e.folded = map[string][]*result.Change{}
	for _, audience := range e.diff.Audiences {
		for _, c := range byAudience[audience.ID] {
			for _, group := range audience.Groups {
				e.folded[group] = append(e.folded[group], c)
			}
		}
	}
	e.positions = map[configPart][]int{}
	for position, c := range xdslist.Catalog(e.diff.Changes) {
		for _, part := range configPartsOf(&c) {
			e.positions[part] = append(e.positions[part], position)
		}
	}
}

func configPartsOf(c *result.Change) (parts []configPart) {
	hosts := []string{""}
	if c.Type == "rds" && len(c.Before)+len(c.After) > 0 {
		hosts = nil
		for _, side := range [][]result.Part{c.Before, c.After} {
			for i := range side {
				hosts = append(hosts, side[i].Name)
			}
		}
	}
	parts = make([]configPart, 0, len(hosts))
	for _, resource := range slices.Compact([]string{c.Resource, cmp.Or(c.To, c.Resource)}) {
		for _, host := range hosts {
			parts = append(parts, configPart{c.Type, resource, host})
		}
	}
	return parts
}

var keyOf = inventory.KeyOf

// isSetting reports whether an input changes the control plane, as opposed to an ordinary object.
func isSetting(in *result.Input) bool { return in.Kind != result.InputObject || in.Text != "" }

// isAmbiguous reports whether more than one input could be a cause.
func (e *evidence) isAmbiguous() bool { return e != nil && len(e.diff.Inputs) > 1 }

// causes returns the IDs of the most likely causes of a difference, sorted. It uses the first kind
// of evidence that names any input.
func (e *evidence) causes(v *verdict) []string {
	if e == nil || len(e.diff.Inputs) == 0 {
		return nil
	} else if !e.isAmbiguous() {
		return []string{e.diff.Inputs[0].ID}
	}
	if ids := e.sidecarsOfScaledClient(v); len(ids) > 0 {
		return ids
	}
	deciding := []*dataplane.Step{v.Before.Worst.Last(), v.After.Worst.Last()}
	var all []*dataplane.Step
	for _, p := range slices.Concat(v.Before.Paths, v.After.Paths) {
		all = append(all, p.Steps...)
	}
	var authorized []*dataplane.Step
	if v.Before.Worst.Outcome.Reason == dataplane.DeniedByPolicy || v.After.Worst.Outcome.Reason == dataplane.DeniedByPolicy {
		authorized = all
	}
	for _, source := range []struct {
		steps  []*dataplane.Step
		inputs func(*dataplane.Step) []string
	}{{authorized, e.matchedPolicies}, {deciding, e.rejectingPolicies}, {all, e.configuration}, {all, e.objects}} {
		var ids []string
		for _, step := range source.steps {
			ids = append(ids, source.inputs(step)...)
		}
		if slices.Sort(ids); len(ids) > 0 {
			return slices.Compact(ids)
		}
	}
	return e.settings
}

// policyRule is how istiod names the rule of an AuthorizationPolicy.
var policyRule = regexp.MustCompile(`ns\[(.*?)\]-policy\[(.*?)\]`)

// matchedPolicies returns the changed AuthorizationPolicies that allowed or denied the request.
func (e *evidence) matchedPolicies(step *dataplane.Step) (ids []string) {
	if step.Authorization != nil {
		return e.lookup(keyOf(step.Object))
	}
	for i := 0; step.Envoy != nil && i < len(step.Envoy.Steps); i++ {
		if m := policyRule.FindStringSubmatch(step.Envoy.Steps[i].Rule); m != nil {
			ids = append(ids, e.lookup(snapshot.Key{Kind: "AuthorizationPolicy", Namespace: m[1], Name: m[2]})...)
		}
	}
	return ids
}

var policyKinds = map[dataplane.Reason]string{
	dataplane.DeniedByPolicy: "AuthorizationPolicy",
	dataplane.InvalidToken:   "RequestAuthentication",
	dataplane.NoFilterChain:  "PeerAuthentication",
}

// rejectingPolicies returns the changed policies of the kind that made a server reject the request.
func (e *evidence) rejectingPolicies(step *dataplane.Step) (ids []string) {
	kind, server := policyKinds[step.Outcome.Reason], step.Flow.At
	if step.Block != nil {
		for _, pod := range []*dataplane.Pod{step.Flow.From, server} {
			if pod != nil {
				ids = append(ids, e.byKind[kindIn{"NetworkPolicy", pod.Namespace}]...)
			}
		}
		return ids
	}
	if step.Authorization.RequiresMTLS() {
		kind = "PeerAuthentication"
	}
	if kind == "" || step.Envoy == nil && step.Authorization == nil {
		return nil
	}
	ids = slices.Concat(e.byKind[kindIn{kind, server.Namespace}], e.byKind[kindIn{kind, server.Proxy().View.RootNamespace}])
	if e.groups[nameOfPod(server)] == "" { // its configuration was not compared
		return ids
	}
	applied := e.configuration(step)
	slices.Sort(applied)
	return slices.DeleteFunc(ids, func(id string) bool { _, found := slices.BinarySearch(applied, id); return !found })
}

// configuration returns the inputs that change the xDS resources that a proxy used for the request.
func (e *evidence) configuration(step *dataplane.Step) []string {
	if step.Envoy == nil {
		return nil
	}
	return e.inputsChanging(step.Flow.At, partsUsedBy(step))
}

func partsUsedBy(step *dataplane.Step) []configPart {
	routes := ""
	parts := []configPart{{"cds", step.Outcome.Cluster, ""}, {"eds", step.Outcome.Cluster, ""}}
	for _, s := range step.Envoy.Steps {
		switch s.Stage {
		case calls.Listener:
			parts = append(parts, configPart{"lds", s.Name, ""})
		case calls.Routes:
			routes, parts = s.Name, append(parts, configPart{"rds", s.Name, ""})
		case calls.VirtualHost:
			parts = append(parts, configPart{"rds", routes, s.Name})
		default: // part of one of those resources
		}
	}
	return parts
}

func (e *evidence) inputsChanging(pod *dataplane.Pod, parts []configPart) (ids []string) {
	group := e.groups[nameOfPod(pod)]
	for _, part := range parts {
		ids = append(ids, e.inputsOf(groupPart{group, part})...)
		for _, c := range e.folded[group] {
			if slices.ContainsFunc(e.positions[part], c.Folded.Has) {
				ids = append(ids, c.Inputs...)
			}
		}
	}
	return ids
}

func (e *evidence) inputsOf(key groupPart) []string {
	ids, known := e.cache[key]
	if changes := e.byPart[key.configPart]; !known && len(changes) > 0 {
		for _, c := range changes {
			if e.members[[2]string{c.Audience, key.group}] {
				ids = append(ids, c.Inputs...)
			}
		}
		e.cache[key] = ids
	}
	return ids
}

// objects returns the changed Services and workloads that a step involves.
func (e *evidence) objects(step *dataplane.Step) []string {
	ids := e.lookup(keyOf(step.Object))
	if step.Startup != nil {
		ids = append(ids, e.lookup(keyOf(step.Startup.Object))...)
	}
	if step.Object.Kind == "Service" {
		ids = append(ids, e.byKind[kindIn{"EndpointSlice", step.Object.Namespace}]...)
	}
	if step.Route != nil && step.Route.Waypoint != nil {
		ids = append(ids, e.lookup(step.Route.Waypoint.Key())...)
	}
	if step.Route != nil || step.Authorization != nil { // a label enrolls the pod, or selects the waypoint
		ids = append(ids, e.lookup(snapshot.Key{Kind: "Namespace", Name: cmp.Or(step.Object.Namespace, step.Flow.At.Namespace)})...)
	}
	if pod := step.Flow.At; pod != nil {
		kind, name := mesh.OwnerOf(pod.Pod)
		ids = slices.Concat(ids, e.lookup(snapshot.Key{Kind: kind, Namespace: pod.Namespace, Name: name}),
			e.byPod[nameOfPod(pod)])
	}
	return ids
}

func (e *evidence) lookup(key snapshot.Key) []string {
	if key.Name != "" {
		return slices.Clone(e.byObject[key])
	}
	return nil
}
