package gatewayapi

import (
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// securedPort is a port that BackendTLSPolicies can name.
type securedPort struct {
	name   string
	number uint32
}

// target is a Service or ServiceEntry with the policies for it, the oldest first.
type target struct {
	kind, namespace, name string
	hosts                 []string
	ports                 []securedPort
	policies              []object[*gw.BackendTLSPolicySpec]
	sections              []string // that each policy is for; empty: all ports
}

// backendTLS makes DestinationRules of BackendTLSPolicies: one for each host of what
// they are for (GWA-49). They have no creation time, so that they come before the
// user's (GWA-51).
func (t *translation) backendTLS() {
	if !t.Behaviours.StableBackendTLS && !t.Flags.Alpha {
		return
	}
	targets := map[owner]*target{}
	for _, policy := range sortByAge(of[*gw.BackendTLSPolicySpec](t)) {
		for i := range policy.spec.TargetRefs {
			ref := &policy.spec.TargetRefs[i]
			section := string(or(ref.SectionName, ""))
			key := owner{string(ref.Kind), policy.Namespace, string(ref.Name)}
			to := targets[key]
			if to == nil {
				if to = t.securable(key); to == nil {
					t.lacking(policy.Meta, fieldOf("spec.targetRefs", i), "GWA-49", key,
						" to which istiod can apply this BackendTLSPolicy")
					continue
				}
				targets[key] = to
			}
			if !t.Behaviours.PolicySections {
				section = ""
			}
			if section != "" && to.port(section) == nil {
				t.idle(policy.Meta, fieldOf("spec.targetRefs", i), "GWA-49", false, "there is no port named "+section+" on "+key.String())
				continue
			}
			if slices.Contains(to.sections, section) {
				continue
			}
			to.policies, to.sections = append(to.policies, policy), append(to.sections, section)
		}
	}
	for _, to := range targets {
		for _, host := range to.hosts {
			if len(to.policies) > 0 {
				t.out.DestinationRules = append(t.out.DestinationRules, to.rule(host, t.Input))
			}
		}
	}
}

// securable is what policies can be for; nil: there is no such thing.
func (t *translation) securable(key owner) *target {
	to := &target{kind: key.kind, namespace: key.namespace, name: key.name}
	switch key.kind {
	case "Service":
		service := t.Service(key.namespace, key.name)
		if service == nil {
			return nil
		}
		to.hosts = []string{t.fullName(key.name, key.namespace)}
		for _, p := range service.Spec.Ports {
			to.ports = append(to.ports, securedPort{p.Name, uint32(p.Port)})
		}
		return to
	case "ServiceEntry":
		entry := t.Entry(key.namespace, key.name)
		if entry == nil || !t.Behaviours.PolicySections {
			return nil
		}
		to.hosts = entry.Spec.GetHosts()
		for _, p := range entry.Spec.GetPorts() {
			to.ports = append(to.ports, securedPort{p.GetName(), p.GetNumber()})
		}
		return to
	}
	return nil
}

func (to *target) port(name string) *securedPort {
	for i := range to.ports {
		if to.ports[i].name == name {
			return &to.ports[i]
		}
	}
	return nil
}

func (to *target) rule(host string, in *Input) snapshot.Config[*networking.DestinationRule] {
	name := to.name + "~" + madeOfGateways
	if to.kind == "ServiceEntry" {
		name = to.name + "~" + strings.ReplaceAll(host, ".", "-") + "~" + madeOfGateways
	}
	policy := &networking.TrafficPolicy{}
	var parents []string
	for i, p := range to.policies {
		settings := clientTLS(p, in)
		if section := to.sections[i]; section == "" {
			policy.Tls = settings
		} else {
			policy.PortLevelSettings = append(policy.PortLevelSettings, &networking.TrafficPolicy_PortTrafficPolicy{
				Port: &networking.PortSelector{Number: to.port(section).number}, Tls: settings,
			})
		}
		if parent := "BackendTLSPolicy/" + p.Namespace + "." + p.Name; !slices.Contains(parents, parent) {
			parents = append(parents, parent)
		}
	}
	meta := made(to.policies[0].Meta, "DestinationRule", to.namespace, name, map[string]string{parentsKey: strings.Join(parents, ",")})
	meta.Created = oldest
	return snapshot.Config[*networking.DestinationRule]{Meta: meta, Spec: &networking.DestinationRule{Host: host, TrafficPolicy: policy}}
}

// clientTLS: only a ConfigMap can hold the authorities; where something else is named,
// proxies get none that works, so that nothing is sent in the clear.
func clientTLS(p object[*gw.BackendTLSPolicySpec], in *Input) *networking.ClientTLSSettings {
	v := &p.spec.Validation
	out := &networking.ClientTLSSettings{Mode: networking.ClientTLSSettings_SIMPLE, Sni: string(v.Hostname)}
	for _, name := range v.SubjectAltNames {
		switch name.Type {
		case gw.HostnameSubjectAltNameType:
			out.SubjectAltNames = append(out.SubjectAltNames, string(name.Hostname))
		case gw.URISubjectAltNameType:
			out.SubjectAltNames = append(out.SubjectAltNames, string(name.URI))
		}
	}
	if in.Flags.VerifiesHostname && len(v.SubjectAltNames) == 0 && v.Hostname != "" {
		out.SubjectAltNames = []string{string(v.Hostname)}
	}
	if v.WellKnownCACertificates == nil && len(v.CACertificateRefs) > 0 {
		out.CredentialName = "invalid://"
		ref := &v.CACertificateRefs[0]
		key := snapshot.Key{Kind: "ConfigMap", Namespace: p.Namespace, Name: string(ref.Name)}
		if ref.Kind == "ConfigMap" && ref.Group == "" && snapshot.Find(in.InvalidCABundles, key) == nil {
			out.CredentialName = "configmap://" + p.Namespace + "/" + string(ref.Name)
		}
	}
	return out
}
