package suggest

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// withoutUnusedClusters drops the changes to the ordinary clusters of the hosts that a gateway reaches only through AUTO_PASSTHROUGH.
// An east-west gateway has an SNI cluster for each of those hosts, and uses no other.
func (v *verifier) withoutUnusedClusters(differences []difference, gateway *client, config *result.Resources) []difference {
	if len(differences) == 0 {
		return nil
	}
	viaSNI, viaOrdinary := sets.New[string](), v.hostsOutsideRoutes(gateway, config)
	for _, r := range slices.Concat(config.LDS, config.RDS) {
		for _, part := range r.AllParts() {
			for name := range targetClusters(part) {
				if host := envoy.ParseClusterName(name).Host; isSNICluster(name) {
					viaSNI.Insert(host)
				} else {
					viaOrdinary.Insert(host)
				}
			}
		}
	}
	return slices.DeleteFunc(differences, func(d difference) bool {
		host := envoy.ParseClusterName(d.cluster).Host
		return viaSNI.Has(host) && !viaOrdinary.Has(host) && !isSNICluster(d.cluster)
	})
}

// hostsOutsideRoutes returns the hosts whose ordinary clusters a gateway might use although no route names them.
// The traffic data does not show the cluster of a request, and an EnvoyFilter can select one at runtime.
func (v *verifier) hostsOutsideRoutes(gateway *client, config *result.Resources) sets.Set[string] {
	isPatched := slices.ContainsFunc(v.config().EnvoyFilters, func(filter snapshot.EnvoyFilter) bool {
		return patchesGateway(&filter, gateway.samples[0])
	})
	selectsAtRuntime := isPatched && len(config.RDS) > 0
	hosts := sets.New[string]()
	for _, id := range gateway.ids {
		for _, r := range v.dependencies.OfApplication(id) {
			if r.Kind == dependency.Proxy || r.Kind == dependency.Observed && selectsAtRuntime {
				hosts.Insert(r.Host)
			}
		}
	}
	return hosts
}

func isSNICluster(name string) bool {
	parsed := envoy.ParseClusterName(name)
	return name == envoy.SNICluster(parsed.Port, parsed.Subset, parsed.Host)
}
