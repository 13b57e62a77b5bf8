package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/inferencepool"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const replicasField = "spec.replicas"

// difference is an object that differs between the sides.
type difference struct {
	result.Input
	was, is  *result.Object // one can be nil
	manifest object         // that the object is generated from; zero if none
}

func newDifference(change string, was, is *result.Object) *difference {
	d := &difference{Input: result.Input{Kind: result.InputObject, Change: change}, was: was, is: is}
	if was != nil {
		d.Base = was.Ref
		d.manifest = objectOf(was.Manifest)
	}
	if is != nil {
		d.Head = is.Ref
		d.Digest = cmp.Or(is.UnmaskedDigest, is.Digest)
		d.manifest = cmp.Or(objectOf(is.Manifest), d.manifest)
	}
	if was != nil && is != nil {
		d.Fields = fieldChanges(was.Content, is.Content)
	}
	return d
}

func (d *difference) latest() *result.Object { return cmp.Or(d.is, d.was) }

func (d *difference) scalesReplicaSet() bool {
	return d.Ref().Kind == "ReplicaSet" && slices.ContainsFunc(d.Fields, func(f result.FieldChange) bool { return f.Path == replicasField })
}

// editedManifests returns an input for each manifest whose analyzed content differs.
func (c *comparer) editedManifests(differences []*difference) (edited []result.Input) {
	own := map[object]*difference{}
	generated := map[object][]*difference{} // by manifest
	for _, d := range differences {
		own[objectOf(d.Ref())] = d
		if manifest := cmp.Or(d.manifest, generatorOf(d.latest()), c.recreatorOf(d)); manifest != (object{}) {
			generated[manifest] = append(generated[manifest], d)
		}
	}
	isEdited := map[object]bool{}
	add := func(in *result.Input) {
		if in != nil && !isEdited[objectOf(in.Ref())] {
			isEdited[objectOf(in.Ref())] = true
			edited = append(edited, *in)
		}
	}
	for _, d := range differences {
		switch o := objectOf(d.Ref()); {
		case effect.IsGenerator(o.kind):
			add(c.generatorEdit(o, d, generated[o]))
		case d.manifest == (object{}) && (!d.latest().Assumed || d.latest().InFiles):
			add(&d.Input)
		}
	}
	isRestarted := c.restartedWorkloads(differences)
	for manifest, products := range generated {
		switch {
		case own[manifest] != nil:
		case effect.IsGenerator(manifest.kind):
			add(c.generatorEdit(manifest, nil, products))
		case manifest.kind == "Endpoints":
			add(c.endpointsEdit(manifest, products))
		default:
			add(c.editShownByPods(manifest, products, isRestarted[manifest]))
		}
	}
	for _, d := range differences { // a generated object can also be in the files or in the cluster
		isCovered := isEdited[d.manifest] && d.manifest.kind != gatewayKind && !hasOwnEdit(d)
		if d.manifest != (object{}) && !d.latest().Assumed && !isCovered {
			add(&d.Input)
		}
	}
	return edited
}

// hasOwnEdit reports an edit to a written Service that a Canary takes over, in the fields that Flagger leaves alone.
func hasOwnEdit(d *difference) bool {
	isWrittenField := func(f result.FieldChange) bool {
		return !strings.HasPrefix(f.Path, "spec.ports") && !strings.HasPrefix(f.Path, "spec.selector")
	}
	return d.Ref().Kind == "Service" && d.manifest.kind == effect.Canary && slices.ContainsFunc(d.Fields, isWrittenField)
}

// generatorOf returns the Rollout, Canary or similar resource that a synthesized or real object comes from, or the zero value.
func generatorOf(o *result.Object) object {
	for _, ref := range []*result.Ref{&o.Manifest, &o.Owner} {
		if effect.IsGenerator(ref.Kind) {
			return objectOf(*ref)
		}
	}
	return object{}
}

// generatedFrom returns an object that shows a generator on this side, or nil. It prefers a ReplicaSet to its Pods.
func (s *side) generatedFrom(generator object) *result.Object {
	if s.generated == nil {
		s.generated = map[object]*result.Object{}
		for i := range s.Objects { // they are sorted by kind
			if from := generatorOf(&s.Objects[i]); from != (object{}) {
				s.generated[from] = &s.Objects[i]
			}
		}
	}
	return s.generated[generator]
}

// generatorEdit returns the input for a Rollout, Canary or similar resource, or nil if it is not edited. Clusters and earlier
// snapshots lack these resources, so only their products show an edit then. own is the resource's difference, and can be nil.
func (c *comparer) generatorEdit(o object, own *difference, products []*difference) *result.Input {
	_, inBase := c.base.search(o)
	_, inHead := c.head.search(o)
	isKnown := inBase || inHead || slices.ContainsFunc(products, func(d *difference) bool { return d.manifest == o })
	hasSameManifest := inBase && inHead && own == nil
	isUnchanged := hasSameManifest && !slices.ContainsFunc(products, (*difference).scalesReplicaSet) // an HPA can do that
	if isUnchanged || inBase != inHead && len(products) == 0 || !isKnown {
		return nil
	}
	in := inputBetween(c.base.locate(o), c.head.locate(o))
	if own != nil && own.Change == result.InputUnread {
		in.Change = own.Change
	}
	if effect.IsRolloutKind(o.kind) {
		describeRollout(in, products)
		if hasSameManifest { // as for a Deployment that its HPA scales
			in.Fields = nil
		}
		if own != nil && len(own.Fields) == 1 && own.Fields[0].Path == replicasField {
			// Any other difference of the ReplicaSet comes from the Deployment of a workloadRef.
			in.Fields = slices.DeleteFunc(in.Fields, func(f result.FieldChange) bool { return f.Path != replicasField })
		}
		return in
	}
	if own != nil {
		in.Fields = own.Fields
	}
	setDigest(in, products)
	return in
}

// endpointsEdit returns the input for an Endpoints resource, which only its mirrored EndpointSlices show.
// It returns nil if those are added or removed with their Service.
func (c *comparer) endpointsEdit(endpoints object, mirrored []*difference) *result.Input {
	service := object{"Service", endpoints.namespace, endpoints.name, endpoints.cluster}
	if c.base.object(service) == nil || c.head.object(service) == nil {
		return nil
	}
	in := inputBetween(endpoints.at(c.base.firstSliceOf(service)), endpoints.at(c.head.firstSliceOf(service)))
	setDigest(in, mirrored)
	return in
}

// firstSliceOf returns an EndpointSlice of a Service, or nil.
func (s *side) firstSliceOf(service object) *result.Object {
	i, _ := s.search(object{kind: "EndpointSlice", namespace: service.namespace})
	for ; i < len(s.Objects) && s.Objects[i].Kind == "EndpointSlice" && s.Objects[i].Namespace == service.namespace; i++ {
		if objectOf(s.Objects[i].Owner) == service {
			return &s.Objects[i]
		}
	}
	return nil
}

func inputBetween(base, head result.Ref) *result.Input {
	in := &result.Input{Kind: result.InputObject, Change: "changed", Base: base, Head: head}
	switch {
	case base.IsZero():
		in.Change = "added"
	case head.IsZero():
		in.Change = "removed"
	}
	return in
}

// setDigest identifies the new version of a manifest by its edited fields and its changed products.
func setDigest(in *result.Input, products []*difference) {
	var digests []string
	for _, d := range products {
		digests = append(digests, d.Digest)
	}
	if !in.Head.IsZero() {
		in.Digest = effect.Digest(digests, in.Fields)
	}
}

// locate returns the reference to a generator, or the zero value if the side has neither it nor its products.
func (s *side) locate(generator object) result.Ref {
	if i, found := s.search(generator); found {
		return s.Objects[i].Ref
	}
	return generator.at(s.generatedFrom(generator))
}

// at returns a reference to a manifest at the location of one of its products, or the zero value if the product is nil.
func (o object) at(product *result.Object) result.Ref {
	if product == nil {
		return result.Ref{}
	}
	return result.Ref{Kind: o.kind, Namespace: o.namespace, Name: o.name, Source: product.Source, Cluster: o.cluster}
}

// describeRollout gives an input the fields and the digest of its ReplicaSet. Like a Deployment, it has neither for a new image.
func describeRollout(in *result.Input, products []*difference) {
	const hashField = "spec.template.metadata.labels.rollouts-pod-template-hash"
	var was, is *result.Object
	for _, d := range products {
		if d.Ref().Kind == "ReplicaSet" {
			was = cmp.Or(was, d.was)
			is = cmp.Or(is, d.is)
		}
	}
	if was != nil && is != nil {
		in.Fields = slices.DeleteFunc(fieldChanges(was.Content, is.Content), func(f result.FieldChange) bool { return f.Path == hashField })
	}
	if is != nil && (was == nil || len(in.Fields) > 0) {
		in.Digest = is.Digest
	}
}

// editShownByPods returns the input for a workload whose digest is the same on both sides, or nil if its synthesized Pods show no edit.
// Pods also differ because of their Namespace, the injector or the Nodes, but those edits change neither their names nor these fields.
func (c *comparer) editShownByPods(workload object, pods []*difference, isRestarted bool) *result.Input {
	if !effect.IsWorkload(workload.kind) || workload.kind == "DaemonSet" && !isRestarted {
		return nil
	}
	was, is := c.base.object(workload), c.head.object(workload)
	if was == nil || is == nil || is.Assumed {
		return nil
	}
	pods = slices.DeleteFunc(slices.Clone(pods), func(d *difference) bool { return d.Ref().Kind != "Pod" })
	if len(pods) == 0 {
		return nil
	}
	in := &result.Input{Kind: result.InputObject, Change: "changed", Base: was.Ref, Head: is.Ref}
	pod := pods[0]
	if was.Template != nil && is.Template != nil {
		in.Fields = templateChanges("spec.jobTemplate.spec.template.", decoded(was.Template), decoded(is.Template))
	}
	if pod.Change == "changed" && pod.was.Subdomain != nil && pod.is.Subdomain != nil && *pod.was.Subdomain != *pod.is.Subdomain {
		in.Fields = []result.FieldChange{{Path: "spec.serviceName", Before: *pod.was.Subdomain, After: *pod.is.Subdomain}}
	}
	if len(in.Fields) > 0 {
		in.Digest = pod.Digest
		in.DigestOf = pod.Ref()
		return in
	}
	// The name of a Deployment's Pod has the hash of the entire template, and an autoscaler changes the number of Pods.
	if isRestarted || slices.ContainsFunc(pods, func(d *difference) bool { return d.Change != "changed" }) {
		return in
	}
	return nil
}

// linkGenerated records the generated differences, so that the evidence of a Canary's route or Service leads to the Canary.
func (c *comparer) linkGenerated(differences []*difference) {
	for _, d := range differences {
		o := objectOf(d.Ref())
		_, isListed := c.inputs.byObject[o]
		if !d.latest().Assumed && (isListed || d.manifest == (object{})) {
			continue
		}
		edit := result.GeneratedEdit{Input: d.Input, Assumed: d.latest().Assumed}
		if i, found := c.inputs.byObject[d.manifest]; found {
			edit.ID = c.out.Inputs[i].ID
			if d.manifest.kind == effect.Canary || d.manifest.kind == inferencepool.Kind {
				c.inputs.byObject[o] = i
			}
		}
		c.out.Generated = append(c.out.Generated, edit)
	}
}
