package migration

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/generated"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/uninject"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// states returns the mesh after each of the first steps, and then after all steps. The first state already includes the installation.
func (d *draft) states(ctx context.Context, first int) ([]*snapshot.Snapshot, error) {
	steps := slices.Clone(d.steps[:first])
	if first < len(d.steps) {
		steps = append(steps, merged(d.steps[first:]))
	}
	var states []*snapshot.Snapshot
	state := d.withAmbientProfile()
	for i := range steps {
		if !steps[i].isAssumed {
			next, err := d.after(ctx, state, &steps[i])
			if err != nil {
				return nil, fmt.Errorf("cannot simulate the step %q: %w", steps[i].Title, err)
			}
			state = next
		}
		states = append(states, state)
	}
	return states, nil
}

// merged returns one step with the effect of several, because each state copies all pods.
func merged(steps []Step) Step {
	all := Step{Title: steps[0].Title}
	applied := map[string]object{} // the last version of each resource
	deleted := map[Resource]bool{}
	for _, step := range filter(steps, func(s Step) bool { return !s.isAssumed }) {
		for _, resource := range step.Apply {
			metadata, _ := resource["metadata"].(object)
			applied[fmt.Sprintln(resource["kind"], metadata["namespace"], metadata["name"])] = resource
		}
		for _, deletion := range step.Delete {
			deleted[deletion.Resource] = true
		}
		all.Patch = append(all.Patch, step.Patch...)
		all.Delete = append(all.Delete, step.Delete...)
		all.moved = append(all.moved, step.moved...)
	}
	for _, name := range sortedKeys(applied) {
		all.Apply = append(all.Apply, applied[name])
	}
	all.Patch = filter(all.Patch, func(p Patch) bool { return !deleted[p.Resource] })
	return all
}

// after performs a step on a copy of a mesh. Restarted pods keep their names and addresses.
func (s *survey) after(ctx context.Context, before *snapshot.Snapshot, step *Step) (*snapshot.Snapshot, error) {
	state, err := applyAndDelete(ctx, before, step)
	if err != nil {
		return nil, err
	}
	state.Namespaces = slices.Clone(state.Namespaces)
	state.Services = slices.Clone(state.Services)
	state.Routing = slices.Clone(state.Routing)
	state.Pods = slices.Clone(state.Pods)
	state.Workloads = slices.Clone(state.Workloads)
	state.AuthorizationPolicies = slices.Clone(state.AuthorizationPolicies)
	for _, p := range step.Patch {
		if err := s.applyPatch(state, p); err != nil {
			return nil, fmt.Errorf("%s %s/%s: %w", p.Kind, p.Namespace, p.Name, err)
		}
	}
	capturesDNS := complete.NewEnrollment(overlay.ControlPlane(state), state.Overrides).CapturesDNS()
	for _, w := range step.moved {
		for _, key := range w.pods {
			pod := snapshot.Find(state.Pods, key)
			uninject.Pod(pod, w.template)
			pod.Annotations[snapshot.RedirectionAnnotation] = "enabled"
			if !capturesDNS && pod.Annotations[snapshot.DNSCaptureAnnotation] == "" {
				pod.Annotations[snapshot.DNSCaptureAnnotation] = "false"
			}
		}
	}
	return state, nil
}

// applyAndDelete reads the generated resources as a user's manifests, so that they are validated.
func applyAndDelete(ctx context.Context, before *snapshot.Snapshot, step *Step) (*snapshot.Snapshot, error) {
	if len(step.Apply)+len(step.Delete) == 0 {
		return new(*before), nil
	}
	var text bytes.Buffer
	for _, resource := range step.Apply {
		text.WriteString("---\n" + toJSON(resource) + "\n")
	}
	var options overlay.Options
	for _, target := range step.Delete {
		options.Delete = append(options.Delete, target.key())
	}
	return generated.Apply(ctx, before, text.Bytes(), result.Source{File: generatedFile}, options)
}

// generatedFile is the source of the generated resources.
const generatedFile = "(generated)"

// applyPatch supports the fields that a plan changes: labels, annotations and the rules of an AuthorizationPolicy.
func (s *survey) applyPatch(state *snapshot.Snapshot, p Patch) error {
	key := p.key()
	if w := s.workload(key); w != nil {
		// For a Service without endpoints, the comparison starts a pod from the template.
		if row := state.FindWorkload(key); row != nil && row.Template != nil && w.running == 0 {
			row.PodLabels = patchedMap(row.PodLabels, p.MergePatch, podLabelsPath(key.Kind)...)
			row.Template = new(*row.Template)
			row.Template.Labels = row.PodLabels
			if p.StrategicMergePatch != nil {
				row.Template.Proxy = nil
			}
		}
		for _, podKey := range w.pods {
			pod := snapshot.Find(state.Pods, podKey)
			pod.Labels = patchedMap(pod.Labels, p.MergePatch, podLabelsPath(key.Kind)...)
		}
		return nil
	}
	meta := generated.FindMeta(state, key)
	if meta == nil {
		return errors.New("not found")
	}
	meta.Labels = patchedMap(meta.Labels, p.MergePatch, "metadata", "labels")
	meta.Annotations = patchedMap(meta.Annotations, p.MergePatch, "metadata", "annotations")
	if p.MergePatch["spec"] == nil {
		return nil
	}
	row := snapshot.Find(state.AuthorizationPolicies, key)
	merged, err := jsonpatch.MergePatch([]byte(toJSON(row.Spec)), []byte(toJSON(p.MergePatch["spec"])))
	if err != nil {
		return err
	}
	row.Spec = &security.AuthorizationPolicy{}
	return json.Unmarshal(merged, row.Spec)
}

func patchedMap(current map[string]string, mergePatch object, path ...string) map[string]string {
	for _, field := range path {
		mergePatch, _ = mergePatch[field].(object)
	}
	if len(mergePatch) == 0 {
		return current
	}
	wanted := map[string]string{}
	for key, value := range mergePatch {
		wanted[key], _ = value.(string)
	}
	return withLabels(current, wanted)
}
