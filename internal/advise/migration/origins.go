package migration

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/generated"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func (o *Origin) setManager(manager *result.Ref) {
	o.ManagedBy = reconciler.Describe(manager)
	o.isFluxRelease = manager != nil && manager.Kind == reconciler.FluxHelmRelease
}

// originOf returns where an existing resource is defined.
func (s *survey) originOf(key snapshot.Key) (origin Origin) {
	meta := generated.FindMeta(s.snap, key)
	switch {
	case meta == nil:
		origin.Source = cmp.Or(s.workload(key), &workload{}).ref.Source
		if row := s.snap.FindWorkload(key); row != nil {
			origin.setManager(row.ManagedBy)
		}
	case meta.Annotations[snapshot.AssumedAnnotation] != "true":
		origin.Source = meta.Source
		origin.setManager(meta.ManagedBy)
	case key.Kind == "Namespace":
		origin.hasNoSource = true
	default: // a controller creates it for the namespace's workloads
		origin.Source = meta.Source
		origin.setManager(cmp.Or(meta.ManagedBy, delivery.MainManager(s.snap, key.Namespace)))
	}
	return origin
}

// placeOfEdit returns where --update would edit or delete a resource, which an earlier step of the plan may create.
func (s *survey) placeOfEdit(target Resource, change delivery.Change) Origin {
	key := target.key()
	if s.workload(key) == nil && generated.FindMeta(s.snap, key) == nil {
		return s.placeOfAddition(target)
	}
	origin := s.originOf(key)
	if s.Repository == nil || origin.hasNoSource {
		return origin
	}
	place, refusal := s.Repository.Place(change, fileSuffix)
	origin.writtenFile = place.File
	if origin.ManagedBy == "" {
		origin.setManager(place.Manager)
	}
	if refusal != nil {
		place = delivery.Place{Definition: refusal.Definition, Field: refusal.Field}
		origin.SharedWith = refusal.SharedWith
	}
	origin.field = place.Field
	// A snapshot names the files that it was made from, which need not be the repository's.
	if place.Definition != "" && source.RealPath(place.Definition) != source.RealPath(origin.Source.File) {
		origin.Source = result.Source{File: place.Definition}
	}
	switch {
	case place.IsPatch:
		origin.DefinedIn = origin.Source
		origin.Source = result.Source{File: place.File}
		origin.SharedWith = place.SharedWith
	case origin.Source.File == "":
		origin.Source.File = place.File
	}
	return origin
}

// placeOfAddition returns where --update would add a resource. A cluster shows only the reconciler.
func (s *survey) placeOfAddition(target Resource) (origin Origin) {
	origin.setManager(cmp.Or(delivery.MainManager(s.snap, target.Namespace), s.namespace(target.Namespace).ManagedBy))
	if s.Repository == nil {
		return origin
	}
	place, refusal := s.Repository.Place(delivery.Change{Object: target.id(), Manifest: toJSON(target)}, fileSuffix)
	if refusal != nil {
		origin.Source.File = refusal.SharedPath
		origin.SharedWith = refusal.SharedWith
		return origin
	}
	origin.Source.File = place.File
	origin.writtenFile = place.File
	origin.listedIn = place.ListedIn
	origin.noPruning = place.NoPruning
	if place.Manager != nil {
		origin.setManager(place.Manager)
	}
	return origin
}

func (s *survey) workload(key snapshot.Key) *workload {
	at, found := slices.BinarySearchFunc(s.workloads, key, func(w *workload, k snapshot.Key) int { return w.Compare(k) })
	if !found {
		return nil
	}
	return s.workloads[at]
}

// locate adds a comment that says where to make a change. It adds none for an unmanaged resource of a cluster.
func (s *Step) locate(origin Origin, action string) {
	place := origin.Source.String()
	if origin.ManagedBy != "" {
		s.ManagedBy = append(s.ManagedBy, origin.ManagedBy)
		place = strings.TrimPrefix(place+", in ", ", in ") + "the source of " + origin.ManagedBy
	}
	if origin.isFluxRelease {
		s.fluxReleases = append(s.fluxReleases, origin.ManagedBy)
	}
	if place != "" {
		s.run(textui.Clean("# " + action + " (" + place + ")"))
	}
	if origin.field != "" {
		s.run("#   Make the change in " + origin.field + ".")
	}
	if note := origin.note(); note != "" {
		s.run(textui.Clean("#   " + note))
	}
	s.origins = append(s.origins, origin)
}

// note returns what a user who makes a change by hand must know about its place, or "".
func (o *Origin) note() string {
	switch {
	case o.isPatch() && o.SharedWith != "":
		return "Add a patch there. Do not edit " + o.DefinedIn.String() + ", which is shared with " + o.SharedWith + "."
	case o.isPatch():
		return "Add a patch there, because an edit of " + o.DefinedIn.String() + " cannot make this change."
	case o.SharedWith != "":
		return "Warning: this source is shared with " + o.SharedWith + ", which the change would affect too."
	case o.listedIn != "":
		return "List that file in the resources of " + o.listedIn + "."
	}
	return ""
}

func (o *Origin) isPatch() bool { return o.DefinedIn.File != "" }

// sharedFileRisks warns of the files in which an edit would reach another environment.
func (d *draft) sharedFileRisks() (risks []string) {
	type sharing struct{ others, kustomization string }
	files := map[sharing][]string{}
	for i := range d.steps {
		for _, o := range filter(d.steps[i].origins, func(o Origin) bool { return o.SharedWith != "" }) {
			key := sharing{others: o.SharedWith}
			if o.isPatch() {
				key.kustomization = o.Source.File
			}
			files[key] = append(files[key], delivery.Label(cmp.Or(o.DefinedIn.File, o.Source.File)))
		}
	}
	for key, names := range files {
		advice := "A step that edits them would change that environment too, so --update refuses it. " +
			"Deploy them through a kustomization that only this environment uses. For a chart, change this environment's values."
		if key.kustomization != "" {
			advice = "Do not edit them. The steps add patches to " + key.kustomization + " instead."
		}
		risks = append(risks, "These files are shared with "+key.others+": "+examples(names)+". "+advice)
	}
	return distinct(risks)
}

// warnOfDetachedOriginals names the policies that a patch deletes or reduces. No rendering shows a later edit of those rules.
func (s *Step) warnOfDetachedOriginals() {
	originals := slices.Clone(s.Delete)
	for _, p := range filter(s.Patch, func(p Patch) bool { return p.MergePatch["spec"] != nil }) {
		originals = append(originals, Target{Resource: p.Resource, Origin: p.Origin})
	}
	names := map[string][]string{}
	for _, original := range filter(originals, func(t Target) bool { return t.Kind == "AuthorizationPolicy" && t.isPatch() }) {
		names[original.DefinedIn.File] = append(names[original.DefinedIn.File], original.Resource.String())
	}
	for _, file := range sortedKeys(names) {
		s.Requires = append(s.Requires, "Tell the owners of "+file+" that later edits of "+examples(names[file])+" there no longer reach "+
			"this environment's waypoints, and that diff can miss this. To revoke a client, they must also edit the copies, POLICY-at-SERVICE.")
	}
}

// instructions are the two ways to make one change.
type instructions struct {
	action         string   // such as "Patch Namespace shop"
	commands, undo []string // for the cluster
	edits          []string // comments that describe the change to the source
}

// instruct adds a change to a step. If the step turns out to be a commit, that commit includes the changes to unmanaged files.
func (s *survey) instruct(step *Step, origin Origin, change instructions) {
	step.locate(origin, change.action)
	switch {
	case origin.ManagedBy != "":
		step.run(change.edits...)
	case origin.hasNoSource, origin.Source.File == "" && s.snap.Running():
		step.changesCluster = true
		step.run(change.commands...)
		step.undoWith(change.undo...)
	default:
		step.Commands = append(step.Commands, change.commands...)
		step.Undo = slices.Insert(step.Undo, 0, change.undo...)
		if origin.Source.File == "" {
			step.inCommit.commands = append(step.inCommit.commands, textui.Clean("# "+change.action))
		}
		step.inCommit.commands = append(step.inCommit.commands, change.edits...)
	}
}

// writeAsCommit words a step for a team whose reconciler would revert kubectl commands.
func (s *Step) writeAsCommit() {
	notes := []string{"# Change the source, because " + examples(s.ManagedBy) + " would revert changes that are made in the cluster."}
	for _, release := range distinct(s.fluxReleases) {
		notes = append(notes, "# If you edit the chart of "+release+", raise the version in its Chart.yaml. "+
			"Otherwise, Flux does not deploy the edit, unless reconcileStrategy is Revision.")
	}
	if s.changesCluster {
		notes = append(notes, "# Some resources have no known source. Change those with kubectl.")
	}
	for i := range notes {
		notes[i] = textui.Clean(notes[i])
	}
	s.Commands = slices.Concat(notes, s.inCommit.commands)
	s.Undo = slices.Concat([]string{"# Revert the step's commit, and deploy it."}, s.inCommit.undo)
}

// complete adds what depends on all the changes of a step.
func (d *draft) complete(step *Step) {
	if slices.ContainsFunc(step.Namespaces(), d.assumesSidecars) { // later steps need the same remedy
		step.assumedNamespaces = filter(sortedKeys(d.moving), d.assumesSidecars)
	}
	if step.Kind != Install {
		step.Requires = slices.Concat(step.Requires, d.awaitedRestarts(d.steps))
	}
	if step.Kind == CleanUp {
		step.warnOfDetachedOriginals()
	}
	step.ManagedBy = distinct(step.ManagedBy)
	if len(step.ManagedBy) > 0 {
		step.writeAsCommit()
	}
	if step.hasObjects() {
		step.Ready = append(step.Ready, "Every change of this step is in the cluster, and istiod has sent it to the proxies.")
	}
	const idBytes = 4
	sum := sha256.Sum256([]byte(toJSON([]any{step.Apply, step.Commands})))
	step.ID = hex.EncodeToString(sum[:idBytes])
	if d.isLive() && slices.ContainsFunc(step.Undo, func(line string) bool { return !strings.HasPrefix(line, "#") }) {
		step.Snapshot = "ambient-" + step.ID + ".snap"
	}
}
