package snapshot

import (
	"encoding/json"
	"net"
	"sort"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Provenance names the manifests from which an object was generated. They are in the object's namespace.
type Provenance struct {
	// Manifest determines the object's content: the workload of a Pod, the Rollout of a ReplicaSet, or the Canary of a route.
	Manifest OwnerRef
	// Related is a second manifest that the object needs, or zero: the target of a Canary or of a workloadRef,
	// the Canary of a primary workload, or the Service of mirrored Endpoints.
	Related OwnerRef
}

// SetProvenance sets Meta.Provenance for the objects that are added next.
func (b *Builder) SetProvenance(p *Provenance) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.provenance = p
}

// Generator is a Flagger Canary, an Argo Rollout, an OpenKruise workload or an OpenShift DeploymentConfig.
// The model reads only the objects that are generated from it.
type Generator struct {
	Meta
	// Spec has the fields that determine those objects, as JSON. Digests replace pod templates and annotations, which can contain secrets.
	Spec string
}

// addGenerator keeps an object if it is a Generator.
func (b *Builder) addGenerator(u *unstructured.Unstructured, src result.Source) bool {
	kind := u.GetKind()
	if kind == "StatefulSet" { // the built-in kind is never unstructured
		kind = effect.KruiseStatefulSet
	}
	var spec map[string]any
	switch {
	case kind == effect.Canary:
		spec = canarySpec(u)
	case effect.IsRolloutKind(kind):
		spec = rolloutSpec(u)
	default:
		return false
	}
	text, _ := json.Marshal(spec) // plain values: cannot fail
	m := metav1.ObjectMeta{Namespace: u.GetNamespace(), Name: u.GetName(), Labels: u.GetLabels(), Annotations: u.GetAnnotations()}
	b.snap.Generators = append(b.snap.Generators, Generator{Meta: b.metaOf(kind, &m, src), Spec: string(text)})
	return true
}

// specField returns a field of the spec, or nil. The result is shared with the object.
func specField(u *unstructured.Unstructured, path ...string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(u.Object, append([]string{"spec"}, path...)...)
	return value
}

func rolloutSpec(u *unstructured.Unstructured) map[string]any {
	var template corev1.PodTemplateSpec
	text, _ := json.Marshal(specField(u, "template"))
	_ = json.Unmarshal(text, &template) // package load has rejected an invalid template
	podMetadata, _ := json.Marshal([]any{
		specField(u, "strategy", "canary", "stableMetadata"), specField(u, "strategy", "blueGreen", "activeMetadata"),
	})
	return map[string]any{
		"replicas": specField(u, "replicas"), "workloadRef": specField(u, "workloadRef"),
		"template": effect.Digest(WrittenIn(&template), string(podMetadata)),
	}
}

func canarySpec(u *unstructured.Unstructured) map[string]any {
	service, _, _ := unstructured.NestedMap(u.Object, "spec", "service")
	for _, role := range []string{"apex", "canary", "primary"} {
		if metadata, _ := service[role].(map[string]any); metadata["annotations"] != nil {
			metadata["annotations"] = effect.Digest(metadata["annotations"])
		}
	}
	var caller Caller
	caller.addCanaryWebhooks(u)
	var webhooks []map[string]any
	for _, to := range caller.Targets {
		host := strings.TrimSuffix(to.Service+"."+to.Namespace, ".")
		webhooks = append(webhooks, map[string]any{"url": to.Scheme + "://" + net.JoinHostPort(host, strconv.Itoa(to.Port)) + to.Path})
	}
	return map[string]any{
		"provider": specField(u, "provider"), "targetRef": specField(u, "targetRef"), "service": service,
		"analysis": map[string]any{"match": specField(u, "analysis", "match"), "webhooks": webhooks},
	}
}

// Definition names the resource that users edit: the Rollout or similar resource of a generated ReplicaSet, or the workload itself.
func (w *Workload) Definition() result.Ref {
	ref := w.Ref()
	if p := w.Provenance; p != nil && effect.IsRolloutKind(p.Manifest.Kind) {
		ref.Kind = p.Manifest.Kind
		ref.Name = p.Manifest.Name
	}
	return ref
}

// FindWorkload returns the workload with a key, or the generated ReplicaSet whose Definition has that key. It can return nil.
func (s *Snapshot) FindWorkload(k Key) *Workload {
	if !effect.IsRolloutKind(k.Kind) {
		return Find(s.Workloads, k)
	}
	first := sort.Search(len(s.Workloads), func(i int) bool {
		return s.Workloads[i].Key().Compare(Key{Namespace: k.Namespace, Name: k.Name}) >= 0
	})
	for i := first; i < len(s.Workloads); i++ {
		w := &s.Workloads[i]
		if w.Namespace != k.Namespace || !strings.HasPrefix(w.Name, k.Name) {
			break
		}
		if w.Provenance != nil && w.Provenance.Manifest == (OwnerRef{k.Kind, k.Name}) {
			return w
		}
	}
	return nil
}
