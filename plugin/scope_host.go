package plugin

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/hostreport"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/report"
)

// hostsNamedBy returns the hosts that an argument of scope names, directly or as the [NAMESPACE/]NAME of their ServiceEntry.
func hostsNamedBy(g *global, snap *snapshot.Snapshot, argument string) ([]string, error) {
	namespace, name, isQualified := strings.Cut(argument, "/")
	if !isQualified {
		namespace, name = g.selectedNamespace(), argument
	}
	var hosts, namespaces []string
	for i := range snap.ServiceEntries {
		entry := &snap.ServiceEntries[i]
		if entry.Name == name && (namespace == "" || entry.Namespace == namespace) {
			hosts = entry.Spec.GetHosts()
			namespaces = append(namespaces, entry.Namespace)
		}
	}
	switch {
	case len(namespaces) > 1:
		return nil, (&selection{asked: argument}).ambiguous(namespaces)
	case len(hosts) == 0 && !isQualified && strings.Contains(name, "."):
		return []string{name}, nil
	}
	return hosts, nil
}

// reportNamedHosts handles an argument that names no proxy. It returns notFound unless the argument names a host.
func (o *scopeOptions) reportNamedHosts(g *global, in *input.Mesh, notFound error) error {
	hosts, err := hostsNamedBy(g, in.Snapshot, o.selection.asked)
	if err != nil {
		return err
	}
	mayBeEnvoyName := len(hosts) == 0 && hostreport.MayBeEnvoyName(in.Snapshot, o.selection.asked)
	if mayBeEnvoyName {
		hosts = []string{o.selection.asked}
	}
	if len(hosts) == 0 || o.host != "" {
		return notFound
	}
	return o.reportHosts(g, in, o.selection.asked, hosts, func(question *hostQuestion) {
		question.prefersEnvoyName = mayBeEnvoyName
		if mayBeEnvoyName {
			question.selected.Namespace = g.selectedNamespace()
		}
		if hosts[0] == o.selection.asked {
			question.notFound = notFound
		}
	})
}

// reportHosts reports on the hosts that an argument names. adjust can be nil.
func (o *scopeOptions) reportHosts(g *global, in *input.Mesh, argument string, hosts []string, adjust func(*hostQuestion)) error {
	if o.server.target != "" && len(o.traffic.files) == 0 {
		if err := o.readTraffic(g, true); err != nil {
			return err
		}
		o.warnOfTraffic(g)
	}
	in.Snapshot = in.WithAssumedServers()
	// -n has located the resource, whose receivers can be in any namespace.
	question := o.hostQuestion(g, in, hosts, audit.Selection{Labels: o.selection.Labels})
	if adjust != nil {
		adjust(&question)
	}
	needsOneHost := o.output == "json" || o.output == "yaml"
	isAmbiguous := needsOneHost && len(hosts) > 1
	switch {
	case o.output == "html":
		question.misuse = noPageError(argument)
	case !o.allowsHostReport() || isAmbiguous:
		question.misuse = usageError("%s is not a proxy. Use --host with %s", argument, strings.Join(hosts, " or "))
	}
	return question.answer(g, in)
}

// allowsHostReport is false if a flag or the format applies only to proxies.
func (f *scopeFlags) allowsHostReport() bool {
	hasProxyFlags := f.xdsType != "" || f.by != "proxy" || f.resources || f.details
	return !hasProxyFlags && !slices.Contains([]string{"html", "name", "envoy"}, f.output)
}

// hostQuestion asks which proxies receive some hosts, clusters or listeners, or one resource, and why.
type hostQuestion struct {
	hosts    []string
	object   *snapshot.Meta // replaces hosts; can be nil
	selected audit.Selection
	output   string
	seen     *traffic.Seen // can be nil
	table    report.ScopeOptions
	notFound error // replaces the error for an unknown host; can be nil
	misuse   error // replaces the report of a known host; can be nil
	// namesProxy is true if selected has a proxy's name.
	namesProxy bool
	// prefersEnvoyName selects the cluster or listener if a host has the same name.
	prefersEnvoyName bool
	// adviseOnTraffic edits the options of the text report if suggest would reject the traffic data. It can be nil.
	adviseOnTraffic func(*audit.Computation, *dependency.Index, *report.ScopeOptions)
}

func (o *scopeOptions) hostQuestion(g *global, in *input.Mesh, hosts []string, selected audit.Selection) hostQuestion {
	q := hostQuestion{hosts: hosts, selected: selected, output: o.output, seen: o.seen, table: o.tableOptions(g, in.Snapshot)}
	q.adviseOnTraffic = func(computed *audit.Computation, dependencies *dependency.Index, table *report.ScopeOptions) {
		if o.seen == nil || len(computed.Mesh().Views) == 0 {
			return
		}
		options := suggest.Options{Traffic: o.seen, Namespace: o.selection.Namespace}
		o.hasUnfitTraffic = !suggest.AcceptsTraffic(g.command.Context(), computed, dependencies, options)
		if o.hasUnfitTraffic {
			table.UnfitTraffic = true
			table.InputFlags = o.nextArguments()
		}
	}
	return q
}

func (q hostQuestion) answer(g *global, in *input.Mesh) error {
	write, isData := map[string]func(io.Writer, any) error{"json": report.DocumentJSON, "yaml": report.DocumentYAML}[q.output]
	bar := g.newProgress()
	options := hostreport.Options()
	options.Costs = !isData || q.object != nil
	options.Progress = func(done, total int) { bar.printf("computing configuration: %d of %d proxies", done, total) }
	computed, err := audit.Compute(in.Snapshot, options)
	bar.done()
	if err != nil {
		return unreadError(err)
	}
	a := computed.Audit
	a.Diagnostics = in.Diagnostics
	dependencies := dependency.New(computed.Mesh(), q.seen)
	var reports []*result.HostReport
	reporter := hostreport.New(computed)
	reporter.ListsResources = q.table.All
	hasSelection := q.namesProxy || q.selected.Namespace != "" || q.selected.Labels != nil
	if hasSelection && !isData {
		reporter.Select(q.selected)
	}
	if q.object != nil {
		reports = append(reports, reporter.ReportObject(q.object))
	}
	for _, name := range q.hosts {
		bare, _, _ := strings.Cut(name, ":")
		host, found := reporter.Find(spellingsOf(computed.Mesh(), name, g.namespaceOfService(in.Snapshot, bare))...)
		isDefinedHost := found && !hostname.IsWildcard(host)
		if q.prefersEnvoyName || !isDefinedHost {
			resources, err := q.envoyNameReports(reporter, computed, name)
			if err != nil {
				return err
			}
			if len(resources) > 0 {
				reports = append(reports, resources...)
				continue
			}
		}
		if !found {
			return cmp.Or(q.notFound, usageError("the mesh has no host %s", unknownHostText(computed.Mesh(), name)))
		}
		if q.misuse != nil {
			return q.misuse
		}
		if hostname.IsWildcard(host) && !hostname.IsWildcard(name) {
			g.notef("note: only wildcards cover %s. Showing the most specific one.", name)
		}
		h := reporter.Report(host)
		h.Need = dependencies.HostNeed(h)
		reports = append(reports, h)
	}
	if isData {
		sayUnread(g, a)
		reports[0].Context = g.context
		reports[0].Simulated = g.header.Simulated()
		result.RenameCluster("", computed.Mesh().LocalName(), reports[0])
		err = write(g.streams.Out, reports[0])
	} else {
		if q.adviseOnTraffic != nil {
			q.adviseOnTraffic(computed, dependencies, &q.table)
		}
		err = report.ScopeOfHosts(g.streams.Out, a, reports, q.table)
	}
	if err != nil {
		return unreadError(fmt.Errorf("cannot write the report: %w", err))
	}
	return exitFor(gate.Mesh(false, a.Diagnostics, a.Gaps))
}

// selectHost limits the report of one proxy to the value of --host.
func selectHost(options *report.ProxyOptions, computed *audit.Computation, p *result.Proxy, name string) {
	m, reporter := computed.Mesh(), hostreport.New(computed)
	host, found := findHost(reporter, m, name, p.Namespace)
	if !found {
		options.Host = name
		options.Absent = func() string { return textui.Sentence("the mesh has no host " + unknownHostText(m, name)) }
		return
	}
	options.Host = host
	options.Delivery = new(reporter.Of(p, host))
}

// findHost resolves the value of --host for a proxy in a namespace.
func findHost(reporter *hostreport.Reporter, m *audit.Mesh, name, namespace string) (host string, found bool) {
	return reporter.Find(append(spellingsOf(m, name, namespace), qualifiedHost(m, name, ""))...)
}

// spellingsOf returns what the value of --host can mean. The namespace, which can be empty, qualifies a short name.
func spellingsOf(m *audit.Mesh, name, namespace string) []string {
	spellings := []string{name, qualifiedHost(m, name, namespace)}
	qualifier, service, isQualified := strings.Cut(name, "/")
	if isQualified && !strings.ContainsAny(qualifier, ".:") {
		spellings = slices.Insert(spellings, 0, service+"."+qualifier)
	}
	return spellings
}

func unknownHostText(m *audit.Mesh, name string) string {
	text := name + ": no Service, ServiceEntry or route defines it"
	if alike := audit.Alike(m, name); len(alike) > 0 {
		text += ". Did you mean " + strings.Join(alike[:min(len(alike), 3)], " or ") + "?"
	}
	return text
}
