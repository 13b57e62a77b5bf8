package scope

import (
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// turnAway tells that an egress listener does not import a service.
func (b *importer) turnAway(l *EgressListener, svc *mesh.Service, rule, word, text string) {
	if !b.explains {
		return
	}
	r := result.Reason{Rule: rule, Word: word, Text: text}
	if b.sidecar != nil {
		r.Object, r.Field = b.sidecar.Ref(), "spec.egress["+strconv.Itoa(l.Index)+"]"
	}
	if word == "host-shadowed" {
		r.Object, r.Field = svc.Ref, ""
	}
	b.rec.Excluded(svc.Host, r)
}

// tellHidden tells which services exportTo hides from the namespace.
func (b *importer) tellHidden() {
	if !b.explains {
		return
	}
	for _, svc := range b.view.Services {
		if !b.visible.visible(svc, b.ns) {
			r := b.visible.reason(svc)
			r.Text += ", so it is not visible in namespace " + b.ns
			b.rec.Excluded(svc.Host, r)
		}
	}
}

// tellUnmatched tells which visible services the listener's hosts do not name.
func (b *importer) tellUnmatched(l *EgressListener, hosts *egressHosts) {
	if b.sidecar == nil {
		return
	}
	for _, svc := range b.visible.services(b.ns) {
		if b.rec.keeps(svc.Host, "SC-9") && !hosts.matches(svc) {
			b.recordUnmatched(l, svc)
		}
	}
}

// matches ignores the entries that exclude hosts.
func (h *egressHosts) matches(svc *mesh.Service) bool {
	for _, set := range []*hostSet{h.byNamespace[svc.Namespace], h.any} {
		if set == nil {
			continue
		}
		if _, matched := set.matchService(svc.Host); matched {
			return true
		}
	}
	return false
}

func (b *importer) recordUnmatched(l *EgressListener, svc *mesh.Service) {
	b.rec.Excluded(svc.Host, result.Reason{Rule: "SC-9", Word: "sidecar-hosts", Object: b.sidecar.Ref(), Field: egressField(l.Index, -1),
		Text: "the Sidecar does not import the service (no egress host that starts with " + svc.Namespace + "/ or */ matches)"})
}

func (b *importer) recordExcluded(l *EgressListener, svc *mesh.Service) {
	b.turnAway(l, svc, "SC-7", "sidecar-hosts", "a Sidecar egress host that starts with ~ excludes the service")
}

func (b *importer) recordOtherPort(l *EgressListener, svc *mesh.Service) {
	b.turnAway(l, svc, "SC-12", "sidecar-egress-port",
		"the Sidecar's egress listener is for port "+strconv.Itoa(int(l.Spec.GetPort().GetNumber()))+", which the service does not expose")
}

// shadowed tells that another service of the host name is taken scope-wide.
func (b *importer) shadowed(loser, winner *Service, text string) {
	if !b.explains {
		return
	}
	b.rec.Excluded(loser.Host, result.Reason{Rule: "SC-20", Word: "host-shadowed", Object: loser.Ref,
		Text: text + ": " + winner.Ref.Kind + " " + winner.Ref.Namespace + "/" + winner.Ref.Name})
}
