package complete

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// rolloutHash is the label by which Argo tells the pods of one template.
const rolloutHash = "rollouts-pod-template-hash"

// delivery makes the workloads and Services that Argo Rollouts and Flagger make, where the
// input lacks them.
func (c *completer) delivery() {
	if !slices.ContainsFunc(c.read.Objects, func(o load.Object) bool { _, is := o.Obj.(*unstructured.Unstructured); return is }) {
		return
	}
	deployments, have := map[target]*appsv1.Deployment{}, map[target]int{}
	var written []item[*unstructured.Unstructured]
	for i, o := range c.read.Objects {
		have[targetOf(o)] = i
		switch obj := o.Obj.(type) {
		case *appsv1.Deployment:
			deployments[target{"Deployment", obj.Namespace, obj.Name}] = obj
		case *unstructured.Unstructured:
			written = append(written, item[*unstructured.Unstructured]{obj, o.Source})
		}
	}
	sortItems(written)
	for _, w := range written {
		var made []object
		provenance := generatedFrom(w.obj.GetKind(), w.obj.GetName())
		rollout, canary := load.Rollout{}, canaryWorkloads{}
		switch kind := w.obj.GetKind(); {
		case !slices.Contains([]string{"Canary", "Rollout", "CloneSet", "StatefulSet", "DeploymentConfig"}, kind):
		case kind == "Canary" && load.Written(w.obj, &canary) == nil:
			if i, found := have[target{canary.Spec.TargetRef.Kind, w.obj.GetNamespace(), canary.Spec.TargetRef.Name}]; found {
				of, _ := c.read.Objects[i].Obj.(object)
				made = c.primaryOf(of, &canary)
				provenance.Related = snapshot.OwnerRef(canary.Spec.TargetRef)
			}
		case kind != "Canary" && load.Written(w.obj, &rollout) == nil:
			made = rolledOut(w.obj, &rollout, deployments)
			if kind == "StatefulSet" {
				provenance.Manifest.Kind = effect.KruiseStatefulSet
			}
			if ref := rollout.Spec.WorkloadRef; ref != nil {
				provenance.Related = snapshot.OwnerRef(*ref)
			}
		}
		before := len(c.read.Objects)
		for _, obj := range made {
			key := targetOf(load.Object{Obj: obj})
			switch i, found := have[key]; {
			case found && key.kind == "Service":
				c.takeOver(i, obj, provenance)
			case found:
			case key.kind == provenance.Related.Kind: // a Canary's primary workload is a copy of its target
				c.add(obj, w.source, &snapshot.Provenance{Manifest: provenance.Related, Related: provenance.Manifest})
			default:
				c.add(obj, w.source, provenance)
			}
		}
		if len(c.read.Objects) > before {
			c.delivered++
			c.noteMisplacedRoute(w, have)
		}
	}
}

// noteMisplacedRoute states the assumption for a Rollout whose VirtualService the input has only in another namespace.
// The name is NAME or NAME.NAMESPACE (argo-rollouts utils/istio/istio.go).
func (c *completer) noteMisplacedRoute(rollout item[*unstructured.Unstructured], have map[target]int) {
	name, _, _ := unstructured.NestedString(rollout.obj.Object,
		"spec", "strategy", "canary", "trafficRouting", "istio", "virtualService", "name")
	namespace := rollout.obj.GetNamespace()
	if _, found := have[target{"VirtualService", namespace, name}]; found || name == "" {
		return
	}
	for _, o := range c.read.Objects {
		if route := targetOf(o); route.kind == "VirtualService" && route.name == name {
			c.read.Gaps = append(c.read.Gaps, result.Gap{
				Kind: result.Assumed, Counted: true,
				Object: result.Ref{Kind: effect.Rollout, Namespace: namespace, Name: rollout.obj.GetName(), Source: rollout.source},
				Text: fmt.Sprintf("VirtualService %s/%s is not in the input. It is assumed to exist, because the Rollout cannot start "+
					"without it. To refer to the VirtualService in namespace %s, use the name %[2]s.%[3]s.", namespace, name, route.namespace),
			})
			return
		}
	}
}

// rolledOut is the ReplicaSet of a Rollout; nil: the Deployment that it refers to runs its pods.
func rolledOut(of *unstructured.Unstructured, r *load.Rollout, deployments map[target]*appsv1.Deployment) []object {
	template := r.Spec.Template
	if ref := r.Spec.WorkloadRef; ref != nil {
		d := deployments[target{ref.Kind, of.GetNamespace(), ref.Name}]
		if d == nil || d.Spec.Replicas == nil || *d.Spec.Replicas > 0 {
			return nil
		}
		template = d.Spec.Template
	}
	hash := templateHash(&template)
	template.Labels = withEntries(template.Labels, map[string]string{rolloutHash: hash})
	// The pods of a finished rollout get this metadata (argo-rollouts rollout/ephemeralmetadata.go).
	for strategy, role := range map[string]string{"canary": "stableMetadata", "blueGreen": "activeMetadata"} {
		labels, _, _ := unstructured.NestedStringMap(of.Object, "spec", "strategy", strategy, role, "labels")
		annotations, _, _ := unstructured.NestedStringMap(of.Object, "spec", "strategy", strategy, role, "annotations")
		template.Labels, template.Annotations = withEntries(template.Labels, labels), withEntries(template.Annotations, annotations)
	}
	return []object{&appsv1.ReplicaSet{
		TypeMeta:   metav1.TypeMeta{APIVersion: "apps/v1", Kind: "ReplicaSet"},
		ObjectMeta: metav1.ObjectMeta{Name: of.GetName() + "-" + hash, Namespace: of.GetNamespace()},
		Spec:       appsv1.ReplicaSetSpec{Replicas: r.Spec.Replicas, Selector: &metav1.LabelSelector{MatchLabels: template.Labels}, Template: template},
	}}
}
