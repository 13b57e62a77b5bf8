package report

import (
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/report/htmlreport"
)

// AccessHTML writes an access report as a self-contained page. input describes the source and filters.
func AccessHTML(out io.Writer, r *result.AccessReport, input string) error {
	s := r.Summary
	page := &htmlreport.Page{
		Command: "access", Subject: "Who can reach whom", Input: input, Verdict: htmlreport.Message{Text: accessHeadline(r)},
		Stats: []htmlreport.Stat{
			{Label: "Services", Value: textui.Number(s.Services)},
			{Label: "Reachable from outside", Value: textui.Number(s.Exposed)},
			{Label: "Accept plaintext", Value: textui.Number(s.Plaintext)},
			{Label: "No authorization policy", Value: textui.Number(s.WithoutPolicy)},
			{Label: "External hosts", Value: textui.Number(s.ExternalHosts)},
		},
	}
	blocking, limitations := htmlreport.Limitations(r.Diagnostics, r.Gaps)
	if blocking.Tables[0].Len() > 0 {
		page.Verdict.Style, page.Verdict.Label = textui.Warning, "INCOMPLETE:"
	}
	table := htmlreport.NewTable("Access by service", "Service", "Clients", "Allowed", "TLS", "Policies")
	links := make([]htmlreport.Link, len(r.Entries))
	for i := range r.Entries {
		links[i] = linkOf(&r.Entries[i])
		l := &links[i]
		clients := htmlreport.Text(l.Clients)
		if e := &r.Entries[i]; e.ClientKind != result.ClientWithoutProxy && !slices.Contains(entryClients(e).Patterns, result.ExternalClients) {
			clients = htmlreport.Abbreviated(l.Clients, entryClients(e).Clients)
		}
		policies := mapped(r.Entries[i].Policies, func(p result.Ref) string { return p.Name })
		table.Add(htmlreport.Text(l.Target), clients, htmlreport.Text(l.Allowed), htmlreport.Text(l.TLS),
			htmlreport.Abbreviated(listText(policies, namedClients), policies))
	}
	unreachable := htmlreport.NewTable("Not reachable", "Service")
	for _, target := range r.Unreachable {
		unreachable.Add(htmlreport.Text(targetText(target, true)))
	}
	page.Add(blocking, htmlreport.AccessMap(links), table.Section(""),
		unreachable.Section("No selected client can reach these ports."), limitations)
	return page.Write(out)
}

func linkOf(e *result.AccessEntry) htmlreport.Link {
	l := placedLink(e.AccessTarget, e.ClientKind, entryClients(e))
	l.Access, l.Allowed, l.TLS = string(e.Access), permissionText(&e.Permission, unlimited), entryTLSText(e)
	l.Path, l.Policies = e.Path, mapped(e.Policies, refText)
	return l
}

// placedLink returns a link that has only its two ends.
func placedLink(target result.AccessTarget, kind result.ClientKind, g result.ClientGroup) htmlreport.Link {
	l := htmlreport.Link{
		Target: targetText(target, true), Clients: clientsText(kind, g, namedClients), Column: target.Namespace, Members: g.Clients,
	}
	if l.Column == "" {
		l.Column = "(external hosts)"
	}
	switch l.Sources = []string{l.Clients}; {
	case kind == result.ClientWithoutProxy:
		l.Row = "(no proxy)"
	case kind == result.ClientExternal:
		l.Row, l.Sources, l.Members = "(outside)", []string{"outside the cluster"}, nil
		if !slices.Contains(g.Patterns, result.ExternalClients) {
			l.Gateway = strings.Join(g.Clients, ", ")
		}
	case len(g.Clients) <= namedClients:
		l.Sources = g.Clients
	}
	return l
}
