package sizereport

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// logAdvice recommends --access-logs with its cost. It returns "" if the flag is specified, or would do nothing.
func logAdvice(r *suggest.Report) string {
	if len(r.AccessLogs) == 0 || r.HasRequestedLogs() {
		return ""
	}
	var added int64
	for _, s := range r.AccessLogs {
		added += s.AddedBytes
	}
	text := "Access logs are off, and metrics cannot name most omitted hosts. " +
		"To log only passthrough and black hole traffic, add --access-logs when you write the Sidecars."
	if added > 0 {
		text += " That adds " + textui.Bytes(added) + " of proxy configuration."
	}
	return text
}

// printLogAdvice recommends --access-logs. With that flag, it names the existing Telemetry resources that need an edit.
func printLogAdvice(p *textui.Printer, r *suggest.Report) {
	if advice := logAdvice(r); advice != "" {
		p.Text(advice)
		return
	}
	var resources []string
	patch := ""
	for _, s := range r.AccessLogs {
		if !s.Update {
			continue
		}
		name := refText(s.Object)
		if s.Object.Source.File != "" {
			name += " (" + s.Object.Source.String() + ")"
		}
		resources = append(resources, name)
		patch = strings.TrimSpace(s.YAML)
	}
	if len(resources) > 0 {
		const reason = "Istio reads only one Telemetry resource without a selector in each namespace, so add this to "
		printStep(p, textui.Note{Text: reason + strings.Join(resources, ", ") + ":", Code: patch})
	}
}
