package install

import "cmp"

// networkPolicySince is the minor version whose istiod and gateway charts first had NetworkPolicies.
const networkPolicySince = 28

// networkPolicy returns the policy that a chart creates with global.networkPolicy.enabled. It allows all egress,
// and ingress from anywhere to the given ports.
func (c *chart) networkPolicy(name string, v, selector tree, ports []any) []tree {
	if !truthy(v, "global.networkPolicy.enabled") || minorOf(c.version) < networkPolicySince {
		return nil
	}
	return []tree{c.manifest("networking.k8s.io/v1", "NetworkPolicy", revisioned(name, v), nil, tree{"spec": tree{
		"podSelector": tree{"matchLabels": selector}, "policyTypes": []any{"Ingress", "Egress"},
		"ingress": []any{tree{"ports": ports}}, "egress": []any{tree{}},
	}})}
}

func tcpPorts(numbers ...int) (ports []any) {
	for _, number := range numbers {
		ports = append(ports, tree{"port": number})
	}
	return ports
}

// gatewayPolicyPorts returns the proxy's own ports and the target ports of the gateway's Service.
func gatewayPolicyPorts(servicePorts []any) []any {
	ports := tcpPorts(15021, 15020, 15090)
	for _, item := range servicePorts {
		port, _ := item.(tree)
		number := port["port"]
		if truthy(port, "targetPort") {
			number = port["targetPort"]
		}
		ports = append(ports, tree{"port": number, "protocol": cmp.Or(text(port, "protocol"), "TCP")})
	}
	return ports
}
