package plugin

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/plugin/internal/sizereport"
	"github.com/mesh-audit/mesh-audit/plugin/internal/update"
	"github.com/mesh-audit/mesh-audit/report"
)

const suggestLong = `Plan the Sidecar resources and settings that would reduce proxy configuration and istiod memory.

With traffic data, the report lists steps, least risky first, with the size that is left after each.
It prints the commands of the next step. Deploy that step, and run suggest again.

Each Sidecar lists the hosts that its workloads were observed to use, those that they name in env,
arguments or ConfigMaps, and those that routes, policies and telemetry providers require. A change
is proposed only if the routes, clusters and endpoints of those hosts stay the same. A workload
with less than 7 days of traffic data keeps its imports.

Modes:
  --per LEVEL    Write a Sidecar for each namespace (safer) or each workload (saves more).
  -o yaml        Print the new and changed Sidecars.
  --update PATH  Write the Sidecars to a file or repository, and keep them current.
  --check        Find the hosts in use that a Sidecar omits.
  -n NAMESPACE   Shrink one namespace. For gateways, show the saving and the steps of the gateway
                 cluster filter, or what prevents it.
  --ambient      Compare Sidecars with ambient mode, and plan the migration.

Exit codes:
  0  Success.
  1  --check found a host in use that the client's Sidecar does not import.
  2  Invalid usage or unusable traffic data, or --update refused and wrote nothing.
  3  The input is incomplete, Prometheus could not be read, --update wrote only some changes, or
     --check found traffic that began to fail, and cannot name its host.`

const suggestDetails = `With an environment, a Prometheus server in the cluster implies --on live, so the cluster supplies
the workloads of remote charts. If the cluster cannot be used, the report's first line explains why.

--per namespace keeps every call within a namespace. --per workload saves more, but can cut off
more new calls. With 14 days of data, the report shows the calls that each level would have cut
off, had you applied it a week ago. Without --per, workloads get their own host lists only in a
namespace that has more than three quarters of the mesh's services.

-o yaml prints only the new and changed Sidecars. To keep Sidecars current, use --update with a file
or a directory. In a directory, it edits each Sidecar where its hosts are set, and adds a new one
where the namespace's workloads are deployed. It renders every environment first, and refuses a
change that would not be deployed or that would narrow another environment. It never narrows a
Sidecar with the annotation mesh-audit/keep-imports: "true". Instead of adding Sidecars to an Argo CD
app of apps, it adds one Application for them.

--check finds the hosts in use that a Sidecar omits, and --add-only adds only those hosts. Metrics
often lack the host of a TCP connection. --proxy-logs then reads the last 48 hours of the access logs
through the API server, within these limits: 200 pods, the newest 16 MiB of each, 512 MiB and
2 minutes. Passthrough traffic is only a note if it stopped over 8 days ago, or if it gets responses
and loses neither TLS nor a route. For expected traffic, add the annotation that --check prints.

--ambient compares Sidecars with ambient mode for each namespace, and plans the migration.
--update DIR then writes the next step into the selected environment, completely or not at all.
DIR must have no uncommitted changes. -o yaml prints the step instead, and --force also plans the
namespaces that need a decision.`

const suggestExample = `  # Try it on the demo mesh, which includes traffic data
  kubectl mesh-audit suggest --demo

  # Find Prometheus in the cluster, and print the plan that its traffic data allows
  kubectl mesh-audit suggest --prometheus auto

  # Shrink the gateways in a namespace
  kubectl mesh-audit suggest -n edge --demo

  # Create or regenerate a file of Sidecars
  kubectl mesh-audit suggest --prometheus auto --update sidecars.yaml

  # After init, write the Sidecars into the repository, with the traffic data for its check
  kubectl mesh-audit suggest --prometheus auto --update .

  # Rank the changes by the push traffic that they save
  kubectl mesh-audit suggest --prometheus auto --pushes istiod.log

  # Add only the missing hosts to the Sidecars in a directory
  kubectl mesh-audit suggest --prometheus auto --proxy-logs --add-only --update sidecars/

  # Find the namespaces that can move to ambient mode
  kubectl mesh-audit suggest --ambient

  # Write the next step of that migration into one environment
  kubectl mesh-audit suggest --ambient --environment dev --update envs/dev

  # Fail if a committed Sidecar omits an observed host
  kubectl mesh-audit suggest -f manifests/ -R --traffic traffic.json --check`

type suggestFlags struct {
	suggest.Options
	canary      selection
	input       inputFlags
	output      string
	traffic     trafficFlags
	pushes      pushLogs
	saveTraffic string
	savedFile   *userfile.Watched // of saveTraffic
	printQuery  bool
	ambient     bool
	proxyLogs   bool
	update      string
	target      *delivery.Target    // of update
	environment *update.Environment // likewise
	written     *delivery.Update    // the Sidecars of update; can be nil
	observed    []string            // the workloads in the data of --traffic and --prometheus
	recent      []string            // those of them on the last day of the data
	deployed    *snapshot.Snapshot  // the mesh that the manifests are overlaid on; can be nil
	invalid     []result.Diagnostic // the documents for which that mesh is used instead
}

func newSuggestCommand(g *global) *cobra.Command {
	f := &suggestFlags{}
	cmd := &cobra.Command{
		Use:               "suggest",
		SuggestFor:        []string{"optimize", "recommend", "generate", "sidecar", "sidecars"},
		Short:             "Propose Sidecar resources that reduce proxy configuration",
		Long:              suggestLong,
		Annotations:       map[string]string{helpDetails: suggestDetails},
		Example:           suggestExample,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.printQuery {
				return f.printExportQuery(g)
			}
			if err := f.validate(g, cmd.Flags()); err != nil {
				return err
			}
			return f.run(cmd, g)
		},
	}
	f.input.add(g, cmd, true)
	f.input.addOn(cmd)
	f.input.describeNeeds = func(r *settings.Request) {
		r.NeedsCluster = f.proxyLogs
		r.NoSavedTraffic = f.DeclaredOnly
	}
	flags := cmd.Flags()
	addOutputFlag(cmd, &f.output, "yaml", "json", "html")
	f.traffic.add(cmd, "Observed traffic: a Prometheus result, Kiali graph, access log or CSV file (repeatable)")
	f.pushes.add(cmd, "Rank the changes by their effect on the pushes")
	flags.StringVar(&f.saveTraffic, "save-traffic", "",
		"Add the traffic from --prometheus to this file, and query only the days that it lacks")
	flags.BoolVar(&f.printQuery, "print-query", false, "Print the Prometheus query for --traffic and exit")
	flags.BoolVar(&f.DeclaredOnly, "declared-only", false,
		"Generate Sidecars without traffic data, using only the hosts that the manifests refer to")
	flags.BoolVar(&f.CheckOnly, "check", false, "Exit with code 1 if a workload uses a host that its Sidecar does not import")
	flags.IntVar(&f.Top, "top", 0, "Propose at most this many Sidecars")
	flags.BoolVar(&f.All, "all", false, "Print every step, change and limitation")
	flags.StringVar((*string)(&f.Per), "per", "", "Write a Sidecar for each namespace (safer, and the default) or for each workload")
	fixedCompletion(cmd, "per", string(suggest.PerNamespace), string(suggest.PerWorkload))
	flags.StringVar(&f.update, "update", "", "Write the Sidecars to this file or directory, or the next step of --ambient to this directory")
	flags.BoolVar(&f.AddOnly, "add-only", false, "With --update or -o yaml, only add the hosts that existing Sidecars omit")
	flags.BoolVar(&f.AccessLogs, "access-logs", false,
		"Write a Telemetry resource that logs passthrough traffic with each namespace's Sidecars")
	flags.BoolVar(&f.proxyLogs, "proxy-logs", false, "Read the istio-proxy logs of workloads with passthrough traffic, to name its hosts")
	flags.BoolVar(&f.ambient, "ambient", false, "Plan a verified migration from sidecars to ambient mode")
	flags.BoolVar(&f.Exact, "exact", false, "List every egress host in the generated Sidecars instead of using NAMESPACE/* or ./*")
	flags.StringVar(&f.Canary, "canary", "", "Generate a trial Sidecar for one workload, such as deploy/web")
	flags.BoolVar(&f.Force, "force", false,
		"Accept incomplete data and the other risks listed in docs/reference/writing-sidecars.md")
	g.completeFlag(cmd, "canary", completeProxies(g, &f.input))
	return cmd
}

func (f *suggestFlags) validate(g *global, flags *pflag.FlagSet) error {
	if err := cmp.Or(f.input.validate(), f.validateAmbient(flags)); err != nil {
		return err
	}
	hasTraffic := f.traffic.specified() || g.sources.HasTraffic()
	observed := hasTraffic || f.input.Demo != "" && !f.DeclaredOnly
	switch {
	case flags.Changed("top") && f.Top < 1:
		return usageError("--top must be at least 1")
	case flags.Changed("per") && f.Per != suggest.PerNamespace && f.Per != suggest.PerWorkload:
		return usageError("--per must be namespace or workload")
	case len(f.pushes) > 0 && (f.CheckOnly || f.ambient):
		return usageError("--pushes cannot be combined with --check or --ambient")
	case f.Top > 0 && f.All:
		return usageError("--top cannot be combined with --all")
	case f.DeclaredOnly && observed:
		return usageError("--declared-only cannot be combined with --prometheus or --traffic")
	case f.saveTraffic != "" && f.traffic.server.target == "":
		return usageError("--save-traffic requires --prometheus")
	case f.CheckOnly && !observed && !f.DeclaredOnly:
		return usageError("--check requires --prometheus, --traffic or --declared-only")
	case f.update != "" && (f.CheckOnly || f.output != "" || flags.Changed("canary")):
		return usageError("--update cannot be combined with --check, --canary or -o")
	case f.AddOnly && (!f.writesManifests() || flags.Changed("canary")):
		return usageError("--add-only requires --update or -o yaml, and cannot be combined with --canary")
	case f.AccessLogs && (f.CheckOnly || flags.Changed("canary")):
		return usageError("--access-logs cannot be combined with --check or --canary")
	case f.proxyLogs && !hasTraffic:
		return usageError("--proxy-logs requires --prometheus or --traffic, because the metrics show which logs to read")
	case f.proxyLogs && !g.sources.Cluster:
		return usageError("--proxy-logs requires a cluster as input. Add --on live")
	case f.CheckOnly && f.output != "" && f.output != "json":
		return usageError("--check supports only -o text or json")
	case f.writesManifests() && !observed && !f.DeclaredOnly && !f.ambient:
		return usageError("-o yaml and --update require --traffic or --prometheus, because a Sidecar that omits a host can cause an outage. " +
			"Add --prometheus auto, or accept the risk with --declared-only")
	}
	f.Namespace, f.canary = g.selectedNamespace(), g.newSelection()
	if flags.Changed("canary") {
		return f.canary.ask(f.Canary)
	}
	return nil
}

// resolveCanary replaces the name in --canary with the one workload that it refers to.
func (f *suggestFlags) resolveCanary(in *input.Mesh) error {
	if !f.canary.narrowed() {
		return nil
	}
	proxies, err := f.canary.named(audit.Open(in.Snapshot), audit.ProxiesOf, in.Diagnostics)
	if err != nil {
		return fmt.Errorf("--canary: %w", err)
	}
	var workloads []string
	for i := range proxies {
		workloads = append(workloads, cmp.Or(proxies[i].Workload, proxies[i].Name))
	}
	slices.Sort(workloads)
	if workloads = slices.Compact(workloads); len(workloads) > 1 {
		return usageError("--canary %s matches several workloads: specify %s", f.Canary, alternatives(workloads))
	}
	f.Namespace, f.Canary = proxies[0].Namespace, workloads[0]
	return nil
}

func (f *suggestFlags) run(cmd *cobra.Command, g *global) (err error) {
	if f.update != "" {
		f.target, err = delivery.NewTarget(f.update)
		if err != nil {
			return usageError("--update: %w", err)
		}
		defer f.target.Close()
		f.input.Rendering.Pool = f.target.Pool
	}
	f.Pushes, err = f.pushes.read(g, &f.input)
	if err != nil {
		return err
	}
	f.Traffic, err = f.readTraffic(g)
	if err != nil {
		return err
	}
	if err := f.checkSavable(); err != nil {
		return err
	}
	f.input.Idle = input.IdleAll
	f.input.AssumeSidecars = f.ambient
	f.SidecarsOnly = f.writesManifests()
	in, err := f.readMesh(cmd.Context(), g)
	if err != nil {
		return err
	}
	defer f.noteExpiry(g)
	defer f.warnOfSecretHosts(g)
	err = f.checkSavedFile(cmd.Context(), g, in)
	if err != nil {
		return err
	}
	if f.ambient {
		return f.runAmbient(cmd, g, in)
	}
	if err := f.resolveCanary(in); err != nil {
		return err
	}
	if _, err := os.Stat(f.update); err == nil && f.DeclaredOnly {
		f.AddOnly = true // the file's wildcards can be based on traffic data
	}
	if err := f.connectLogs(g); err != nil {
		return err
	}
	var sidecars *update.Sidecars
	if f.target != nil {
		repository, err := f.openTarget(cmd.Context(), g, in)
		if err != nil {
			return usageError("--update: %w", err)
		}
		sidecars = update.NewSidecars(cmd.Context(), repository, &f.Options)
	} else if f.output == "yaml" {
		f.Secrets = update.FillSavedHosts(f.updateInput(g, in), f.Traffic)
	}
	commands := f.commands(cmd, g, in)
	if !commands.Demo {
		preview := update.NewPreview(cmd.Context(), f.updateInput(g, in), commands.Target())
		defer preview.Close()
		f.AsUpdate = preview.SetOptions
	}
	bar := g.newProgress()
	f.Progressf = bar.printf
	f.PrefersPlan = f.output == "" && !f.All
	f.NoHostNames = f.output != "json" && f.output != "html"
	f.Annotate = g.withConnection("kubectl annotate")
	f.Incomplete = result.LeftOut(in.Diagnostics)
	r, err := suggest.Run(cmd.Context(), in.Snapshot, f.Options)
	bar.done()
	if err := cmd.Context().Err(); err != nil {
		return unreadError(fmt.Errorf("interrupted: %w", err))
	}
	if errors.Is(err, suggest.ErrShortPeriod) { // the saved days add up
		return cmp.Or(f.writeTraffic(g), usageError("%w", err))
	}
	if err != nil {
		return analysisError(in, err)
	}
	g.streams.ErrOut = f.Secrets.Writer(g.streams.ErrOut)
	f.describeInput(r, in)
	if !f.PrefersPlan || !sizereport.LeadsWithPlan(r) {
		f.estimateAmbient(cmd.Context(), r)
	}
	outcome := gate.Mesh(f.CheckOnly && len(r.Missing) > 0, r.Diagnostics, r.Gaps)
	if f.writesManifests() {
		for _, note := range sizereport.ManifestNotes(r) {
			g.notef("%s", note)
		}
		if outcome == result.GateIncomplete && !f.Force {
			return unreadError(errors.New("the input is incomplete, so the Sidecars could omit required hosts. Fix the input, or specify --force"))
		}
		if !g.quiet {
			sizereport.ManifestSummary(textui.New(g.streams.ErrOut, g.width(), false), r)
		}
	}
	sizereport.AddPlanCommands(r, commands)
	if sidecars != nil {
		return cmp.Or(f.writeSidecars(cmd.Context(), g, sidecars, r, commands), exitFor(outcome))
	}
	if f.output == "" && f.CheckOnly {
		commands.RepairPlaces = update.RepairPlaces(cmd.Context(), f.updateInput(g, in), r)
	}
	if err := f.writeTraffic(g); err != nil {
		return err
	}
	if f.output == "yaml" && commands.File != "" && f.Canary == "" {
		g.notef("warning: this output has only new and changed Sidecars. To regenerate all of %s, run: %s", commands.File, commands.Update(r))
	}
	if err := f.print(g, r, commands); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	if f.AddOnly && len(r.Unrepaired()) > 0 {
		return unreadError(errors.New("the output does not add every missing host. To list them, use --check"))
	}
	return exitFor(outcome)
}

// describeInput adds the problems of the manifests and the traffic data to a report.
func (f *suggestFlags) describeInput(r *suggest.Report, in *input.Mesh) {
	r.Diagnostics = in.Diagnostics
	if f.traffic.ageWarning != "" {
		r.Warnings = append(r.Warnings, f.traffic.ageWarning)
	}
}

// analysisError names the unread parts of the input first, because their resources are missing from the mesh.
func analysisError(in *input.Mesh, err error) error {
	var unread string
	for _, gap := range livecluster.MergeForbidden(in.Snapshot.Gaps) {
		if gap.Kind == result.Unread {
			unread += "\n  " + report.GapText(gap)
		}
	}
	if unread == "" && !result.LeftOut(in.Diagnostics) { // the diagnostics are already printed
		return usageError("%w", err)
	}
	return unreadError(fmt.Errorf("part of the input could not be read.%s\nFix that first, because it can cause this error: %w", unread, err))
}

func (f *suggestFlags) writesManifests() bool { return f.output == "yaml" || f.update != "" }

func (f *suggestFlags) print(g *global, r *suggest.Report, command sizereport.Commands) error {
	r.Context = g.context
	r.Simulated = g.header.Simulated()
	switch f.output {
	case "yaml":
		return r.WriteYAML(f.Secrets.Writer(g.streams.Out))
	case "json":
		return report.DocumentJSON(g.streams.Out, r)
	case "html":
		return sizereport.SuggestHTML(g.streams.Out, r, command, f.input.describe(g))
	}
	printer := textui.New(g.streams.Out, g.width(), g.colored()).After(g.incomplete)
	if f.CheckOnly {
		return sizereport.CheckText(printer, r, command, f.All)
	}
	return sizereport.SuggestText(printer, r, command, f.All, f.Top)
}
