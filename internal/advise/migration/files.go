package migration

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// This file turns a step into changes of a repository's files.

// fileSuffix names the file of a namespace's generated resources.
const fileSuffix = "ambient"

// NextSteps returns the next step. An installation that the cluster may already have comes with the step after it,
// because the input would never show that it is complete.
func (p *Plan) NextSteps() []Step {
	count := 1
	if len(p.Steps) > 0 && p.Steps[0].Unconfirmed {
		count = 2
	}
	return p.Steps[:min(count, len(p.Steps))]
}

// Directory returns the innermost directory with all the files that --update would write, or "" if there are none.
func (p *Plan) Directory() string {
	var common source.Path
	for i := range p.Steps {
		for _, o := range filter(p.Steps[i].origins, func(o Origin) bool { return o.writtenFile != "" }) {
			if common.IsZero() {
				common = source.Open(nil, slashpath.Dir(o.writtenFile))
			}
			for file := common.At(source.RealPath(o.writtenFile)); !common.Contains(file) && common.Dir() != common; {
				common = common.Dir()
			}
		}
	}
	if common.IsZero() {
		return ""
	}
	return common.From(source.Open(nil, "."))
}

func (s *Step) hasObjects() bool { return len(s.Apply)+len(s.Patch)+len(s.Delete) > 0 }

// IsCommit is false for a step that only has instructions, and for a step that the input would never show as complete.
func (s *Step) IsCommit() bool { return s.hasObjects() && !s.repeats }

// Waits returns what to do and wait for after a step's commit is deployed.
func (s *Step) Waits() []string { return slices.Concat(s.manualRestarts, s.Ready) }

// RestartCommands returns the commands that replace the pods which the step's commit does not replace.
func (s *Step) RestartCommands() []string { return s.restartCommands }

// Batch returns the changes of a step. It fails if they are not the complete step, or if they rest on assumed labels.
func (s *Step) Batch() (delivery.Batch, error) {
	batch := delivery.Batch{Whole: true, Suffix: fileSuffix}
	if len(s.assumedNamespaces) > 0 { // creating the manifest is unsafe, because reverting the commit could prune the namespace
		return batch, fmt.Errorf("the input has no Namespace manifest for %s, so the sidecars there are assumed, and the last step "+
			"has no labels to edit. Commit a manifest with the namespace's current labels, or plan from the cluster", examples(s.assumedNamespaces))
	}
	if len(s.manualEdits) > 0 {
		text := "the step needs edits of pod templates that a chart or controller generates. " + strings.Join(s.manualEdits, " ")
		if len(s.Requires) > 0 {
			text += " Check first: " + strings.Join(s.Requires, " ")
		}
		return batch, errors.New(text + " Commit and deploy these edits, and run the command again")
	}
	for _, resource := range s.Apply {
		manifest, err := yaml.Marshal(resource)
		if err != nil {
			return batch, err
		}
		change := replacement(resource)
		change.Manifest = string(manifest)
		change.HasMask = credential.HasMask(toJSON(resource))
		change.Originals = s.copies[resourceOf(resource)].originals
		change.Instruction = s.copies[resourceOf(resource)].instruction
		batch.Changes = append(batch.Changes, change)
	}
	for i := range s.Patch {
		batch.Changes = append(batch.Changes, s.Patch[i].change())
	}
	for i := range s.Delete {
		batch.Changes = append(batch.Changes, s.Delete[i].change())
	}
	return batch, nil
}

// Namespaces returns those in which a step changes something.
func (s *Step) Namespaces() (names []string) {
	for _, resource := range s.Apply {
		names = append(names, resourceOf(resource).Namespace)
	}
	for i := range s.Patch {
		names = append(names, cmp.Or(s.Patch[i].Namespace, s.Patch[i].Name))
	}
	for i := range s.Delete {
		names = append(names, s.Delete[i].Namespace)
	}
	return distinct(names)
}

func resourceOf(resource object) Resource {
	u := unstructured.Unstructured{Object: resource}
	return Resource{APIVersion: u.GetAPIVersion(), Kind: u.GetKind(), Namespace: u.GetNamespace(), Name: u.GetName()}
}

func (t Resource) id() source.ID {
	group := schema.FromAPIVersionAndKind(t.APIVersion, t.Kind).Group
	return source.ID{Group: group, Kind: t.Kind, Namespace: t.Namespace, Name: t.Name}
}

// replacement updates a generated resource. It keeps the labels and annotations that others have added.
func replacement(resource object) delivery.Change {
	return delivery.Change{Object: resourceOf(resource).id(), Edit: func(existing object) {
		wanted := unstructured.Unstructured{Object: resource}
		unstructured.RemoveNestedField(existing, "metadata", "annotations", snapshot.DryRunAnnotation)
		metadata := toObject(object{"labels": wanted.GetLabels(), "annotations": wanted.GetAnnotations()})
		if len(wanted.GetAnnotations()) == 0 {
			delete(metadata, "annotations")
		}
		merge(existing, object{"metadata": metadata})
		existing["spec"] = runtime.DeepCopyJSONValue(resource["spec"])
	}}
}

func (t *Target) change() delivery.Change {
	change := delivery.Change{Object: t.id(), Delete: true, Instruction: "delete " + t.Resource.String()}
	if t.Kind != "Sidecar" { // its copy might not follow its variables
		change.Originals = []delivery.Original{{Object: t.id()}}
		change.Instruction += ", and give any copies the label " + policycopy.ReplacesOriginalLabel + `: "true"`
	}
	return change
}

func (p *Patch) change() delivery.Change {
	change := delivery.Change{Object: p.id(), Edit: func(existing object) {
		merge(existing, p.MergePatch)
		if p.StrategicMergePatch != nil {
			removeProxyContainer(existing, p.Kind)
		}
	}}
	change.HasMask = credential.HasMask(toJSON(p.MergePatch))
	if edits, _, _ := unstructured.NestedMap(p.MergePatch, "metadata", "labels"); len(edits) > 0 {
		change.Instruction = "change the labels of " + p.Resource.String() + " (" + strings.Join(labelArguments(edits), " ") + ")"
	}
	if p.previousSpec != nil {
		change.Originals = []delivery.Original{{Object: p.id()}}
		change.IsAsVerified = func(existing object) bool { return isSameSpec(p.previousSpec, existing["spec"]) }
	}
	return change
}

// merge applies a JSON merge patch (RFC 7386) in place.
func merge(target, patch object) {
	for key, value := range patch {
		switch value := value.(type) {
		case nil:
			delete(target, key)
		case object:
			inner, _ := target[key].(object)
			if inner == nil {
				inner = object{}
			}
			merge(inner, value)
			target[key] = inner
		default:
			target[key] = runtime.DeepCopyJSONValue(value)
		}
	}
}

func removeProxyContainer(workload object, kind string) {
	spec := workload
	for _, field := range slices.Concat(templatePath(kind), []string{"spec"}) {
		spec, _ = spec[field].(object)
	}
	isProxy := func(item any) bool {
		container, _ := item.(object)
		return container["name"] == snapshot.ProxyContainerName
	}
	for _, list := range []string{"containers", "initContainers"} {
		if containers, isList := spec[list].([]any); isList {
			spec[list] = slices.DeleteFunc(containers, isProxy)
		}
	}
}
