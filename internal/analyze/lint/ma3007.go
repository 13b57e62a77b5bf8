package lint

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var discoverySelectorsCut = &Rule{
	ID: "MA3007", Name: "discovery-selectors-cut", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Namespace", "Service"},
	Run: func(p *Pass) {
		for g, proxy := range p.gateways() {
			if proxy.View.Selected(g.Namespace) {
				continue
			}
			object := result.Ref{Kind: "Namespace", Name: g.Namespace}
			if ns := proxy.View.Namespaces[g.Namespace]; ns != nil {
				object = ns.Ref()
			}
			f := result.Finding{
				Object: object, Field: "metadata.labels", Symptom: "connection refused",
				Fix:     p.Causes.Edits(&result.Cause{Object: result.Ref{Kind: "Service", Namespace: g.Namespace}}, cause.Site{Proxy: proxy}),
				Message: fmt.Sprintf("discoverySelectors exclude the namespace of gateway %s", p.nameOf(g)),
				Cause:   "istiod cannot see the gateway's Service, so Envoy listens on the Gateway ports instead of the Service's target ports.",
			}
			if !p.needsPortTranslation(proxy) {
				f.Severity, f.Symptom = result.SeverityWarning, ""
				f.Cause = "istiod ignores the Services, Secrets and Istio resources in this namespace. " +
					"The gateway's listeners work only while each Gateway port equals the Service's target port."
			}
			p.Report(f, g)
		}
	},
}

// needsPortTranslation reports whether a Service forwards one of a gateway's Gateway ports to another port.
// It reads the snapshot, because istiod's view lacks the resources of the excluded namespace.
func (p *Pass) needsPortTranslation(proxy *mesh.Proxy) bool {
	snap, served := proxy.Home.Snapshot, map[int]bool{}
	for _, gateway := range p.Mesh.Snapshot.Gateways {
		if includes(proxy.Pod.Labels, gateway.Spec.GetSelector()) {
			for _, server := range gateway.Spec.GetServers() {
				served[int(server.GetPort().GetNumber())] = true
			}
		}
	}
	translates := func(port corev1.ServicePort) bool {
		number := int(port.Port)
		if port.TargetPort.Type == intstr.Int {
			return served[number] && port.TargetPort.IntVal != 0 && port.TargetPort.IntVal != port.Port
		}
		return served[number] && !slices.ContainsFunc(proxy.Pod.Ports, func(declared snapshot.ContainerPort) bool {
			return declared.Name == port.TargetPort.StrVal && declared.Port == number
		})
	}
	return slices.ContainsFunc(snap.Services, func(svc snapshot.Config[*corev1.ServiceSpec]) bool {
		return svc.Namespace == proxy.Namespace && snapshot.Selects(svc.Spec.Selector, proxy.Pod.Labels) &&
			slices.ContainsFunc(svc.Spec.Ports, translates)
	})
}
