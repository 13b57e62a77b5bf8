package sizereport

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// silencedOutages describes what else an entry for a destination silences. It is empty for a host or an address.
func silencedOutages(destination string) string {
	host, port, hasPort := strings.Cut(destination, ":")
	switch {
	case host != ignore.Unknown:
		return ""
	case hasPort:
		return "also silences the client's later failures on port " + port + " whose host no log names, and those that only metrics show."
	}
	return "also silences the client's later outages that no log or metric names."
}

func printAnnotation(p *textui.Printer, a suggest.Annotation) {
	action := "add this line to the annotations of "
	if a.Replaces {
		action = "use this line in place of the annotation on "
	}
	text := "If this traffic of " + textui.Examples(a.Clients, fewNames) +
		" is expected, such as a TCP health check, syslog or a port scan, " + action + refText(a.Sidecar) + ", with your own reason."
	if len(a.Clients) > 1 {
		text += " Remove the entries for any traffic that must work."
	}
	if a.Ended {
		text += ` An entry with "until" is for traffic that has ended, and does not cover later days.`
	}
	for _, destination := range a.UnknownDestinations() {
		text += ` The entry for "` + destination + `" ` + silencedOutages(destination)
	}
	printStep(p, textui.Note{Text: text, Code: a.Line})
	p.Blank()
}

func printAcknowledged(p *textui.Printer, list []suggest.AcknowledgedTraffic, rows int) {
	var lines []string
	for _, a := range list {
		line := a.Client + " to " + a.Destination + ": " + a.Reason + " (" + refText(a.Sidecar) + ")."
		if silenced := silencedOutages(a.Destination); silenced != "" {
			line += " This entry " + silenced
		}
		lines = append(lines, line)
	}
	printLines(p, textui.Count(len(list), "acknowledged finding", "acknowledged findings"), lines, rows)
}

func printOmittedHostNotes(p *textui.Printer, notes []suggest.TrafficNote, rows int) {
	var lines []string
	for _, n := range notes {
		switch {
		case n.Host == "":
		case n.Ended:
			lines = append(lines, n.Client+" to "+n.Host+": The traffic stopped more than 8 days ago. "+
				"If it is a rare call, add the host with --add-only.")
		default:
			lines = append(lines, n.Client+" to "+n.Host+": The traffic gets responses, and loses neither TLS nor a route.")
		}
	}
	printLines(p, "Omitted hosts that do not fail the check", lines, rows)
}
