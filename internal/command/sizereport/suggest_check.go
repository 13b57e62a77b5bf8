package sizereport

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/suggest"
	"github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/report/htmlreport"
	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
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
	if len(r.Missing) > 0 {
		p.Text("To add the hosts, run this command. It can also narrow other Sidecars, so review the file before you apply it:")
		p.Indent().Code(command.Update(r))
		p.Blank()
	}
	needsLogs := len(signs.Unnamed)+len(signs.Plaintext) > 0
	if needsLogs && len(r.AccessLogs) > 0 {
		printLogSettings(p, settingsFor(r.AccessLogs, signs.Unnamed), names)
		p.Text("Then wait for the client's next request, and continue below.")
		p.Blank()
	}
	printSome(p, signs.Unnamed, rows, func(u suggest.UnnamedTraffic) { p.Finding(unnamedFinding(r, u, command)) })
	if len(signs.Plaintext) > 0 {
		p.Text("To find the client that sends plaintext, check the access logs of the likely clients:")
		p.Indent().Code(logsCommand("NAMESPACE", "") + "\n" + command.Suggest + " --traffic " + logFile + " --check")
	}
	printUnwatched(p, signs, names)
	if !needsLogs && len(signs.Unwatched) > 0 {
		p.Blank()
		printLogSettings(p, r.AccessLogs, names)
	}
	gaps := slices.DeleteFunc(slices.Clone(r.Gaps), func(g result.Gap) bool { return g.Code == suggest.UnnamedHostGap })
	printLimitations(p, r.Diagnostics, gaps, rows)
	return p.Err()
}

func checkVerdict(r *suggest.Report, signs *suggest.Signs) htmlreport.Message {
	m := htmlreport.Message{Style: textui.Warning, Label: textui.Incomplete}
	outcome := gate.Mesh(len(r.Missing) > 0, r.Diagnostics, r.Gaps)
	switch {
	case len(r.Missing) > 0 && outcome != result.GateIncomplete:
		return htmlreport.Message{Style: textui.Error, Label: "MISSING HOSTS:", Text: missingText(r)}
	case len(signs.Unnamed) > 0:
		m.Text = "the Sidecar of " + signs.Unnamed[0].Client + " might omit a host in use, but the traffic data does not name that host."
	case slices.ContainsFunc(r.Gaps, func(g result.Gap) bool { return g.Code == suggest.UnwatchedGap }):
		m.Text = "there is no current traffic data for any client that has a Sidecar."
	case incomplete(r):
		m.Text = incompleteText
	case len(signs.Plaintext) > 0:
		m.Label, m.Text = "POSSIBLE MISSING HOST:", "a server receives new plaintext, but its metrics do not name the client."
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
		const text = "existing Sidecars include all hosts in the traffic data, and all that the workloads name."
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

func unnamedFinding(r *suggest.Report, u suggest.UnnamedTraffic, command Commands) textui.Finding {
	f := textui.Finding{
		Style: textui.Warning, Label: "warning", Headline: u.String(),
		Location: strings.TrimSpace(u.Sidecar.Source.String() + "  " + refText(u.Sidecar)),
	}
	if u.Address != "" {
		f.Notes = []textui.Note{
			{Label: "fix", Text: "Manifests lack the cluster's addresses. Add the cluster:", Code: command.Suggest + " --on live --check"},
		}
		return f
	}
	namespace, _, _ := strings.Cut(u.Client, "/")
	command.Suggest += " --traffic " + logFile
	f.Notes = []textui.Note{
		{Label: "fix", Text: "Find the host in the client's access logs, and add it:", Code: strings.Join([]string{
			logsCommand(namespace, u.Selector), command.Update(r), "kubectl apply -f " + shell.Join(command.file()),
		}, "\n")},
		{Label: "note", Text: "A new host outside the mesh looks the same. " +
			"Even after the repair, a check without these logs reports the traffic until it is 7 days old."},
	}
	return f
}

var unwatchedTexts = map[suggest.Reason]string{
	suggest.NotReported:       "Missing from the traffic data. Prometheus might not scrape them, or might drop their client-side series",
	suggest.TelemetryDisabled: "A Telemetry resource disables their metrics",
	suggest.UsualPassthrough:  "Their passthrough or black hole traffic has no host, and is not known to be new. Check their access logs",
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

// settingsFor puts the namespaces with unnamed traffic first.
func settingsFor(settings []suggest.LogSetting, unnamed []suggest.UnnamedTraffic) []suggest.LogSetting {
	var urgent, others []suggest.LogSetting
	for _, s := range settings {
		if slices.ContainsFunc(unnamed, func(u suggest.UnnamedTraffic) bool { return strings.HasPrefix(u.Client, s.Object.Namespace+"/") }) {
			urgent = append(urgent, s)
		} else {
			others = append(others, s)
		}
	}
	return append(urgent, others...)
}

func logSettingText(s suggest.LogSetting) string {
	const reason = "Access logs are off, and metrics cannot name most omitted hosts. To log only passthrough and black hole traffic, "
	if s.Update {
		return reason + "add this to " + refText(s.Object) + ":"
	}
	return reason + "apply this resource:"
}

func printLogSettings(p *textui.Printer, settings []suggest.LogSetting, most int) {
	for _, s := range settings[:min(most, len(settings))] {
		p.Text(logSettingText(s))
		p.Indent().Code(strings.TrimSpace(s.YAML))
	}
	if len(settings) > most {
		p.Text("For " + textui.Count(len(settings)-most, "more namespace", "more namespaces") + ", see accessLogs in the output of -o json.")
	}
}
