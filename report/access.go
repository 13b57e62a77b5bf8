package report

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
)

// The default text report has at most this many table lines, and names this many destinations in a sentence.
const (
	accessLines  = 40
	namedTargets = 8
)

// accessHeadline summarizes an access report in one line.
func accessHeadline(r *result.AccessReport) string {
	s := r.Summary
	if s.Services == 0 && len(r.Only) > 0 {
		return "No services match --only " + strings.Join(r.Only, ",") + "."
	} else if s.Services == 0 && s.ExternalHosts == 0 {
		return "No services found."
	} else if s.Services == 0 {
		return count(s.ExternalHosts, "external host", "external hosts") + " reachable"
	}
	subject := count(s.Services, "service", "services")
	if len(r.Only) > 0 {
		subject += " matching --only " + strings.Join(r.Only, ",")
	}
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
	p := textui.New(out, o.Width, o.Color).After(o.Announced)
	if len(unreadOf(r.Diagnostics, r.Gaps)) > 0 {
		p.Headline(textui.Warning, textui.Incomplete, incompleteText+".")
	}
	p.Headline(textui.Plain, "", accessHeadline(r))
	printIncomplete(p, r.Diagnostics, r.Gaps, o.All)
	byTarget := accessRows(r, o.All)
	lines := accessTable(byTarget, o.Width)
	summarized, omitted := !o.All && len(lines) > accessLines && len(byTarget) > 1, len(byTarget)
	if summarized {
		merged, counts := mergeTargets(byTarget)
		for n := range merged {
			more := accessTable(merged[:n+1], o.Width)
			if n > 0 && len(more) > accessLines {
				break
			}
			lines, omitted = more, omitted-counts[n]
		}
	}
	if p.Blank(); len(byTarget) > 0 {
		p.Table(lines)
	}
	if summarized {
		if omitted > 0 {
			p.Text("... and " + count(omitted, "more destination", "more destinations"))
		}
		if len(r.Only) > 0 {
			p.Text("Matching services: " + listText(servicesByNamespace(r), namedTargets) + ".")
		}
		p.Text("+N counts other destinations with the same access. Use --all to list them, or select some with SERVICE, -n, --from " +
			"or --only (exposed, plaintext, no-policy, no-proxy).")
	}
	if p.Blank(); len(r.Unreachable) > 0 {
		p.Headline(textui.Bold, unreachableLabel, unreachableText(r, limit(o.All, namedTargets)))
	}
	printGaps(p, nonBlocking(r.Gaps), o.All)
	return p.Err()
}

// servicesByNamespace names each namespace's service, or counts them if there are several.
func servicesByNamespace(r *result.AccessReport) []string {
	services := map[string][]string{}
	for i := range r.Entries {
		e := &r.Entries[i]
		services[e.Namespace] = append(services[e.Namespace], e.Service)
	}
	return mapped(slices.Sorted(maps.Keys(services)), func(namespace string) string {
		if names := slices.Compact(services[namespace]); len(names) > 1 {
			return withCommas(len(names)) + " in " + namespace
		}
		return namespace + "/" + services[namespace][0]
	})
}

// accessTable returns the lines of the table, wrapped to a width.
func accessTable(byTarget [][][]string, width int) [][]string {
	rows := slices.Concat([][]string{{"SERVICE", "CLIENTS", "ALLOWED", "TLS"}}, slices.Concat(byTarget...))
	if width == 0 {
		return rows
	}
	lines := wrapCells(rows, accessWidths(rows, width)...)
	if tableWidth(lines) <= width {
		return lines
	}
	// Names and paths cannot wrap, so each destination becomes a heading above its rows.
	for i := range rows {
		rows[i] = slices.Clone(rows[i])
		rows[i][0] = ""
	}
	widths := accessWidths(rows, width)
	lines = [][]string{{"SERVICE"}, rows[0]}
	for i, row := range slices.Concat(byTarget...) {
		if row[0] != "" {
			lines = append(lines, row[:1])
		}
		lines = append(lines, wrapCells(rows[i+1:i+2], widths...)...)
	}
	return lines
}

// accessWidths divides a width among the columns.
func accessWidths(rows [][]string, width int) []int {
	const gaps, narrowest = 6, 20
	free, tls := width-gaps-columnWidth(rows, 0), columnWidth(rows, 3)
	if free-tls < 2*narrowest {
		tls = min(tls, len("  then mTLS"))
	}
	free = max(free-tls, narrowest)
	clients := min(columnWidth(rows, 1), max(free/2, free-columnWidth(rows, 2)))
	return []int{0, clients, free - clients, tls}
}

// tableWidth returns the width of the longest line that a table can have.
func tableWidth(rows [][]string) int {
	const gap = 2
	width := -gap
	for column := range rows[0] {
		width += columnWidth(rows, column) + gap
	}
	return width
}

// mergeTargets merges the destinations that have the same rows, and counts them. The most common access comes first.
func mergeTargets(byTarget [][][]string) (merged [][][]string, counts []int) {
	var keys []string
	same := map[string][][][]string{}
	for _, rows := range byTarget {
		key := strings.Join(slices.Concat(rows...)[1:], "\n")
		if same[key] = append(same[key], rows); len(same[key]) == 1 {
			keys = append(keys, key)
		}
	}
	slices.SortStableFunc(keys, func(x, y string) int { return len(same[y]) - len(same[x]) })
	for _, key := range keys {
		targets := same[key]
		rows := targets[0]
		if len(targets) > 1 {
			rows[0][0] += " +" + withCommas(len(targets)-1)
		}
		merged, counts = append(merged, rows), append(counts, len(targets))
	}
	return merged, counts
}

// AccessMarkdown writes the table of Access as Markdown. It is never longer than a GitHub comment can be.
func AccessMarkdown(out io.Writer, r *result.AccessReport) error {
	m := &markdown{left: markdownLimit - markdownTail}
	m.add("### mesh-audit access\n\n" + simulatedParagraph(r.Simulated) + plain(accessHeadline(r)) + "\n")
	m.unread(unreadHeading, r.Diagnostics, r.Gaps)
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
	m.gaps(r.Gaps)
	return m.write(out, "access")
}
