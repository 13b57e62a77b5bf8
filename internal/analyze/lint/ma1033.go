package lint

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/rejected"
)

var envoyRejectsConfig = &Rule{
	ID: rejected.RuleID, Name: rejected.RuleName, Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"EnvoyFilter", "VirtualService", "Gateway"},
	Run: func(p *Pass) {
		search := rejected.NewSearch(p.Ways.Network(), p.Audit, func() *cause.Finder { return p.Causes })
		search.Budget.Unlimited = p.unlimited
		for _, proxy := range search.Proxies {
			found, _ := search.Check(proxy)
			for _, f := range found {
				p.Report(f, proxy.Group)
			}
		}
		if search.Limited {
			p.noteLimit()
		}
	},
}
