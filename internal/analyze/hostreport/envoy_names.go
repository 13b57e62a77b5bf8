package hostreport

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// bootstrapNames are in Istio's tools/packaging/common/envoy_bootstrap.json. istioctl lists them with what istiod sends.
var bootstrapNames = []string{"agent", "prometheus_stats", "sds-grpc", "xds-grpc", "0.0.0.0_15021", "0.0.0.0_15090"}

// IsEnvoyName reports whether a name has the form of a service's cluster or of a listener, which no workload or host has.
func IsEnvoyName(name string) bool {
	_, isListener := parseListener(name)
	return isListener || envoy.ParseClusterName(name).Direction != ""
}

// MayBeEnvoyName reports whether a cluster or listener of another form can have a name, such as PassthroughCluster. It predicts nothing.
func MayBeEnvoyName(snap *snapshot.Snapshot, name string) bool {
	hasEnvoyStyle := name != strings.ToLower(name) || strings.Contains(name, "_")
	if hasEnvoyStyle && !strings.ContainsAny(name, "/.") || slices.Contains(bootstrapNames, name) {
		return true
	}
	addsName := func(patch *networking.EnvoyFilter_EnvoyConfigObjectPatch) bool {
		isResource := patch.GetApplyTo() == networking.EnvoyFilter_CLUSTER || patch.GetApplyTo() == networking.EnvoyFilter_LISTENER
		return isResource && patch.GetPatch().GetValue().GetFields()["name"].GetStringValue() == name
	}
	for _, cluster := range snap.Clusters() {
		for i := range cluster.EnvoyFilters {
			if slices.ContainsFunc(cluster.EnvoyFilters[i].Spec.GetConfigPatches(), addsName) {
				return true
			}
		}
	}
	return false
}

// parseListener reads ADDRESS_PORT, or ADDRESS:PORT as in an access log. An IPv6 address can be in brackets.
func parseListener(name string) (bind netip.AddrPort, isListener bool) {
	if logged, err := netip.ParseAddrPort(name); err == nil {
		return logged, true
	}
	host, number, _ := strings.Cut(name, "_")
	address, badAddress := netip.ParseAddr(strings.Trim(host, "[]"))
	port, badPort := strconv.ParseUint(number, 10, 16)
	return netip.AddrPortFrom(address, uint16(port)), badAddress == nil && badPort == nil
}

// resolve returns the cluster and the listener that a name means. It returns none if neither the form nor the prediction shows one.
func (r *Reporter) resolve(name string) (found []result.EnvoyName) {
	name = strings.TrimSuffix(name, ";") // in access logs and metrics, Istio's alt_stat_name ends a cluster's name
	bind, isListener := parseListener(name)
	if isListener {
		name = bind.Addr().String() + "_" + strconv.Itoa(int(bind.Port()))
	}
	for _, xdsType := range []string{"cds", "lds"} {
		if candidate := (result.EnvoyName{Type: xdsType, Name: name}); r.isSent(candidate) {
			found = append(found, candidate)
		}
	}
	switch {
	case len(found) > 0:
		return found
	case isListener:
		return []result.EnvoyName{{Type: "lds", Name: r.listenerAt(name)}}
	case IsEnvoyName(name):
		return []result.EnvoyName{{Type: "cds", Name: name}}
	}
	return nil
}

func (r *Reporter) isSent(name result.EnvoyName) bool {
	return slices.ContainsFunc(r.audit.Groups, func(g result.Group) bool { return r.resourceIn(&g, name) != nil })
}

// resourceIn returns a group's resource with a name, or nil.
func (r *Reporter) resourceIn(g *result.Group, name result.EnvoyName) *result.Resource {
	if own := xdslist.Find(*g.Resources.Of(name.Type), name.Name); own != nil {
		return own
	}
	if slices.Contains(*g.Without.Of(name.Type), name.Name) {
		return nil
	}
	return xdslist.Find(*r.audit.ScopeByID(g.Scope).Resources.Of(name.Type), name.Name)
}

// listenerAt returns the name of the listener with an address, such as virtualInbound for 0.0.0.0_15006, or else the address.
func (r *Reporter) listenerAt(address string) string {
	var lists [][]*result.Resource
	for i := range r.audit.Groups {
		lists = append(lists, r.audit.Groups[i].Resources.LDS)
	}
	for i := range r.audit.Scopes {
		lists = append(lists, r.audit.Scopes[i].Resources.LDS)
	}
	for _, list := range lists {
		if i := slices.IndexFunc(list, func(l *result.Resource) bool { return l.Address == address }); i >= 0 {
			return list[i].Name
		}
	}
	return address
}
