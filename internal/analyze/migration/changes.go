package migration

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/shell"
)

// generatedLabel marks the resources of a plan. It is a label, so that kubectl can select them and snapshots keep it.
const generatedLabel = "mesh-audit/ambient-migration"

// object is a resource, or a part of one, as JSON.
type object = map[string]any

// apiVersions has the kinds that a plan can change.
var apiVersions = map[string]string{
	"Namespace": "v1", "Service": "v1", "Pod": "v1", "Job": "batch/v1", "CronJob": "batch/v1", "Rollout": "argoproj.io/v1alpha1",
	"Deployment": "apps/v1", "StatefulSet": "apps/v1", "DaemonSet": "apps/v1", "ReplicaSet": "apps/v1",
	"NetworkPolicy": "networking.k8s.io/v1", snapshot.GatewayKind: "gateway.networking.k8s.io/v1", "Sidecar": "networking.istio.io/v1",
	"AuthorizationPolicy": "security.istio.io/v1", "RequestAuthentication": "security.istio.io/v1",
	"WasmPlugin": "extensions.istio.io/v1alpha1",
}

func targetOf(key snapshot.Key) Target {
	kind, _, _ := strings.Cut(key.Kind, ".")
	return Target{APIVersion: apiVersions[key.Kind], Kind: kind, Namespace: key.Namespace, Name: key.Name}
}

func (t Target) key() snapshot.Key {
	if t.APIVersion == apiVersions[snapshot.GatewayKind] {
		t.Kind = snapshot.GatewayKind
	}
	return snapshot.Key{Kind: t.Kind, Namespace: t.Namespace, Name: t.Name}
}

func toJSON(value any) string {
	text, _ := json.Marshal(value) // API types and plain values cannot fail
	return string(text)
}

func toObject(value any) (out object) {
	_ = json.Unmarshal([]byte(toJSON(value)), &out) // all callers pass a struct or a map
	return out
}

func nested(value any, path ...string) object {
	if len(path) > 1 {
		value = nested(value, path[1:]...)
	}
	return object{path[0]: value}
}

func isGenerated(meta *snapshot.Meta) bool { return meta.Labels[generatedLabel] != "" }

func findMeta(snap *snapshot.Snapshot, key snapshot.Key) *snapshot.Meta {
	for _, table := range snap.Tables() {
		if meta := table.Find(key); meta != nil {
			return meta
		}
	}
	return nil
}

func freeName(preferred string, isTaken func(name string) bool) string {
	const maxLength = 240 // leaves room for a number within Kubernetes' limit of 253
	preferred = strings.TrimRight(preferred[:min(len(preferred), maxLength)], "-.")
	name := preferred
	for i := 2; isTaken(name); i++ {
		name = preferred + "-" + strconv.Itoa(i)
	}
	return name
}

// newMeta reserves a name for a generated resource. It never returns the name of one of the user's resources.
func (d *draft) newMeta(kind, namespace, name string) *snapshot.Meta {
	meta := &snapshot.Meta{Kind: kind, Namespace: namespace, Labels: labels.Set{generatedLabel: "true"}, Annotations: map[string]string{}}
	meta.Name = freeName(name, func(name string) bool {
		key := snapshot.Key{Kind: kind, Namespace: namespace, Name: name}
		existing := findMeta(d.snap, key)
		return d.names[key] || existing != nil && !isGenerated(existing)
	})
	d.names[meta.Key()] = true
	return meta
}

// create adds a resource to a step, unless the mesh already has it with the same spec.
func (d *draft) create(step *Step, meta *snapshot.Meta, spec any) {
	key := meta.Key()
	switch existing := d.snap.SpecOf(key); {
	case existing == nil:
		step.undoWith(kubectl("delete", key))
	case isSameSpec(existing, spec):
		return
	default:
		restore := []object{{"op": "replace", "path": "/spec", "value": existing}}
		step.undoWith(kubectl("patch", key, "--type=json", "-p", toJSON(restore)))
	}
	target := targetOf(key)
	metadata := metav1.ObjectMeta{Name: meta.Name, Namespace: meta.Namespace, Labels: meta.Labels, Annotations: meta.Annotations}
	step.Apply = append(step.Apply, toObject(object{"apiVersion": target.APIVersion, "kind": target.Kind, "metadata": metadata, "spec": spec}))
}

// isSameSpec decodes the wanted spec into the type of the existing one, which drops the default values.
func isSameSpec(existing, wanted any) bool {
	typed := reflect.New(reflect.TypeOf(existing).Elem()).Interface()
	err := json.Unmarshal([]byte(toJSON(wanted)), typed)
	return err == nil && toJSON(typed) == toJSON(existing)
}

func newStep(kind StepKind, title string) Step {
	return Step{Kind: kind, Title: title, Apply: []object{}, Patch: []Patch{}, Delete: []Target{}, Commands: []string{}, Undo: []string{}}
}

func (s *Step) run(commands ...string) { s.Commands = append(s.Commands, commands...) }

// undoWith adds the commands that revert the latest change. They run before those of earlier changes.
func (s *Step) undoWith(commands ...string) { s.Undo = slices.Insert(s.Undo, 0, commands...) }

func (s *Step) patch(key snapshot.Key, forward, backward object) {
	s.Patch = append(s.Patch, Patch{targetOf(key), toObject(forward)})
	s.run(kubectl("patch", key, "--type=merge", "-p", toJSON(forward)))
	s.undoWith(kubectl("patch", key, "--type=merge", "-p", toJSON(backward)))
}

// delete saves the resource first, because a snapshot lacks the annotations that Helm and other tools need to recognize it.
func (s *Step) delete(key snapshot.Key) {
	backup := shell.Join(strings.ToLower(key.Kind) + "." + key.Namespace + "." + key.Name + ".bak")
	s.Delete = append(s.Delete, targetOf(key))
	s.run(kubectl("get", key, "-o", "yaml")+" > "+backup, kubectl("delete", key))
	s.undoWith("kubectl create -f " + backup)
}

// labelEdits returns the wanted labels that differ from the current ones, as a merge patch.
func labelEdits(current, wanted map[string]string) object {
	edits := object{}
	for key, value := range wanted {
		switch value {
		case current[key]:
		case "":
			edits[key] = nil
		default:
			edits[key] = value
		}
	}
	return edits
}

// reverseEdits returns the merge patch that restores the current labels.
func reverseEdits(current, wanted map[string]string) object {
	previous := map[string]string{}
	for key := range wanted {
		previous[key] = current[key]
	}
	return labelEdits(wanted, previous)
}

func (s *Step) label(key snapshot.Key, current, wanted map[string]string) {
	edits := labelEdits(current, wanted)
	if len(edits) == 0 {
		return
	}
	s.Patch = append(s.Patch, Patch{targetOf(key), nested(edits, "metadata", "labels")})
	s.run(kubectl("label", key, append(labelArguments(edits), "--overwrite")...))
	s.undoWith(kubectl("label", key, append(labelArguments(reverseEdits(current, wanted)), "--overwrite")...))
}

// podLabelsPath returns the field of a workload that has the labels of its pods.
func podLabelsPath(kind string) []string {
	switch kind {
	case "Pod":
		return []string{"metadata", "labels"}
	case "CronJob":
		return []string{"spec", "jobTemplate", "spec", "template", "metadata", "labels"}
	}
	return []string{"spec", "template", "metadata", "labels"}
}

// labelPods reports whether the labels change.
func (s *Step) labelPods(w *workload, current, wanted map[string]string) bool {
	edits := labelEdits(current, wanted)
	path := podLabelsPath(w.Kind)
	byHand := func(instruction string) {
		s.run(instruction + strings.Join(labelArguments(edits), " "))
		s.undoWith(instruction + strings.Join(labelArguments(reverseEdits(current, wanted)), " "))
	}
	switch {
	case len(edits) == 0:
		return false
	case !w.isPatchable():
		byHand("# In the " + cmp.Or(w.manager, w.Kind) + " of " + w.String() + ", change the pod labels: ")
	case w.Kind == "Job":
		s.Patch = append(s.Patch, Patch{targetOf(w.Key), nested(edits, path...)})
		byHand("# A running Job cannot be patched. Let " + w.String() + " finish, and change the pod labels in its manifest: ")
	default:
		s.patch(w.Key, nested(edits, path...), nested(reverseEdits(current, wanted), path...))
	}
	return true
}
