package render

import (
	"bytes"
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Helm runs the pre-install and pre-upgrade hooks, and waits for their Jobs, before it applies any ordinary resource (pkg/action).
// Argo CD does the same for PreSync hooks. A Job that fails ends the deployment, so it cannot depend on a resource of the same change.

// EarlyJob is a hook's Job or Pod that runs before some ordinary resources that a change edits.
type EarlyJob struct {
	Pattern      string // see IsHookJob
	IsNewRelease bool
	// Pending has the resources of the release that differ from the head's while the Job runs.
	Pending map[source.ID]PendingEdit
}

// PendingEdit is what a release does to a resource after its early Jobs.
type PendingEdit int

// The pending edits.
const (
	EditsMetadata PendingEdit = iota
	EditsOrDeletes
	Adds // another release can have had the resource
)

func (s *step) isEarlyHook(doc source.Document) bool {
	h := s.hookOf(&doc)
	if h != nil && h.events != nil && !s.hadOutput() {
		return slices.Contains(h.events, "pre-install")
	}
	return h != nil && h.isEarly
}

func (s *step) isEarlyJob(doc source.Document) bool {
	return (doc.Kind == "Job" || doc.Kind == "Pod") && s.isEarlyHook(doc)
}

// earlyJobs returns the early Jobs, if the change edits both an early hook and an ordinary resource that routes requests.
func (s *step) earlyJobs() (jobs []EarlyJob) {
	if s.hookOf == nil || s.Base == nil {
		return nil
	}
	for _, doc := range s.docs {
		if s.isEarlyJob(doc) {
			jobs = append(jobs, EarlyJob{Pattern: jobPattern(&doc), IsNewRelease: !s.hadOutput()})
		}
	}
	if len(jobs) == 0 || s.isOnlyAdopted() {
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
	pending := s.pendingResources()
	for i := range jobs {
		jobs[i].Pending = pending
	}
	return jobs
}

// pendingResources returns EarlyJob.Pending.
func (s *step) pendingResources() map[source.ID]PendingEdit {
	versions := map[source.ID][2]source.Document{}
	for side, docs := range [][]source.Document{s.beforeApply(), s.docs} {
		for _, doc := range docs {
			pair := versions[doc.ID]
			pair[side] = doc
			versions[doc.ID] = pair
		}
	}
	pending := map[source.ID]PendingEdit{}
	for id, pair := range versions {
		switch before, after := pair[0], pair[1]; {
		case bytes.Equal(before.Text, after.Text):
		case before.Text == nil:
			pending[id] = Adds
		case after.Text != nil && reflect.DeepEqual(withoutMetadata(before), withoutMetadata(after)):
			pending[id] = EditsMetadata
		default:
			pending[id] = EditsOrDeletes
		}
	}
	return pending
}

func withoutMetadata(doc source.Document) (fields map[string]any) {
	_ = doc.Decode(&fields) // loading reports an invalid document
	delete(fields, "metadata")
	return fields
}

// isOnlyAdopted reports a release that the change adds to the input without editing its files. It is probably installed already.
func (s *step) isOnlyAdopted() bool {
	isListed := s.controller.Kind == "" && (s.entry.kind == releaseEntry || s.entry.kind == chartEntry)
	if !isListed || s.hadOutput() {
		return false
	}
	changed, isKnown := s.out.Summary.gitChanges()
	return isKnown && !slices.ContainsFunc(changed, func(name string) bool { return s.reads(s.open(name)) })
}

// reads reports whether a file is among the step's values files, or is a part of its chart.
func (s *step) reads(file source.Path) bool {
	return slices.ContainsFunc(s.used, func(key string) bool {
		used := file.At(key)
		isInChart := used.Base() == "Chart.yaml" && used.Dir().Contains(file) && loadedFromChart.MatchString(file.From(used.Dir()))
		return key == file.Key() || isInChart
	})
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
	docs := slices.DeleteFunc(slices.Clone(s.docs), func(doc source.Document) bool {
		isMoved := !s.hadOutput() && s.Base.mayHave(doc.ID) // as with the renamed directory of a chart
		return !s.isEarlyHook(doc) && !isMoved
	})
	for _, old := range s.Base.outputs[s.key()] {
		isReplaced := slices.ContainsFunc(docs, func(doc source.Document) bool { return doc.ID == old.ID && s.isEarlyHook(doc) })
		if !isReplaced {
			docs = append(docs, old)
		}
	}
	return docs
}

// mayHave reports whether the input defines a resource. It is true for a Namespace, which exists before any hook runs in it.
func (s *Summary) mayHave(id source.ID) bool {
	isSame := func(doc source.Document) bool { return doc.ID == id }
	for _, docs := range s.outputs {
		if slices.ContainsFunc(docs, isSame) {
			return true
		}
	}
	return s.Definitions[id] != nil || id.Kind == "Namespace"
}

// collectEarlyJobs records the early Jobs of a step, and selects the moment at which one of them runs.
func (s *step) collectEarlyJobs(summary *Summary) {
	jobs := s.earlyJobs()
	summary.EarlyJobs = append(summary.EarlyJobs, jobs...)
	isRunning := func(job EarlyJob) bool { return job.Pattern == s.HookPhase.Running }
	if s.HookPhase.IsEarly && slices.ContainsFunc(jobs, isRunning) {
		s.docs = s.beforeApply()
	}
}
