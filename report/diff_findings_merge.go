package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// findingKey is equal for the findings that hold in several environments. It has no locations, pod counts or sizes.
type findingKey struct {
	kind     findingKind
	label    string
	severity severity
	topic    string
	requests string
	objects  string // the causes and the blockers
	next     nextStep
	subjects string // of a note
}

// mergeFindings merges the equal findings of all environments, and words the results.
func mergeFindings(all []*changeFinding) []*changeFinding {
	cited := map[*changeFinding]sourcesByResource{}
	equal := groupBy(all, func(f *changeFinding) findingKey {
		cited[f] = sourcesByResource{}
		return f.key(&citations{own: cited[f]})
	})
	return mapped(equal, func(same []*changeFinding) *changeFinding {
		sources := mapped(same, func(f *changeFinding) sourcesByResource { return cited[f] })
		for _, f := range same {
			if f.word != nil {
				f.wording = f.word(f.view.citing(&citations{own: cited[f], merged: sources}))
			}
			for i := range f.variants {
				f.variants[i].environment = f.view.Environment
			}
		}
		for _, f := range same[1:] {
			same[0].absorb(f)
		}
		return same[0]
	})
}

// key records the locations that the finding cites.
func (f *changeFinding) key(c *citations) findingKey {
	key := findingKey{kind: f.kind, label: f.label, severity: f.severity, topic: f.topic}
	if f.word == nil {
		if f.kind != exposureNote && (f.kind != warningNote || f.label == "") { // their hosts and files can differ between environments
			key.subjects = strings.Join(f.subjects, ",")
		}
		return key
	}
	v := f.view.citing(c)
	if len(v.Repair) > 0 { // without a patch, these notes can name a release
		v.Diff = new(*v.Diff)
		v.RepairNotes = nil
	}
	key.next = f.word(v).next
	key.requests = v.requestsKey(f.requests)
	if f.severity != unknownResult { // one headline lists the documents that have the same error
		key.objects = fmt.Sprint(mapped(f.causes, withoutSource), mapped(f.blockers, withoutSource))
	}
	return key
}

// requestsKey has the targets, clients and outcomes of some requests, the edits that cause them, and what blocks the worst.
func (v *diffView) requestsKey(calls []*result.CallChange) string {
	if len(calls) == 0 {
		return ""
	}
	facts := v.targetsOf(calls)
	for _, toHost := range groupBy(calls, hostOfCall) {
		clients := knownClientNames(toHost)
		if len(clients) == 0 {
			clients = append(formerClientsOf(toHost), v.clientNames(toHost))
		}
		for _, c := range toHost {
			facts = append(facts, fmt.Sprint(hostOfCall(c), clients, c.Fate, c.After.Reason, c.After.Text, isViaGateway(c), c.From.AssumedGateway))
		}
	}
	for _, in := range v.editsBehind(calls) {
		facts = append(facts, fmt.Sprint(withoutSource(in.Ref()), in.Change, in.Text, in.Fields))
	}
	for _, row := range v.changedAccess(calls) {
		facts = append(facts, fmt.Sprint(row.AccessTarget, row.Before, row.After, v.rowClientNames(row)))
	}
	for _, why := range calls[0].Why {
		facts = append(facts, fmt.Sprint(why.Word, why.Field, v.quoted(cmp.Or(why.Summary, why.Text))))
	}
	slices.Sort(facts)
	return fmt.Sprint(slices.Compact(facts), calls[0].SecondFault)
}

// topicOf joins the data on which the text of a note depends.
func topicOf(facts ...any) string { return fmt.Sprintln(facts...) }

func withoutSource(object result.Ref) result.Ref {
	object.Source = result.Source{}
	return object
}

func (f *changeFinding) absorb(other *changeFinding) {
	f.environments = distinct(slices.Concat(f.environments, other.environments))
	f.causes = distinct(slices.Concat(f.causes, other.causes))
	f.blockers = distinct(slices.Concat(f.blockers, other.blockers))
	f.subjects = distinct(slices.Concat(f.subjects, other.subjects))
	f.decides = f.decides || other.decides
	f.isAcceptable = f.isAcceptable && other.isAcceptable
	f.variants = append(f.variants, other.variants...)
	f.causeTexts = distinct(slices.Concat(f.causeTexts, other.causeTexts))
	f.places = distinct(slices.Concat(f.places, other.places))
}
