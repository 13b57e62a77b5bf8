package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// detailNotes lists the route settings that differ from the defaults.
func detailNotes(o *result.Outcome) (notes []textui.Note) {
	add := func(label, text string) { notes = append(notes, textui.Note{Label: label, Text: text}) }
	for _, a := range o.AnsweredBy {
		for _, change := range cmp.Or(a.Request, &result.BackendRequest{}).Changes {
			if len(o.AnsweredBy) > 1 {
				change += " for " + answerText(a)
			}
			add("request", change)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.ResponseHeaders)) {
		add("response", "header "+name+" is set to "+o.ResponseHeaders[name])
	}
	for _, name := range slices.Sorted(maps.Keys(o.AppendedResponseHeaders)) {
		add("response", o.AppendedResponseHeaders[name]+" is appended to header "+name)
	}
	for _, name := range o.RemovedResponseHeaders {
		add("response", "header "+name+" is removed")
	}
	if o.CORS != nil && o.CORS.Allowed {
		add("CORS", "the origin is allowed by the CORS policy")
	} else if o.CORS != nil {
		add("CORS", "the origin is not allowed, so the proxy adds no CORS headers")
	}
	for _, m := range o.Mirrors {
		add("mirror", fmt.Sprintf("%g%% to %s", m.Percent, answerText(result.Answer{Service: m.Service, Port: m.Port, Subset: m.Subset})))
	}
	if o.Timeout != "" {
		add("timeout", o.Timeout)
	}
	if o.Retries != nil && !o.Retries.Default {
		add("retries", retriesText(o.Retries))
	}
	if o.Delay != nil {
		add("delay", fmt.Sprintf("%s for %g%% of requests", o.Delay.Duration, o.Delay.Percent))
	}
	for _, run := range o.DryRun {
		add("dry run", "the request would be "+run.Result+" by "+refText(run.Object))
	}
	return notes
}

func retriesText(r *result.Retries) string {
	text := fmt.Sprintf("up to %d retries, on these conditions: %s", r.Attempts, r.RetryOn)
	if len(r.Codes) > 0 {
		text += fmt.Sprintf(" %v", r.Codes)
	}
	if r.PerTryTimeout != "" {
		text += ", with a timeout of " + r.PerTryTimeout + " per try"
	}
	return text
}

// printConnections writes the TLS settings of each hop. Those of Istio mutual TLS are automatic, and appear only if verbose is set.
func printConnections(p *textui.Printer, connections []result.HopConnection, verbose bool) {
	if len(connections) == 0 {
		return
	}
	p = p.Section("Connections")
	for _, c := range connections {
		mode := "TLS mode " + c.TLS.Mode
		switch {
		case c.HBONE && c.TLS.Mode == "ISTIO_MUTUAL":
			mode = "HBONE (mutual TLS on port 15008)"
		case c.HBONE:
			mode += ", inside HBONE"
		case c.TLS.Mode == "DISABLE" && c.TLS.Application:
			mode = "application TLS, passed through"
		case c.TLS.Mode == "DISABLE":
			mode = "plaintext"
		case c.TLS.Application:
			mode += ", carrying application TLS"
		}
		if c.TLS.Mode == "ISTIO_MUTUAL" && !verbose && c.TLS.SNI != "" && !strings.HasPrefix(c.TLS.SNI, "outbound_.") {
			mode += ", SNI " + c.TLS.SNI
		}
		p.Text(c.From + " -> " + c.To + ": " + mode)
		if c.TLS.Mode == "DISABLE" || c.TLS.Mode == "ISTIO_MUTUAL" && !verbose {
			continue
		}
		p.Indent().Notes(
			textui.Note{Label: "SNI", Text: cmp.Or(c.TLS.SNI, "none")},
			textui.Note{Label: "trust roots", Text: cmp.Or(c.TLS.TrustRoots, "none (the server is not verified)")},
			textui.Note{Label: "server names", Text: strings.Join(c.TLS.SubjectAltNames, ", ")},
			textui.Note{Label: "client certificate", Text: c.TLS.ClientCertificate},
		)
	}
}
