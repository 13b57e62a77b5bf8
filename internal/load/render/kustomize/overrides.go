package kustomize

import (
	"cmp"
	"slices"

	"sigs.k8s.io/kustomize/api/types"
)

// Entries of a kustomization. Flux and Argo CD use the same fields.
type (
	// Patch is an entry of patches.
	Patch = types.Patch
	// Image is an entry of images.
	Image = types.Image
	// Replica is an entry of replicas.
	Replica = types.Replica
	// Selector is the target of a patch.
	Selector = types.Selector
	// Label is an entry of labels.
	Label = types.Label
)

// Overrides are the edits that Flux or Argo CD makes to a kustomization file before building it.
type Overrides struct {
	Namespace, NamePrefix, NameSuffix string

	Components              []string
	IgnoreMissingComponents bool
	Patches                 []Patch
	Images                  []Image
	Replicas                []Replica
	Labels                  []Label
	Annotations             map[string]string
}

func (o *Overrides) apply(k *kustomization) {
	k.Namespace = cmp.Or(o.Namespace, k.Namespace)
	k.NamePrefix, k.NameSuffix = cmp.Or(o.NamePrefix, k.NamePrefix), cmp.Or(o.NameSuffix, k.NameSuffix)
	for _, component := range o.Components {
		if !slices.Contains(k.Components, component) && (!o.IgnoreMissingComponents || !k.file.Dir().Join(component).IsMissing()) {
			k.Components = append(k.Components, component)
		}
	}
	for _, image := range o.Images {
		k.Images = append(slices.DeleteFunc(k.Images, func(old Image) bool { return old.Name == image.Name }), image)
	}
	k.Patches, k.Replicas, k.Labels = append(k.Patches, o.Patches...), append(k.Replicas, o.Replicas...), append(k.Labels, o.Labels...)
	for key, value := range o.Annotations {
		if k.CommonAnnotations == nil {
			k.CommonAnnotations = map[string]string{}
		}
		k.CommonAnnotations[key] = value
	}
}
