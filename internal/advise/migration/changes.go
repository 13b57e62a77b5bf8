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

	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/generated"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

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

func targetOf(key snapshot.Key) Resource {
	kind, _, _ := strings.Cut(key.Kind, ".")
	return Resource{APIVersion: apiVersions[key.Kind], Kind: kind, Namespace: key.Namespace, Name: key.Name}
}

func (t Resource) String() string {
	return t.Kind + " " + strings.TrimPrefix(t.Namespace+"/"+t.Name, "/")
}

func (t Resource) key() snapshot.Key {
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
	convert(value, &out)
	return out
}

// convert copies the fields that two types share.
func convert(from, to any) {
	_ = json.Unmarshal([]byte(toJSON(from)), to) // all callers pass compatible structs or maps
}

func nested(value any, path ...string) object {
	if len(path) > 1 {
		value = nested(value, path[1:]...)
	}
	return object{path[0]: value}
}

func freeName(preferred string, isTaken func(name string) bool) string {
	preferred = policycopy.Shorten(preferred)
	name := preferred
	for i := 2; isTaken(name); i++ {
		name = preferred + "-" + strconv.Itoa(i)
	}
	return name
}

func generatedMeta(key snapshot.Key) *snapshot.Meta {
	return &snapshot.Meta{
		Kind: key.Kind, Namespace: key.Namespace, Name: key.Name,
		Labels: labels.Set{policycopy.GeneratedLabel: "true"}, Annotations: map[string]string{},
	}
}

// newMeta reserves a name for a generated resource. It never returns the name of one of the user's resources.
func (d *draft) newMeta(kind, namespace, name string) *snapshot.Meta {
	meta := generatedMeta(snapshot.Key{Kind: kind, Namespace: namespace})
	meta.Name = freeName(name, func(name string) bool {
		key := snapshot.Key{Kind: kind, Namespace: namespace, Name: name}
		existing := generated.FindMeta(d.snap, key)
		return d.names[key] || existing != nil && !policycopy.IsGenerated(existing)
	})
	d.names[meta.Key()] = true
	return meta
}

// isSameSpec decodes the wanted spec into the type of the existing one, which drops the default values.
func isSameSpec(existing, wanted any) bool {
	typed := reflect.New(reflect.TypeOf(existing).Elem()).Interface()
	err := json.Unmarshal([]byte(toJSON(wanted)), typed)
	return err == nil && toJSON(typed) == toJSON(existing)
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

// create adds a resource to a step, unless the mesh already has it with the same spec.
func (d *draft) create(step *Step, meta *snapshot.Meta, spec any) {
	key := meta.Key()
	previous, isPlanned := d.plannedSpecs[key]
	if !isPlanned {
		previous = d.snap.SpecOf(key)
	}
	wasDryRun := ""
	if existing := generated.FindMeta(d.snap, key); existing != nil && !isPlanned {
		wasDryRun = existing.Annotations[snapshot.DryRunAnnotation]
	}
	changesDryRun := wasDryRun != meta.Annotations[snapshot.DryRunAnnotation]
	if previous != nil && !changesDryRun && isSameSpec(previous, spec) {
		return
	}
	d.plannedSpecs[key] = spec
	step.makeRoom()
	target := targetOf(key)
	metadata := metav1.ObjectMeta{Name: meta.Name, Namespace: meta.Namespace, Labels: meta.Labels, Annotations: meta.Annotations}
	resource := toObject(object{"apiVersion": target.APIVersion, "kind": target.Kind, "metadata": metadata, "spec": spec})
	step.Apply = append(step.Apply, resource)

	origin := d.placeOfEdit(target, replacement(resource))
	if previous == nil {
		d.instruct(step, origin, instructions{action: "Add " + target.String(), undo: []string{kubectl("delete", key)}})
		if origin.noPruning != "" {
			step.undoWith(textui.Clean("# " + origin.noPruning + ", so also delete " + target.String() + "."))
		} else if origin.ManagedBy != "" && origin.writtenFile == "" {
			step.undoWith("# Delete " + target.String() + ", unless the revert prunes it.")
		}
		return
	}
	var undo []string
	if changesDryRun {
		undo = append(undo, kubectl("annotate", key, snapshot.DryRunAnnotation+"="+cmp.Or(wasDryRun, "false"), "--overwrite"))
	}
	undo = append(undo, kubectl("patch", key, "--type=json", "-p", toJSON([]object{{"op": "replace", "path": "/spec", "value": previous}})))
	d.instruct(step, origin, instructions{action: "Replace " + target.String(), undo: undo})
}

func newStep(kind StepKind, title string) Step {
	return Step{Kind: kind, Title: title, Apply: []object{}, Patch: []Patch{}, Delete: []Target{}, Commands: []string{}, Undo: []string{}}
}

// maxChanges keeps a step well below the 256 resources whose order diff can verify. Workloads count several times there.
const maxChanges = 100

// makeRoom moves the changes of a full step to a step of their own, which comes before it.
func (s *Step) makeRoom() {
	if len(s.Apply)+len(s.Patch)+len(s.Delete) < maxChanges || s.Kind == Switch {
		return
	}
	full, empty := *s, newStep(s.Kind, s.Title)
	full.fullParts = nil
	s.fullParts = append(s.fullParts, full)
	s.Apply, s.Patch, s.Delete = empty.Apply, empty.Patch, empty.Delete
	s.Commands, s.Undo = empty.Commands, empty.Undo
	s.inCommit = empty.inCommit
	s.ManagedBy = nil
	s.origins = nil
	s.manualEdits = nil
	s.fluxReleases = nil
	s.changesCluster = false
}

func (s *Step) isEmpty() bool { return len(s.Apply)+len(s.Commands) == 0 }

func (s *Step) run(commands ...string) {
	s.Commands = append(s.Commands, commands...)
	s.inCommit.commands = append(s.inCommit.commands, commands...)
}

// undoWith adds the commands that revert the latest change. They run before those of earlier changes.
func (s *Step) undoWith(commands ...string) {
	s.Undo = slices.Insert(s.Undo, 0, commands...)
	s.inCommit.undo = slices.Insert(s.inCommit.undo, 0, commands...)
}

// addPatch records a patch with its command and undo. For a managed resource, it says to change the source instead.
func (d *draft) addPatch(step *Step, p Patch, command, undo string) {
	step.makeRoom()
	p.Origin = d.placeOfEdit(p.Resource, p.change())
	if p.MergePatch["spec"] != nil && p.Kind == "AuthorizationPolicy" {
		p.previousSpec = d.snap.SpecOf(p.key())
	}
	step.Patch = append(step.Patch, p)
	edits := []string{"#   merge: " + toJSON(p.MergePatch)}
	if p.StrategicMergePatch != nil {
		edits = append(edits, "#   and remove the "+snapshot.ProxyContainerName+" container")
	}
	d.instruct(step, p.Origin, instructions{
		action: "Patch " + p.Resource.String(), commands: []string{command}, undo: []string{undo}, edits: edits,
	})
}

func mergeCommand(key snapshot.Key, mergePatch object) string {
	return kubectl("patch", key, "--type=merge", "-p", toJSON(mergePatch))
}

func (d *draft) patch(step *Step, key snapshot.Key, forward, backward object) {
	d.addPatch(step, Patch{Resource: targetOf(key), MergePatch: toObject(forward)}, mergeCommand(key, forward), mergeCommand(key, backward))
}

// backupName returns the file for a resource that a step changes in a way that a snapshot cannot restore.
func backupName(key snapshot.Key) string {
	return shell.Join(strings.ToLower(key.Kind) + "." + key.Namespace + "." + key.Name + ".bak")
}

// delete saves the resource first, because a snapshot lacks most annotations.
func (d *draft) delete(step *Step, key snapshot.Key) {
	step.makeRoom()
	deletion := Target{Resource: targetOf(key)}
	deletion.Origin = d.placeOfEdit(deletion.Resource, deletion.change())
	step.Delete = append(step.Delete, deletion)
	d.instruct(step, deletion.Origin, instructions{
		action:   "Delete " + deletion.Resource.String(),
		commands: []string{kubectl("get", key, "-o", "yaml") + " > " + backupName(key), kubectl("delete", key)},
		undo:     []string{"kubectl create -f " + backupName(key)},
	})
}

func (d *draft) label(step *Step, key snapshot.Key, current, wanted map[string]string) {
	edits := labelEdits(current, wanted)
	if len(edits) == 0 {
		return
	}
	command := func(edits object) string {
		return kubectl("label", key, append(labelArguments(edits), "--overwrite")...)
	}
	p := Patch{Resource: targetOf(key), MergePatch: nested(edits, "metadata", "labels")}
	d.addPatch(step, p, command(edits), command(reverseEdits(current, wanted)))
}
