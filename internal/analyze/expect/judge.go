package expect

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Judge tells whether all of such calls end as they have to. Of a part that does not the
// test tells; where none is wrong, but one cannot be judged, of that.
func Judge(c *Call, e *result.Explanation) result.CallTest {
	ends := append([]result.Other{{Outcome: e.Outcome, Why: e.Why}}, e.Others...)
	for i := range ends {
		if o := &ends[i].Outcome; o.Works && c.Expect.byProxy() && len(o.Perhaps) > 0 && !c.Expect.holds(&ends[i], e.From) {
			o.Judged, o.Text = false, "depends on filter "+strings.Join(o.Perhaps, " and ")+", whose decision is known only at run time"
		}
	}
	told := slices.IndexFunc(ends, func(o result.Other) bool { return o.Judged && !c.Expect.holds(&o, e.From) })
	wrong := told >= 0
	if !wrong {
		told = max(0, slices.IndexFunc(ends, func(o result.Other) bool { return !o.Judged }))
	}
	end := &ends[told]
	if wrong && end.Works && end.Fate == "answered" && c.Expect.byPolicy() {
		end.Why = admitting(end.Why)
	}
	test := result.CallTest{
		Name: c.Name, Source: c.Source, Want: c.Expect.String(), Have: haveText(&end.Outcome), Because: end.Why,
		Passed: !wrong && end.Judged, Judged: end.Judged, Perhaps: end.Perhaps,
		Unknown: !wrong && e.Unknown && c.Expect.Fails(),
	}
	if have := EndingOf(&end.Outcome); wrong && c.Expect.Refused && have.byProxy() && !end.Works {
		test.Want = "refused by a denial, not by a failure"
	}
	m := mismatches{gaps: e.Gaps}
	for i := range ends {
		c.Expect.check(&m, &ends[i].Outcome, e.From)
	}
	if test.Passed && len(m.want) > 0 {
		test.Passed, test.Want, test.Have = false, strings.Join(m.want, "; "), strings.Join(m.have, "; ")
	} else if test.Passed && m.unknown != "" {
		test.Passed, test.Judged, test.Have = false, false, m.unknown
	}
	return test
}

// admitting puts the policies first that let a call in.
func admitting(why []result.Cause) []result.Cause {
	isPolicy := func(c result.Cause) bool { return c.Object.Kind == "AuthorizationPolicy" }
	if !slices.ContainsFunc(why, isPolicy) {
		return append([]result.Cause{{Text: "no AuthorizationPolicy denies the request"}}, why...)
	}
	why = slices.Clone(why)
	slices.SortStableFunc(why, func(a, b result.Cause) int {
		switch {
		case isPolicy(a) == isPolicy(b):
			return 0
		case isPolicy(a):
			return -1
		}
		return 1
	})
	return why
}

// NoCaller is the failure of a call that nobody can make; why says it in one line.
func NoCaller(c *Call, why string) result.CallTest {
	return result.CallTest{Name: c.Name, Source: c.Source, Want: c.Expect.String(), Have: "client not found: " + why, Judged: true}
}

// EndingOf is how a call ended, as a file would say it.
func EndingOf(o *result.Outcome) Ending {
	switch {
	case o.Fate == "passed on":
		return Ending{PassedOn: true}
	case o.Works && o.Status != 0: // a redirect, or another answer of a proxy's own
		return Ending{Status: fmt.Sprint(o.Status)}
	case o.Fate == "answered" && len(o.AnsweredBy) > 0:
		var by Names
		for _, a := range o.AnsweredBy {
			if name := nameOf(&a); !slices.Contains(by, name) {
				by = append(by, name)
			}
		}
		slices.Sort(by)
		return Ending{AnsweredBy: by}
	case o.Works:
		return Ending{AnsweredBy: Names{"any"}}
	case o.Fate == "not reached" && o.Status == 0: // else the caller's own proxy answers
		return Ending{Unreached: true}
	case o.Status != 0 && o.Reason != result.RedirectLoop:
		return Ending{Status: strings.TrimSpace(cmp.Or(o.GRPCStatus, strconv.Itoa(o.Status)) + " " + o.Flag)}
	}
	return Ending{Refused: true}
}

func nameOf(a *result.Answer) string {
	if a.Subset == "" {
		return a.Service
	}
	return a.Service + "/" + a.Subset
}

// haveText says how a part of the calls ends, and how large it is if it is not all.
func haveText(o *result.Outcome) string {
	have := EndingOf(o)
	text := have.String()
	if len(o.AnsweredBy) > 1 && len(have.AnsweredBy) > 1 && o.AnsweredBy[0].Weight > 0 {
		parts := make([]string, len(o.AnsweredBy))
		for i, a := range o.AnsweredBy {
			parts[i] = fmt.Sprintf("%s (%.3g%%)", nameOf(&a), 100*a.Weight)
		}
		text = "routed to " + strings.Join(parts, " and ")
	}
	if !o.Judged {
		text = ""
	}
	if o.Share > 0 && o.Share < 0.9995 {
		text += fmt.Sprintf(" for %.3g%% of requests", 100*o.Share)
	}
	switch {
	case !o.Judged:
		return strings.TrimSpace(o.Text + text)
	case o.Works:
		return text
	}
	return text + ": " + o.Text
}

// holds tells whether a part of the calls ends as all have to. Where another part cannot be
// judged, or ends otherwise, that is told by itself.
func (e *Ending) holds(o *result.Other, from result.Caller) bool {
	have := EndingOf(&o.Outcome)
	switch {
	case slices.Equal(e.AnsweredBy, Names{"any"}):
		return o.Works && o.Fate == "answered"
	case len(e.AnsweredBy) > 0:
		return len(have.AnsweredBy) > 0 && sameNames(e.AnsweredBy, o.AnsweredBy, from)
	case e.Status != "":
		status, flag, _ := strings.Cut(have.Status, " ")
		want, flags, _ := strings.Cut(e.Status, " ") // as logs have them, each that applies
		return want == status && (flags == "" || slices.Contains(strings.Split(flags, ","), flag))
	case e.PassedOn:
		return have.PassedOn
	case e.Refused:
		return isDenial(o)
	}
	return have.Unreached
}

// sameNames tells whether each name has answered, and nobody else.
func sameNames(want Names, have []result.Answer, from result.Caller) bool {
	is := func(w string, h result.Answer) bool { return isName(w, &h, from) }
	for _, w := range want {
		if !slices.ContainsFunc(have, func(h result.Answer) bool { return is(w, h) }) {
			return false
		}
	}
	return !slices.ContainsFunc(have, func(h result.Answer) bool {
		return !slices.ContainsFunc(want, func(w string) bool { return is(w, h) })
	})
}

// isName tells whether a name stands for a service's host as DNS would have it for the
// caller, of a gateway in its pod; without a port or subset it stands for all of them.
func isName(want string, by *result.Answer, from result.Caller) bool {
	want, subset, _ := strings.Cut(want, "/")
	want, port, _ := strings.Cut(want, ":")
	host := by.Service
	switch {
	case subset != "" && subset != by.Subset, port != "" && port != strconv.Itoa(by.Port):
		return false
	case want == host:
		return true
	case !strings.HasPrefix(host, want+"."):
		return false
	}
	return strings.Contains(want, ".") || strings.HasPrefix(host, want+"."+from.Namespace+".")
}
