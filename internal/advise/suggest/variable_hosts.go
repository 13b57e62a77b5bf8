package suggest

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// routedHosts returns the observed hosts that a proxy had a service for. A Sidecar must import them even if they contain a variable.
func routedHosts(seen *traffic.Seen) map[string]bool {
	routed := map[string]bool{}
	if seen == nil {
		return routed
	}
	for _, records := range [][]traffic.Record{seen.Records(), seen.MightRecur()} {
		for i := range records {
			routed[records[i].Host] = routed[records[i].Host] || !records[i].Passthrough
		}
	}
	return routed
}

// placeholderHosts returns the hosts of a proposal that saved traffic names without the value of a Secret.
func (r *Report) placeholderHosts(p *Proposal) (hosts []string) {
	for _, h := range p.Hosts {
		host, isAnyNamespace := strings.CutPrefix(h.Host, "*/")
		if isAnyNamespace && snapshot.HasVariable(host) && r.routed[host] {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// withVariables replaces those placeholders in a manifest. Istio would accept them and match nothing, but it rejects an unset variable.
func (r *Report) withVariables(p *Proposal, manifest string) string {
	for _, host := range r.placeholderHosts(p) {
		manifest = strings.ReplaceAll(manifest, "*/"+host, "*/"+naming.WithVariables(host))
	}
	return manifest
}

func (r *invocation) warnOfVariables() {
	for i := range r.report.Proposals {
		p := &r.report.Proposals[i]
		for _, host := range r.report.placeholderHosts(p) {
			r.warnf("Sidecar %s/%s imports %s, because the saved traffic lacks the real host. Substitute the variable before you apply it.",
				p.Object.Namespace, p.Object.Name, naming.WithVariables(host))
		}
		for _, h := range p.Hosts {
			if r.Destination == nil && r.Secrets.VariableIn(h.Host) != "" {
				r.warnf("Sidecar %s/%s imports %s, whose value is secret. Substitute the variable before you apply it.",
					p.Object.Namespace, p.Object.Name, r.Secrets.Redact(h.Host))
			}
		}
	}
}
