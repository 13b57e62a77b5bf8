package htmlreport

import (
	"encoding/base64"
	"html"
	"html/template"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// Patch is a unified diff that the reader can copy or download.
type Patch struct {
	Diff    string
	Command string // applies it; may be empty
}

// HTML returns the text to display. A parser would turn a literal carriage return into a line feed.
// The last line is empty, because a selection omits the line break that ends an element.
func (p *Patch) HTML() template.HTML {
	var text strings.Builder
	textui.New(&text, 0, false).Patch(p.Diff)
	return template.HTML(strings.ReplaceAll(html.EscapeString(text.String()), "\r", "&#13;") + "\n")
}

// URL has the exact bytes, so that the download works without a script.
func (p *Patch) URL() template.URL {
	return template.URL("data:text/x-diff;base64," + base64.StdEncoding.EncodeToString([]byte(p.Diff)))
}
