package lint

import (
	"fmt"
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// A provider that the mesh config lacks takes the place of the default ones all the same (Istio
// pilot/pkg/model/telemetry.go).
var telemetryLost = &Rule{
	ID: "MA2019", Name: "telemetry-lost", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Telemetry", "ConfigMap", "Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, config := range view.Config.GetExtensionProviders() {
				provider := dataplane.ProviderOf(config)
				// MA1021 reports authorizers, and MA1001 the collectors without which Envoy rejects listeners.
				isOmitted := provider.Effect == dataplane.ListenersRejected && len(view.ServicesByHost(provider.Host)) == 0
				if (provider.Effect == dataplane.TelemetryLost || isOmitted) && p.definesService(view, provider.Host) {
					p.withoutCollector(view, provider)
				}
			}
			if view.Policies == nil {
				continue
			}
			for _, t := range view.Policies.Telemetries {
				for i, tracing := range t.Spec.GetTracing() {
					if !tracing.GetDisableSpanReporting().GetValue() {
						p.lostTo(view, t.Ref(), fmt.Sprintf("spec.tracing[%d]", i), tracing.GetProviders())
					}
				}
				for i, logging := range t.Spec.GetAccessLogging() {
					if !logging.GetDisabled().GetValue() {
						p.lostTo(view, t.Ref(), fmt.Sprintf("spec.accessLogging[%d]", i), logging.GetProviders())
					}
				}
				for i, metrics := range t.Spec.GetMetrics() {
					p.lostTo(view, t.Ref(), fmt.Sprintf("spec.metrics[%d]", i), metrics.GetProviders())
				}
			}
		}
	},
}

// lostTo tells of providers that there are not, or whose service is not there.
func (p *Pass) lostTo(view *mesh.View, of result.Ref, field string, providers []*telemetry.ProviderRef) {
	known := view.Config.GetExtensionProviders()
	for _, ref := range providers {
		i := slices.IndexFunc(known, func(one *meshconfig.MeshConfig_ExtensionProvider) bool {
			return strings.EqualFold(one.GetName(), ref.GetName())
		})
		f := result.Finding{Object: of, Field: field + ".providers"}
		if i >= 0 {
			host := dataplane.ProviderOf(known[i]).Host
			switch {
			case host == "" || p.definesService(view, host):
			case !p.holds(host):
				p.NotJudged(of, "telemetry service %s is not defined in the input", host)
			default:
				f.Message = fmt.Sprintf("telemetry sent to provider %s is lost", ref.GetName())
				f.Cause = fmt.Sprintf("No Service or ServiceEntry defines %s.", host)
				if meant := view.Nearest(host); meant != "" {
					f.Cause += didYouMean(meant)
				}
				p.Report(f).missing = missingHost(host)
			}
			continue
		}
		meant := slices.IndexFunc(known, func(one *meshconfig.MeshConfig_ExtensionProvider) bool {
			return snapshot.Nearly(one.GetName(), ref.GetName())
		})
		if meant < 0 && !p.hasMeshConfig(view) {
			p.NotJudged(of, "cannot check telemetry provider %s because the mesh configuration is not in the input", ref.GetName())
			continue
		}
		f.Message = fmt.Sprintf("telemetry provider %s not found", ref.GetName())
		f.Cause = "The mesh configuration does not define this provider, so proxies send no telemetry to it."
		if meant >= 0 {
			f.Cause += didYouMean(known[meant].GetName())
		}
		p.Report(f)
	}
}

// definesService reports whether the input has a service for a host, even in a namespace that istiod does not read.
func (p *Pass) definesService(view *mesh.View, host string) bool {
	return host != "" && (len(view.ServicesByHost(host)) > 0 || p.Causes.Unread(view, host).Word == cause.NamespaceUnread)
}

// withoutCollector reports the proxies that use a provider, but do not receive its cluster. MA3008 reports a missing import.
func (p *Pass) withoutCollector(view *mesh.View, provider dataplane.Callout) {
	cluster := provider.Cluster
	isProvider := func(c *dataplane.Callout) bool { return c.Provider == provider.Provider }
	isUnaffected := func(g *result.Group) bool {
		return !slices.ContainsFunc(p.Ways.Network().Callouts().Of(p.Proxy(g)), isProvider) || p.omits(g, provider.Host)
	}
	for s, proxy := range p.scopes() {
		if proxy.View != view || named(s.Resources.CDS, cluster) != nil {
			continue
		}
		groups := slices.DeleteFunc(slices.Clone(p.groups[s.ID]), isUnaffected)
		if len(groups) == 0 || !p.ask(view) {
			continue
		}
		causes := p.Causes.NoCluster(proxy, cluster, 0)
		if len(causes) == 0 {
			continue
		}
		c := &causes[0]
		p.Report(result.Finding{
			Object: c.Object, Field: c.Field, Symptom: "the proxy has no cluster for this provider",
			Message: fmt.Sprintf("telemetry sent to provider %s is lost", provider.Provider),
			Cause:   fmt.Sprintf("The proxy itself connects to %s:%d. %s", provider.Host, provider.Port, sentence(c.Text)),
			Fix:     p.Causes.Edits(c, cause.Site{Proxy: proxy, Cluster: envoy.ParseClusterName(cluster), Host: provider.Host}),
		}, groups...)
	}
}
