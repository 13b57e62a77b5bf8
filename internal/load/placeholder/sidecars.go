package placeholder

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Injection selects the namespaces without injection labels in which a sidecar can be assumed.
type Injection int

// The values of Injection. Each includes the namespaces of the previous ones.
const (
	InjectNone                Injection = iota
	InjectWithSidecarResource           // those that have a Sidecar, but no Namespace manifest
	InjectUndeclared                    // those without a Namespace manifest
	InjectAll
)

// revisions are the indexes of a single mesh, or of the base and the head of a comparison.
type revisions []*meshIndex

// has reports whether any revision has a fact about a namespace.
func (r revisions) has(namespace string, fact func(*namespaceFacts) bool) bool {
	return slices.ContainsFunc(r, func(x *meshIndex) bool { return fact(x.in(namespace)) })
}

// namespaces returns the names that any revision mentions.
func (r revisions) namespaces() []string {
	names := sets.New[string]()
	for _, x := range r {
		names.Insert(slices.Collect(maps.Keys(x.facts))...)
	}
	return slices.DeleteFunc(sets.List(names), func(name string) bool { return !isName(name) })
}

func isName(name string) bool { return len(validation.IsDNS1123Label(name)) == 0 }

// isAddedOrRemoved reports whether a change adds or removes a whole namespace, with its Namespace or its only release.
func (r revisions) isAddedOrRemoved(namespace string) bool {
	base, head := r[0], r[len(r)-1]
	before, after := base.in(namespace), head.in(namespace)
	switch wasDeclared, isDeclared := base.inventory.Declares(namespace), head.inventory.Declares(namespace); {
	case before.hasRelease && !after.hasRelease:
		return true
	case wasDeclared && !isDeclared:
		return !after.hasResources && !after.hasRelease
	case isDeclared && !wasDeclared, after.hasRelease:
		return !before.hasResources && !before.hasRelease
	}
	return false
}

var gatewayNamespaceName = regexp.MustCompile(`istio|ingress|egress|gateway|\b(edge|gw)\b`)

// isExcluded reports the namespaces that get no assumed sidecar, whatever resources they have.
func (r revisions) isExcluded(namespace string) bool {
	if r[0].isSystemNamespace(namespace) || r.isAddedOrRemoved(namespace) {
		return true
	}
	// Teams often store a Gateway with their application, and the namespace of an assumed gateway is only a guess.
	isShared := namespace == metav1.NamespaceDefault || r.has(namespace, func(f *namespaceFacts) bool {
		belongsToTeam := f.hasService || f.hasSidecarResource || f.hasClientConfig && !gatewayNamespaceName.MatchString(namespace)
		return f.hasApplication || !f.hasWorkloads && belongsToTeam
	})
	return !isShared && r.has(namespace, func(f *namespaceFacts) bool { return f.hasGateway })
}

// needsSidecar reports whether a namespace probably has sidecars that no workload in the input represents.
func (r revisions) needsSidecar(namespace string, mode Injection, hasApplication bool) bool {
	hasSidecarResource := func(f *namespaceFacts) bool { return f.hasSidecarResource }
	hasUnknownPods := r.has(namespace, func(f *namespaceFacts) bool { return f.hasBackend || f.hasRelease })
	if r.has(namespace, func(f *namespaceFacts) bool { return f.hasWorkloads }) {
		// For example, the input has only the Job that accompanies a chart.
		return hasUnknownPods && r.has(namespace, hasSidecarResource) &&
			!r.has(namespace, func(f *namespaceFacts) bool { return f.hasSidecarProxy })
	}
	if r.has(namespace, func(f *namespaceFacts) bool { return f.hasClientConfig }) {
		return true
	}
	ns := r[0].namespaces[namespace]
	isLabeled := ns != nil && injection.Requested(ns.Labels) && mode != InjectAll
	hasService := r.has(namespace, func(f *namespaceFacts) bool { return f.hasService })
	if !hasApplication {
		return ns != nil || hasService || r.has(namespace, func(f *namespaceFacts) bool { return f.hasResources })
	}
	hasDefaultSidecar := r.has(r[0].control.root, hasSidecarResource)
	return hasService && (isLabeled || mode == InjectAll || hasDefaultSidecar) || hasUnknownPods && isLabeled
}

// mightSelectUnknown reports whether a selector matches no workload in the input, but the namespace can have others.
func (r revisions) mightSelectUnknown(c selectedClient) bool {
	if slices.ContainsFunc(r, func(x *meshIndex) bool { return x.hasWorkload(c.namespace, c.labels) }) {
		return false
	}
	return !slices.ContainsFunc(r, func(x *meshIndex) bool {
		facts := x.in(c.namespace)
		return facts.hasWorkloads && !facts.hasBackend && x.inventory.Workloads(c.namespace).Presence != inventory.Unknown
	})
}

// unknownClients returns the workloads that get an assumed sidecar if their namespace is injected, in a stable order.
func (r revisions) unknownClients(mode Injection) (clients []selectedClient) {
	namespaces := r.namespaces()
	hasAny := func(fact func(*namespaceFacts) bool) bool {
		return slices.ContainsFunc(namespaces, func(name string) bool { return r.has(name, fact) })
	}
	if !hasAny(func(f *namespaceFacts) bool { return f.hasResources }) { // Namespaces alone leave nothing to predict
		return nil
	}
	head := r[len(r)-1]
	isInHead := func(name string) bool { return head.in(name).hasResources || head.inventory.Declares(name) }
	if !slices.ContainsFunc(namespaces, isInHead) { // the manifests have probably moved
		return nil
	}
	hasApplication := hasAny(func(f *namespaceFacts) bool { return f.hasApplication })
	for _, name := range namespaces {
		if r.needsSidecar(name, mode, hasApplication) && !r.isExcluded(name) {
			clients = append(clients, selectedClient{namespace: name})
		}
	}
	selected := map[string]selectedClient{}
	for _, x := range r {
		for _, c := range x.clients {
			if isName(c.namespace) && r.mightSelectUnknown(c) && !r.isExcluded(c.namespace) {
				selected[c.String()] = c
			}
		}
	}
	for _, x := range r {
		for _, c := range x.callers {
			hasSidecar := slices.ContainsFunc(clients, func(other selectedClient) bool { return other.namespace == c.namespace })
			if hasSidecar && r.mightSelectUnknown(c) {
				selected[c.String()] = c
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(selected)) {
		clients = append(clients, selected[key])
	}
	hasClientConfig := hasAny(func(f *namespaceFacts) bool { return f.hasClientConfig })
	if !hasApplication && (hasClientConfig || len(clients) > 0) {
		clients = append(clients, selectedClient{namespace: unseen.OtherNamespace})
	}
	return clients
}

func (c selectedClient) String() string {
	if len(c.labels) == 0 {
		return unseen.Namespace(c.namespace)
	}
	return unseen.Namespace(c.namespace) + " with labels " + labels.Set(c.labels).String()
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// podName returns the name by which commands select the assumed sidecar.
func (c selectedClient) podName() string {
	const maxLength = 48 // leaves room for a number within the limit of a label value
	name := unseen.SidecarName
	for _, key := range slices.Sorted(maps.Keys(c.labels)) {
		name += "-" + c.labels[key]
	}
	name = notInName.ReplaceAllString(strings.ToLower(name), "-")
	return strings.TrimRight(name[:min(len(name), maxLength)], "-")
}

func (r revisions) assumesInjection(namespace string, mode Injection) bool {
	switch {
	case r.has(namespace, func(f *namespaceFacts) bool { return f.hasWaypoint }):
		return false
	case r[0].inventory.Declares(namespace):
		return mode == InjectAll
	case r.has(namespace, func(f *namespaceFacts) bool { return f.hasSidecarResource }):
		return mode >= InjectWithSidecarResource
	}
	return mode >= InjectUndeclared
}

// assumeSidecars returns the same pods for each revision, and a gap for each namespace in which the change turns injection on or off.
func (r revisions) assumeSidecars(mode Injection) (pods [][]snapshot.Pod, gaps []result.Gap) {
	pods = make([][]snapshot.Pod, len(r))
	clients := r.unknownClients(mode)
	if len(clients) == 0 {
		return pods, nil
	}
	var templates []snapshot.Pod
	var unlabeled []string
	assumedFor := map[snapshot.Key]string{}
	for _, c := range clients {
		meta := snapshot.Meta{Kind: "Pod", Namespace: c.namespace, Name: c.podName(), Labels: union(c.labels, marked("", "").Labels)}
		for n := 2; assumedFor[meta.Key()] != "" || r[0].defined[meta.Key()]; n++ {
			meta.Name = c.podName() + "-" + strconv.Itoa(n)
		}
		assumedFor[meta.Key()] = c.String()
		templates = append(templates, snapshot.Pod{Meta: meta})
		if r.assumesInjection(c.namespace, mode) {
			unlabeled = append(unlabeled, c.namespace)
		}
	}
	var snapshots []*snapshot.Snapshot
	for _, x := range r {
		snapshots = append(snapshots, x.snap)
	}
	injected := idle.Inject(snapshots, templates, unlabeled)
	var relabeled effect.Gaps
	for i := range injected[0] {
		before := &injected[0][i]
		after := snapshot.Find(injected[len(r)-1], before.Key())
		switch {
		case after == nil: // a pod of another istiod revision is omitted
		case before.Proxy == nil && after.Proxy == nil:
		case before.Proxy == nil:
			r[len(r)-1].reportNewInjection(before.Namespace, &relabeled)
		case after.Proxy == nil:
			r[len(r)-1].reportLostInjection(before.Namespace, &relabeled)
		default:
			for side := range r {
				pod := *snapshot.Find(injected[side], before.Key())
				pod.Annotations = union(pod.Annotations, map[string]string{unseen.ForAnnotation: assumedFor[pod.Key()]})
				pods[side] = append(pods[side], pod)
			}
		}
	}
	return pods, relabeled.List
}

// reportNewInjection blocks the check only if the new sidecars would enforce a policy or a scope.
func (x *meshIndex) reportNewInjection(namespace string, gaps *effect.Gaps) {
	ns := snapshot.Find(x.snap.Namespaces, snapshot.Key{Kind: "Namespace", Name: namespace})
	if ns == nil {
		return
	}
	problem := effect.Problem("the change turns on sidecar injection in this namespace, whose workloads are not in the input.")
	outbound := x.control.views[0].Config.GetOutboundTrafficPolicy()
	isRestricted := outbound.GetMode() == meshconfig.MeshConfig_OutboundTrafficPolicy_REGISTRY_ONLY
	for key := range x.defined {
		isPolicy := key.Kind == "PeerAuthentication" || key.Kind == "AuthorizationPolicy" || key.Kind == "Sidecar"
		isRestricted = isRestricted || isPolicy && (key.Namespace == namespace || key.Namespace == x.control.root)
	}
	if isRestricted {
		gaps.Block("assumed-injection", ns.Ref(),
			problem.Explain("The new sidecars would enforce the mesh's policies.").Next(unseen.SupplyWorkloads))
	} else {
		gaps.Add(assume(ns.Ref(), nil, "%s They are assumed to work with sidecars.", textui.Sentence(problem.Problem)).gap)
	}
}

// reportLostInjection adds no gap for a move to ambient mode, after which the workloads are still in the mesh.
func (x *meshIndex) reportLostInjection(namespace string, gaps *effect.Gaps) {
	ns := snapshot.Find(x.snap.Namespaces, snapshot.Key{Kind: "Namespace", Name: namespace})
	if ns != nil && !snapshot.RequestsAmbient(ns.Labels, nil) {
		gaps.Block("assumed-injection", ns.Ref(),
			effect.Problem("the change turns off sidecar injection in this namespace, whose workloads are not in the input.").
				Next(unseen.SupplyWorkloads))
	}
}
