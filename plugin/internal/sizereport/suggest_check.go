package sizereport

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// CheckText writes the signs that existing Sidecars omit a host in use.
func CheckText(p *textui.Printer, r *suggest.Report, command Commands, all bool) error {
	rows, names := suggestRows, fewNames
	if all {
		rows, names = math.MaxInt, math.MaxInt
	}
	signs := cmp.Or(r.Signs, &suggest.Signs{})
	headline := checkVerdict(r, signs)
	p.Headline(headline.Style, headline.Label, headline.Text)
	for _, text := range r.Warnings {
		p.Headline(textui.Warning, "Warning:", text)
	}
	p.Blank()
	printSome(p, missingFindings(r), len(r.Missing), p.Finding)
	printRepairs(p, r, command)
	lacksAddress := func(u suggest.UnnamedTraffic) bool { return u.Address == "" }
	needsLogs := slices.ContainsFunc(signs.Unnamed, lacksAddress) || len(signs.Plaintext) > 0
	if needsLogs && len(r.AccessLogs) > 0 {
		printLogAdvice(p, r)
		p.Text("Then wait for the client's next request, and continue below.")
		p.Blank()
	}
	printSome(p, signs.Unnamed, rows, func(u suggest.UnnamedTraffic) { p.Finding(unnamedFinding(r, u, command)) })
	if len(signs.Plaintext) > 0 {
		printPlaintextStep(p, command)
	}
	printSome(p, signs.Annotations, len(signs.Annotations), func(a suggest.Annotation) { printAnnotation(p, a) })
	printAcknowledged(p, signs.Acknowledged, rows)
	printOmittedHostNotes(p, signs.Notes, rows)
	printTrafficNotes(p, signs.Notes, names)
	printUnscoped(p, r, rows)
	printUnwatched(p, signs, names)
	if !needsLogs && len(signs.Unwatched) > 0 {
		p.Blank()
		printLogAdvice(p, r)
	}
	gaps := slices.DeleteFunc(slices.Clone(r.Gaps), func(g result.Gap) bool { return g.Code == suggest.UnnamedHostGap })
	printLimitations(p, r.Diagnostics, gaps, rows)
	return p.Err()
}

const inSidecarDirectory = "in the directory that has the manifests of your Sidecars"

// printRepairs prints the command that adds the missing hosts. For a cluster, it prints one for each namespace.
func printRepairs(p *textui.Printer, r *suggest.Report, command Commands) {
	var repairs []string
	var rollouts []textui.Note
	usesDefaultName := false
	var findings []*suggest.Finding
	for i := range r.Missing {
		findings = append(findings, &r.Missing[i].Finding)
	}
	common := command.repairPath(findings...)
	for _, finding := range findings {
		name := command.repairPath(finding)
		if name != "" && !command.AllNamespaces {
			name = common
		}
		if repair := command.forRepairOf(finding).repair(r, finding.Namespace, name); !slices.Contains(repairs, repair) {
			repairs = append(repairs, repair)
		}
		if rollout := command.afterRepair(r, finding); !slices.Contains(rollouts, rollout) {
			rollouts = append(rollouts, rollout)
		}
		usesDefaultName = usesDefaultName || command.repairPlace(finding).File == searchedDirectory
	}
	if len(repairs) == 0 {
		return
	}
	text := "To add these hosts and change nothing else, run"
	if usesDefaultName {
		text += " this " + inSidecarDirectory
	}
	printStep(p, textui.Note{Text: text + ":", Code: strings.Join(repairs, "\n")})
	for _, rollout := range rollouts {
		printStep(p, rollout)
	}
	p.Blank()
}

func printPlaintextStep(p *textui.Printer, command Commands) {
	const text = "To find the client that sends plaintext, check the access logs of the likely clients"
	switch {
	case command.ProxyLogs:
	case command.Live:
		printStep(p, textui.Note{Text: text + ":", Code: command.Suggest + " --proxy-logs --check"})
	default:
		p.Text(text + ". Add them with --traffic, or use --proxy-logs with the cluster.")
	}
}

func printTrafficNotes(p *textui.Printer, notes []suggest.TrafficNote, names int) {
	var blocked, answered, ended, lines []string
	for _, n := range notes {
		switch {
		case n.Host != "":
		case n.Blocked != "":
			blocked = append(blocked, n.Client+" to "+n.Blocked)
		case n.Ended:
			ended = append(ended, n.Client)
		default:
			answered = append(answered, n.Client)
		}
	}
	if len(blocked) > 0 {
		lines = append(lines, textui.Examples(blocked, names)+": REGISTRY_ONLY blocks the traffic. To allow it, add a ServiceEntry.")
	}
	if len(answered) > 0 {
		lines = append(lines, textui.Examples(answered, names)+": The traffic gets responses. It goes to a host outside the mesh, "+
			"or to a TLS server in the mesh, whose sidecar answers a handshake that it then rejects. Only access logs show which.")
	}
	if len(ended) > 0 {
		lines = append(lines, textui.Examples(ended, names)+": The traffic has not failed in the last day. "+
			"If you did not repair a Sidecar, a rare call might still be cut off.")
	}
	printLines(p, "New passthrough or black hole traffic in the last 7 days", lines, len(lines))
}

func checkVerdict(r *suggest.Report, signs *suggest.Signs) htmlreport.Message {
	m := htmlreport.Message{Style: textui.Warning, Label: textui.Incomplete}
	outcome := gate.Mesh(len(r.Missing) > 0, r.Diagnostics, r.Gaps)
	switch {
	case len(r.Missing) > 0 && outcome != result.GateIncomplete:
		return htmlreport.Message{Style: textui.Error, Label: "MISSING HOSTS:", Text: missingText(r)}
	case len(signs.Unnamed) > 0:
		m.Text = "the Sidecar of " + signs.Unnamed[0].Client + " might omit a host in use, but the traffic data does not name that host."
	case slices.ContainsFunc(signs.PlaintextServers, func(s suggest.PlaintextServer) bool { return s.Denied }):
		m.Text = "a server denies plaintext requests, but its metrics do not name the client."
	case slices.ContainsFunc(r.Gaps, func(g result.Gap) bool { return g.Code == suggest.UnexportedGap }):
		m.Text = "requests fail because exportTo hides their host, which no Sidecar can import."
	case slices.ContainsFunc(r.Gaps, func(g result.Gap) bool { return g.Code == suggest.UnwatchedGap }):
		m.Text = "there is no current traffic data for any client that has a Sidecar."
	case incomplete(r):
		m.Text = incompleteText
	case len(signs.Plaintext) > 0:
		m.Label, m.Text = "POSSIBLE MISSING HOST:", "a server receives new plaintext, but its metrics do not name the client."
	case len(signs.Acknowledged) > 0:
		m.Label = "No new missing host found,"
		m.Text = "but " + textui.Count(len(signs.Acknowledged), "finding is", "findings are") + " acknowledged."
	case len(signs.Notes) > 0 && len(signs.Unwatched) == 0:
		m.Label = "No missing host found,"
		m.Text = "but some traffic goes to hosts that the Sidecars do not import."
	case len(signs.Unwatched) > 0:
		m.Label = "No missing host found,"
		m.Text = fmt.Sprintf("but %d of %s with a Sidecar cannot be watched.",
			len(signs.Unwatched), textui.Count(signs.Clients, "client", "clients"))
	case r.Traffic == nil:
		const text = "existing Sidecars include all hosts that the workloads' env and args name."
		return htmlreport.Message{Style: textui.Success, Label: "OK:", Text: text}
	case signs.Clients == 0:
		return htmlreport.Message{Style: textui.Success, Label: "OK:", Text: "no Sidecar limits the hosts of the selected workloads."}
	default:
		const text = "existing Sidecars omit no mesh service that the traffic data or the workloads name."
		return htmlreport.Message{Style: textui.Success, Label: "OK:", Text: text}
	}
	return m
}

const logFile = "access.log"

// logsCommand reads all lines, because kubectl prints only the last 10 of each pod that a selector matches.
func logsCommand(namespace, selector string) string {
	selector = cmp.Or(selector, "security.istio.io/tlsMode=istio")
	return shell.Join("kubectl", "logs", "-n", namespace, "-l", selector, "-c", "istio-proxy", "--prefix", "--tail=-1") + " > " + logFile
}

const passesAfterADay = "The check passes a day after the traffic ends."

func unnamedFinding(r *suggest.Report, u suggest.UnnamedTraffic, command Commands) textui.Finding {
	f := textui.Finding{
		Style: textui.Warning, Label: "warning", Headline: u.String(),
		Location: strings.TrimSpace(u.Sidecar.Source.String() + "  " + refText(u.Sidecar)),
	}
	if u.NeedsCluster() {
		f.Notes = []textui.Note{
			{Label: "fix", Text: "Manifests lack the cluster's addresses. Add the cluster:", Code: command.Suggest + " --on live --check"},
		}
		return f
	}
	if u.Address != "" {
		f.Notes = []textui.Note{
			{Label: "fix", Text: "If the client calls one of these hosts, add it to the Sidecar:", Code: strings.Join(u.Candidates, "\n")},
			{Label: "note", Text: "The log has only the address. " + passesAfterADay},
		}
		return f
	}
	fix := "Find the host in the client's access logs, and add it to the file or directory that has your Sidecars:"
	if command.repairPlace(&u.Finding).File == searchedDirectory && command.Running {
		fix = "To find the host in the client's access logs and add it, run this " + inSidecarDirectory + ":"
	}
	command = command.forRepairOf(&u.Finding)
	var commands []string
	switch {
	case !command.Live:
		commands = append(commands, logsCommand(u.Namespace, u.Selector))
		command.Suggest += " --traffic " + logFile
	case !command.ProxyLogs:
		command.Suggest += " --proxy-logs"
	}
	commands = append(commands, command.repair(r, u.Namespace, command.repairPath(&u.Finding)))
	rollout := command.afterRepair(r, &u.Finding)
	f.Notes = []textui.Note{
		{Label: "fix", Text: fix, Code: strings.Join(commands, "\n")},
		{Label: "then", Text: rollout.Text, Code: rollout.Code},
		{Label: "note", Text: "A failing call to a host outside the mesh looks the same. " + passesAfterADay},
	}
	return f
}

var unwatchedTexts = map[suggest.Reason]string{
	suggest.NotReported:       "Missing from the traffic data. Prometheus might not scrape the pods, or might drop client-side series",
	suggest.TelemetryDisabled: "A Telemetry resource disables the metrics",
	suggest.UsualPassthrough:  "Other passthrough traffic can hide a call to an omitted host. --proxy-logs checks the access logs",
	suggest.IgnoresUnknown:    "An entry for an unknown destination also silences outages, unless a log or metric names the host",
	suggest.NoHTTPMetrics:     "The metrics have no HTTP requests. Check that Prometheus keeps istio_requests_total",
	suggest.NoTCPMetrics:      "The metrics have no TCP connections. Check that Prometheus keeps istio_tcp_connections_opened_total",
}

func printUnwatched(p *textui.Printer, signs *suggest.Signs, names int) {
	clients := map[suggest.Reason][]string{}
	for _, u := range signs.Unwatched {
		clients[u.Reason] = append(clients[u.Reason], u.Client)
	}
	var lines []string
	for _, reason := range slices.Sorted(maps.Keys(clients)) {
		lines = append(lines, textui.Examples(clients[reason], names)+": "+unwatchedTexts[reason]+".")
	}
	printLines(p, textui.Count(len(signs.Unwatched), "client", "clients")+" cannot be watched by metrics", lines, len(lines))
}
