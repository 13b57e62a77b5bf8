package wds

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
)

// Fields returns a *Workload, *Service or *Authorization as a tree of maps, lists and strings, for showing differences.
// It omits the resource's name and the fields that are empty. For any other message, it returns nil.
func Fields(message any) map[string]any {
	var fields map[string]any
	switch m := message.(type) {
	case *Workload:
		services := map[string]any{}
		for _, served := range m.Services {
			services[served.Service.name] = "ports " + join(served.Ports)
		}
		fields = map[string]any{
			"addresses": join(m.Addresses), "hostname": m.Hostname, "network": m.Network, "node": m.Node,
			"trust_domain": m.TrustDomain, "service_account": m.ServiceAccount, "workload_name": m.WorkloadName,
			"canonical_name": m.CanonicalName, "canonical_revision": m.CanonicalRevision,
			"tunnel_protocol": choose(m.HBONE, "HBONE", "NONE"), "native_tunnel": m.NativeTunnel,
			"status": choose(m.Unhealthy, "UNHEALTHY", "HEALTHY"), "network_mode": choose(m.HostNetwork, "HOST_NETWORK", "STANDARD"),
			"waypoint": m.Waypoint.String(), "capacity": float64(m.Capacity),
			"services": services, "authorization_policies": join(m.AuthorizationPolicies),
		}
		if m.NetworkGateway != nil {
			fields["network_gateway"] = m.NetworkGateway.Address
		}
		if l := m.Locality; l != nil {
			fields["locality"] = strings.TrimRight(l.Region+"/"+l.Zone+"/"+l.Subzone, "/")
		}
	case *Service:
		fields = map[string]any{
			"addresses": join(m.Addresses), "ports": join(m.Ports), "subject_alt_names": join(m.SubjectAltNames),
			"waypoint": m.Waypoint.String(), "weighted_waypoints": join(m.WeightedWaypoints), "ingress_use_waypoint": m.IngressUseWaypoint,
			"canonical": m.Canonical, "visibility": choose(m.NamespaceOnly, "NAMESPACE", "PUBLIC"),
			"ip_families": [...]string{"AUTOMATIC", "IPV4_ONLY", "IPV6_ONLY", "DUAL"}[m.IPFamilies],
			"load_balancing": map[string]any{
				"mode":          [...]string{"UNSPECIFIED_MODE", "STRICT", "FAILOVER", "PASSTHROUGH"}[m.LoadBalancing.Mode],
				"health_policy": choose(m.LoadBalancing.AllowUnhealthy, "ALLOW_ALL", "ONLY_HEALTHY"),
			},
		}
		if m.merged != nil {
			fields["addresses"] = join(m.merged)
		}
	case *Authorization:
		groups := []any{}
		for _, group := range m.Groups {
			groups = append(groups, cmp.Or(joinWith(group, " and "), "all connections"))
		}
		fields = map[string]any{
			"scope": [...]string{"GLOBAL", "NAMESPACE", "WORKLOAD_SELECTOR"}[m.Scope], "action": choose(m.Deny, "DENY", "ALLOW"),
			"dry_run": m.DryRun, "groups": groups,
		}
	}
	maps.DeleteFunc(fields, func(_ string, value any) bool { return value == "" })
	return fields
}

func choose(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}

func join[T any](values []T) string { return joinWith(values, ",") }

func joinWith[T any](values []T, separator string) string {
	texts := make([]string, len(values))
	for i := range values {
		texts[i] = fmt.Sprint(values[i])
	}
	return strings.Join(texts, separator)
}

func (g *GatewayAddress) String() string {
	if g == nil {
		return ""
	}
	return cmp.Or(g.Hostname, g.Address.String())
}

func (w WeightedWaypoint) String() string { return fmt.Sprintf("%s %d%%", w.Destination, w.Weight) }

func (p Port) String() string {
	return fmt.Sprintf("%d:%d%s", p.ServicePort, p.TargetPort, [...]string{"", "/HTTP11", "/HTTP2", "/GRPC", "/TCP", "/TLS"}[p.AppProtocol])
}

func (m StringMatch) String() string {
	return choose(m.Type == Suffix || m.Type == Presence, "*", "") + m.Value + choose(m.Type == Prefix, "*", "")
}

func (m ServiceAccountMatch) String() string { return m.Namespace + "/" + m.ServiceAccount }

func (r Rules) String() string { return "(" + joinWith(r, " or ") + ")" }

func (m Match) String() string {
	var conditions []string
	add := func(name, values, notValues string) {
		if values != "" {
			conditions = append(conditions, name+"="+values)
		}
		if notValues != "" {
			conditions = append(conditions, name+"!="+notValues)
		}
	}
	add("namespaces", join(m.Namespaces), join(m.NotNamespaces))
	add("principals", join(m.Principals), join(m.NotPrincipals))
	add("service_accounts", join(m.ServiceAccounts), join(m.NotServiceAccounts))
	add("source_ips", join(m.SourceIPs), join(m.NotSourceIPs))
	add("destination_ips", join(m.DestinationIPs), join(m.NotDestinationIPs))
	add("destination_ports", join(m.DestinationPorts), join(m.NotDestinationPorts))
	return cmp.Or(strings.Join(conditions, " "), "no conditions")
}
