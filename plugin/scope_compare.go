package plugin

import (
	"context"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/hostreport"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/report"
)

// compareProxies runs scope with the names of two proxies.
func (f *scopeFlags) compareProxies(ctx context.Context, g *global, names []string) error {
	if err := f.validateComparison(); err != nil {
		return g.rejectArguments(err, names)
	}
	var selections [2]selection
	for i := range selections {
		var err error
		selections[i], err = selectionOf(g, names[i:i+1], f.selector, false)
		if err != nil {
			return err
		}
	}
	o := &scopeOptions{scopeFlags: *f, selection: selections[0]}
	o.input.AssumeWorkloads = true
	in, err := o.readInput(ctx, g)
	if err != nil {
		return err
	}
	computed, proxies, err := predictPair(g, in, &selections)
	if err != nil {
		return err
	}
	m, a := computed.Mesh(), computed.Audit
	reporter := hostreport.New(computed)
	host, isKnown := "", true
	if o.host != "" {
		spellings := slices.Concat(spellingsOf(m, o.host, proxies[0].Namespace), spellingsOf(m, o.host, proxies[1].Namespace))
		host, isKnown = reporter.Find(spellings...)
	}
	if !isKnown {
		return usageError("the mesh has no host %s", unknownHostText(m, o.host))
	}
	comparison, err := reporter.Compare(proxies[0], proxies[1], host)
	if err != nil {
		return unreadError(err)
	}
	comparison.Diagnostics, comparison.Context = in.Diagnostics, g.context
	comparison.Simulated = g.header.Simulated()
	if err := o.printComparison(g, comparison, a, in); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return exitFor(gate.Mesh(false, in.Diagnostics, a.Gaps))
}

func (f *scopeFlags) validateComparison() error {
	for _, name := range []string{"by", "type", "resources", "details", "since", "pushes", "traffic", "prometheus"} {
		if f.input.flags.Changed(name) {
			return usageError("--%s cannot be combined with two proxies", name)
		}
	}
	if slices.Contains([]string{"wide", "envoy", "html", "name"}, f.output) {
		return usageError("-o %s cannot be combined with two proxies", f.output)
	}
	return f.input.validate()
}

// predictPair predicts the proxies that match two names, and returns the first one for each name.
func predictPair(g *global, in *input.Mesh, selections *[2]selection) (_ *audit.Computation, pair [2]*result.Proxy, err error) {
	m := audit.Open(in.Snapshot)
	var matches [2][]result.Proxy
	pods := map[string]bool{}
	for i := range selections {
		s := &selections[i]
		matches[i], err = s.named(m, proxiesAndZtunnels, in.Diagnostics)
		if err != nil {
			return nil, pair, err
		}
		if matches[i][0].Kind == result.Ztunnel {
			return nil, pair, usageError("%s is a ztunnel. Only sidecars, gateways and waypoints can be compared", s.asked)
		}
		for _, p := range matches[i] {
			pods[p.Namespace+"/"+p.Name] = true
		}
	}
	computed, err := audit.Compute(in.Snapshot, hostreport.ComparisonOptions(audit.Selection{Pods: pods}))
	if err != nil {
		return nil, pair, unreadError(err)
	}
	for i, list := range matches {
		predicted := func(p result.Proxy) *result.Proxy { return computed.Audit.Find(p.Namespace, p.QualifiedName()) }
		pair[i] = predicted(list[0])
		if slices.ContainsFunc(list, func(p result.Proxy) bool { return predicted(p).Group != pair[i].Group }) {
			g.notef("note: %d proxies match %s, with different configurations. Using %s.", len(list), selections[i].asked, pair[i].Name)
		}
	}
	return computed, pair, nil
}

func (o *scopeOptions) printComparison(g *global, c *result.ProxyComparison, a *result.Audit, in *input.Mesh) error {
	if o.output == "" {
		return report.ProxyComparison(g.streams.Out, c, o.tableOptions(g, in.Snapshot))
	}
	sayUnread(g, a)
	result.RenameCluster("", a.Mesh.LocalCluster(), c)
	if o.output == "yaml" {
		return report.DocumentYAML(g.streams.Out, c)
	}
	return report.DocumentJSON(g.streams.Out, c)
}
