package report

import (
	"io"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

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
