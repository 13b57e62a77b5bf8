package change

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/labelindex"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// repairedServices finds the Services whose selector or target port names match no pod, and sets their conditions.
// It returns them for each mesh without the faults of the base. If the base has none, it repairs those of the head.
func (a *Analysis) repairedServices(empty emptyServices) (repaired [2][]load.Object) {
	base, head := a.networks[reach.Base], a.networks[reach.Head]
	oldPods, pods := localPodsByNamespace(base), localPodsByNamespace(head)
	oldBackends, backends := podsByService(base, oldPods), podsByService(head, pods)
	for _, old := range base.Services() {
		current := head.Service(old.Namespace, old.Name)
		if current == nil || old.Cluster != "" || old.IsAlias() || empty.has(base.Host(old)) ||
			len(old.Spec.Selector) == 0 || len(current.Spec.Selector) == 0 {
			continue
		}
		name := [2]string{old.Namespace, old.Name}
		selected := oldBackends[name]
		if hasEndpoints(old, selected) && hasEndpoints(current, backends[name]) {
			continue
		}
		is := intendedPods(current, pods[old.Namespace], selected)
		was := intendedPods(old, oldPods[old.Namespace], is)
		if len(was) == 0 || len(is) == 0 || !a.mayAffectRequestsTo(base, old) {
			continue
		}
		faults := serviceFaults{selector: len(selected) == 0, ports: unmatchedPorts(old, was)}
		if object, changed := faults.repair(old, was, current); changed {
			empty[base.Host(old)] = emptyService{Service: old, condition: onceRepaired}
			repaired[reach.Base] = append(repaired[reach.Base], object)
			object, _ = faults.repair(current, is, current)
			repaired[reach.Head] = append(repaired[reach.Head], object)
		} else if object, changed = (serviceFaults{true, unmatchedPorts(current, is)}).repair(current, is, old); changed {
			empty[base.Host(old)] = emptyService{Service: old, condition: onceRestored}
			repaired[reach.Head] = append(repaired[reach.Head], object)
		}
	}
	return repaired
}

// localPodsByNamespace returns one replica of each workload.
func localPodsByNamespace(n *dataplane.Network) map[string][]*dataplane.Pod {
	pods := map[string][]*dataplane.Pod{}
	for _, pod := range n.Pods() {
		list := pods[pod.Namespace]
		if pod.Cluster == "" && (len(list) == 0 || !maps.Equal(list[len(list)-1].Labels, pod.Labels)) {
			pods[pod.Namespace] = append(list, pod)
		}
	}
	return pods
}

func hasEndpoints(svc *dataplane.Service, selected []*dataplane.Pod) bool {
	return len(selected) > 0 && len(unmatchedPorts(svc, selected)) == 0
}

func selectedPods(svc *dataplane.Service, pods []*dataplane.Pod) (selected []*dataplane.Pod) {
	for _, pod := range pods {
		if snapshot.Selects(svc.Spec.Selector, pod.Labels) {
			selected = append(selected, pod)
		}
	}
	return selected
}

// intendedPods returns the pods that a Service selects. Without any, it returns a pod of the workload that the Service has in the
// other mesh, or of the workload or application with the name of the Service.
func intendedPods(svc *dataplane.Service, pods, inOtherMesh []*dataplane.Pod) []*dataplane.Pod {
	if selected := selectedPods(svc, pods); len(selected) > 0 {
		return selected
	}
	for _, matches := range []func(*dataplane.Pod) bool{
		func(p *dataplane.Pod) bool { return len(inOtherMesh) > 0 && p.Workload() == inOtherMesh[0].Workload() },
		func(p *dataplane.Pod) bool { return p.Workload() == svc.Name },
		func(p *dataplane.Pod) bool {
			return cmp.Or(p.Labels["app"], p.Labels["app.kubernetes.io/name"]) == svc.Name
		},
	} {
		if i := slices.IndexFunc(pods, matches); i >= 0 {
			return pods[i : i+1]
		}
	}
	return nil
}

// unmatchedPorts returns the ports of a Service whose target is a name that none of the pods declares.
func unmatchedPorts(svc *dataplane.Service, pods []*dataplane.Pod) (numbers []int32) {
	for _, port := range svc.Spec.Ports {
		if !slices.ContainsFunc(pods, func(pod *dataplane.Pod) bool { return dataplane.TargetPort(&port, pod) != 0 }) {
			numbers = append(numbers, port.Port)
		}
	}
	return numbers
}

// serviceFaults are the fields of a Service that match no pod.
type serviceFaults struct {
	selector bool
	ports    []int32
}

// repair returns a Service in which those fields match the pods. It prefers the selector keys and target ports of the model.
func (f serviceFaults) repair(svc *dataplane.Service, pods []*dataplane.Pod, model *dataplane.Service) (_ load.Object, changed bool) {
	s := &corev1.Service{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Service"}, Spec: *svc.Spec.DeepCopy()}
	s.Namespace, s.Name, s.Labels, s.Annotations = svc.Namespace, svc.Name, maps.Clone(svc.Labels), maps.Clone(svc.Annotations)
	if f.selector && len(selectedPods(svc, pods)) == 0 {
		s.Spec.Selector, changed = selectorFor(pods[0], model.Spec.Selector), true
	}
	unmatched := unmatchedPorts(svc, pods)
	for i, port := range svc.Spec.Ports {
		if !slices.Contains(f.ports, port.Port) || !slices.Contains(unmatched, port.Port) {
			continue
		}
		target := dataplane.TargetPort(cmp.Or(model.Port(int(port.Port)), &port), pods[0])
		if unused := unusedPorts(&s.Spec, pods[0]); len(unused) > 0 && !slices.Contains(unused, target) {
			target = unused[0]
		}
		if target != 0 {
			s.Spec.Ports[i].TargetPort, changed = intstr.FromInt(target), true
		}
	}
	return load.Object{Obj: s, Source: svc.Source}, changed
}

// selectorFor gives the keys of a selector the values of a pod. If the pod lacks one, it returns all the labels of the pod.
func selectorFor(pod *dataplane.Pod, selector map[string]string) map[string]string {
	labels := maps.Clone(pod.Labels)
	maps.DeleteFunc(labels, func(key, _ string) bool { _, used := selector[key]; return !used })
	if len(labels) < len(selector) {
		return maps.Clone(pod.Labels)
	}
	return labels
}

// unusedPorts returns the ports of a pod that a Service does not target.
func unusedPorts(spec *corev1.ServiceSpec, pod *dataplane.Pod) (numbers []int) {
	for _, declared := range pod.Ports {
		if !slices.ContainsFunc(spec.Ports, func(p corev1.ServicePort) bool { return dataplane.TargetPort(&p, pod) == declared.Port }) {
			numbers = append(numbers, declared.Port)
		}
	}
	return numbers
}

// podsByService returns the pods that each local Service selects, by its namespace and name.
func podsByService(n *dataplane.Network, byNamespace map[string][]*dataplane.Pod) map[[2]string][]*dataplane.Pod {
	services := map[string]labelindex.Index[*dataplane.Service]{}
	for _, svc := range n.Services() {
		if svc.Cluster == "" && len(svc.Spec.Selector) > 0 {
			services[svc.Namespace] = services[svc.Namespace].With(svc, svc.Spec.Selector)
		}
	}
	selected := map[[2]string][]*dataplane.Pod{}
	for namespace, pods := range byNamespace {
		for _, pod := range pods {
			for _, svc := range services[namespace].Candidates(func(label string) string { return pod.Labels[label] }) {
				if name := [2]string{namespace, svc.Name}; snapshot.Selects(svc.Spec.Selector, pod.Labels) {
					selected[name] = append(selected[name], pod)
				}
			}
		}
	}
	return selected
}
