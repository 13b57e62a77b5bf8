package plugin

import (
	"context"
	"fmt"

	"github.com/mesh-audit/mesh-audit/internal/advise/growth"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/plugin/internal/sizereport"
	"github.com/mesh-audit/mesh-audit/report"
)

func (o *scopeOptions) validateSince() error {
	for _, name := range []string{"by", "type", "host", "resources", "details", "prometheus"} {
		if o.input.flags.Changed(name) {
			return usageError("--since cannot be combined with --%s", name)
		}
	}
	switch {
	case o.since == "":
		return usageError("--since must not be empty")
	case o.output == "envoy", o.output == "name":
		return usageError("--since cannot be combined with -o %s", o.output)
	}
	return nil
}

// readEarlier ignores flags such as --set-env, which describe the current mesh.
func (o *scopeOptions) readEarlier(ctx context.Context, g *global) (*input.Mesh, error) {
	isSnapshot := false
	options := &input.Options{
		Options: load.Options{Filenames: []string{o.since}, Stdin: g.streams.In},
		Istiod:  input.Istiod{Revision: o.input.Istiod.Revision, KeySetBytes: o.input.Istiod.KeySetBytes},
		Loaded:  func(read *load.Result) { isSnapshot = read.Saved != nil },
		Notef:   func(string, ...any) {},
	}
	earlier, err := options.Read(ctx)
	if err != nil {
		return nil, inputError(fmt.Errorf("--since needs a snapshot file: %w", err))
	}
	if !isSnapshot {
		return nil, usageError("--since %s: not a readable snapshot. To save one, run kubectl mesh-audit snapshot -o FILE", o.since)
	}
	return earlier, nil
}

func (o *scopeOptions) reportGrowth(ctx context.Context, g *global) error {
	if err := o.validateSince(); err != nil {
		return err
	}
	earlier, err := o.readEarlier(ctx, g)
	if err != nil {
		return err
	}
	o.input.Istiod.DefaultVersion = earlier.Snapshot.Overrides.DefaultVersion // a newer assumption is no growth
	current, err := o.input.mesh(ctx, g)
	if err != nil {
		return err
	}
	o.selection.preferContextNamespace(current.Snapshot)
	if err := o.selection.resolve(earlier, current); err != nil {
		return err
	}
	bar := g.newProgress()
	bar.printf("computing the configuration of both meshes")
	r, err := growth.Since(earlier, current, o.selection.Selection)
	bar.done()
	if err != nil {
		return unreadError(err)
	}
	if r.Proxies == (growth.Change{}) {
		g.notef("note: no proxies are selected, either in the snapshot or now")
	}
	r.Context = g.context
	r.Simulated = g.header.Simulated()
	readsManifests := !livecluster.IsSourceOf(current.Snapshot) || g.sources.On != ""
	r.FromManifests = readsManifests && livecluster.IsSourceOf(earlier.Snapshot)
	if r.FromManifests && (o.output == "json" || o.output == "yaml") {
		g.notef("warning: %s", sizereport.ManifestsWarning(o.since))
	}
	switch out := g.streams.Out; o.output {
	case "json":
		err = report.DocumentJSON(out, r)
	case "yaml":
		err = report.DocumentYAML(out, r)
	case "html":
		err = sizereport.GrowthHTML(out, r, o.since, o.input.describe(g, o.input.flags.Args()...))
	default:
		err = sizereport.GrowthText(textui.New(out, g.width(), g.colored()).After(g.incomplete), r, o.since, o.all)
	}
	if err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return exitFor(gate.Mesh(false, r.Diagnostics, r.Gaps))
}
