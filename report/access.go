package report

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// accessTargets is how many destinations a terminal shows.
const accessTargets = 40

// accessHeadline summarizes an access report in one line.
func accessHeadline(r *result.AccessReport) string {
	s := r.Summary
	if s.Services == 0 && s.ExternalHosts == 0 {
		return "No services found."
	} else if s.Services == 0 {
		return count(s.ExternalHosts, "external host", "external hosts") + " reachable"
	}
	subject := count(s.Services, "service", "services")
	if r.From != "" {
		subject += ", counting only requests from " + r.From
	}
	text := fmt.Sprintf("%s: %s reachable from outside the cluster, %s plaintext, %s no authorization policy",
		subject, withCommas(s.Exposed), count(s.Plaintext, "accepts", "accept"),
		count(s.WithoutPolicy, "has", "have"))
	if s.Unknown > 0 {
		text += ", " + withCommas(s.Unknown) + " with unknown access"
	}
	return text
}

func entryClients(e *result.AccessEntry) result.ClientGroup {
	return result.ClientGroup{Clients: e.Clients, Patterns: e.ClientPatterns, Except: e.ClientsExcept}
}

// accessRows returns the rows of each destination. Only the first row of a destination names it.
func accessRows(r *result.AccessReport, all bool) (byTarget [][][]string) {
	oneNamespace := !slices.ContainsFunc(r.Entries, func(e result.AccessEntry) bool {
		return e.Service != "" && e.Namespace != r.Entries[0].Namespace
	})
	for i := range r.Entries {
		e, name := &r.Entries[i], ""
		if i == 0 || e.AccessTarget != r.Entries[i-1].AccessTarget {
			byTarget, name = append(byTarget, nil), targetText(e.AccessTarget, true)
			if oneNamespace && e.Service != "" {
				name = fmt.Sprint(e.Service, ":", e.Port)
			}
		}
		row := []string{
			name, clientsText(e.ClientKind, entryClients(e), limit(all, namedClients)), permissionText(&e.Permission, limit(all, namedRequests)),
			entryTLSText(e),
		}
		byTarget[len(byTarget)-1] = append(byTarget[len(byTarget)-1], row)
	}
	return byTarget
}

func unreachableText(r *result.AccessReport, most int) string {
	names := make([]string, len(r.Unreachable))
	for i, target := range r.Unreachable {
		names[i] = targetText(target, true)
	}
	return listText(names, most)
}

const unreachableLabel = "Not reachable:"

// Access writes who can reach each destination as a table.
func Access(out io.Writer, r *result.AccessReport, o ScopeOptions) error {
	p := textui.New(out, o.Width, o.Color)
	if len(unreadOf(r.Diagnostics, r.Gaps)) > 0 {
		p.Headline(textui.Warning, "INCOMPLETE:", incompleteText+".")
	}
	p.Headline(textui.Plain, "", accessHeadline(r))
	printIncomplete(p, r.Diagnostics, r.Gaps, o.All)
	byTarget := accessRows(r, o.All)
	shown := min(len(byTarget), limit(o.All || o.FullTables, accessTargets))
	if p.Blank(); shown > 0 {
		rows := slices.Concat([][]string{{"SERVICE", "CLIENTS", "ALLOWED", "TLS"}}, slices.Concat(byTarget[:shown]...))
		if o.Width > 0 {
			const gaps, narrowest = 6, 20
			free := max(o.Width-gaps-columnWidth(rows, 0)-columnWidth(rows, 3), 2*narrowest)
			clients := min(columnWidth(rows, 1), max(free/2, free-columnWidth(rows, 2)))
			rows = wrapCells(rows, 0, clients, free-clients, 0)
		}
		p.Table(rows)
	}
	if shown < len(byTarget) {
		p.Text("... and " + count(len(byTarget)-shown, "more destination", "more destinations") + " (use --all to list, or -n to select)")
	}
	if p.Blank(); len(r.Unreachable) > 0 {
		p.Headline(textui.Bold, unreachableLabel, unreachableText(r, limit(o.All, accessTargets)))
	}
	printGaps(p, nonBlocking(r.Gaps), o.All)
	return p.Err()
}

// AccessMarkdown writes the table of Access as Markdown. It is never longer than a GitHub comment can be.
func AccessMarkdown(out io.Writer, r *result.AccessReport) error {
	m := &markdown{left: markdownLimit - markdownTail}
	m.add("### mesh-audit access\n\n" + plain(accessHeadline(r)) + "\n")
	m.unread(r.Diagnostics, r.Gaps)
	if len(r.Unreachable) > 0 {
		m.add("\n**" + unreachableLabel + "** " + plain(unreachableText(r, namedRequests)) + "\n")
	}
	if len(r.Entries) > 0 {
		m.add("\n" + tableHead("Service", "Clients", "Allowed", "TLS"))
	}
	for _, rows := range accessRows(r, false) {
		var text strings.Builder
		for _, row := range rows {
			text.WriteString(tableRow(plain(row[0]), plain(row[1]), plain(row[2]), plain(row[3])))
		}
		m.add(text.String())
	}
	m.gaps(r.Gaps, nil)
	return m.write(out, "access")
}
