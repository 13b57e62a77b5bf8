package render

import (
	"bytes"
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Helm runs the pre-upgrade hooks, and waits for their Jobs, before it updates any ordinary resource (pkg/action/upgrade.go).
// Argo CD does the same for PreSync hooks. A Job that fails ends the deployment, so it cannot depend on a resource of the same change.

func (s *step) isEarlyHook(doc source.Document) bool {
	h := s.hookOf(&doc)
	return h != nil && h.isEarly
}

// earlyJobs returns the patterns of the early Jobs, if the change edits both an early hook and an ordinary resource that routes requests.
func (s *step) earlyJobs() (patterns []string) {
	if s.hookOf == nil || !s.hadOutput() {
		return nil
	}
	for _, doc := range s.docs {
		if (doc.Kind == "Job" || doc.Kind == "Pod") && s.isEarlyHook(doc) {
			patterns = append(patterns, jobPattern(&doc))
		}
	}
	if len(patterns) == 0 {
		return nil
	}
	before := map[source.ID]source.Document{}
	for _, doc := range s.Base.outputs[s.key()] {
		before[doc.ID] = doc
	}
	var editsHook, editsRouting bool
	for _, doc := range s.docs {
		old, existed := before[doc.ID]
		delete(before, doc.ID)
		if s.isEarlyHook(doc) {
			editsHook = editsHook || !hasSameContent(old, doc)
		} else if routesRequests(doc.ID) && (!existed || doc.Group != "apps") { // a new image does not change who is served
			editsRouting = editsRouting || !hasSameContent(old, doc)
		}
	}
	for id := range before { // such as a DENY policy
		editsRouting = editsRouting || routesRequests(id)
	}
	if !editsHook || !editsRouting {
		return nil
	}
	return patterns
}

// hasSameContent ignores the metadata, in which a chart's version changes with every release.
func hasSameContent(a, b source.Document) bool {
	if bytes.Equal(a.Text, b.Text) {
		return true
	}
	var first, second struct{ Spec, Data any }
	return a.Text != nil && a.Decode(&first) == nil && b.Decode(&second) == nil && reflect.DeepEqual(first, second)
}

// beforeApply returns the resources while an early Job of the release runs: its early hooks, and the base's other resources.
func (s *step) beforeApply() []source.Document {
	docs := slices.DeleteFunc(slices.Clone(s.docs), func(doc source.Document) bool { return !s.isEarlyHook(doc) })
	for _, old := range s.Base.outputs[s.key()] {
		isReplaced := slices.ContainsFunc(docs, func(doc source.Document) bool { return doc.ID == old.ID && s.isEarlyHook(doc) })
		if !isReplaced {
			docs = append(docs, old)
		}
	}
	return docs
}

// collectEarlyJobs records the early Jobs of a step, and selects the moment at which one of them runs.
func (s *step) collectEarlyJobs(summary *Summary) {
	jobs := s.earlyJobs()
	summary.EarlyJobs = append(summary.EarlyJobs, jobs...)
	if s.HookPhase.IsEarly && slices.Contains(jobs, s.HookPhase.Running) {
		s.docs = s.beforeApply()
	}
}
