package lint

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// A policy's ports are compared with the one that the server's proxy gets the connection for,
// which is the container's (Istio pilot/pkg/security/authz/model/generator.go).
var policyPortOfService = &Rule{
	ID: "MA1025", Name: "policy-port-of-service", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "PeerAuthentication", "Service", "Pod"},
	Run: func(p *Pass) {
		for view, policy := range p.enforced() {
			for i, rule := range policy.Spec.GetRules() {
				for j, to := range rule.GetTo() {
					field, ports := fmt.Sprintf("spec.rules[%d].to[%d].operation", i, j), to.GetOperation().GetPorts()
					for _, g := range p.guarded(view, policy, result.Sidecar, result.Router) {
						p.servicePort(p.nameOf(g), p.Proxy(g).Targets, policy, field, ports, g)
					}
					for _, g := range p.guarded(view, policy, result.Waypoint) {
						p.reportTargetPortsAtWaypoint(g, policy, field, ports)
					}
					p.reportAmbientServicePorts(policy, field, ports)
				}
			}
		}
		p.exceptedPorts()
	},
}

// exceptedPorts tells of PeerAuthentications whose mode for one port is for none of the pods.
func (p *Pass) exceptedPorts() {
	for _, view := range p.Mesh.Views {
		if view.Policies == nil {
			continue
		}
		for _, policy := range view.Policies.PeerAuthentications {
			for g, proxy := range p.sidecars() {
				if near := policy.Namespace == proxy.Namespace || policy.Namespace == view.RootNamespace; proxy.View != view || !near || !scope.Attaches(peerPolicy{policy.Spec}, policy.Namespace, proxy) {
					continue
				}
				for _, t := range proxy.Targets {
					number := uint32(t.Port.Number)
					mode, written := policy.Spec.GetPortLevelMtls()[number]
					isTarget := func(t mesh.ServiceTarget) bool { return t.TargetPort == int(number) }
					if _, right := policy.Spec.GetPortLevelMtls()[uint32(t.TargetPort)]; !written || right || slices.ContainsFunc(proxy.Targets, isTarget) {
						continue
					}
					p.Report(result.Finding{
						Object: policy.Ref(), Field: fmt.Sprintf("spec.portLevelMtls[%d]", number), Severity: result.SeverityWarning,
						Message: fmt.Sprintf("mTLS mode %s is set for Service port %d instead of target port %d", mode.GetMode(), number, t.TargetPort),
						Cause: fmt.Sprintf("A PeerAuthentication matches the pod's port, not the Service port. %s receives this traffic on port %d.",
							p.nameOf(g), t.TargetPort),
					}, g)
				}
				p.undeclaredPorts(policy, g)
			}
		}
	}
}

// undeclaredPorts notes modes for ports that pods may have, though nothing says so.
func (p *Pass) undeclaredPorts(policy *snapshot.Config[*security.PeerAuthentication], g *result.Group) {
	proxy := p.Proxy(g)
	for _, number := range slices.Sorted(maps.Keys(policy.Spec.GetPortLevelMtls())) {
		declared := slices.ContainsFunc(proxy.Pod.Ports, func(c snapshot.ContainerPort) bool { return c.Port == int(number) })
		if !declared && len(proxy.Pod.Ports) > 0 && !slices.ContainsFunc(proxy.Targets, func(t mesh.ServiceTarget) bool { return t.TargetPort == int(number) || t.Port.Number == int(number) }) {
			p.NotJudged(policy.Ref(), "the policy sets an mTLS mode for port %d, "+
				"but workload %s does not declare that port in a container or Service", number, p.nameOf(g))
		}
	}
}

// servicePort tells of ports that only the Services of a server have.
func (p *Pass) servicePort(
	workload string, targets []mesh.ServiceTarget, policy *authorizationPolicy, field string, ports []string, groups ...*result.Group,
) {
	var wrong, right []string
	for _, port := range ports {
		number, err := strconv.Atoi(port)
		i := slices.IndexFunc(targets, func(t mesh.ServiceTarget) bool { return t.Port.Number == number })
		if err != nil || i < 0 || slices.Contains(ports, strconv.Itoa(targets[i].TargetPort)) || slices.ContainsFunc(targets, func(t mesh.ServiceTarget) bool { return t.TargetPort == number }) {
			right = append(right, port)
			continue
		}
		wrong, right = append(wrong, port), append(right, strconv.Itoa(targets[i].TargetPort))
	}
	for i, port := range ports {
		if !slices.Contains(wrong, port) {
			continue
		}
		f := result.Finding{
			Object: policy.Ref(), Field: field + ".ports", Symptom: "403",
			Message: fmt.Sprintf("%s rule uses Service port %s instead of target port %s", policy.Spec.GetAction(), port, right[i]),
			Cause: fmt.Sprintf("An AuthorizationPolicy matches the pod's port, not the Service port. %s receives this traffic on port %s.",
				workload, right[i]),
			Fix: []result.Fix{{Object: policy.Ref(), Field: field, YAML: "ports: " + list(right, "", "")}},
		}
		if policy.Spec.GetAction() == security.AuthorizationPolicy_DENY {
			f.Symptom = "requests that should be denied are allowed"
		} else if len(groups) == 0 {
			f.Symptom = "connection closed"
		}
		p.Report(f, groups...)
	}
}
