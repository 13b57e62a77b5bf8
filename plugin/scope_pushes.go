package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/demo"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/plugin/internal/sizereport"
	"github.com/mesh-audit/mesh-audit/report"
)

// demoLog is the value of --pushes that selects the example log.
const demoLog = "demo"

// pushLogs are the values of --pushes.
type pushLogs []string

func (l *pushLogs) add(cmd *cobra.Command, purpose string) {
	cmd.Flags().StringArrayVar((*[]string)(l), "pushes", nil,
		purpose+" in this istiod log `file`, - for standard input, or \"demo\" with --demo (repeatable)")
	_ = cmd.MarkFlagFilename("pushes")
}

// read returns nil without --pushes.
func (l pushLogs) read(g *global, in *inputFlags) (*pushlog.Log, error) {
	if len(l) == 0 {
		return nil, nil
	}
	if slices.Contains(l, "-") && slices.Contains(in.Filenames, "-") {
		return nil, usageError("--pushes and -f cannot both read standard input")
	}
	log := &pushlog.Log{}
	for _, name := range l {
		if err := readPushLog(g, log, name, in.Demo); err != nil {
			return nil, usageError("--pushes: %w", err)
		}
	}
	if err := log.Check(); err != nil {
		return nil, usageError("--pushes: %w", err)
	}
	return log, nil
}

func readPushLog(g *global, log *pushlog.Log, name, demoMesh string) error {
	switch {
	case name == "":
		return errors.New("the file name must not be empty")
	case name == "-":
		return log.Read(pushlog.StandardInput, g.streams.In)
	case name == demoLog && demoMesh == demo.Names[0]:
		return log.Read(name, pushlog.Demo())
	case name == demoLog && demoMesh != "":
		return errors.New("the example log requires --demo=" + demo.Names[0])
	}
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // opened read-only
	return log.Read(name, file)
}

func (o *scopeOptions) validatePushes() error {
	for _, name := range []string{"since", "by", "type", "host", "resources", "details", "prometheus", "selector"} {
		if o.input.flags.Changed(name) {
			return usageError("--pushes cannot be combined with --%s", name)
		}
	}
	switch {
	case o.selection.narrowed():
		return usageError("--pushes covers all proxies, so it accepts no pod or workload. To read several logs, repeat --pushes")
	case !slices.Contains([]string{"", "wide", "json", "yaml"}, o.output):
		return usageError("--pushes cannot be combined with -o %s", o.output)
	}
	return nil
}

func (o *scopeOptions) reportPushes(ctx context.Context, g *global) error {
	if err := o.validatePushes(); err != nil {
		return err
	}
	log, err := o.pushes.read(g, &o.input)
	if err != nil {
		return err
	}
	base, head, err := o.input.meshes(ctx, g)
	if errors.As(err, new(unreadClusterError)) && !g.sources.HasManifests() {
		return o.reportPushesWithoutMesh(g, log, err)
	}
	if err != nil {
		return err
	}
	if g.selectedNamespace() != "" {
		g.notef("note: --pushes covers the proxies of all namespaces")
	}
	bar := g.newProgress()
	defer bar.done()
	bar.printf("computing configuration")
	options := audit.Options{Brief: true, Sizes: true}
	last, err := audit.Compute(head.Snapshot, options)
	if err != nil {
		return unreadError(err)
	}
	var r *pushes.Report
	if base == nil {
		r = pushes.New(log, last).Report(nil)
	} else {
		before, err := audit.Compute(base.Snapshot, options)
		if err != nil {
			return unreadError(err)
		}
		r = pushes.New(log, before).Report(last)
	}
	bar.done()
	r.Gaps = last.Audit.Gaps
	r.Diagnostics = head.Diagnostics
	r.Context = g.context
	r.Simulated = g.header.Simulated()
	if err := o.printPushes(g, r); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return exitFor(gate.Mesh(false, r.Diagnostics, r.Gaps))
}

// reportPushesWithoutMesh reports what the log alone shows. If a cluster is configured, failing to read it remains an error.
func (o *scopeOptions) reportPushesWithoutMesh(g *global, log *pushlog.Log, clusterErr error) error {
	if err := o.printPushes(g, pushes.New(log, nil).Report(nil)); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	if errors.Is(clusterErr, errNoCluster) {
		return nil
	}
	return clusterErr
}

func (o *scopeOptions) printPushes(g *global, r *pushes.Report) error {
	switch o.output {
	case "json":
		return report.DocumentJSON(g.streams.Out, r)
	case "yaml":
		return report.DocumentYAML(g.streams.Out, r)
	}
	suggest := shell.Join(append([]string{"kubectl", "mesh-audit", "suggest"},
		flagArguments(o.input.flags, func(name string) bool { return name == "pushes" })...)...)
	if input := inputArguments(o.input.flags); input != "" {
		suggest += " " + input
	}
	return sizereport.PushesText(textui.New(g.streams.Out, g.width(), g.colored()).After(g.incomplete), r, suggest, o.all)
}
