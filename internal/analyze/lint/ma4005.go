package lint

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

var overBudget = &Rule{
	ID: "MA4005", Name: "over-budget", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "Sidecar"},
	Run: func(p *Pass) {
		if p.budget == 0 {
			return
		}
		var findings []result.Finding
		groups := map[result.Ref][]*result.Group{}
		for i := range p.Audit.Groups {
			g := &p.Audit.Groups[i]
			if g.Bytes.Total <= p.budget {
				continue
			}
			f := result.Finding{Object: p.Audit.ScopeByID(g.Scope).By, Field: "spec.egress"}
			if f.Object.IsZero() {
				f.Object, f.Field = result.Ref{Kind: "Namespace", Name: g.Namespace}, ""
				if ns := p.Proxy(g).View.Namespaces[g.Namespace]; ns != nil {
					f.Object = ns.Ref()
				}
			}
			if groups[f.Object] == nil {
				findings = append(findings, f)
			}
			groups[f.Object] = append(groups[f.Object], g)
		}
		for _, f := range findings {
			f.Message = fmt.Sprintf("proxy configuration of %s exceeds the budget of %d bytes", sizeOfLargest(groups[f.Object]), p.budget)
			f.Cause = suggestHint
			p.Report(f, groups[f.Object]...)
		}
	},
}

// sizeOfLargest gives one size for all groups, so that a Sidecar or namespace has one finding.
func sizeOfLargest(groups []*result.Group) string {
	bySize := func(x, y *result.Group) int { return cmp.Compare(x.Bytes.Total, y.Bytes.Total) }
	largest := slices.MaxFunc(groups, bySize).Bytes.Total
	if slices.MinFunc(groups, bySize).Bytes.Total < largest {
		return fmt.Sprintf("up to %d bytes", largest)
	}
	return fmt.Sprintf("%d bytes", largest)
}
