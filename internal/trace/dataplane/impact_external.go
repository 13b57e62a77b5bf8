package dataplane

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// isExternalName reports whether no client can resolve a name to a Service or a pod. See lookup and parseClusterName.
func (n *Network) isExternalName(host string) bool {
	rest, last := cutLastLabel(host)
	isNormalized := last != "" && host == strings.ToLower(host)
	isShort := !strings.Contains(rest, ".") || n.services().namespaces[last] // the client's search path can complete it
	if !isNormalized || isShort || literalAddress(host).IsValid() {
		return false
	}
	isQualified := last == "svc" || strings.Contains(host, ".svc.") || strings.HasSuffix(host, podDomain)
	return !isQualified && !slices.ContainsFunc(n.Mesh.Views, func(view *mesh.View) bool { return strings.HasSuffix(host, view.Domain) })
}

// sparesEntry reports whether an external name is the host of a ServiceEntry, and none of its addresses has an affected listener.
func (x *Impact) sparesEntry(host string, port int) bool {
	hasAffectedListener := func(address string) bool { return x.targets[hostPort{literalAddress(address).String(), port}] }
	isAffected := func(svc *mesh.Service) bool {
		if svc.Entry == nil || !svc.External || svc.Port(port) == nil {
			return true
		}
		mayResolveToPod := len(svc.Entry.Spec.GetAddresses()) > 0 || svc.Resolution == mesh.Passthrough
		addresses := []string{ExternalAddress.String(), svc.Address, svc.AutoV4, svc.AutoV6}
		return mayResolveToPod || slices.ContainsFunc(addresses, hasAffectedListener)
	}
	return !slices.ContainsFunc(x.network.Mesh.Views, func(view *mesh.View) bool {
		services := view.ServicesByHost(host)
		return len(services) == 0 || slices.ContainsFunc(services, isAffected)
	})
}

// serverNamesOf returns the server names that a filter chain requires, or "*". See envoy.ChainMatch.
func serverNamesOf(chain *result.Part) []string {
	names, hasNames := strings.CutPrefix(*chain.Match, "sni:")
	if !hasNames || strings.Contains(names, " ") { // the chain also matches something else
		return []string{"*"}
	}
	return strings.Split(names, ",")
}
