package plugin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/access"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/report"
)

const accessLong = `Show who can reach each service, with which requests, and whether the connection is encrypted.

access simulates requests from every workload, from outside the cluster and from pods without a
proxy. It takes routes, mTLS, AuthorizationPolicies and NetworkPolicies into account, and shows what
gets through. For example, a Sidecar that omits a service does not block it.

SERVICE is NAME, NAMESPACE/NAME or a hostname, with an optional :PORT. Use -n to show the Services of
one namespace. Clients in other namespaces are always included. --only no-proxy selects the services
that any pod without a proxy can reach.

Exit codes:
  0  The report is complete.
  2  The command line or settings are invalid, or the input contains several environments.
  3  An input could not be read, or contains a route or policy that could not be rendered.`

const accessExample = `  # Show who can reach the services of a namespace
  kubectl mesh-audit access -n shop --demo

  # Show who can reach one service
  kubectl mesh-audit access billing/payment --demo

  # Show what a gateway exposes
  kubectl mesh-audit access --from edge/ingress --demo

  # Draw the mesh in your manifests
  kubectl mesh-audit access -f manifests/ -R -o html > access.html`

type accessFlags struct {
	input        inputFlags
	output, from string
	only         []string
	all          bool
}

func newAccessCommand(g *global) *cobra.Command {
	f := &accessFlags{}
	cmd := &cobra.Command{
		Use:        "access [SERVICE]",
		SuggestFor: []string{"who-can", "can-i", "reach", "connectivity"},
		Short:      "Show who can reach each service",
		Long:       accessLong,
		Example:    accessExample,
		Args:       cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(args, "") || f.from == "" && cmd.Flags().Changed("from") {
				return usageError("the name of the service or client is empty")
			}
			for _, condition := range f.only {
				if !slices.Contains(access.Conditions, condition) {
					return usageError("--only %q: use one of %s", condition, strings.Join(access.Conditions, ", "))
				}
			}
			if err := f.input.validate(); err != nil {
				return err
			}
			return f.run(cmd.Context(), g, strings.Join(args, ""))
		},
		ValidArgsFunction: completeHosts(g, &f.input),
	}
	f.input.add(g, cmd, true)
	f.input.addOn(cmd)
	addOutputFlag(cmd, &f.output, "json", "yaml", "markdown", "html")
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "", "Show only what this workload or gateway can reach")
	flags.StringSliceVar(&f.only, "only", nil, "Show only services that meet these `conditions`: "+strings.Join(access.Conditions, ", "))
	fixedCompletion(cmd, "only", access.Conditions...)
	flags.BoolVar(&f.all, "all", false, "List every destination, client and request instead of a summary")
	g.completeFlag(cmd, "from", completeProxies(g, &f.input))
	return cmd
}

func (f *accessFlags) run(ctx context.Context, g *global, service string) error {
	f.input.Idle = input.IdleWithTemplate
	in, err := f.input.mesh(ctx, g)
	if err != nil {
		return err
	}
	m, bar := audit.Open(in.Snapshot), g.newProgress()
	options := access.Options{Progress: func(done, total int) { bar.printf("tracing requests: %d of %d destinations checked", done, total) }}
	namespace := g.selectedNamespace()
	targets := newTargetFilter(service, namespace)
	if targets.namespace == "" && !strings.Contains(targets.name, ".") {
		targets.namespace = g.namespaceOfService(in.Snapshot, targets.name)
	}
	if service != "" || namespace != "" {
		options.Target = targets.selects
	}
	if f.from != "" {
		if options.Client, err = clientFilter(g, m, f.from, in.Diagnostics); err != nil {
			return err
		}
	}
	r, err := access.Report(ctx, m, options)
	if bar.done(); err != nil {
		return unreadError(err)
	}
	r.From, r.Diagnostics, r.Gaps = f.from, in.Diagnostics, slices.Concat(in.Snapshot.AllGaps(), injector.ResolveGaps(m.Gaps, m), r.Gaps)
	r.Gaps = append(r.Gaps, gate.Limits(nil, in.Templates)...)
	outcome := gate.Access(r)
	if service != "" && !targets.matched && outcome == result.GatePassed {
		err := usageError("no Service or external host %s found%s%s",
			service, inNamespace(targets.namespace), didYouMean(service, targets.others))
		return g.withArgumentHint(err, in.Snapshot, service)
	}
	access.Filter(r, f.only)
	result.RenameCluster("", m.LocalName(), r)
	if err := f.print(g, r, service); err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return exitFor(outcome)
}

// targetFilter selects destinations by the command's argument and by namespace.
type targetFilter struct {
	name, namespace string
	port            int
	matched         bool
	others          []string // names to suggest
}

func newTargetFilter(argument, namespace string) *targetFilter {
	f := &targetFilter{name: strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(argument), "svc/"), "service/"), namespace: namespace}
	if name, port, found := strings.Cut(f.name, ":"); found {
		if number, err := strconv.ParseUint(port, 10, 16); err == nil {
			f.name, f.port = name, int(number)
		}
	}
	if namespace, name, found := strings.Cut(f.name, "/"); found {
		f.namespace, f.name = namespace, name
	} else if strings.Contains(f.name, ".") { // a hostname is unambiguous
		f.namespace = ""
	}
	return f
}

func (f *targetFilter) selects(t result.AccessTarget) bool {
	named := f.name == "" || f.name == t.Host || t.Service != "" && strings.HasPrefix(t.Host+".", f.name+".")
	if named && (f.namespace == "" || f.namespace == t.Namespace) && (f.port == 0 || f.port == t.Port) {
		f.matched = true
		return true
	}
	if f.name != "" {
		f.others = append(f.others, t.Host, t.Service, t.Namespace+"/"+t.Service, t.Service+"."+t.Namespace)
	}
	return false
}

// clientFilter selects the workloads or gateways that a name refers to.
func clientFilter(g *global, m *audit.Mesh, name string, diagnostics []result.Diagnostic) (func(string) bool, error) {
	chosen, err := selectionOf(g, []string{name}, "", false)
	if err != nil {
		return nil, err
	}
	pods, err := chosen.named(m, allPods, diagnostics)
	if err != nil {
		return nil, err
	}
	names := access.ClientNames(m, pods)
	return func(client string) bool { return names[client] }, nil
}

func (f *accessFlags) print(g *global, r *result.AccessReport, service string) error {
	r.Context = g.context
	r.Simulated = g.header.Simulated()
	out := g.streams.Out
	switch f.output {
	case "json":
		return report.DocumentJSON(out, r)
	case "yaml":
		return report.DocumentYAML(out, r)
	case "markdown":
		return report.AccessMarkdown(out, r)
	case "html":
		filters := strings.Fields(service)
		if f.from != "" {
			filters = append(filters, "--from", f.from)
		}
		return report.AccessHTML(out, r, f.input.describe(g, filters...))
	}
	return report.Access(out, r, g.textOptions(f.all))
}
