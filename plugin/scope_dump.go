package plugin

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/hostreport"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
)

// dump prints what one proxy is sent, message by message.
func (o *scopeOptions) dump(g *global, in *input.Mesh) error {
	m := audit.Open(in.Snapshot.Unmasked())
	p, err := o.selection.one(g, m, proxiesAndZtunnels, in.Diagnostics)
	if err != nil {
		return err
	}
	if p.Kind == result.Ztunnel {
		return usageError("-o envoy requires an Envoy proxy, but %s/%s is a ztunnel. Use -o json --resources", p.Namespace, p.Name)
	}
	filter, err := o.dumpFilter(g, in, &p)
	if err != nil {
		return err
	}
	gaps, err := audit.ConfigDump(g.streams.Out, m, p, filter)
	if err != nil {
		return unreadError(fmt.Errorf("cannot write the config dump: %w", err))
	}
	for _, gap := range gaps {
		if gap.Kind != result.Assumed && (gap.All || slices.Contains(gap.Proxies, p.Namespace+"/"+p.Name)) {
			sayGap(g, gap)
		}
	}
	return exitFor(gate.Mesh(false, in.Diagnostics, gaps))
}

// dumpFilter resolves --host as the text report does, and explains why the proxy lacks that host.
func (o *scopeOptions) dumpFilter(g *global, in *input.Mesh, p *result.Proxy) (sent.Filter, error) {
	filter := sent.Filter{Type: o.xdsType}
	if o.host == "" {
		return filter, nil
	}
	if namesEnvoyResource(in.Snapshot, o.host) {
		filter.Name = o.host
	}
	options := hostreport.Options()
	options.Select = audit.Selection{Cluster: p.Cluster, Namespace: p.Namespace, Pod: p.Name}
	computed, err := audit.Compute(in.Snapshot, options)
	if err != nil {
		return filter, unreadError(err)
	}
	reporter := hostreport.New(computed)
	host, found := findHost(reporter, computed.Mesh(), o.host, p.Namespace)
	switch {
	case found:
		filter.Host = host
	case filter.Name == "":
		return filter, usageError("the mesh has no host %s", unknownHostText(computed.Mesh(), o.host))
	default:
		return filter, nil
	}
	if row := reporter.Of(&computed.Audit.Proxies[0], host); !row.Knows {
		g.notef("note: %s does not receive %s: %s", o.selection.asked, host, row.Because.Text)
	}
	return filter, nil
}
