package dependency

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// addressKey matches the ConfigMap keys whose value is one address instead of a file.
var addressKey = regexp.MustCompile(`^[A-Z\d_]+$|(?i)(ur[il]|endpoint|addr(ess)?|host|server|service|api)$`)

// udpPorts are those of DNS, NTP, SNMP, syslog, RADIUS, X-Ray, STUN, the Jaeger agent, StatsD and GELF. A proxy does not capture UDP.
var udpPorts = []int{53, 123, 161, 162, 514, 1812, 1813, 2000, 3478, 5775, 6831, 6832, 8125, 9125, 12201}

// undefinedHost returns the host that an address without a matching service can mean, or "". An operator or another repository
// can define that host. It is certain if the form of the address leaves no doubt that the application connects to it.
func (x *Hosts) undefinedHost(a snapshot.Address, r Record) (host string, certain bool) {
	service := x.ServiceName(a.Host)
	if service != "" && (strings.Contains(a.Host, ".svc") || a.Scheme != "" || a.Port != 0) {
		return service, true
	}
	if a.Scheme == "" && a.Port == 0 && !a.HostSetting {
		return "", false
	}
	inFile := isInFile(a, r) // files also contain links and schemas
	certain = !inFile && !a.Weak && (a.Scheme != "" || a.HostSetting && a.Port != 0 && !slices.Contains(udpPorts, a.Port))
	switch name, namespace, qualified := strings.Cut(a.Host, "."); {
	case !qualified:
		return x.View.KubernetesHost(name, r.Client.Namespace), certain
	case service != "", !x.View.Whole && dataplane.MayNameService(a.Host, a.Port):
		return x.View.KubernetesHost(name, namespace), certain
	case certain, a.HostSetting:
		return a.Host, certain
	}
	return "", false
}

// OperatorMayDefine reports whether a custom resource names an external host outside its pod templates.
// Its operator might then create a ServiceEntry for the host.
func (x *Index) OperatorMayDefine(host string) bool {
	matches := func(a snapshot.Address) bool { return hostname.Within(host, a.Host) }
	for _, snap := range x.mesh.Snapshot.Clusters() {
		for i := range snap.AppConfigs {
			config := &snap.AppConfigs[i]
			if config.Object.Kind != "ConfigMap" && slices.ContainsFunc(config.Addresses, matches) {
				return true
			}
		}
	}
	return false
}

// UndefinedTarget returns the Service that an ExternalName Service points to, if the input lacks it, or "".
func (x *Hosts) UndefinedTarget(alias *mesh.Service) string {
	target := normalize(alias.ExternalName)
	if x.View.Whole || x.NamespaceOf(target) == "" || x.View.ServicesByHost(target) != nil {
		return ""
	}
	return target
}

// APIServer returns the host of the Kubernetes API. Every cluster has this Service, but manifests do not.
func APIServer(view *mesh.View) string { return view.KubernetesHost("kubernetes", "default") }
