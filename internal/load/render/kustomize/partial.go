package kustomize

import (
	"bytes"
	"maps"
	"slices"

	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// available lists the resources that a kustomization can refer to, under every name that they have had.
type available map[source.ID]bool

// has reports whether a resource matches. An empty kind or name matches any.
func (a available) has(kind, name string) bool {
	for id := range a {
		if (kind == "" || id.Kind == kind) && (name == "" || id.Name == name) {
			return true
		}
	}
	return false
}

// pruner removes the entries that would fail a partial build because their target was omitted.
type pruner struct {
	*plan
	done    map[*kustomization]available
	omitted []any // of the kustomization that is being pruned
	// applied has the omitted entries that apply to the resources of each kustomization, by its file name.
	applied map[string][]any
	// included has the file names of each kustomization, and of those that it includes.
	included map[*kustomization][]string
}

func (p *plan) omitDanglingReferences() {
	pr := &pruner{plan: p, done: map[*kustomization]available{}, applied: map[string][]any{}, included: map[*kustomization][]string{}}
	pr.prune(p.kustomizations[0], available{}, nil)
	p.out.OmittedPatches = map[string]string{}
	for file, entries := range pr.applied {
		if len(entries) > 0 {
			p.out.OmittedPatches[file] = source.Digest(entries...)
		}
	}
}

// prune starts from the resources and kustomization files of the parent if k is a Component, and returns the resources after k.
func (p *pruner) prune(k *kustomization, resources available, parents []string) available {
	if known := p.done[k]; known != nil {
		for _, file := range parents { // a Component that is used again
			p.applied[file] = append(p.applied[file], p.applied[k.file.String()]...)
		}
		return known
	}
	p.done[k], p.included[k] = resources, append(slices.Clone(parents), k.file.String())
	dir := k.file.Dir()
	for _, name := range k.Resources {
		if child := p.byDir[dir.Join(name).Key()]; child != nil {
			maps.Copy(resources, p.prune(child, available{}, nil))
			p.include(k, child)
		}
		for _, doc := range p.documents(dir.Join(name).Key()) {
			resources[doc.ID] = true
		}
	}
	for i, generator := range k.generators() {
		id := source.ID{Kind: "ConfigMap", Name: generator.Name}
		if i >= len(k.ConfigMapGenerator) {
			id.Kind = "Secret"
		}
		if !resources.has(id.Kind, id.Name) {
			generator.Behavior = "" // there is nothing to merge with or replace
		}
		resources[id] = true
	}
	for _, name := range k.Components {
		if child := p.byDir[dir.Join(name).Key()]; child != nil {
			maps.Copy(resources, p.prune(child, resources, p.included[k]))
			p.include(k, child)
		}
	}
	for id := range maps.Clone(resources) {
		id.Name = k.NamePrefix + id.Name + k.NameSuffix
		resources[id] = true
	}
	p.prunePatches(k, resources)
	p.pruneReplacements(k, resources)
	k.Replicas = slices.DeleteFunc(k.Replicas, func(r Replica) bool {
		scalable := []string{"Deployment", "StatefulSet", "ReplicaSet", "ReplicationController"}
		return p.omitUnless(slices.ContainsFunc(scalable, func(kind string) bool { return resources.has(kind, r.Name) }), r.Name, r.Count > 0)
	})
	if k.NamePrefix != "" || k.NameSuffix != "" {
		p.omitted = append(p.omitted, k.NamePrefix, k.NameSuffix)
	}
	for _, file := range p.included[k] {
		p.applied[file] = append(p.applied[file], p.omitted...)
	}
	p.omitted = nil
	return resources
}

func (p *pruner) include(parent, child *kustomization) {
	p.included[parent] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.included[parent], p.included[child]))))
}

func (p *pruner) omitPatch(target *Selector, text []byte) {
	p.omitted = append(p.omitted, SignificantPatch(target, text)...)
}

// SignificantPatch returns the parts of a patch that can affect traffic, for a digest. Without a target, the patch names its own.
func SignificantPatch(target *Selector, text []byte) (parts []any) {
	add := func(kind, name string, target any, text []byte) {
		var patch any
		if yaml.Unmarshal(text, &patch) != nil {
			parts = append(parts, target, text)
		} else if fields := effect.SignificantPatch(kind, name, patch); len(fields) > 0 {
			parts = append(parts, target, fields)
		}
	}
	for _, doc := range source.Cut("", text) {
		if target != nil {
			add(target.Kind, target.Name+target.Namespace+target.LabelSelector, target, doc.Text)
			continue
		}
		for _, own := range doc.Identify() {
			add(own.Kind, own.Name, own.ID, own.Text)
		}
	}
	return parts
}

func (p *pruner) omitUnless(found bool, entry ...any) bool {
	if !found {
		p.omitted = append(p.omitted, entry...)
	}
	return !found
}

func (p *pruner) prunePatches(k *kustomization, resources available) {
	textOf := func(file, inline string) []byte {
		if text, ok := p.files[k.file.Dir().Join(file).Key()]; ok {
			return text
		}
		return []byte(inline)
	}
	applicable := func(text []byte) string {
		var kept [][]byte
		for _, doc := range source.Split("", text) {
			if doc.Invalid || resources.has(doc.Kind, doc.Name) {
				kept = append(kept, doc.Text)
			} else {
				p.omitPatch(nil, doc.Text)
			}
		}
		return string(bytes.Join(kept, []byte("\n---\n")))
	}
	for _, patch := range slices.Concat(k.Patches, k.PatchesJson6902) {
		// A selector may match nothing, so the patch only affects the digest.
		if target := patch.Target; target != nil && (target.Name == "" || !resources.has(target.Kind, target.Name)) {
			p.omitPatch(target, textOf(patch.Path, patch.Patch))
		}
	}
	for i, patch := range k.Patches {
		if patch.Target == nil {
			k.Patches[i].Path, k.Patches[i].Patch = "", applicable(textOf(patch.Path, patch.Patch))
		}
	}
	k.Patches = slices.DeleteFunc(k.Patches, func(patch Patch) bool { return patch.Path == "" && patch.Patch == "" })
	for i, patch := range k.PatchesStrategicMerge {
		k.PatchesStrategicMerge[i] = types.PatchStrategicMerge(applicable(textOf(string(patch), string(patch))))
	}
	k.PatchesStrategicMerge = slices.DeleteFunc(k.PatchesStrategicMerge, func(patch types.PatchStrategicMerge) bool { return patch == "" })
	k.Vars = slices.DeleteFunc(k.Vars, func(v types.Var) bool { return p.omitUnless(resources.has(v.ObjRef.Kind, v.ObjRef.Name), v) })
}

func (p *pruner) pruneReplacements(k *kustomization, resources available) {
	var inline []types.ReplacementField
	for _, entry := range k.Replacements {
		text := p.files[k.file.Dir().Join(entry.Path).Key()]
		var list []types.ReplacementField
		var single types.ReplacementField
		switch {
		case entry.Path != "" && yaml.Unmarshal(text, &list) == nil:
			inline = append(inline, list...)
		case entry.Path != "" && yaml.Unmarshal(text, &single) == nil:
			inline = append(inline, single)
		default:
			inline = append(inline, entry)
		}
	}
	k.Replacements = slices.DeleteFunc(inline, func(r types.ReplacementField) bool {
		return p.omitUnless(r.Source == nil || resources.has(r.Source.Kind, r.Source.Name), r)
	})
}
