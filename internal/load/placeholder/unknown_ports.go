package placeholder

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// UnknownPortsLabel marks a Service in which a port or target port is the placeholder of a secret or missing value.
const UnknownPortsLabel = "mesh-audit/unknown-ports"

// unknownPort returns the first port of a Service whose number stands in for a secret or missing value, or nil.
func (x *index) unknownPort(service *corev1.Service) *corev1.ServicePort {
	for i, port := range service.Spec.Ports {
		if x.files.Rendering.IsPlaceholder(port.Port) {
			return &service.Spec.Ports[i]
		}
	}
	return nil
}

// wantedPorts returns the ports of a Service that routes and Gateways use, although the Service lacks them.
func (x *index) wantedPorts(service *corev1.Service) (wanted []reference) {
	key := serviceKey(service.Namespace, service.Name)
	for _, r := range x.references {
		if r.service == key && r.port != 0 && r.portName == "" {
			wanted = append(wanted, r)
		}
	}
	for _, g := range x.gateways {
		selectedByBoth := func(labels map[string]string) bool {
			return snapshot.Selects(g.spec.GetSelector(), labels) && snapshot.Selects(service.Spec.Selector, labels)
		}
		for _, server := range g.spec.GetServers() {
			if slices.ContainsFunc(x.podLabels[service.Namespace], selectedByBoth) {
				wanted = append(wanted, reference{from: g.ref, port: int32(server.GetPort().GetNumber())})
			}
		}
	}
	return slices.DeleteFunc(wanted, func(r reference) bool { return hasPort(service, r.port) })
}

func hasPort(service *corev1.Service, number int32) bool {
	return slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == number })
}

// inferPorts gives each Service with an unknown port the ports that any revision uses. Otherwise, its routes would fail
// before and after a change. It returns a gap for each port that only a later revision uses.
func inferPorts(revisions ...*index) (gaps []result.Gap) {
	for side, x := range revisions {
		x.inferRoutePorts(revisions[0])
		for i, o := range x.files.Objects {
			written, ok := o.Obj.(*corev1.Service)
			if !ok || x.unknownPort(written) == nil && !x.hasUnknownTargetPort(written) {
				continue
			}
			service := written.DeepCopy()
			service.Labels, x.files.Objects[i].Obj = union(service.Labels, map[string]string{UnknownPortsLabel: "true"}), service
			ref := result.Ref{Kind: "Service", Namespace: service.Namespace, Name: service.Name, Source: o.Source}
			x.files.Gaps = append(x.files.Gaps, result.Gap{Kind: result.Assumed, Object: ref, Counted: true,
				Text: "The ports of this Service depend on a secret or missing value. The port numbers in this report are placeholders."})
			if x.unknownPort(written) == nil {
				continue
			}
			for _, user := range revisions {
				for _, r := range user.wantedPorts(service) {
					if addPort(service, *x.unknownPort(written), r); user != revisions[0] && side == 0 {
						gaps = append(gaps, effect.Unknown("unknown-service-port", r.from,
							effect.Problem("the change uses port %d of Service %s/%s, whose ports depend on a secret or missing value.",
								r.port, service.Namespace, service.Name).
								Next("Use --on with a cluster snapshot.")))
					}
				}
			}
		}
	}
	return gaps
}

func addPort(service *corev1.Service, port corev1.ServicePort, wanted reference) {
	if hasPort(service, wanted.port) {
		return
	}
	if wanted.service == (snapshot.Key{}) { // each port of a gateway needs a listener of its own
		port.TargetPort = intstr.FromInt32(wanted.port)
	} else if port.TargetPort == (intstr.IntOrString{}) {
		port.TargetPort = intstr.FromInt32(port.Port)
	}
	port.Name, port.Port, port.NodePort = fmt.Sprintf("%s-%d", cmp.Or(port.Name, "port"), wanted.port), wanted.port, 0
	service.Spec.Ports = append(service.Spec.Ports, port)
}

func (x *index) hasUnknownTargetPort(service *corev1.Service) bool {
	return slices.ContainsFunc(service.Spec.Ports, func(p corev1.ServicePort) bool {
		return x.files.Rendering.IsPlaceholder(cmp.Or(p.TargetPort.IntVal, p.Port))
	})
}

// listensOnUnknownPort reports whether a namespace, or any namespace if it is empty, has pods with an unknown port.
func (x *index) listensOnUnknownPort(namespace string) bool {
	for name, services := range x.services {
		if (namespace == "" || namespace == name) && slices.ContainsFunc(services, x.hasUnknownTargetPort) {
			return true
		}
	}
	return false
}

// portField matches the JSON of a policy that treats some ports differently from others.
var portField = regexp.MustCompile(`"ports"|"portNumber"|portLevelMtls|destination\.port`)
