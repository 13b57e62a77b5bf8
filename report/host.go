package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// mostWorkloads is how many workloads of a group are named without All.
const mostWorkloads = 4

// Host writes which proxies know a host, and which do not.
func Host(out io.Writer, h *result.HostReport, all bool, width int) error {
	w := textui.New(out, width, false)
	w.Text(fmt.Sprintf("%s of %s receive configuration for %s.", withCommas(h.Known), count(h.Proxies, "proxy", "proxies"), h.Host))
	for _, ref := range h.Objects {
		w.Text("Defined by " + refText(ref))
	}
	headings := map[bool]string{true: "Proxies that receive configuration for this host", false: "Proxies that do not receive " +
		"configuration for this host"}
	for i := range h.Groups {
		g := &h.Groups[i]
		if i == 0 || g.Knows != h.Groups[i-1].Knows {
			w.Section(headings[g.Knows])
		}
		names := g.Workloads
		if !all && len(names) > mostWorkloads+1 {
			names = append(append([]string(nil), names[:mostWorkloads]...), fmt.Sprintf("%d more workloads", len(names)-mostWorkloads))
		}
		w.Indent().Text(count(len(g.Proxies), "proxy: ", "proxies: ") + strings.Join(names, ", "))
		because := causeText(g.Because)
		if !g.Rule.IsZero() {
			because += "; " + refText(g.Rule) + " applies"
		}
		if g.Sidecars > 1 {
			because += fmt.Sprintf(" (the same applies to %s)", count(g.Sidecars-1, "more Sidecar", "more Sidecars"))
		}
		w.Indent().Indent().Notes(textui.Note{Label: "cause", Text: because})
	}
	return w.Err()
}

// Code writes the page of a response flag or status.
func Code(out io.Writer, c *result.Code, width int) error {
	w := textui.New(out, width, false)
	title := c.Name + ": " + c.Title
	if c.Status != "" {
		title += " (the client receives " + c.Status + ")"
	}
	w.Text(title)
	w.Paragraph(c.Means)
	if len(c.Causes) > 0 {
		causes := w.Section("Causes, most common first")
		for _, cause := range c.Causes {
			causes.Item(textui.Plain, "-", cause)
		}
	}
	if c.Runtime != "" {
		w.Blank()
		w.Text("Causes outside the configuration: " + c.Runtime + ".")
	}
	if len(c.SeenWith) > 0 {
		w.Blank()
		w.Text("The response flag in the access log identifies the cause: " + strings.Join(c.SeenWith, ", ") + " (see explain --code FLAG).")
	}
	w.Blank()
	w.Text("To find the cause, run: kubectl mesh-audit explain FROM URL --saw " + c.Name)
	return w.Err()
}
