package lint

import (
	"bytes"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Envoy rejects a listener whose Zipkin or Datadog collector has no cluster. Other tracers only lose their spans.
var providerClusterMissing = &Rule{
	ID: "MA1001", Name: "provider-cluster-missing", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry", "Telemetry"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, provider := range view.Config.GetExtensionProviders() {
				if host, port := dataplane.RequiredCollector(provider); host != "" {
					p.withoutTracer(view, provider.GetName(), envoy.OutboundCluster(port, "", host))
				}
			}
		}
	},
}

// withoutTracer looks for scopes whose listeners name a tracer's cluster that they lack.
func (p *Pass) withoutTracer(view *mesh.View, provider, cluster string) {
	needsCluster := func(c *dataplane.Callout) bool {
		return c.Cluster == cluster && c.Effect == dataplane.ListenersRejected
	}
	for s, at := range p.scopes() {
		if at.View != view || named(s.Resources.CDS, cluster) != nil {
			continue
		}
		usesProvider := slices.ContainsFunc(p.Ways.Network().Callouts().Of(at), needsCluster)
		if !usesProvider || !p.ask(view) || !p.listenersName(s, at, cluster) {
			continue
		}
		f := result.Finding{Object: s.By, Field: "spec.egress", Symptom: "connection refused"}
		host := envoy.ParseClusterName(cluster).Host
		if f.Object.IsZero() {
			if found := view.ServicesByHost(host); len(found) > 0 {
				f.Object, f.Field = found[0].Ref, ""
			}
		} else {
			f.Fix = p.omission(p.groups[s.ID][0], host).Fix
		}
		f.Message = fmt.Sprintf("Envoy rejects listeners because tracing provider %s has no cluster", provider)
		f.Cause = fmt.Sprintf("The tracing provider needs cluster %s, which the affected proxies do not receive.", cluster)
		if causes := p.Causes.NoCluster(at, cluster, 0); len(causes) > 0 && causes[0].Word == "exportTo" {
			f.Cause += " " + sentence(causes[0].Text)
			f.Fix = p.Causes.Edits(&causes[0], cause.Site{Proxy: at, Host: host})
		}
		p.Report(f, p.groups[s.ID]...).providerHost = host
	}
}

func (p *Pass) listenersName(s *result.Scope, at *mesh.Proxy, cluster string) bool {
	var listeners []proto.Message
	for _, r := range slices.Concat(p.groups[s.ID][0].Resources.LDS, s.Resources.LDS) {
		if m, ok := r.Message.(proto.Message); ok {
			listeners = append(listeners, m)
		}
	}
	if len(listeners) == 0 { // the audit did not retain its messages
		config, err := p.Ways.Config(at)
		if err != nil {
			return false
		}
		listeners = config.Messages["lds"]
	}
	return slices.ContainsFunc(listeners, func(m proto.Message) bool {
		text, err := proto.Marshal(m)
		return err == nil && bytes.Contains(text, []byte(cluster))
	})
}
