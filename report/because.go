package report

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// because says of each resource of a proxy what decided on it. What holds for the
// whole scope stands once, above the tables.
type because struct {
	a        *result.Audit
	scope    *result.Scope
	services map[string]result.Ref
}

func newBecause(a *result.Audit, scope *result.Scope) *because {
	b := &because{a: a, scope: scope, services: map[string]result.Ref{}}
	for i := range a.Services {
		b.services[a.Services[i].Host] = a.Services[i].Ref
	}
	return b
}

// scopeWide are the rules by which a scope has every visible service, whatever it
// is: of sidecars without a Sidecar, of gateways, of a Sidecar without egress.
var scopeWide = []string{"SC-2", "SC-4", "SC-5"}

func isScopeWide(r result.Reason) bool { return slices.Contains(scopeWide, r.Rule) }

// common is the reason that all services of the scope share; empty: each has its own.
func (b *because) common() string {
	if i := slices.IndexFunc(b.a.Reasons, isScopeWide); i >= 0 {
		return " (" + b.a.Reasons[i].Text + ")"
	}
	return ""
}

// rows is the table of a type.
func (b *because) rows(xdsType string, list []*result.Resource) [][]string {
	rows := [][]string{{titles[xdsType], "BYTES", "REASON"}}
	switch xdsType {
	case "eds":
		rows[0] = []string{titles[xdsType], "BYTES", "ENDPOINTS", "REASON"}
	case "nds":
		rows[0] = []string{titles[xdsType], "BYTES", "HOSTS", "REASON"}
	}
	for _, r := range list {
		row := []string{r.Name, strconv.FormatInt(r.Bytes, 10), b.of(r)}
		switch xdsType {
		case "eds":
			row = slices.Insert(row, 2, strconv.Itoa(r.Endpoints))
		case "nds":
			row = slices.Insert(row, 2, hostsOf(r))
			row[0] = nameTable
		}
		rows = append(rows, row)
		for _, id := range r.Because[min(1, len(r.Because)):] {
			if int(id) < len(b.a.Reasons) && slices.Contains(policyKinds, b.a.Reasons[id].Object.Kind) {
				more := make([]string, len(row))
				more[len(row)-1] = b.reason(b.a.Reasons[id])
				rows = append(rows, more)
			}
		}
	}
	return rows
}

// of is what decided on one resource: a subset's DestinationRule, the
// VirtualServices of its routes, its service, or the rule of istiod.
func (b *because) of(r *result.Resource) string {
	if fields := strings.Split(r.Name, "|"); len(fields) == 4 && fields[2] != "" && len(r.Parts) > 0 && hasRule(&r.Parts[0]) {
		return "subset " + fields[2] + " of " + refText(ruleOf(&r.Parts[0]))
	}
	if text := routedBy(r); text != "" {
		return text
	}
	if len(r.Because) == 0 || int(r.Because[0]) >= len(b.a.Reasons) {
		return ""
	}
	reason := b.a.Reasons[r.Because[0]]
	text := b.reason(reason)
	if service, known := b.services[r.Service]; isScopeWide(reason) && known {
		text = refText(service)
	} else if isScopeWide(reason) {
		text = "several services share this port"
	}
	if len(r.Parts) > 0 && hasRule(&r.Parts[0]) {
		text += "; " + refText(ruleOf(&r.Parts[0]))
	}
	return text
}

func hasRule(p *result.Part) bool { return p.Rule != nil && *p.Rule != "" }

// ruleOf is the DestinationRule of a cluster, or what istiod made it of.
func ruleOf(p *result.Part) result.Ref {
	if !p.By.IsZero() {
		return p.By
	}
	namespace, name, _ := strings.Cut(*p.Rule, "/")
	return result.Ref{Kind: "DestinationRule", Namespace: namespace, Name: name}
}

const noRule = "none"

// ruleName is ruleOf without its source, or noRule.
func ruleName(p *result.Part) string {
	if !hasRule(p) {
		return noRule
	}
	ref := ruleOf(p)
	return ref.Kind + " " + ref.Namespace + "/" + ref.Name
}

// routing are the kinds of objects that people write routes in.
var routing = []string{"VirtualService", "HTTPRoute", "GRPCRoute", "Ingress"}

// routedBy names the objects that a route configuration's routes are of; empty: it has
// none.
func routedBy(r *result.Resource) string {
	var refs []result.Ref
	for i := range r.Parts {
		if by := r.Parts[i].By; slices.Contains(routing, by.Kind) && !slices.Contains(refs, by) {
			refs = append(refs, by)
		}
	}
	if len(refs) == 0 {
		return ""
	}
	text := refText(refs[0])
	if len(refs) > 1 {
		word := "VirtualService"
		if slices.ContainsFunc(refs, func(r result.Ref) bool { return r.Kind != word }) {
			word = "route"
		}
		text += " and " + count(len(refs)-1, "more "+word, "more "+word+"s")
	}
	return text
}

// policyKinds are those that a row of its own tells of, besides the reason why
// the resource is there.
var policyKinds = []string{
	"PeerAuthentication", "RequestAuthentication", "AuthorizationPolicy", "Telemetry", "WasmPlugin", trafficextension.Kind, "EnvoyFilter",
}

// reason is a rule with the object and field it went by; the scope's Sidecar is
// named above the tables.
func (b *because) reason(r result.Reason) string {
	var by []string
	if !r.Object.IsZero() && r.Object != b.scope.By {
		by = append(by, refText(r.Object))
	}
	if r.Field != "" {
		by = append(by, r.Field)
	}
	return cmp.Or(strings.TrimSuffix(r.Text+" ["+strings.Join(by, " ")+"]", " []"), "")
}

// ReasonText is a rule with the object and field it went by.
func ReasonText(r result.Reason) string {
	return (&because{scope: &result.Scope{}}).reason(r)
}
