package filter

import (
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// telemetries are the Telemetry objects that apply to a proxy, widest first:
// the root namespace's, the namespace's, then those that select the workload
// (VIS-11; Istio pilot/pkg/model/telemetry.go applicableTelemetries).
// For a waypoint's service in another namespace, that namespace comes third and supplies the targeted ones (WP-13).
func (b *Builder) telemetries(p *mesh.Proxy, svc *mesh.Service) []*telemetry.Telemetry {
	if b.View.Policies == nil {
		return nil
	}
	var out []*telemetry.Telemetry
	wide := func(namespace string) {
		for _, t := range b.View.Policies.Telemetries {
			if t.Namespace == namespace && scope.IsNamespaceWide(t.Spec) {
				out = append(out, t.Spec)
				return
			}
		}
	}
	root := b.View.RootNamespace
	if root != "" {
		wide(root)
	}
	if p.Namespace != root {
		wide(p.Namespace)
	}
	attached := func(namespace string) {
		for _, t := range b.View.Policies.Telemetries {
			if t.Namespace == namespace && !scope.IsNamespaceWide(t.Spec) && scope.AttachesForService(t.Spec, t.Namespace, p, svc) {
				out = append(out, t.Spec)
			}
		}
	}
	behaviors := &b.View.Behaviours.HBONE
	if svc == nil || svc.Namespace == p.Namespace || !behaviors.ServiceTelemetry {
		attached(p.Namespace)
		return out
	}
	wide(svc.Namespace)
	if behaviors.OwnTelemetry {
		attached(p.Namespace)
	}
	attached(svc.Namespace)
	return out
}

// lookUpTelemetry fills in logs, tracing and statistics.
func (b *Builder) lookUpTelemetry(p *mesh.Proxy, class Class, look *Lookups) {
	applied := b.telemetries(p, look.service)
	logging := applied
	if p.Kind == mesh.WaypointProxy {
		logging = b.cachedLogTelemetries(applied)
	}
	b.lookUpLogs(logging, class, look)
	look.tracing, look.requestID = b.tracing(p, class, applied, look.service)
	look.httpStats, look.TCPStats = b.statsFilters(p, applied, class)
}

// provider finds an extension provider by name, whatever its case; nil if none.
func (b *Builder) provider(name string) *meshconfig.MeshConfig_ExtensionProvider {
	for _, p := range b.View.Config.GetExtensionProviders() {
		if strings.EqualFold(p.GetName(), name) {
			return p
		}
	}
	return nil
}

func providerNames(refs []*telemetry.ProviderRef) []string {
	var names []string
	for _, r := range refs {
		names = append(names, r.GetName())
	}
	return names
}

// providerCluster is the cluster of a provider's service, "ns/host" or "host";
// false: istiod does not find it, or finds several (Istio
// pilot/pkg/model/telemetry_logging.go LookupCluster).
func (b *Builder) providerCluster(service string, port uint32) (host, cluster string, ok bool) {
	var found *mesh.Service
	if parts := strings.Split(service, "/"); len(parts) == 2 {
		found = b.View.Service(parts[1], parts[0])
	} else {
		for _, s := range b.View.ServicesByHost(service) {
			if found != nil && found.Namespace != s.Namespace {
				return "", "", false
			}
			if found == nil {
				found = s
			}
		}
	}
	if service == "" || found == nil {
		return "", "", false
	}
	return found.Host, envoy.OutboundCluster(int(port), "", found.Host), true
}

// workloadMode is the side that a class's listeners are on.
func workloadMode(class Class) telemetry.WorkloadMode {
	if class == Inbound {
		return telemetry.WorkloadMode_SERVER
	}
	return telemetry.WorkloadMode_CLIENT
}
