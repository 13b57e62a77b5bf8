package report

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

// commentRows limits the rows of proxy configuration in a comment.
const commentRows = 8

// resized returns the environments whose proxies differ. Sizes are never merged.
func (l *findingList) resized() []*diffView {
	return slices.DeleteFunc(slices.Clone(l.views), func(v *diffView) bool {
		s := v.Summary
		return s.Changed+s.Added+s.Removed+len(v.Groups)+len(v.RevisionMoves)+len(v.Changes)+len(v.Gone)+len(v.New) == 0
	})
}

// in names an environment after its figures, unless the report has only one.
func (l *findingList) in(v *diffView) string {
	if len(l.views) == 1 {
		return ""
	}
	return " in " + v.Environment
}

// sizeSummary has the changed proxies and the bytes of each environment.
func (l *findingList) sizeSummary() string {
	verbIsStated := false
	return "Proxy configuration: " + joinEnvironments(mapped(l.resized(), func(v *diffView) string {
		s := v.Summary
		changed := s.Changed - s.OnlyAssumed
		text := strings.Join(proxyCounts(v.Diff), ", ")
		switch {
		case changed > 0 && verbIsStated:
			text = withCommas(changed) + " of " + withCommas(s.Proxies)
		case changed > 0:
			text = withCommas(changed) + " of " + count(s.Proxies, "proxy", "proxies") + " " + verb(changed, "changes", "change")
		}
		verbIsStated = changed > 0
		size := v.sizeChangeText()
		if changed > 0 && s.Added+s.Removed > 0 {
			size += ", including " + oneSidedCounts(s)
		}
		return text + l.in(v) + " (" + size + ")"
	}))
}

// oneSidedCounts names the proxies that a total includes, although they have no figure per proxy.
func oneSidedCounts(s result.DiffSummary) string {
	var texts []string
	if s.Added > 0 {
		texts = append(texts, count(s.Added, "added proxy", "added proxies"))
	}
	if s.Removed > 0 {
		texts = append(texts, count(s.Removed, "removed proxy", "removed proxies"))
	}
	return strings.Join(texts, " and ")
}

// sizeChangeText is the shortest form of sizeHeading.
func (v *diffView) sizeChangeText() string {
	switch a := v.Summary.Memory.Ambient; {
	case isMigration(a) && (a.PerNode || a.ZtunnelOmitted), v.changesOnlyAssumedSidecars():
		return strings.TrimPrefix(v.sizeHeading(), "Proxy configuration: ")
	case v.Summary.Istiod.Delta() == 0:
		return "same size"
	}
	return signed(v.Summary.Istiod.Delta())
}

// needsRemedy reports whether a size limit is exceeded, or whether there is large growth and nothing worse.
func (v *diffView) needsRemedy() bool {
	exceeds := slices.ContainsFunc([]string{"size", "bytes", "istiod"}, v.matchesCondition)
	return exceeds || advisedGrowth(v.Diff) != nil && !v.isBlockedByRequests()
}

// hostRows say which proxies gain or lose the configuration of which hosts and listeners. The last row can count the rest.
func (v *diffView) hostRows(most int) (texts []string) {
	if most == 0 {
		return nil
	}
	sameHosts := groupBy(slices.DeleteFunc(v.candidateRows(), proxyRow.hasOnlyPlaceholders), func(r proxyRow) string {
		if r.isModification() && r.hasOutboundHost() { // one edit of a chart can modify every host
			return string(r.kind())
		}
		return string(r.kind()) + v.rowSubjects(r)
	})
	rows, rest := split(sameHosts, most)
	if len(rest) > 0 {
		rows, rest = split(sameHosts, most-1)
	}
	for _, alike := range rows {
		row := proxyRow(slices.Concat(alike...))
		bytes := map[string]int64{} // by group of proxies
		for _, b := range row {
			var total int64
			for c := range b.expanded {
				total += cmp.Or(max(c.MostBytes, 0), c.LeastBytes)
			}
			for _, id := range b.audience.Groups {
				bytes[id] += total
			}
		}
		groups := slices.Sorted(maps.Keys(bytes))
		sizes := mapped(groups, func(id string) int64 { return bytes[id] })
		text := changeKinds[row.kind()].heading + " " + v.rowSubjects(row) + v.filtersText(row) + " on " +
			v.who(v.audienceOf(groups), v.inputsByID(row.causes()), 1)
		if least, largest := slices.Min(sizes), slices.Max(sizes); least != 0 || largest != 0 {
			text += ": " + span(least, largest, signed) + " each"
		}
		texts = append(texts, text)
	}
	if len(rest) > 0 {
		texts = append(texts, count(len(rest), "more change", "more changes")+", listed by --all")
	}
	return texts
}

// isPlaceholder reports the virtual host that istiod sends to a gateway port without routes.
func isPlaceholder(c *result.Change) bool {
	return c.Type == "rds" && c.Part != nil && strings.HasPrefix(*c.Part, "blackhole:")
}

func (r proxyRow) hasOnlyPlaceholders() bool {
	for c := range r.changes {
		if !isPlaceholder(c) {
			return false
		}
	}
	return true
}

func (r proxyRow) hasOutboundHost() bool {
	for c := range r.changes {
		if c.Service != "" && c.Resource != "virtualInbound" && !isInbound(c) {
			return true
		}
	}
	return false
}

// isRouteForOtherHost reports a virtual host whose Service is only its backend, as at a gateway. A catch-all has no other name.
func isRouteForOtherHost(c *result.Change) bool {
	if c.Type != "rds" || c.Part == nil {
		return false
	}
	host, _, _ := strings.Cut(*c.Part, ":")
	return host != c.Service && host != "*"
}

// rowSubjects names the hosts of a row or, if it has none, its listeners.
func (v *diffView) rowSubjects(r proxyRow) string {
	var hosts, others []string
	for c := range r.changes {
		part := ""
		if c.Part != nil && !r.isModification() { // the listener itself stays
			part = "filter chains of "
		}
		switch {
		case isPlaceholder(c):
		case c.Type == "lds" && c.Resource == "virtualInbound":
			others = append(others, part+"the inbound listener")
		case isInbound(c):
			others = append(others, "inbound port "+strings.Trim(strings.TrimPrefix(c.Resource, "inbound"), "|"))
		case unseen.IsAnyService(c.Service, ""):
			others = append(others, unseen.Reword(c.Service))
		case c.Service != "" && !isRouteForOtherHost(c):
			hosts = append(hosts, withoutClusterDomain(c.Service))
		case c.Type == "lds":
			others = append(others, part+"listener "+v.shownChange(c).Resource)
		case c.Type == "rds" && c.Part != nil:
			hosts = append(hosts, *v.shownChange(c).Part)
		default:
			others = append(others, v.resourceText(*c))
		}
	}
	if len(hosts) == 0 {
		hosts = others
	}
	return listText(distinct(hosts), namedHosts)
}

var filterField = regexp.MustCompile(`filters\[\d+\]$`)

// filtersText names the filters that a row adds, removes or edits. Nothing else shows the effect of an EnvoyFilter or an Istio upgrade.
// For other causes, it returns "".
func (v *diffView) filtersText(r proxyRow) string {
	editsFilters := func(in *result.Input) bool { return in.Ref().Kind == "EnvoyFilter" }
	versions := func(side result.DiffSide) []string {
		return distinct(mapped(side.Mesh.ControlPlanes, func(c result.ControlPlane) string { return c.Version }))
	}
	changesVersion := !slices.Equal(versions(v.Base), versions(v.Head)) ||
		slices.ContainsFunc(v.RevisionMoves, func(m result.RevisionMove) bool { return m.FromVersion != m.ToVersion })
	if !r.isModification() || !changesVersion && !slices.ContainsFunc(v.inputsByID(r.causes()), editsFilters) {
		return ""
	}
	var texts []string
	for c := range r.changes {
		if c.Type != "eds" { // endpoints have no filters
			texts = append(texts, mapped(c.Content, filterChangeText)...)
		}
	}
	if len(texts) == 0 {
		return ""
	}
	return " (" + listText(distinct(texts), namedClients) + ")"
}

// filterChangeText names an added or removed filter, or else the edited setting without its path.
func filterChangeText(f result.FieldChange) string {
	var filter struct{ Name string }
	isFilter := filterField.MatchString(f.Path) && json.Unmarshal([]byte(cmp.Or(f.After, f.Before)), &filter) == nil && filter.Name != ""
	switch {
	case isFilter && f.Before == "":
		return "adds " + filter.Name
	case isFilter && f.After == "":
		return "removes " + filter.Name
	case isFilter:
		return "edits " + filter.Name
	}
	setting, _, _ := strings.Cut(f.Path[strings.LastIndexByte(f.Path, '.')+1:], "[")
	return "edits " + strings.ReplaceAll(setting, "_", " ")
}
