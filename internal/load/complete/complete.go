package complete

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/ptr"

	extensionsv1alpha1 "istio.io/client-go/pkg/apis/extensions/v1alpha1"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"k8s.io/apimachinery/pkg/labels"
)

// AssumedAnnotation marks an object that completion made.
const AssumedAnnotation = snapshot.AssumedAnnotation

// Options are what the rule needs beside the input.
type Options struct {
	Overrides snapshot.Overrides
	Inject    Injection
	// Around is the mesh that the input will be laid on; nil: the input is whole.
	Around *Around
	// Assigned are addresses made up before, for the same objects in another
	// version of the mesh: they are taken again, and those that are made up now
	// are added. Nil: none.
	Assigned *Assigned
	// ControlPlane has the istiod and mesh configuration of the primary cluster, if the input is a cluster without its own istiod.
	ControlPlane *load.Result
}

// Apply completes the objects of r in place and adds a gap for each kind of
// thing that it made up. Applying it again changes nothing.
func Apply(r *load.Result, o Options) {
	controlPlane := cmp.Or(o.ControlPlane, r)
	if o.Around != nil && o.Around.ProxyVersion != "" && len(findMesh(controlPlane, o.Overrides).versions) == 0 {
		o.Overrides.IstioVersion = cmp.Or(o.Overrides.IstioVersion, o.Around.ProxyVersion)
	}
	c := &completer{injected: map[string]bool{}, read: r, mesh: findMesh(controlPlane, o.Overrides), around: o.Around, assigned: o.Assigned}
	c.standbyPods = map[*corev1.Pod]string{}
	if c.around == nil {
		c.around = &Around{}
	}
	if c.assigned == nil {
		c.assigned = NewAssigned()
	}
	c.readMembership(o.Overrides)
	c.nodes = slices.Clip(c.around.NodeList)
	if o.Around == nil { // otherwise, package overlay decides what these controllers update
		c.delivery()
	}
	if o.Around == nil && o.ControlPlane == nil { // only a primary cluster's pools are read
		c.pools(o.Overrides)
	}
	c.flaggerRoutes()
	c.index()
	if o.Around == nil {
		c.autoscaleRollouts()
	}
	c.namespaces(o.Inject.Unknown)
	c.assumeInjection(&o)
	c.gateways()
	c.network = c.injectedNetwork(controlPlane)
	c.clusterIPs()
	c.pods()
	c.endpointSlices()
	c.entryAddresses()
	c.wasmVersions()
	c.checkNetworkLabel()
	r.Elsewhere = append(r.Elsewhere, c.missingLabels...)
	r.Gaps = append(r.Gaps, c.gaps()...)
}

// completer is the state of one Apply.
type completer struct {
	read     *load.Result
	mesh     meshFacts
	around   *Around
	assigned *Assigned
	network  string            // see injectedNetwork
	networks map[string]string // by revision; they take precedence

	namespace map[string]*corev1.Namespace
	services  []item[*corev1.Service]
	podItems  []item[*corev1.Pod]
	nodes     []snapshot.Node
	minimum   map[target]int32 // HPA minimum by scale target
	sliced    map[target]bool  // services that have slices
	endpoints []item[*corev1.Endpoints]
	injected  map[string]bool // namespaces that are assumed to be
	entries   []item[*networkingv1.ServiceEntry]

	standby     map[target]string // the canary Service of each Canary's target; see serves
	standbyPods map[*corev1.Pod]string

	madePools int

	missingLabels []snapshot.Key // see unseen.InjectionLabel and unseen.NetworkLabel

	ambientPods, waypoints, ztunnels int
	ambientIgnored                   []string // namespaces of the pods that request ambient mode while it is disabled

	madeIPs, madePods, madeSlices, madeAddresses, madeWorkloads, madeVersions, started, mirrored, leftOut, sidecars, madeGateways, delivered int
}

// item is a typed object with its origin.
type item[T metav1.Object] struct {
	obj    T
	source result.Source
}

type target struct{ kind, namespace, name string }

// index sorts what the steps look up. Objects of one kind are taken by
// namespace and name, so that the order of the input does not matter.
func (c *completer) index() {
	c.namespace = map[string]*corev1.Namespace{}
	c.minimum = map[target]int32{}
	c.sliced = map[target]bool{}
	for _, o := range c.read.Objects {
		switch obj := o.Obj.(type) {
		case *corev1.Namespace:
			c.namespace[obj.Name] = obj
		case *corev1.Node:
			c.nodes = append(c.nodes, snapshot.Node{Meta: snapshot.Meta{Name: obj.Name, Labels: obj.Labels}, Taints: obj.Spec.Taints})
		case *corev1.Service:
			c.services = append(c.services, item[*corev1.Service]{obj, o.Source})
		case *corev1.Pod:
			c.podItems = append(c.podItems, item[*corev1.Pod]{obj, o.Source})
		case *corev1.Endpoints:
			c.endpoints = append(c.endpoints, item[*corev1.Endpoints]{obj, o.Source})
		case *discoveryv1.EndpointSlice:
			c.sliced[target{"Service", obj.Namespace, obj.Labels[discoveryv1.LabelServiceName]}] = true
		case *autoscalingv2.HorizontalPodAutoscaler:
			ref := obj.Spec.ScaleTargetRef
			c.minimum[target{ref.Kind, obj.Namespace, ref.Name}] = ptr.Deref(obj.Spec.MinReplicas, 1)
		case *autoscalingv1.HorizontalPodAutoscaler:
			ref := obj.Spec.ScaleTargetRef
			c.minimum[target{ref.Kind, obj.Namespace, ref.Name}] = ptr.Deref(obj.Spec.MinReplicas, 1)
		case *networkingv1.ServiceEntry:
			c.entries = append(c.entries, item[*networkingv1.ServiceEntry]{obj, o.Source})
		}
	}
	sortItems(c.services)
	sortItems(c.podItems)
	sortItems(c.entries)
	sortItems(c.endpoints)
}

func sortItems[T metav1.Object](items []item[T]) {
	slices.SortStableFunc(items, func(x, y item[T]) int {
		if order := strings.Compare(x.obj.GetNamespace(), y.obj.GetNamespace()); order != 0 {
			return order
		}
		return strings.Compare(x.obj.GetName(), y.obj.GetName())
	})
}

// object is one of Kubernetes or Istio.
type object interface {
	runtime.Object
	metav1.Object
}

func generatedFrom(kind, name string) *snapshot.Provenance {
	return &snapshot.Provenance{Manifest: snapshot.OwnerRef{Kind: kind, Name: name}}
}

// add marks a synthesized object and puts it into the input, at the location of its manifest.
func (c *completer) add(obj object, source result.Source, provenance *snapshot.Provenance) {
	annotations := maps.Clone(obj.GetAnnotations())
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[AssumedAnnotation] = "true"
	obj.SetAnnotations(annotations)
	c.read.Objects = append(c.read.Objects, load.Object{Obj: obj, Source: source, Provenance: provenance})
}

// namespaces makes those that objects name and the input lacks, and labels each
// with its name as the API server does. Of some it is not known whether they are injected.
func (c *completer) namespaces(unknown []string) {
	wanted := map[string]bool{c.mesh.root: true}
	for _, o := range c.read.Objects {
		if m, ok := o.Obj.(metav1.Object); ok && m.GetNamespace() != "" {
			wanted[m.GetNamespace()] = true
		}
	}
	forRoutes := c.routeLabels()
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if c.namespace[name] != nil {
			continue
		}
		ns := &corev1.Namespace{
			TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"},
			ObjectMeta: metav1.ObjectMeta{Name: name},
		}
		assume := func(required map[string]string, requirer string) {
			if len(required) > 0 && c.around.Running == nil {
				ns.Labels = labels.Merge(ns.Labels, required)
				c.read.Gaps = append(c.read.Gaps, result.Gap{
					Kind: result.Assumed, Object: result.Ref{Kind: "Namespace", Name: name},
					Text: "the Namespace is not in the input, so it is assumed to have the labels that " + requirer + " require",
				})
			}
		}
		if assume(forRoutes[name], "the Gateways of its routes"); name != c.mesh.root {
			assume(c.mesh.discovered, "discoverySelectors")
		}
		c.namespace[name] = ns
		c.add(ns, result.Source{}, nil)
		if slices.Contains(unknown, name) {
			c.read.Gaps = append(c.read.Gaps, result.Gap{
				Kind: result.Assumed, Object: result.Ref{Kind: "Namespace", Name: name},
				Text: "the Namespace is not in the input, so its workloads are assumed to have no sidecar (override with --inject)",
			})
		}
	}
	for _, ns := range c.namespace {
		if ns.Labels[corev1.LabelMetadataName] == "" {
			ns.Labels = maps.Clone(ns.Labels)
			if ns.Labels == nil {
				ns.Labels = map[string]string{}
			}
			ns.Labels[corev1.LabelMetadataName] = ns.Name
		}
	}
}

func (c *completer) wasmVersions() {
	for _, o := range c.read.Objects {
		if plugin, ok := o.Obj.(*extensionsv1alpha1.WasmPlugin); ok && plugin.ResourceVersion == "" {
			plugin.ResourceVersion = mesh.AssumedResourceVersion
			c.madeVersions++
		}
	}
}

func (c *completer) gaps() []result.Gap {
	out := c.ambientGaps()
	say := func(n int, format string, args ...any) {
		if n > 0 {
			out = append(out, result.Gap{Kind: result.Assumed, Text: fmt.Sprintf(format, args...)})
		}
	}
	say(c.sidecars, "%d Pods are assumed to have a sidecar (override with --inject)", c.sidecars)
	say(c.madeGateways,
		"for %d Gateway API Gateways, mesh-audit synthesized the Deployment and Service that istiod would create. "+
			"The Gateways' TLS certificates are assumed to exist", c.madeGateways)
	say(c.madePools, "for %d InferencePools, mesh-audit synthesized the Service that istiod would create", c.madePools)
	say(c.delivered, "%d Argo Rollouts and Flagger Canaries are analyzed as if their rollout had completed", c.delivered)
	say(c.madeIPs, "cluster IPs were synthesized for %d Services that have none in the input. "+
		"The addresses come from %s and are assigned in order of namespace and name", c.madeIPs, serviceNetwork)
	say(c.madePods, "Pods were synthesized for %d workloads (%d Pods in total), with IP addresses from %s",
		c.madeWorkloads, c.madePods, podNetwork)
	say(c.started, "%d Pods without a status are treated as running, with addresses from %s", c.started, podNetwork)
	say(c.mirrored, "%d EndpointSlices were synthesized from Endpoints resources", c.mirrored)
	say(c.madeSlices, "%d EndpointSlices were synthesized from Service selectors", c.madeSlices)
	say(c.madeAddresses, "ServiceEntry hosts were assigned virtual IP addresses from %s and %s (%d addresses in total)",
		entryNetwork, entryNetwork6, c.madeAddresses)
	say(c.madeVersions, "%d WasmPlugins have no resourceVersion in the input. istiod includes the resourceVersion in proxy configuration, "+
		"so size estimates assume a value of %d digits",
		c.madeVersions, len(mesh.AssumedResourceVersion))
	if c.leftOut > 0 {
		out = append(out, result.Gap{Kind: result.Unmodelled, All: true,
			Text: fmt.Sprintf("%d Pods were omitted from the analysis. mesh-audit synthesizes at most %d Pods per workload, and stops when it "+
				"runs out of IP addresses in %s", c.leftOut, maxReplicas, podNetwork)})
	}
	return out
}

// autoscaleRollouts applies the HPA of each Rollout, or similar resource, to its synthesized ReplicaSet.
func (c *completer) autoscaleRollouts() {
	for _, o := range c.read.Objects {
		set, isSet := o.Obj.(*appsv1.ReplicaSet)
		if !isSet || o.Provenance == nil {
			continue
		}
		kind, _, _ := strings.Cut(o.Provenance.Manifest.Kind, ".")
		if minimum := c.minimum[target{kind, set.Namespace, o.Provenance.Manifest.Name}]; scalesUp(set.Spec.Replicas, minimum) {
			set.Spec.Replicas = &minimum
		}
	}
}

// replicas tells how many Pods a workload runs: the HPA's minimum, else its own number.
func (c *completer) replicas(kind string, meta metav1.ObjectMeta, written *int32) int {
	workload := target{kind, meta.Namespace, meta.Name}
	if _, isStandby := c.standby[workload]; isStandby && ptr.Deref(written, 1) == 0 {
		written = nil // Flagger scales a Canary's target up for each rollout
	}
	n := ptr.Deref(written, 1)
	if minimum, ok := c.minimum[workload]; ok && (written == nil || scalesUp(written, minimum)) {
		n = minimum
	}
	return int(max(0, n))
}

// scalesUp reports whether an HPA raises a workload to its minimum.
// Zero replicas disable the HPA (Kubernetes pkg/controller/podautoscaler/horizontal.go).
func scalesUp(written *int32, minimum int32) bool {
	if written == nil {
		return minimum > 0
	}
	return *written > 0 && minimum > *written
}
