package diff

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// editedHosts returns the hosts that istiod pushes for a Service or ServiceEntry. It compares each host of a ServiceEntry
// separately (Istio pilot/pkg/serviceregistry/serviceentry controller.go, pushServiceUpdates).
func (c *comparer) editedHosts(in *result.Input) []string {
	o := objectOf(in.Ref())
	before, _ := c.base.pushFields(o)
	after, _ := c.head.pushFields(o)
	hosts := distinct(slices.Concat(c.hostsFor(o), before.Spec.Hosts, after.Spec.Hosts))
	if !editsOnly(in, "spec.hosts") {
		return hosts
	}
	return slices.DeleteFunc(hosts, func(host string) bool {
		return slices.Contains(before.Spec.Hosts, host) && slices.Contains(after.Spec.Hosts, host)
	})
}

// hostsMatchingRule returns the services that match the old or the new host of a DestinationRule
// (Istio SidecarScope.ServicesForHostname).
func (c *comparer) hostsMatchingRule(rule object) []string {
	var hosts []string
	for _, s := range []*side{c.base, c.head} {
		fields, _ := s.pushFields(rule)
		written := fields.Spec.Host
		if !hostname.IsWildcard(written) && !isShortHost(written) {
			hosts = append(hosts, written)
			continue
		}
		prefix := written + "." + rule.namespace + ".svc."
		for host := range s.services {
			if strings.HasPrefix(host, prefix) || hostname.IsWildcard(written) && hostname.Overlap(written, host) {
				hosts = append(hosts, host)
			}
		}
	}
	return slices.DeleteFunc(distinct(hosts), func(host string) bool { return host == "" })
}
