package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// Paths converts the file names in a report to paths from the repository's root, so that an entry does not depend on the
// current directory.
type Paths func(file string) string

// entry is one entry of a file while it is applied.
type entry struct {
	Request
	name       Name
	acceptance *result.Acceptance
	used       bool
}

// Apply marks the results that the files cover. It returns a warning for each entry that covers nothing.
func Apply(d *result.Diff, files []*File, paths Paths) (unused []result.Warning) {
	var all, unanalyzed, withoutProxy []*entry
	if len(files) == 0 {
		return nil
	}
	byHost, routes := map[string][]*entry{}, newRoutes(d)
	for _, f := range files {
		add := func(r Request, name Name) *entry {
			acceptance := &result.Acceptance{Reason: f.Reason, Source: result.Source{File: f.Name, Line: name.Line}}
			all = append(all, &entry{Request: r, name: name, acceptance: acceptance, used: f.shared})
			return all[len(all)-1]
		}
		for _, r := range f.Requests {
			e := add(r, Name{Text: r.Host, Line: r.Line})
			if !slices.ContainsFunc(r.NewRoutes, func(match string) bool { return !slices.Contains(routes[r.Host], match) }) {
				byHost[r.Host] = append(byHost[r.Host], e)
			}
		}
		for _, name := range f.Unanalyzed {
			unanalyzed = append(unanalyzed, add(Request{}, name))
		}
		for _, name := range f.WithoutProxy {
			withoutProxy = append(withoutProxy, add(Request{}, name))
		}
	}
	groups, allowed := d.ClientsByGroup(), allowedByCall(d)
	for i := range d.Calls {
		if c := &d.Calls[i]; isAcceptable(c) {
			c.Accepted = coverCall(d, c, groups[c.ClientGroup].Clients, allowed[i], byHost[hostOf(c)])
		}
	}
	for _, u := range unanalyzedOf(d, paths) {
		*u.accepted = cover(unanalyzed, func(e *entry) bool { return u.matches(e.name) })
	}
	for i := range d.Gone {
		if gone := &d.Gone[i]; gone.WithoutProxy > 0 {
			gone.Accepted = cover(withoutProxy, func(e *entry) bool { return matchesClient(e.name.Text, gone.WorkloadName()) })
		}
	}
	for _, e := range all {
		if !e.used {
			unused = append(unused, result.Warning{Source: e.acceptance.Source, Text: fmt.Sprintf(
				"The accepted entry for %s matches no result of this comparison. Correct or remove the entry.", e.name.Text)})
		}
	}
	return unused
}

// Rejections turns the accepted Envoy rejections into warnings. Call it before lint adds its findings.
func Rejections(d *result.Diff, files []*File) {
	for _, f := range files {
		for _, name := range f.Rejected {
			d.Findings.New = slices.DeleteFunc(d.Findings.New, func(r result.Finding) bool { return slices.Contains(namesOf(r.Object), name.Text) })
			if remaining := len(d.Findings.New); remaining < d.Summary.Rejected {
				text := "Envoy rejects " + name.Text + ", which is accepted: " + f.Reason
				d.Warnings = append(d.Warnings, result.Warning{Source: result.Source{File: f.Name, Line: name.Line}, Text: text})
				d.Summary.Rejected = remaining
			}
		}
	}
}

// isAcceptable reports whether a changed request can match a --fail-on condition or prevent a verdict.
func isAcceptable(c *result.CallChange) bool {
	return c.Fate == result.CallFails || c.Fate == result.CallUnjudged || c.Fate == result.CallPassedOn && c.Seen ||
		c.Rerouted() || c.Admitted() || c.Declaration != nil
}

func hostOf(c *result.CallChange) string { return strings.ToLower(cmp.Or(c.Host, c.Call.Host)) }

func answeredBefore(c *result.CallChange, host string) bool {
	return slices.ContainsFunc(c.Before.AnsweredBy, func(a result.Answer) bool { return strings.EqualFold(a.Service, host) })
}

func requestsOf(c *result.CallChange) []result.AffectedRequest {
	if len(c.Requests) == 0 {
		return []result.AffectedRequest{{Call: c.Call}}
	}
	return c.Requests
}

// cover returns the acceptance of the first entry that matches, or nil.
func cover(entries []*entry, matches func(*entry) bool) (first *result.Acceptance) {
	for _, e := range entries {
		if matches(e) {
			e.used, first = true, cmp.Or(first, e.acceptance)
		}
	}
	return first
}

// coverCall returns an acceptance if the entries together cover every request, method and client of a result.
func coverCall(d *result.Diff, c *result.CallChange, clients []string, allowed map[string]string, entries []*entry) *result.Acceptance {
	if len(entries) == 0 {
		return nil
	}
	var first *result.Acceptance
	complete, outcomes := true, []string{"", outcomeOf(d, c)}
	if c.Fate == result.CallUnjudged {
		outcomes = append(outcomes, unknownOutcome)
	}
	for _, r := range requestsOf(c) {
		for _, method := range orAny(r.Methods) {
			sample, anyMethod := sampleOf(c, &r.Call, method), sampleOf(c, &r.Call, "")
			matching := slices.DeleteFunc(slices.Clone(entries), func(e *entry) bool {
				return e.Port != 0 && e.Port != r.Port || !strings.HasPrefix(r.Path, e.Path) ||
					e.Method != "" && !strings.EqualFold(e.Method, method) ||
					e.Backend != "" && !answeredBefore(c, e.Backend) || !matchesOutcome(c, outcomes, e.Outcome) ||
					e.Only != nil && !slices.Contains(e.Only, sample) && !slices.Contains(e.Only, anyMethod)
			})
			for _, client := range orAny(clients) {
				acceptance := cover(matching, func(e *entry) bool {
					return (e.Allowed == "" || e.Allowed == allowed[client]) &&
						slices.ContainsFunc(orAny(e.From), func(pattern string) bool { return matchesClient(pattern, client) })
				})
				first, complete = cmp.Or(first, acceptance), complete && acceptance != nil
			}
		}
	}
	if !complete {
		return nil
	}
	return first
}

// orAny replaces an empty list with a value that only an entry without that restriction matches.
func orAny(values []string) []string {
	if len(values) == 0 {
		return []string{""}
	}
	return values
}

// matchesClient reports whether a pattern covers a client. A pattern without @CLUSTER applies to every cluster.
func matchesClient(pattern, client string) bool {
	if prefix, isWildcard := strings.CutSuffix(pattern, "*"); isWildcard || pattern == "" {
		return strings.HasPrefix(client, prefix)
	}
	return client == pattern || strings.HasPrefix(client, pattern+"@")
}

// unanalyzed is a reason why a comparison has no verdict.
type unanalyzed struct {
	names    []string // that an entry can use, the narrowest first
	accepted **result.Acceptance
	gap      result.Gap // zero for an invalid document or a resource with an unknown effect
	digest   string     // of the changed resource
}

// entry returns the narrowest entry. Without a digest of its own, only its message distinguishes a gap from others of the same name.
func (u *unanalyzed) entry() Name {
	if u.gap.Digest != "" {
		return Name{Text: u.names[0], Field: u.gap.Field, Digest: u.gap.Digest}
	}
	return Name{Text: u.names[0], Message: messageOf(&u.gap), Digest: u.digest}
}

func (u *unanalyzed) matches(entry Name) bool {
	allows := func(wanted, actual string) bool { return wanted == "" || wanted == actual }
	isReviewedVersion := u.gap.Digest != "" && entry.Digest == u.gap.Digest
	// An entry with a message can predate the gap's digest, and has that of the resource.
	hasOtherVersion := u.gap.Digest != "" && entry.Digest != "" && entry.Message == ""
	hasMessage := entry.Message == "" || isSameMessage(entry.Message, messageOf(&u.gap))
	return u.hasName(entry.Text) && allows(entry.Field, u.gap.Field) &&
		(isReviewedVersion || !hasOtherVersion && hasMessage && allows(entry.Digest, u.digest))
}

func namesOf(object result.Ref) []string {
	kind, _, _ := strings.Cut(object.Kind, ".")
	name := strings.TrimPrefix(object.Namespace+"/"+object.Name, "/")
	return []string{kind + "/" + name, object.Kind + "/" + name}
}

func unanalyzedOf(d *result.Diff, paths Paths) (list []unanalyzed) {
	digests := map[string]string{}
	for i := range d.Inputs {
		if in := &d.Inputs[i]; in.Digest != "" {
			digests[namesOf(in.Head)[0]] = in.Digest
		}
	}
	add := func(object result.Ref, file, text string, accepted **result.Acceptance) {
		var names []string
		if object.Kind == "File" {
			file = cmp.Or(file, object.Name)
		} else if object.Name != "" {
			names = namesOf(object)
		}
		if file != "" {
			names = append(names, paths(file))
		}
		if len(names) == 0 { // such as a limit of the search, which only its message identifies
			names = []string{strings.TrimSpace(text)}
		}
		list = append(list, unanalyzed{names: names, accepted: accepted, digest: digests[names[0]]})
	}
	for i := range d.Diagnostics {
		if x := &d.Diagnostics[i]; x.Blocking() {
			add(x.Object, x.Source.File, x.Text, &x.Accepted)
		}
	}
	for i := range d.Gaps {
		if g := &d.Gaps[i]; g.Blocking() && !effect.IsFailedDownload(*g) { // an outage needs a retry
			add(g.Object, g.Object.Source.File, g.Text, &g.Accepted)
			list[len(list)-1].gap = *g
		}
	}
	for i := range d.Inputs {
		if in := &d.Inputs[i]; in.Unknown {
			add(in.Ref(), in.Ref().Source.File, in.Text, &in.Accepted)
		}
	}
	return list
}
