package mesh

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Annotations that istiod writes on the Gateways that it makes of the Gateway API's.
const (
	gatewayServiceAnnotation  = "internal.istio.io/gateway-service"
	parentNamespaceAnnotation = "internal.istio.io/parent-namespace"
)

// Bound reports whether a Gateway is for a router (GW-1), and by which of the
// Services in front of it. direct: by naming these, as the Gateway API does, not
// by the pod's labels.
func (p *Proxy) Bound(cfg *snapshot.Config[*networking.Gateway]) (targets []ServiceTarget, direct, bound bool) {
	if services, ok := cfg.Annotations[gatewayServiceAnnotation]; ok {
		namespace := cfg.Annotations[parentNamespaceAnnotation]
		if namespace == "" {
			namespace = cfg.Namespace
		}
		named := strings.Split(services, ",")
		for _, t := range p.Targets {
			if t.Service != nil && t.Service.Namespace == namespace && slices.Contains(named, t.Service.Host) {
				targets = append(targets, t)
			}
		}
		return targets, true, len(targets) > 0
	}
	for name, value := range cfg.Spec.GetSelector() {
		if got, ok := p.Labels.Lookup(name); !ok || got != value {
			return nil, false, false
		}
	}
	return p.Targets, false, true
}

// podless are the Gateways of the Gateway API and the Ingresses for which there is
// no gateway pod in any view. Of one namespace alone that is not known.
func (m *Mesh) podless() []result.Idle {
	if m.Snapshot.Partial != "" {
		return nil
	}
	var order []result.Ref
	why := map[result.Ref]string{} // empty: there is a pod
	for _, view := range m.Views {
		for _, cfg := range view.Gateways {
			if cfg.MadeOf == nil {
				continue
			}
			if text, known := why[cfg.MadeOf.Ref]; known && text == "" {
				continue
			} else if !known {
				order = append(order, cfg.MadeOf.Ref)
			}
			why[cfg.MadeOf.Ref] = view.withoutPods(cfg)
			if other := m.ignoringView(cfg.MadeOf.Ref); other != nil && why[cfg.MadeOf.Ref] != "" {
				why[cfg.MadeOf.Ref] = "the gateway pods use revision " + other.Revision + ", which ignores the Gateways of other revisions " +
					"because it runs Istio " + other.Version.String()
			}
		}
	}
	var out []result.Idle
	for _, ref := range order {
		if why[ref] != "" {
			out = append(out, result.Idle{Object: ref, Rule: "GW-1", Text: why[ref]})
		}
	}
	return out
}

// withoutPods says which pods a Gateway is for, where there are none.
func (v *View) withoutPods(cfg *snapshot.Config[*networking.Gateway]) string {
	services, elsewhere := cfg.Annotations[gatewayServiceAnnotation], ""
	for _, p := range v.Proxies {
		if p.Kind != RouterProxy || v.Flags.ScopeGatewayToNamespace && p.Namespace != cfg.Namespace {
			continue
		}
		if _, _, bound := p.Bound(cfg); bound {
			return ""
		}
		for _, t := range p.Targets {
			if t.Service != nil && slices.Contains(strings.Split(services, ","), t.Service.Host) {
				elsewhere = t.Service.Namespace
			}
		}
	}
	switch {
	case elsewhere != "":
		return "istiod looks for Service " + services + " only in the Gateway's namespace, but the Service is in " + elsewhere
	case services != "":
		return "the input has no gateway pod that is selected by Service " + strings.ReplaceAll(services, ",", " or ")
	}
	return "the input has no gateway pod with the label istio=" + cfg.Spec.GetSelector()["istio"]
}
