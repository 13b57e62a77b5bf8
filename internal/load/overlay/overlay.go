package overlay

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Options are what happens beside laying the files on the mesh.
type Options struct {
	Overrides snapshot.Overrides // of the mesh that comes out
	Inject    complete.Injection // of the files' workloads
	Assigned  *complete.Assigned // addresses made up for another version of the mesh; nil: none
	// Before are the workloads of the files that the change begins with, by what WrittenIn tells of
	// them; of others the mesh knows it.
	Before map[snapshot.Key]int64
	Delete []snapshot.Key // what is taken away with all that hangs on it; what is not there is passed over
	// Revisions is set if the files are one of two compared revisions. Applying the head deletes what only the base has.
	Revisions *Revisions
	// Replace makes each manifest the complete resource, as kubectl edit does. It can then remove the fields of other managers.
	Replace bool
}

// Apply lays the objects of files on base. It fills in the objects of files.
// What was wrong with the files stays in files.Diagnostics.
func Apply(base *snapshot.Snapshot, files *load.Result, o Options) *snapshot.Snapshot {
	return newLaying(base, files, o.Assigned).apply(files, o)
}

func (l *laying) apply(files *load.Result, o Options) *snapshot.Snapshot {
	l.written, l.revisions = o.Before, cmp.Or(o.Revisions, l.revisions)
	for _, obj := range files.Objects {
		l.given[keyOf(obj)] = true
		if !o.Replace {
			l.mergeForeign(obj)
		}
	}
	for i := range files.Unmodelled {
		m := &files.Unmodelled[i]
		l.given[m.Key()] = true
	}
	l.remove(o.Delete)
	if files == l.revisions.head {
		l.remove(l.revisions.removed)
		for _, key := range l.revisions.removedCustom {
			l.removeDependents(owner{Key: key, custom: true})
		}
	}
	l.deliver()
	l.redeployGateways(o.Overrides)
	l.regeneratePools(o.Overrides)
	l.mirrorEndpoints()
	l.inherit()
	l.workloads()
	copies := l.scaleDaemonSets()
	l.services()
	input := l.input()
	around, reenrolled := l.around(), l.reenrolled(input, o.Overrides)
	around.NeedsZtunnel = slices.ContainsFunc(reenrolled, func(p snapshot.Pod) bool {
		return p.Annotations[snapshot.RedirectionAnnotation] != ""
	})
	complete.Apply(input, complete.Options{Overrides: o.Overrides, Inject: o.Inject, Around: around, Assigned: l.assigned})
	rows := l.rows(input)
	restoreCopies(rows, copies)
	out := l.merged(rows, o.Overrides)
	out.SecretSources = l.secretSources()
	resettled, gaps := l.resettle(rows.Pods, out)
	out.Gaps = append(out.Gaps, gaps...)
	replacePods(out, slices.Concat(resettled, reenrolled))
	return out
}

func newLaying(base *snapshot.Snapshot, files *load.Result, assigned *complete.Assigned) *laying {
	l := &laying{
		base: base, tables: base.Tables(), files: new(*files), young: 1, revisions: &Revisions{}, running: sync.OnceValue(base.Running),
		given: map[snapshot.Key]bool{}, gone: map[snapshot.Key]bool{}, goneNamespaces: map[string]bool{},
		stay: map[snapshot.Key]int{}, open: map[snapshot.Key]bool{}, left: map[snapshot.Key][]*snapshot.Pod{}, templates: map[snapshot.Key]*snapshot.Pod{},
		remade: map[snapshot.Key]bool{}, assigned: assigned, onlyScaled: map[snapshot.Key]bool{}, keptPods: map[snapshot.Key]bool{},
		context: map[any]bool{}, onlyDrifted: map[snapshot.Key]bool{},
	}
	l.injector = sync.OnceValue(func() *injector { return newInjector(base, "") })
	l.files.Objects = slices.Clone(files.Objects) // the caller's list must not gain generated objects
	if l.assigned == nil {
		l.assigned = complete.NewAssigned()
	}
	for _, t := range l.tables {
		for m := range t.All() {
			l.young = max(l.young, m.Created+1)
		}
	}
	return l
}

// laying is the state of one Apply.
type laying struct {
	base   *snapshot.Snapshot
	tables []snapshot.Table
	files  *load.Result
	gaps   []result.Gap
	young  int64 // creation time, in seconds since 1970, of what is new

	given          map[snapshot.Key]bool // in the files
	gone           map[snapshot.Key]bool
	goneNamespaces map[string]bool

	pods      map[snapshot.Key][]*snapshot.Pod // base's, by workload; see podsOf
	stay      map[snapshot.Key]int             // how many pods of a workload of the files stay
	open      map[snapshot.Key]bool            // workloads of the files that do not say how many pods they have
	left      map[snapshot.Key][]*snapshot.Pod // the pods that a predicted workload had
	templates map[snapshot.Key]*snapshot.Pod   // of the workloads of the files
	written   map[snapshot.Key]int64           // Options.Before
	moved     []podLabels                      // of pods that come, go or change
	remade    map[snapshot.Key]bool            // Services whose endpoints are made anew
	assigned  *complete.Assigned

	revisions   *Revisions            // never nil
	running     func() bool           // see snapshot.Snapshot.Running
	graph       *ownerGraph           // see ownerGraph
	onlyScaled  map[snapshot.Key]bool // generated workloads whose template stays, although base does not have it
	onlyDrifted map[snapshot.Key]bool // workloads whose template can differ from the base, although the change does not edit it
	keptPods    map[snapshot.Key]bool // see applyPod

	injector func() *injector // of the base

	context map[any]bool // objects that completion needs to see, and that base already has
}

type podLabels struct {
	namespace string
	labels    map[string]string
}

func keyOf(o load.Object) snapshot.Key {
	kind := o.Obj.GetObjectKind().GroupVersionKind().Kind
	m, ok := o.Obj.(metav1.Object)
	if !ok {
		return snapshot.Key{Kind: kind}
	}
	if _, ofKubernetes := o.Obj.(*gatewayv1.Gateway); ofKubernetes {
		kind = snapshot.GatewayKind
	}
	if _, isCustom := o.Obj.(*unstructured.Unstructured); isCustom && kind == "StatefulSet" {
		kind = effect.KruiseStatefulSet
	}
	return snapshot.Key{Kind: kind, Namespace: m.GetNamespace(), Name: m.GetName()}
}

func (l *laying) dropPod(p *snapshot.Pod) {
	l.gone[p.Key()] = true
	l.movePod(p)
}

func (l *laying) movePod(p *snapshot.Pod) {
	l.moved = append(l.moved, podLabels{p.Namespace, p.Labels})
}

// isGone reports whether an object of base is not in what comes out.
func (l *laying) isGone(m *snapshot.Meta) bool {
	return l.goneNamespaces[m.Namespace] || l.gone[m.Key()]
}

// replaced reports whether a row of base is not in what comes out as it was.
func (l *laying) replaced(m *snapshot.Meta) bool { return l.given[m.Key()] || l.isGone(m) }

// input is what completion has to see: the files, and of base what decides how
// they are completed.
func (l *laying) input() *load.Result {
	in := &load.Result{Objects: slices.Clone(l.files.Objects), Unmodelled: l.files.Unmodelled}
	for _, key := range l.files.Elsewhere {
		if key.Kind == "" || key.Kind == release.UnrenderedSource { // applying the files can create resources that they do not show
			in.Elsewhere = append(in.Elsewhere, key)
		}
	}
	add := func(k snapshot.Key, obj load.Object) {
		if !l.given[k] && !l.gone[k] && !l.goneNamespaces[k.Namespace] {
			l.context[obj.Obj] = true
			in.Objects = append(in.Objects, obj)
		}
	}
	b := l.base
	for i := range b.Namespaces {
		m := &b.Namespaces[i].Meta
		add(m.Key(), load.Object{Obj: &corev1.Namespace{TypeMeta: typeOf("v1", "Namespace"), ObjectMeta: objectMeta(m)}})
	}
	for i := range b.Istiods {
		add(b.Istiods[i].Key(), load.Object{Obj: restoreIstiod(&b.Istiods[i])})
	}
	for i := range b.ConfigMaps {
		m := &b.ConfigMaps[i].Meta
		add(m.Key(), load.Object{Obj: &corev1.ConfigMap{TypeMeta: typeOf("v1", "ConfigMap"), ObjectMeta: objectMeta(m), Data: b.ConfigMaps[i].Data}})
	}
	for i := range b.Webhooks {
		add(b.Webhooks[i].Key(), load.Object{Obj: restoreWebhook(&b.Webhooks[i])})
	}
	for i := range b.ProxyConfigs {
		add(b.ProxyConfigs[i].Key(), load.Object{Obj: restoreProxyConfig(&b.ProxyConfigs[i])})
	}
	for i := range b.Routing {
		if row := &b.Routing[i]; row.Kind == "GatewayClass" || row.Kind == "ListenerSet" {
			add(row.Key(), load.Object{Obj: restoreRouting(row)})
		}
	}
	selectors := map[string][]map[string]string{} // of the services to be made anew, by namespace
	for _, obj := range l.files.Objects {
		if s, ok := obj.Obj.(*corev1.Service); ok && len(s.Spec.Selector) > 0 && !l.sliced(s.Namespace, s.Name) {
			selectors[s.Namespace] = append(selectors[s.Namespace], s.Spec.Selector)
		}
	}
	for i := range b.Services {
		s := &b.Services[i]
		if k := s.Key(); l.remade[k] && !l.given[k] {
			add(k, load.Object{Obj: restoreService(s), Source: s.Source})
			selectors[s.Namespace] = append(selectors[s.Namespace], s.Spec.Selector)
		}
	}
	if len(selectors) == 0 {
		return in
	}
	for i := range b.Pods {
		p := &b.Pods[i]
		if p.Idle {
			continue
		}
		if len(p.IPs) > 0 && slices.ContainsFunc(selectors[p.Namespace], func(s map[string]string) bool { return snapshot.Selects(s, p.Labels) }) {
			add(p.Key(), load.Object{Obj: restoreEndpoint(p), Source: p.Source})
		}
	}
	return in
}

func (l *laying) around() *complete.Around {
	var occupied func(namespace, name string) []string
	if slices.ContainsFunc(l.base.Pods, func(p snapshot.Pod) bool { return p.Node != "" }) {
		occupied = l.occupiedNodes
	}
	proxyVersion := ""
	if len(l.base.Istiods) == 0 {
		proxyVersion = livecluster.ProxyVersion(l.base)
	}
	return &complete.Around{
		ProxyVersion: proxyVersion,

		NodeList:   l.base.Nodes,
		Occupied:   occupied,
		Addresses:  l.addresses,
		Nodes:      l.keptNodes(),
		HasZtunnel: l.base.Partial != "" || slices.ContainsFunc(l.base.Pods, func(p snapshot.Pod) bool { return runsProxy(&p, result.Ztunnel) }),
		Sliced:     l.sliced,
		Has: func(kind, namespace, name string) bool {
			k := snapshot.Key{Kind: kind, Namespace: namespace, Name: name}
			return l.given[k] || l.find(k) != nil && !l.isGone(l.find(k))
		},
		Running: func(kind, namespace, name string) int {
			k := snapshot.Key{Kind: kind, Namespace: namespace, Name: name}
			if !l.given[k] && l.find(k) != nil {
				return math.MaxInt // base's own, which has what it has
			}
			return l.stay[k]
		},
	}
}

// addresses yields those in use in base. Those of pods that go are theirs who
// come instead.
func (l *laying) addresses(yield func(string) bool) {
	b := l.base
	for i := range b.Services {
		for _, ip := range append(b.Services[i].Spec.ClusterIPs, b.Services[i].Spec.ClusterIP) {
			if !yield(ip) {
				return
			}
		}
	}
	for i := range b.Pods {
		for _, ip := range b.Pods[i].IPs {
			if !yield(ip) {
				return
			}
		}
	}
	for i := range b.ServiceEntries {
		for _, a := range b.ServiceEntries[i].Allocated {
			if !yield(a.Address) {
				return
			}
		}
	}
}

// rows compacts what completion made of the input, without what is base's.
func (l *laying) rows(input *load.Result) *snapshot.Snapshot {
	kept := *input
	kept.Objects = slices.DeleteFunc(slices.Clone(input.Objects), func(o load.Object) bool { return l.context[o.Obj] })
	kept.Gaps = slices.Concat(l.files.Gaps, input.Gaps, l.gaps)
	rows := kept.Snapshot()
	l.dropMadeNamespaces(rows)
	for i := range rows.Workloads {
		l.inheritWorkload(&rows.Workloads[i])
	}
	for _, t := range rows.Tables() {
		for m := range t.All() {
			before := cmp.Or(l.find(m.Key()), &snapshot.Meta{Created: l.young})
			m.Created, m.Ownership = cmp.Or(m.Created, before.Created), cmp.Or(m.Ownership, before.Ownership)
			m.ManagedBy = cmp.Or(m.ManagedBy, before.ManagedBy)
		}
	}
	l.inheritDiscoveredAnnotations(rows)
	l.restoreKeptPods(rows)
	return rows
}

// dropMadeNamespaces keeps, of the namespaces that nobody wrote, those that the
// files' objects need.
func (l *laying) dropMadeNamespaces(rows *snapshot.Snapshot) {
	needed := map[string]bool{}
	for k := range l.given {
		needed[k.Namespace] = true
	}
	rows.Namespaces = slices.DeleteFunc(rows.Namespaces, func(n snapshot.Namespace) bool {
		return n.Implied || n.Annotations[complete.AssumedAnnotation] != "" && !needed[n.Name]
	})
}

// merged is base with the rows on top.
func (l *laying) merged(rows *snapshot.Snapshot, overrides snapshot.Overrides) *snapshot.Snapshot {
	out := *l.base
	out.Credentials = out.Credentials.With(rows.Credentials)
	added := rows.Tables()
	for i, t := range out.Tables() {
		t.Merge(added[i], l.replaced)
	}
	out.Unhealthy = laidOver(l.base.Unhealthy, rows.Unhealthy, l.replaced, l.base.WorkloadEntries)
	out.Balancers = laidOver(l.base.Balancers, rows.Balancers, l.isGone, l.base.Services)
	for i := range out.Services { // a status stays as long as the Service is balanced
		s := &out.Services[i]
		if key := s.Namespace + "/" + s.Name; l.given[s.Key()] && s.Spec.Type != corev1.ServiceTypeLoadBalancer && len(rows.Balancers[key]) == 0 {
			delete(out.Balancers, key)
		}
	}
	out.Gaps = append(slices.Clone(l.base.Gaps), rows.Gaps...)
	out.Elsewhere = maps.Clone(l.base.Elsewhere)
	for key := range l.given {
		if key.Kind == "Namespace" { // its manifest decides again whether its sidecars are a guess
			delete(out.Elsewhere, unseen.InjectionLabel(key.Name))
		}
	}
	if out.Elsewhere == nil {
		out.Elsewhere = rows.Elsewhere
	} else {
		maps.Copy(out.Elsewhere, rows.Elsewhere)
	}
	if len(rows.CRDs) > 0 {
		out.CRDs = map[string]snapshot.CRD{}
		maps.Copy(out.CRDs, l.base.CRDs)
		maps.Copy(out.CRDs, rows.CRDs)
	}
	out.AppConfigs = l.appConfigs(rows)
	out.Overrides = overrides
	out.ImplyNamespaces()
	return &out
}

// laidOver is what is noted of objects by "namespace/name", without what is
// gone of the list and with what was added.
func laidOver[V, S any](noted, added map[string]V, gone func(*snapshot.Meta) bool, list []snapshot.Config[S]) map[string]V {
	if len(noted) == 0 {
		return maps.Clone(added)
	}
	out := maps.Clone(noted)
	for i := range list {
		if m := &list[i].Meta; gone(m) {
			delete(out, m.Namespace+"/"+m.Name)
		}
	}
	maps.Copy(out, added)
	return out
}
