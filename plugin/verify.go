package plugin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/verify"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/report"
)

const verifyLong = `Compare the predicted configuration with the actual configuration of proxies.

Specify one source for the actual configuration:
  --config-dump FILE  The output of Envoy's /config_dump?include_eds, or of "istioctl proxy-config all POD -o json".
                      For a ztunnel, the output of its /config_dump.
  --live              The running proxies, through port-forward to the admin port, or exec if that fails. Secrets are
                      never requested. This needs get and create on pods/portforward.
  --xds HOST:PORT     istiod's plaintext xDS port (15010), queried on behalf of each proxy.

The report lists missing, unexpected and different xDS resources, with possible causes. Sizes are
compared only with --xds, with a tolerance of 1% for each proxy and xDS type.

Without PROXY, all proxies are verified. Use -n or -l to select fewer. The prediction is based on
the current cluster, unless you specify -f or -k.

Exit codes:
  0  All proxies match the prediction.
  1  At least one proxy differs.
  2  The command line or settings are invalid, or the input contains several environments.
  3  An input or a proxy could not be read.`

const verifyExample = `  # Compare the prediction for every proxy with istiod
  kubectl -n istio-system port-forward deploy/istiod 15010 &
  kubectl mesh-audit verify --xds localhost:15010

  # Check the running proxies of one workload
  kubectl mesh-audit verify shop/checkout --live

  # Compare a config dump with exported manifests
  istioctl proxy-config all checkout-0.shop -o json > dump.json
  kubectl mesh-audit verify shop/checkout-0 --config-dump dump.json -f mesh.yaml`

// verifyTimeout bounds the wait for one proxy's actual config; a shorter --timeout
// does too.
const verifyTimeout = 2 * time.Minute

func (o *verifyOptions) patience(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, min(verifyTimeout, o.input.timeout))
}

// verifyOptions are what was typed.
type verifyOptions struct {
	input       inputFlags
	targets     []selection // empty: all
	namespace   string
	output      string
	selector    string
	configDumps []string
	live        bool
	xds         string
	all         bool
}

func newVerifyCommand(g *global) *cobra.Command {
	o := &verifyOptions{}
	cmd := &cobra.Command{
		Use:               "verify [PROXY...] (--config-dump FILE | --live | --xds HOST:PORT)",
		Short:             "Compare the predicted configuration with running proxies",
		Long:              verifyLong,
		Example:           verifyExample,
		ValidArgsFunction: completeProxies(g, &o.input),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.validate(g, args); err != nil {
				return err
			}
			return o.run(cmd.Context(), g)
		},
	}
	o.input.add(g, cmd, true)
	o.input.describeNeeds = aboutCluster
	o.input.addOn(cmd)
	flags := cmd.Flags()
	flags.Lookup("timeout").Usage += ", and for fetching the configuration of each proxy (at most 2 minutes per proxy)"
	flags.StringArrayVar(&o.configDumps, "config-dump", nil, "Envoy config dump file, or - for standard input (repeatable)")
	flags.BoolVar(&o.live, "live", false, "Query the running proxies through port-forward or exec")
	flags.StringVar(&o.xds, "xds", "", "Query istiod at this plaintext xDS address (HOST:PORT)")
	addOutputFlag(cmd, &o.output, "json", "yaml")
	flags.StringVarP(&o.selector, "selector", "l", "", "Select proxies by pod labels")
	flags.BoolVar(&o.all, "all", false, "Show every proxy and difference instead of a shortened list")
	_ = cmd.MarkFlagFilename("config-dump", "json")
	return cmd
}

func (o *verifyOptions) validate(g *global, args []string) error {
	if err := o.input.validate(); err != nil {
		return err
	}
	ways := 0
	for _, given := range []bool{len(o.configDumps) > 0, o.live, o.xds != ""} {
		if given {
			ways++
		}
	}
	if ways != 1 {
		return usageError("specify exactly one source of proxy configuration: --config-dump, --live or --xds")
	}
	if _, _, err := net.SplitHostPort(o.xds); o.xds != "" && err != nil {
		return usageError("--xds %q: must be HOST:PORT", o.xds)
	}
	if o.selector != "" {
		if _, err := labels.Parse(o.selector); err != nil {
			return usageError("-l %q: %w", o.selector, err)
		}
	}
	o.namespace = g.selectedNamespace()
	for _, arg := range args {
		t := g.newSelection()
		if err := t.ask(arg); err != nil {
			return err
		}
		o.targets = append(o.targets, t)
	}
	return nil
}

func (o *verifyOptions) run(ctx context.Context, g *global) error {
	in, err := o.input.mesh(ctx, g)
	if err != nil {
		return err
	}
	for i := range o.targets {
		if err := o.targets[i].resolve(in); err != nil {
			return err
		}
	}
	selection := audit.Selection{Namespace: o.namespace}
	if len(o.targets) == 1 {
		selection = o.targets[0].Selection
	} else if len(o.targets) > 1 {
		selection = audit.Selection{}
	}
	if o.selector != "" {
		selector, err := labels.Parse(o.selector)
		if err != nil {
			return usageError("-l %q: %w", o.selector, err)
		}
		selection.Labels = func(l map[string]string) bool { return selector.Matches(labels.Set(l)) }
	}
	bar := g.newProgress()
	a, err := audit.Run(in.Snapshot, audit.Options{Select: selection, Messages: true, Progress: func(done, total int) {
		bar.printf("computing configuration: %d of %d proxies", done, total)
	}})
	bar.done()
	if err != nil {
		return unreadError(err)
	}
	a.Diagnostics = in.Diagnostics
	proxies, err := o.choose(a)
	if err != nil {
		return err
	}
	switch {
	case len(proxies) == 0 && len(o.targets) == 0:
		return usageError("%s", noneOf(&selection, a.Mesh.Proxies))
	case len(proxies) == 0:
		return o.targets[0].notFound(in.Snapshot, in.Diagnostics)
	}
	var actuals func(*result.Proxy) (*verify.Actual, error)
	switch {
	case o.xds != "":
		istiod, err := verify.Dial(ctx, o.xds)
		if err != nil {
			return unreadError(fmt.Errorf("%w\nTo reach istiod in a cluster, run: kubectl -n istio-system port-forward deploy/istiod 15010", err))
		}
		defer func() { _ = istiod.Close() }()
		proxies = ofOneControlPlane(g, a, proxies)
		actuals = o.fromIstiod(ctx, istiod, audit.Nodes(in.Snapshot, selection))
	case o.live:
		if proxies, err = withoutZtunnels(g, proxies); err != nil {
			return err
		}
		actuals, err = o.fromEnvoy(ctx, g, audit.Open(in.Snapshot))
	default:
		proxies, actuals, err = o.fromDumps(g, in.Snapshot, a, proxies)
	}
	if err != nil {
		return err
	}
	v := o.compare(ctx, g, a, proxies, actuals)
	if ctx.Err() != nil {
		return unreadError(fmt.Errorf("verifying: %w", ctx.Err()))
	}
	return o.report(g, a, v)
}

func withoutZtunnels(g *global, proxies []*result.Proxy) ([]*result.Proxy, error) {
	const hint = "--live reads only Envoy proxies. To verify a ztunnel, use --xds or --config-dump"
	envoys := slices.DeleteFunc(slices.Clone(proxies), func(p *result.Proxy) bool { return p.Kind == result.Ztunnel })
	if len(envoys) == 0 {
		return nil, usageError(hint)
	}
	if len(envoys) < len(proxies) {
		g.notef("note: ztunnels are skipped, because %s", hint)
	}
	return envoys, nil
}

// choose returns the proxies of the targets, each once.
func (o *verifyOptions) choose(a *result.Audit) ([]*result.Proxy, error) {
	var out []*result.Proxy
	for i := range a.Proxies {
		p := &a.Proxies[i]
		if len(o.targets) == 0 || slices.ContainsFunc(o.targets, func(t selection) bool { return t.matches(p) }) {
			out = append(out, p)
		}
	}
	for _, t := range o.targets {
		if !slices.ContainsFunc(out, func(p *result.Proxy) bool { return t.matches(p) }) && len(o.targets) > 1 {
			return nil, usageError("no proxy matches %s", t.asked)
		}
	}
	return out, nil
}

// fromIstiod asks istiod as each proxy, until it is silent.
func (o *verifyOptions) fromIstiod(ctx context.Context, istiod *verify.Istiod, nodes []audit.Node) func(*result.Proxy) (*verify.Actual, error) {
	var silent error
	return func(p *result.Proxy) (*verify.Actual, error) {
		if silent != nil {
			return nil, fmt.Errorf("this proxy was skipped because an earlier request timed out: %w", silent)
		}
		for i := range nodes {
			if nodes[i].Namespace == p.Namespace && nodes[i].Name == p.Name && nodes[i].Cluster == p.Cluster {
				ctx, cancel := o.patience(ctx)
				defer cancel()
				actual, err := istiod.Ask(ctx, nodes[i])
				if errors.Is(err, context.DeadlineExceeded) {
					silent = err
				}
				return actual, err
			}
		}
		return nil, fmt.Errorf("cannot request the configuration of proxy %s/%s from istiod, because its xDS node metadata is unknown. "+
			"To verify this proxy, use --live or --config-dump instead of --xds", p.Namespace, p.Name)
	}
}

// fromEnvoy asks the running proxies.
func (o *verifyOptions) fromEnvoy(ctx context.Context, g *global, m *audit.Mesh) (func(*result.Proxy) (*verify.Actual, error), error) {
	adminFor, err := o.adminClients(g, m.LocalName())
	if err != nil {
		return nil, err
	}
	ports := map[string]int32{}
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			ports[p.Namespace+"/"+p.QualifiedName()] = p.Config.GetProxyAdminPort()
		}
	}
	return func(p *result.Proxy) (*verify.Actual, error) {
		ctx, cancel := o.patience(ctx)
		defer cancel()
		admin, err := adminFor(p.Cluster)
		if err != nil {
			return nil, err
		}
		return admin.WithPort(ports[p.Namespace+"/"+p.QualifiedName()]).Read(ctx, p.Namespace, p.Name)
	}, nil
}

// fromDumps reads the files, and finds the proxy of each: what the dump tells
// of itself, else the only proxy that was asked for.
func (o *verifyOptions) fromDumps(
	g *global, snap *snapshot.Snapshot, a *result.Audit, proxies []*result.Proxy,
) ([]*result.Proxy, func(*result.Proxy) (*verify.Actual, error), error) {
	found := map[*result.Proxy]*verify.Actual{}
	var chosen []*result.Proxy
	for _, name := range o.configDumps {
		text, err := readDump(g, name)
		if err != nil {
			return nil, nil, unreadError(err)
		}
		dump := verify.NewDump("config dump " + name)
		if err := dump.Add(text); err != nil {
			return nil, nil, unreadError(fmt.Errorf("%s: %w", name, err))
		}
		actual := dump.Actual()
		namespace, pod := actual.Proxy()
		p := proxyOfDump(actual, a, proxies)
		switch {
		case namespace == "" && len(proxies) == 1 && len(o.configDumps) == 1:
			p = proxies[0]
		case namespace == "":
			return nil, nil, usageError("config dump %s does not identify its proxy: specify one pod as an argument", name)
		case p == nil && !hasPod(snap, namespace, pod):
			return nil, nil, usageError("%s is the config dump of proxy %s/%s, which is not in the input. "+
				"Manifests lack the names and addresses of running pods. "+
				"Run \"kubectl mesh-audit snapshot -o mesh.snap\" while the pod runs, and specify -f mesh.snap", name, namespace, pod)
		case p == nil:
			return nil, nil, usageError("%s is the config dump of proxy %s/%s, which is not selected", name, namespace, pod)
		case found[p] != nil:
			return nil, nil, usageError("%s is a second config dump for proxy %s/%s: specify only one dump per proxy", name, namespace, pod)
		}
		found[p] = actual
		chosen = append(chosen, p)
	}
	return chosen, func(p *result.Proxy) (*verify.Actual, error) { return found[p], nil }, nil
}

func readDump(g *global, name string) ([]byte, error) {
	if name == "-" {
		return userfile.ReadStream(g.streams.In, userfile.Data)
	}
	return userfile.Read(name, userfile.Data)
}

func (o *verifyOptions) compare(ctx context.Context, g *global, a *result.Audit, proxies []*result.Proxy, actuals func(*result.Proxy) (*verify.Actual, error)) *result.Verification {
	v := &result.Verification{APIVersion: result.APIVersion, Kind: result.KindVerifyReport, Proxies: []result.Verified{}, Gaps: a.Gaps}
	bar := g.newProgress()
	defer bar.done()
	for i, p := range proxies {
		if ctx.Err() != nil {
			break
		}
		bar.printf("verifying: %d of %d proxies", i+1, len(proxies))
		actual, err := actuals(p)
		if err != nil {
			v.Proxies = append(v.Proxies, result.Verified{
				Namespace: p.Namespace, Name: p.Name, Kind: p.Kind, Cluster: p.Cluster, Unread: err.Error(),
			})
			v.Totals.Unread++
			continue
		}
		compared := verify.Compare(a, p, actual)
		switch {
		case compared.Unread != "":
			v.Totals.Unread++
		case compared.Equal:
			v.Totals.Equal++
		default:
			v.Totals.Differ++
		}
		v.Proxies = append(v.Proxies, compared)
	}
	v.Totals.Proxies = len(v.Proxies)
	return v
}

func (o *verifyOptions) report(g *global, a *result.Audit, v *result.Verification) error {
	v.Context = g.context
	v.Simulated = g.header.Simulated()
	var err error
	switch o.output {
	case "json":
		err = report.DocumentJSON(g.streams.Out, v)
	case "yaml":
		err = report.DocumentYAML(g.streams.Out, v)
	default:
		err = report.Verify(g.streams.Out, v, report.VerifyOptions{All: o.all, Color: g.colored(), Width: g.textOptions(o.all).Width})
	}
	if err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	sayUnread(g, a)
	return exitFor(gate.Verify(a, v))
}
