package report

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

const idleRows = 5

// idle lists the resources that istiod reads but that affect no proxy.
func idle(p *textui.Printer, list []result.Idle, all bool) {
	if len(list) == 0 {
		return
	}
	p = p.Section("Resources with no effect")
	printFirst(p, list, all, idleRows, func(i result.Idle) { p.Text(idleText(&i)) })
}

// idleText tells of one, with what its status says where that misleads.
func idleText(i *result.Idle) string {
	text := refText(i.Object)
	if i.Field != "" {
		text += " " + i.Field
	}
	text += ": " + i.Text
	if i.Accepted {
		text += " (although its status shows Accepted)"
	}
	return text
}
