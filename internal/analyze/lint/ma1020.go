package lint

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var targetPortUnknown = &Rule{
	ID: "MA1020", Name: "target-port-unknown", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "Pod", "EndpointSlice", "Deployment", "StatefulSet"},
	Run: func(p *Pass) {
		for i := range p.Mesh.Snapshot.Services {
			written := &p.Mesh.Snapshot.Services[i]
			for n := range written.Spec.Ports {
				if port := &written.Spec.Ports[n]; len(written.Spec.Selector) == 0 {
					p.otherName(written, port.Name)
				} else if port.TargetPort.Type == intstr.String {
					p.unnamed(written, n)
				}
			}
		}
	},
}

// unnamed tells of a port of a Service for which its pods have no container port of the name.
func (p *Pass) unnamed(written *snapshot.Config[*corev1.ServiceSpec], n int) {
	port := &written.Spec.Ports[n]
	names, any := p.portNames(written.Namespace, written.Spec.Selector)
	if !any || slices.Contains(names, port.TargetPort.StrVal) {
		return
	}
	for _, view := range p.Mesh.Views {
		svc := view.Service(view.KubernetesHost(written.Name, written.Namespace), written.Namespace)
		if svc == nil || svc.Resolution == mesh.Alias || len(view.EndpointsByPort(svc, int(port.Port))) > 0 {
			continue
		}
		f := result.Finding{
			Object: written.Ref(), Field: fmt.Sprintf("spec.ports[%d].targetPort", n), Symptom: "503 UH",
			Message: fmt.Sprintf("no selected pod has a container port named %s", port.TargetPort.StrVal),
		}
		if len(names) > 0 {
			f.Cause = fmt.Sprintf("The pods have only these named ports: %s.", strings.Join(names, ", "))
		}
		if name := p.portMeant(written, port.TargetPort.StrVal, names); name != "" {
			f.Fix = []result.Fix{{Object: f.Object, Field: fmt.Sprintf("spec.ports[%d]", n), YAML: yamltext.Sprintf("targetPort: %s", name)}}
		}
		p.Report(f, p.calling(envoy.OutboundCluster(int(port.Port), "", svc.Host))...)
	}
}

// portMeant returns the container port that a missing name is a misspelling of, or otherwise the first one that no other port of the
// Service uses. A port that is in use probably speaks another protocol. It returns "" if there is neither.
func (p *Pass) portMeant(svc *snapshot.Config[*corev1.ServiceSpec], missing string, names []string) string {
	if i := slices.IndexFunc(names, func(name string) bool { return snapshot.Nearly(name, missing) }); i >= 0 {
		return names[i]
	}
	used := map[string]bool{}
	for i := range p.Mesh.Snapshot.Pods {
		pod := &p.Mesh.Snapshot.Pods[i]
		if pod.Namespace != svc.Namespace || !snapshot.Selects(svc.Spec.Selector, pod.Labels) {
			continue
		}
		for _, declared := range pod.Ports {
			used[declared.Name] = used[declared.Name] || declared.Container == "istio-proxy" ||
				slices.ContainsFunc(svc.Spec.Ports, func(port corev1.ServicePort) bool {
					if port.TargetPort.Type == intstr.String {
						return port.TargetPort.StrVal == declared.Name
					}
					return int(cmp.Or(port.TargetPort.IntVal, port.Port)) == declared.Port
				})
		}
	}
	if i := slices.IndexFunc(names, func(name string) bool { return !used[name] }); i >= 0 {
		return names[i]
	}
	return ""
}

// otherName tells of EndpointSlices that somebody wrote for a Service, none of which has the
// name of one of its ports: Kubernetes and istiod go by it.
func (p *Pass) otherName(written *snapshot.Config[*corev1.ServiceSpec], name string) {
	var of *snapshot.EndpointSlice
	for i := range p.Mesh.Snapshot.Slices {
		slice := &p.Mesh.Snapshot.Slices[i]
		if slice.Namespace != written.Namespace || slice.Service != written.Name || slice.Cluster != written.Cluster ||
			len(slice.Endpoints) == 0 {
			continue
		}
		if slices.ContainsFunc(slice.Ports, func(port snapshot.SlicePort) bool { return port.Name == name }) {
			return
		}
		of = slice
	}
	if of == nil || len(of.Ports) == 0 {
		return
	}
	for _, view := range p.Mesh.Views {
		svc := view.Service(view.KubernetesHost(written.Name, written.Namespace), written.Namespace)
		if svc != nil && svc.Ref == written.Ref() {
			port := svc.Ports[slices.IndexFunc(written.Spec.Ports, func(port corev1.ServicePort) bool { return port.Name == name })]
			f := result.Finding{
				Object: of.Ref(), Field: "ports", Symptom: "503 UH",
				Message: fmt.Sprintf("EndpointSlice has no port named %q", name),
				Cause: fmt.Sprintf("Service ports are matched to EndpointSlice ports by name, so port %d of Service %s/%s has no endpoints.",
					port.Number, written.Namespace, written.Name),
			}
			p.Report(f, p.calling(envoy.OutboundCluster(port.Number, "", svc.Host))...)
		}
	}
}

// portNames are the names of the container ports of the pods that a selector selects, sorted;
// any: there is such a pod.
func (p *Pass) portNames(namespace string, selector map[string]string) (names []string, any bool) {
	for i := range p.Mesh.Snapshot.Pods {
		pod := &p.Mesh.Snapshot.Pods[i]
		if len(selector) == 0 || pod.Namespace != namespace || !mesh.LabelsOf(pod.Labels).Include(selector) {
			continue
		}
		any = true
		for _, port := range pod.Ports {
			if port.Name != "" && !slices.Contains(names, port.Name) {
				names = append(names, port.Name)
			}
		}
	}
	slices.Sort(names)
	return names, any
}
