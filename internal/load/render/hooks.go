package render

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// HookPhase selects a moment of a deployment. Helm and Argo CD delete a succeeded hook only after the hooks' Jobs end, so a Job sees
// resources that no other workload can depend on. The zero value has the Jobs and their ConfigMaps, but no other transient hook.
type HookPhase struct {
	// Running is the name of the Job or Pod whose sibling hooks exist. It can be empty.
	Running string
	// Finished are omitted, apart from Running. See Summary.HookJobs.
	Finished []string
	// IsEarly selects the moment before the ordinary resources of Running's release are applied. See Summary.EarlyJobs.
	IsEarly bool
}

// IsHookJob reports whether an element of Summary.HookJobs stands for a workload name.
func IsHookJob(job, name string) bool {
	matches, _ := path.Match(job, name) // a valid name has no special characters
	return matches
}

// hook is a resource that Helm or Argo CD creates at one point of a deployment.
type hook struct {
	source.ID
	// events are Helm's. It runs each event separately, whereas Argo CD keeps the hooks of all phases until the sync ends.
	events        []string
	phase, weight int
	isDeleted     bool // when it succeeds
	isUnused      bool // no deployment creates it
	isEarly       bool // an upgrade creates it before the ordinary resources
}

func helmHook(doc *source.Document) *hook {
	isDeployment := func(event string) bool {
		return strings.HasSuffix(event, "install") || strings.HasSuffix(event, "upgrade")
	}
	events := annotationList(doc, "helm.sh/hook")
	if events[0] == "" {
		return nil
	}
	h := &hook{ID: doc.ID, isUnused: helm.IsUnusedHook(*doc)}
	h.events = slices.DeleteFunc(events, func(event string) bool { return !isDeployment(event) })
	h.isEarly = slices.Contains(h.events, "pre-upgrade")
	h.weight, _ = strconv.Atoi(annotation(doc, "helm.sh/hook-weight")) // Helm treats an invalid weight as 0
	h.isDeleted = slices.Contains(annotationList(doc, "helm.sh/hook-delete-policy"), "hook-succeeded")
	return h
}

// argoHook prefers Argo CD's annotations to Helm's. See https://argo-cd.readthedocs.io/en/stable/user-guide/sync-waves/.
func argoHook(doc *source.Document) *hook {
	h := helmHook(doc)
	phases := annotationList(doc, "argocd.argoproj.io/hook")
	switch {
	case phases[0] != "":
		h = &hook{ID: doc.ID, isDeleted: slices.Contains(annotationList(doc, "argocd.argoproj.io/hook-delete-policy"), "hooksucceeded")}
	case h == nil:
		return nil
	default:
		for _, event := range h.events {
			when, _, _ := strings.Cut(event, "-")
			phases = append(phases, when+"sync")
		}
		h.events = nil
	}
	h.phase = slices.IndexFunc([]string{"presync", "sync", "postsync"}, func(phase string) bool { return slices.Contains(phases, phase) })
	h.isUnused = h.phase < 0
	h.isEarly = h.phase == 0
	if wave, err := strconv.Atoi(annotation(doc, "argocd.argoproj.io/sync-wave")); err == nil {
		h.weight = wave
	}
	return h
}

func annotationList(doc *source.Document, key string) []string {
	return strings.Split(strings.ReplaceAll(annotation(doc, key), " ", ""), ",")
}

func (h *hook) isJob() bool { return h != nil && !h.isUnused && (h.Kind == "Job" || h.Kind == "Pod") }

func (h *hook) isTransient() bool { return h != nil && (h.isUnused || h.isDeleted && !h.isJob()) }

// routesRequests reports a kind that can change the outcome of a Job's requests.
func routesRequests(id source.ID) bool {
	isServer := id.Kind == "Service" || id.Group == "apps"
	return isServer || strings.HasSuffix(id.Group, "istio.io") || strings.HasSuffix(id.Group, "networking.k8s.io")
}

// sees reports whether a transient hook exists during every run of a Job.
func (h *hook) sees(sibling *hook) bool {
	if !h.isJob() || !sibling.isTransient() || sibling.isUnused {
		return false
	}
	order := cmp.Or(cmp.Compare(sibling.phase, h.phase), cmp.Compare(sibling.weight, h.weight))
	if h.events == nil { // Argo CD applies a wave together
		return order <= 0
	}
	// Helm creates one hook at a time: by weight, name and kind, with custom resources last (pkg/action/hooks.go).
	order = cmp.Or(order, cmp.Compare(sibling.Name, h.Name))
	isEarlier := order < 0 || order == 0 && !strings.HasSuffix(sibling.Group, "istio.io")
	return isEarlier && !slices.ContainsFunc(h.events, func(event string) bool { return !slices.Contains(sibling.events, event) })
}

// jobPattern returns the name of a Job, or a pattern for its generated names.
func jobPattern(doc *source.Document) string {
	var resource struct{ Metadata struct{ GenerateName string } }
	_ = doc.Decode(&resource) // loading reports an invalid document
	return cmp.Or(doc.Name, resource.Metadata.GenerateName+"*")
}

// inHookPhase returns the resources of one release or Application that exist in the selected phase.
func (s *step) inHookPhase(docs []source.Document, hookOf func(*source.Document) *hook) (kept []source.Document) {
	s.hookOf = hookOf
	hooks := make([]*hook, len(docs))
	isLasting := map[source.ID]bool{}
	for i := range docs {
		hooks[i] = hookOf(&docs[i])
		isLasting[docs[i].ID] = isLasting[docs[i].ID] || !hooks[i].isTransient()
	}
	exists := map[*hook]bool{}
	for i, job := range hooks {
		if !job.isJob() {
			continue
		}
		pattern := jobPattern(&docs[i])
		isRunning := IsHookJob(pattern, s.HookPhase.Running)
		exists[job] = isRunning || !slices.Contains(s.HookPhase.Finished, pattern)
		for _, sibling := range hooks {
			if !job.sees(sibling) || isLasting[sibling.ID] {
				continue
			}
			exists[sibling] = exists[sibling] || isRunning || sibling.Kind == "ConfigMap"
			if routesRequests(sibling.ID) {
				s.hookJobs = append(s.hookJobs, pattern)
			}
		}
	}
	for i, h := range hooks {
		if exists[h] || !h.isJob() && !h.isTransient() {
			kept = append(kept, docs[i])
		}
	}
	return kept
}
