package plugin

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/report"
)

const explainLong = `Trace one request through the mesh, and show why it succeeds or fails.

FROM is the client: a pod, workload or Service, with or without a sidecar. If FROM is a gateway,
the request enters the mesh through that gateway. FROM can also be kube-apiserver or prometheus.

TARGET is one of:
  URL          An http, https, grpc, grpcs, tls or tcp URL. For gRPC, the path is /Service/Method.
  HOST[:PORT]  A request in the protocol that the port declares.
  NS/NAME      A Service or workload, named as in scope, unless the first word is a host.
  RESOURCE     The name of a listener or cluster, to see why the proxy does or does not receive it.

The host WORKLOAD.NAMESPACE.pod stands for the address of a pod.
Without TARGET, explain lists the resources and istiod settings that affect the proxy.

The trace assumes that DNS names resolve, external services respond, pods listen on the ports in
their EndpointSlices, and certificates and tokens are valid.

Exit codes:
  0  The request succeeds.
  1  The request fails.
  2  The command line or settings are invalid, or the input contains several environments.
  3  An input could not be read, or the outcome depends on a feature that is not modeled.`

const explainExample = `  # Trace a request from checkout to cart
  kubectl mesh-audit explain shop/checkout http://cart:8080/items --demo

  # Find the cause of "503 NC" in the access log of the ingress gateway
  kubectl mesh-audit explain edge/ingress https://shop.example.com/invoice --saw NC --demo

  # Find out why a proxy is missing a cluster
  kubectl mesh-audit explain shop/cart 'outbound|9000||payment.billing.svc.cluster.local' --demo

  # Add a request header
  kubectl mesh-audit explain shop/web catalog:8080 -H 'x-preview: true' --demo

  # Use the configuration of a running Envoy
  kubectl exec cart-0 -n shop -c istio-proxy -- pilot-agent request GET 'config_dump?include_eds' > dump.json
  kubectl mesh-audit explain shop/cart-0 http://catalog:8080/ --config-dump dump.json

  # List the proxies that receive configuration for a host
  kubectl mesh-audit explain --host payment.billing --demo

  # Look up a response flag
  kubectl mesh-audit explain --code NC`

// explainOptions are what was typed.
type explainOptions struct {
	input      inputFlags
	selection  selection
	question   explain.Question
	resource   string // asked about instead of a call
	method     string
	headers    []string
	sni        string
	client     string
	clientCert bool
	configDump string
	dumpOf     string // "namespace/name"; empty: the dump does not tell
	dumpLacks  string // a section without which no call can be followed; empty: none
	host       string
	code       string
	cost       bool
	down       []string
	output     string
	all        bool
}

func newExplainCommand(g *global) *cobra.Command {
	o := &explainOptions{}
	cmd := &cobra.Command{
		Use:               "explain (FROM [TARGET] | --host HOST | --code CODE)",
		SuggestFor:        []string{"why", "trace", "curl", "describe"},
		Short:             "Trace one request and show why it succeeds or fails",
		Long:              explainLong,
		Example:           explainExample,
		ValidArgsFunction: completeCall(g, &o.input),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.validate(g, cmd, args); err != nil {
				return err
			}
			return o.run(cmd.Context(), g, args)
		},
	}
	o.input.add(g, cmd, true)
	o.input.addOn(cmd)
	flags := cmd.Flags()
	flags.StringVarP(&o.method, "request", "X", "", "HTTP method (default: GET, or POST for gRPC)")
	flags.StringArrayVarP(&o.headers, "header", "H", nil, "Request header, as 'NAME: VALUE' (repeatable)")
	flags.StringVar(&o.sni, "sni", "", "TLS server name (default: the host)")
	flags.StringVar(&o.client, "client", "", "Source IP address of a request that enters the mesh through a gateway")
	flags.BoolVar(&o.clientCert, "client-cert", false, "Present a TLS client certificate that the server trusts")
	flags.StringVar(&o.question.Saw, "saw", "", "Envoy response flag or HTTP status that you observed, such as NC or 503, "+
		"to compare with the prediction")
	flags.StringVar(&o.configDump, "config-dump", "", "Envoy config dump to use instead of the client's predicted configuration (a file, "+
		"or - for standard input)")
	flags.StringSliceVar(&o.down, "down", nil, "Assume that the endpoints in this cluster, region or zone are down (repeatable)")
	flags.BoolVar(&o.cost, "cost", false, "Show the effect of each suggested fix on the rest of the mesh")
	flags.StringVar(&o.host, "host", "", "List the proxies that do and do not receive configuration for this host")
	flags.StringVar(&o.code, "code", "", "Describe an Envoy response flag or HTTP status, such as NC or 503")
	addOutputFlag(cmd, &o.output, "wide", "json", "yaml")
	flags.BoolVar(&o.all, "all", false, "Show the complete lists of workloads and analysis limitations instead of a summary")
	_ = cmd.MarkFlagFilename("config-dump", "json")
	g.completeFlag(cmd, "host", completeHosts(g, &o.input))
	fixedCompletion(cmd, "saw", explain.Codes()...)
	fixedCompletion(cmd, "code", explain.Codes()...)
	return cmd
}

// ofCalls are the flags that say something of one call.
var ofCalls = []string{"request", "header", "sni", "client", "client-cert", "saw", "config-dump", "cost", "down"}

func (o *explainOptions) validate(g *global, cmd *cobra.Command, args []string) error {
	if len(args) < 2 {
		for _, name := range ofCalls {
			if cmd.Flags().Changed(name) {
				return usageError("--%s requires a client and a target, for example: explain deploy/web http://cart/", name)
			}
		}
	}
	alone := o.host != "" || o.code != ""
	switch {
	case alone && (len(args) > 0 || o.host != "" && o.code != ""):
		return usageError("--host and --code cannot be combined with each other or with arguments")
	case o.code != "" && explain.LookUp(o.code) == nil:
		return usageError("--code %q: unknown response flag or status. Use one of: %s", o.code, strings.Join(explain.Codes(), " "))
	case o.code != "" && o.output != "":
		return usageError("--code supports only -o text")
	case !alone && (len(args) == 0 || len(args) > 2):
		return usageError("explain requires a client and an optional target, got %d arguments. Example: explain deploy/web http://cart/",
			len(args))
	case o.question.Saw != "" && explain.LookUp(o.question.Saw) == nil:
		return usageError("--saw %q: unknown response flag or status. Use one of: %s", o.question.Saw, strings.Join(explain.Codes(), " "))
	}
	if err := o.input.validate(); err != nil || alone {
		return err
	}
	var err error
	if o.selection, err = selectionOf(g, args[:1], "", false); err != nil || len(args) == 1 {
		return err
	}
	return o.ask(args[1])
}

// methods are those of HTTP, of which another one may be a slip.
var methods = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "CONNECT", "TRACE"}

// ask reads what is called.
func (o *explainOptions) ask(target string) error {
	if explain.IsResource(target) {
		o.resource = target
		return nil
	}
	t, err := explain.ParseTarget(target)
	if err != nil {
		return usageError("%w", err)
	}
	if _, err := http.NewRequest(o.method, "http://host/", nil); err != nil {
		return usageError("-X %q is not a valid HTTP method", o.method)
	}
	if o.client != "" {
		if t.Client, err = netip.ParseAddr(o.client); err != nil {
			return usageError("the client address %q is not an IP address", o.client)
		}
	}
	if i := slices.IndexFunc(methods, func(m string) bool { return snapshot.Nearly(m, strings.ToUpper(o.method)) }); i >= 0 && !slices.Contains(methods, o.method) {
		return usageError("-X %q: did you mean %s?", o.method, methods[i])
	}
	if t.ClientCert = o.clientCert; t.ClientCert && slices.Contains([]string{"http", "grpc", "tcp"}, t.Scheme) {
		return usageError("a client certificate requires TLS: use https://, grpcs:// or tls://")
	}
	t.Method, t.SNI, t.Header = o.method, o.sni, http.Header{}
	for _, h := range o.headers {
		name, value, ok := strings.Cut(h, ":")
		if !ok || strings.TrimSpace(name) == "" {
			return usageError("-H %q: must be 'NAME: VALUE'", h)
		}
		t.Header.Add(strings.TrimSpace(name), strings.TrimSpace(value))
	}
	o.question.Target = t
	return nil
}

func (o *explainOptions) run(ctx context.Context, g *global, arguments []string) error {
	if o.code != "" {
		return report.Code(g.streams.Out, explain.LookUp(o.code), g.width())
	}
	if err := o.readDump(g); err != nil {
		return err
	}
	o.input.Idle = input.IdleWithTemplate
	o.input.AssumeWorkloads = true
	o.input.Rendering.HookPhase.Running = path.Base(o.selection.asked) // the client can be a hook's Job
	in, err := o.input.mesh(ctx, g)
	if err != nil {
		return err
	}
	if o.host != "" {
		in.Snapshot = in.WithAssumedServers()
	}
	m := audit.Open(in.Snapshot)
	for _, place := range o.down {
		snap := dataplane.New(m).WithOutage(place)
		if snap == nil {
			return usageError("--down %q: the mesh has no endpoints in a cluster, region or zone with that name", place)
		}
		m = audit.Open(snap)
		g.notef("note: %s is assumed to be down, so its endpoints are removed.", place)
	}
	if o.host != "" {
		in.Snapshot = m.Snapshot
		question := hostQuestion{hosts: []string{o.host}, output: o.output, table: g.scopeTableOptions(&o.input, o.all, in.Snapshot)}
		return question.answer(g, in)
	}
	if o.namesTypeAndName(m, arguments) {
		arguments = []string{arguments[0] + "/" + arguments[1]}
		if err := o.validate(g, o.input.cmd, arguments); err != nil {
			return err
		}
	}
	args, from := len(arguments), audit.ProxiesOf
	if args == 2 && o.resource == "" && o.configDump == "" {
		from = clientsOrZtunnels
	} else if args == 1 {
		from = meshMembers
	}
	p, err := o.selection.one(g, m, from, in.Diagnostics)
	if p.AssumedFor != "" {
		g.notef("note: %s is %s.", o.selection.asked, unseen.Sidecars([]string{p.AssumedFor}, 1))
	} else if p.Idle && len(o.down) == 0 { // an outage also makes pods idle
		g.notef("note: simulating the next run of %s.", o.selection.asked)
	}
	if err != nil && o.selection.isSystemClient() && args == 2 && o.resource == "" && o.configDump == "" {
		p, err = result.Proxy{Name: o.selection.asked}, nil
	}
	if err != nil {
		return err
	}
	if p.Kind == result.Ztunnel || onlyForwards(p) && args == 2 && o.resource == "" {
		return usageError("%s is a %s, which forwards requests but does not send its own. "+
			"Specify the client workload instead", o.selection.asked, p.Kind)
	}
	if of := o.dumpOf; of != "" && of != p.Namespace+"/"+p.Name {
		return usageError("%s is the config dump of proxy %s, not of %s/%s", o.configDump, of, p.Namespace, p.Name)
	}
	if o.dumpLacks != "" {
		return unreadError(fmt.Errorf("%s: the dump contains no %s. Save the full output of /config_dump?include_eds", o.configDump, o.dumpLacks))
	}
	if args == 2 && o.resource == "" {
		err = o.resolveTarget(g, m, p.Namespace, arguments[1])
		if err != nil {
			return err
		}
	}
	answer := &explain.Answer{}
	switch {
	case args == 1:
		answer.Explanation, err = explain.Proxy(m, p.Namespace, p.QualifiedName())
	case o.resource != "":
		answer.Explanation, err = explain.Resource(m, p.Namespace, p.QualifiedName(), o.resource)
	default:
		answer, err = explain.Call(m, p.Namespace, p.QualifiedName(), o.question)
	}
	if err != nil {
		return unreadError(err)
	}
	if o.cost && len(answer.Fix) > 0 {
		if err := addCosts(ctx, g, m, answer); err != nil {
			return unreadError(err)
		}
	}
	e := answer.Explanation
	e.Context = g.context
	e.Simulated = g.header.Simulated()
	e.Gaps = append(gate.Limits(in.Diagnostics, in.Templates), e.Gaps...)
	result.RenameCluster("", m.LocalName(), e)
	err = o.print(g, e, func() error {
		return report.Explain(g.streams.Out, e, report.ExplainOptions{
			Verbose: o.output == "wide", All: o.all, Color: g.colored(), Width: g.width(), Announced: g.incomplete,
		})
	})
	if err != nil {
		return err
	}
	return exitFor(gate.Explain(e))
}

// namesTypeAndName distinguishes "job report" from a client named job that calls the host report.
func (o *explainOptions) namesTypeAndName(m *audit.Mesh, args []string) bool {
	if len(args) != 2 || !isTypeAndName(args[0], args[1]) {
		return false
	}
	_, err := o.selection.named(m, allPods, nil)
	return err != nil
}

// print writes a document as -o says, or as text.
func (o *explainOptions) print(g *global, document any, text func() error) error {
	var err error
	switch o.output {
	case "json":
		err = report.DocumentJSON(g.streams.Out, document)
	case "yaml":
		err = report.DocumentYAML(g.streams.Out, document)
	default:
		err = text()
	}
	if err != nil {
		return unreadError(fmt.Errorf("cannot write the explanation: %w", err))
	}
	return nil
}

// qualifiedHost expands a URL, HOST:PORT or Service name. Without a namespace, the name must be unique in the mesh.
func qualifiedHost(m *audit.Mesh, name, namespace string) string {
	if target, err := explain.ParseTarget(name); err == nil {
		name = target.Host
	}
	switch alike := audit.Alike(m, name); {
	case strings.Contains(name, "."):
		return name
	case namespace != "":
		return name + "." + namespace
	case len(alike) == 1:
		return alike[0]
	}
	return name
}
