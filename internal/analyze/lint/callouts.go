package lint

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// missingCallout is a service that some proxies call themselves, although they do not receive its cluster.
type missingCallout struct {
	*dataplane.Callout
	groups []*result.Group
}

// missingCallouts returns one entry for each callout of a filter.
func (p *Pass) missingCallouts() (list []*missingCallout) {
	network := p.Ways.Network()
	if len(network.Callouts()) == 0 {
		return nil
	}
	byCallout := map[*dataplane.Callout]*missingCallout{}
	for g, proxy := range p.ofKind(result.Sidecar, result.Router, result.Waypoint) {
		for _, c := range network.Callouts().OfFilters(proxy) {
			hasCluster := named(p.Audit.ScopeByID(g.Scope).Resources.CDS, c.Cluster) != nil || named(g.Resources.CDS, c.Cluster) != nil
			isDefined := hasCluster || c.InBootstrap() || c.Host == "" && network.HasClusterFor(network.PodOf(proxy), c)
			if isDefined || !network.Uses(proxy, c) {
				continue
			}
			if byCallout[c] == nil {
				byCallout[c] = &missingCallout{Callout: c}
				list = append(list, byCallout[c])
			}
			byCallout[c].groups = append(byCallout[c].groups, g)
		}
	}
	return list
}

// reportCallout reports the resource that needs a missing cluster, with the cause and fixes for the first affected proxy.
func (p *Pass) reportCallout(m *missingCallout, message string) {
	f := result.Finding{Object: m.Source, Field: m.Field, Message: message, Symptom: m.Consequence()}
	proxy := p.Proxy(m.groups[0])
	var causes []result.Cause
	if m.Host == "" {
		f.Severity = result.SeverityWarning
		f.Cause = "No EnvoyFilter in the input adds this cluster. Add one, unless a custom bootstrap file defines the cluster."
	} else if p.ask(proxy.View) {
		causes = p.Causes.NoCluster(proxy, m.Cluster, 0)
	}
	if len(causes) > 0 {
		c := &causes[0]
		f.Cause = sentence(c.Text)
		if !c.Object.IsZero() {
			f.Cause = refText(c.Object) + ": " + c.Text + "."
		}
		if c.Word != cause.UnknownPort {
			f.Fix = p.Causes.Edits(c, cause.Site{Proxy: proxy, Cluster: envoy.ParseClusterName(m.Cluster), Host: m.Host})
		}
	}
	reported := p.Report(f, m.groups...)
	if m.Host != "" && !p.definesService(proxy.View, m.Host) {
		reported.missing = missingHost(m.Host)
	}
}

// omits reports whether a group needs a host that its Sidecar does not import.
func (p *Pass) omits(g *result.Group, host string) bool {
	return slices.ContainsFunc(p.omittedHosts(), func(o omittedHost) bool { return o.group == g && o.Host == host })
}
