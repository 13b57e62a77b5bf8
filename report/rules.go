package report

import (
	"fmt"
	"io"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// Rules lists lint rules with their default severity and summary.
func Rules(out io.Writer, rules []result.LintRule, o ScopeOptions) error {
	p := textui.New(out, o.Width, o.Color)
	for _, r := range rules {
		p.Item(severityStyles[r.Severity], fmt.Sprintf("%s  %-8s", r.ID, r.Severity), r.Title+" ("+r.Name+")")
	}
	return p.Err()
}
