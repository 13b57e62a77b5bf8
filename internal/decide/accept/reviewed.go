package accept

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Acceptance files store the strings in this file, so their format must not change.

// sampleOf identifies a simulated request to a host and port. Each one stands for all requests that the configuration
// treats alike, so breaking another route or matching another policy rule yields another sample.
func sampleOf(c *result.CallChange, r *result.Call, method string) string {
	words := []string{method, cmp.Or(r.Path, r.Protocol)}
	if strings.Contains(c.Host, "*") && r.Host != c.Host {
		words = append(words, "host="+r.Host)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
		words = append(words, strings.ToLower(name)+"="+r.Headers[name])
	}
	if r.Client != "" {
		words = append(words, "from "+r.Client)
	}
	if r.ClientCert {
		words = append(words, "with a certificate")
	}
	return strings.TrimSpace(strings.Join(words, " "))
}

// outcomeOf describes the outcome after the change. Like the conditions, it ignores the subsets and weights of working routes.
func outcomeOf(d *result.Diff, c *result.CallChange) string {
	if c.Suspects == nil {
		return outcomeAfter(d, c, c.Causes)
	}
	return outcomeAfter(d, c, c.Suspects)
}

// maxOtherSuspects limits the subsets that acceptedOutcomes tries.
const maxOtherSuspects = 10

// acceptedOutcomes returns the stored outcomes that cover a request. A digest must include the causes, and may include any
// other suspects: earlier releases stored that of their own guess, and a harmless edit can be added after the review.
// Of causes that have the outcome only together, those releases could name only one.
func acceptedOutcomes(d *result.Diff, c *result.CallChange) []string {
	outcomes := []string{"", outcomeOf(d, c)}
	if c.Fate == result.CallUnjudged {
		outcomes = append(outcomes, unknownOutcome)
	}
	if !storedEdit.MatchString(outcomes[1]) {
		return outcomes
	}
	isCause := func(id string) bool { return slices.Contains(c.Causes, id) }
	required, optional := c.Causes, slices.DeleteFunc(slices.Clone(c.Suspects), isCause)
	if c.Together {
		required, optional = nil, slices.Concat(c.Causes, optional)
	}
	subsets := [][]string{required}
	for _, id := range optional[:min(len(optional), maxOtherSuspects)] {
		for _, subset := range subsets {
			subsets = append(subsets, append(slices.Clip(subset), id))
		}
	}
	for _, edits := range subsets {
		if !c.Together || slices.ContainsFunc(edits, isCause) {
			outcomes = append(outcomes, outcomeAfter(d, c, edits))
		}
	}
	return outcomes
}

// outcomeAfter is outcomeOf with the digest of the given inputs.
func outcomeAfter(d *result.Diff, c *result.CallChange, edits []string) string {
	after := &c.After
	text := cmp.Or(string(after.Reason), string(c.Fate))
	switch {
	case c.Fate == result.CallUnjudged:
		return unknownOutcome + " after edit " + editDigest(d, c, edits)
	case after.Works && c.Fate != result.CallFails && len(after.AnsweredBy) > 0:
		var services []string
		for _, a := range after.AnsweredBy {
			services = append(services, a.Service)
		}
		slices.Sort(services)
		text = strings.TrimSpace("routed to " + strings.Join(slices.Compact(services), ", "))
	case after.Status != 0:
		text = fmt.Sprint(after.Status, " ", text)
	}
	if share := fmt.Sprintf("%.3g%%", 100*after.Share); !after.Works && after.Share == 0 {
		text += unknownShare
	} else if !after.Works && share != "100%" {
		text += " for " + share
	}
	if !after.Works && after.Reason == c.Before.Reason && after.Share == c.Before.Share { // an old fault hides the reviewed one
		text += " after edit " + editDigest(d, c, edits)
	}
	if c.SecondFault != "" {
		text += ", hiding " + string(c.SecondFault)
	}
	if c.LostProtection != "" {
		text += ", skipping a security check"
	}
	return text
}

// unknownShare replaces a percentage that depends on a Secret.
const unknownShare = " for an unknown share"

var (
	storedShare = regexp.MustCompile(` for [\d.]+%`)
	storedEdit  = regexp.MustCompile(` after edit \w+`)
)

// matchesOutcome reports whether a stored outcome is among those of a request. For a share that depends on a Secret, earlier
// releases stored the placeholder's percentage, and no digest if the percentage changed.
func matchesOutcome(c *result.CallChange, outcomes []string, stored string) bool {
	if c.After.Share != 0 || !storedShare.MatchString(stored) {
		return slices.Contains(outcomes, stored)
	}
	stored = storedShare.ReplaceAllString(stored, unknownShare)
	return slices.ContainsFunc(outcomes, func(o string) bool { return o == stored || storedEdit.ReplaceAllString(o, "") == stored })
}

// unknownOutcome, without a digest, covers the unknown outcome of any edit.
const unknownOutcome = "unknown"

// editDigest identifies the edits behind an unknown outcome, and the changed policies that could deny the request unnoticed.
func editDigest(d *result.Diff, c *result.CallChange, edits []string) string {
	var digests []string
	for i := range d.Inputs {
		in := &d.Inputs[i]
		isBackend := func(a result.Answer) bool { return strings.Contains(a.Service, "."+in.Head.Namespace+".svc.") }
		isPolicy := strings.HasSuffix(in.Head.Kind, "Policy") || strings.HasSuffix(in.Head.Kind, "Authentication")
		isOnlyCause := len(edits) == 1 || slices.Equal(c.Causes, []string{in.ID})
		onlyTiming := len(in.Fields) > 0 && !slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool { return !isTiming(f) })
		if slices.Contains(edits, in.ID) && (!onlyTiming || isOnlyCause) ||
			isPolicy && slices.ContainsFunc(c.Before.AnsweredBy, isBackend) {
			digests = append(digests, in.Digest)
		}
	}
	slices.Sort(digests)
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(strings.Join(digests, ""))))
}

// allowedByCall describes the requests that policies allow after the change, by index in d.Calls and by client, if they allow
// only some. Samples cannot show that: "/" stands for every path, whether or not a policy makes an exception for /health.
func allowedByCall(d *result.Diff) map[int]map[string]string {
	allowed, groups := map[int]map[string]string{}, d.ClientsByGroup()
	for i := range d.Access {
		a := &d.Access[i]
		if a.After.Access != result.AccessSome {
			continue
		}
		var rules []string
		for _, rule := range a.After.Allowed {
			text, _ := json.Marshal(rule) // only strings and Booleans
			rules = append(rules, strings.NewReplacer(`":`, "=", `"`, "").Replace(strings.Trim(string(text), "{}")))
		}
		slices.Sort(rules)
		text := strings.TrimSpace(strings.Join(rules, " or "))
		for _, call := range a.Calls {
			if allowed[call] == nil {
				allowed[call] = map[string]string{}
			}
			for _, client := range groups[a.ClientGroup].Clients {
				allowed[call][client] = text
			}
		}
	}
	return allowed
}

// newRoutes returns the route matches that the change adds, by host. If /app replaces a default route, the sample "/" stands
// for everything except /app, but only as long as the change adds that route.
func newRoutes(d *result.Diff) map[string][]string {
	added := map[string][]string{}
	for change := range xdslist.WithCatalog(d.Changes) {
		for _, part := range change.After {
			for _, match := range part.Matches {
				if match == "" || slices.ContainsFunc(change.Before, func(p result.Part) bool { return slices.Contains(p.Matches, match) }) {
					continue
				}
				for _, domain := range part.Domains {
					added[strings.ToLower(domain)] = append(added[strings.ToLower(domain)], strings.TrimSpace(match))
				}
			}
		}
	}
	for host, matches := range added {
		added[host] = slices.Compact(slices.Sorted(slices.Values(matches)))
	}
	return added
}
