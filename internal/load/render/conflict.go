package render

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/appset"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Conflict is the error for an input with several environments: they define the same resource differently.
type Conflict struct {
	Object  result.Ref
	Sources []string // the entries or destinations in conflict; the first two define Object
	Choices []Choice // the largest part of a mesh first

	Installers []Installer

	rivals []rival // only for the head of two Git revisions
}

// Choice is a selection of the input that is one environment.
type Choice struct {
	Filenames, Kustomizations []string
	Exclude                   []string
	Recursive                 bool
	Offline                   bool // the kustomizations have remote resources, which -k would download
	Destination, Environment  string
	HelmfileEnvironment       string
	// Clusters has the cluster ID of each of Filenames, if they form one mesh. The first cluster is the local one.
	Clusters []string
}

// Arguments returns the command-line arguments that select the environment.
func (c Choice) Arguments() (args []string) {
	for i, name := range c.Filenames {
		if i > 0 && len(c.Clusters) > 0 {
			args = append(args, "--remote", c.Clusters[i]+"="+name)
		} else {
			args = append(args, "-f", name)
		}
	}
	if c.Recursive {
		args = append(args, "-R")
	}
	for _, name := range c.Kustomizations {
		args = append(args, "-k", name)
	}
	for _, pattern := range c.Exclude {
		args = append(args, "--exclude", pattern)
	}
	if c.Offline {
		args = append(args, "--allow-network=false")
	}
	if c.Destination != "" {
		args = append(args, "--destination", c.Destination)
	}
	if c.HelmfileEnvironment != "" {
		args = append(args, "--helmfile-environment", c.HelmfileEnvironment)
	}
	if c.Environment != "" {
		args = append(args, "--environment", c.Environment)
	}
	return args
}

func (c *Conflict) Error() string { return "the input contains several environments" }

// UnknownDestination is the error for a --destination or --helmfile-environment that the input lacks.
type UnknownDestination struct{ error }

func (s *step) destinationName() string { return cmp.Or(s.destination, appset.InCluster.Name) }

func destinations(steps []*step) []string {
	names := map[string]bool{}
	for _, s := range steps {
		if len(s.releases) > 0 || slices.ContainsFunc(s.docs, func(d source.Document) bool { return !isController(d) }) {
			names[s.destinationName()] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// selectDestination drops what controllers deploy to other clusters. Errors are kept, because they can hide more controllers.
func (r *run) selectDestination(steps []*step) ([]*step, error) {
	names := destinations(steps)
	wanted := r.wantedDestination()
	r.out.Summary.Destinations = destinations(slices.DeleteFunc(slices.Clone(steps), (*step).isShared))
	r.out.Summary.hasDestination = slices.Contains(names, wanted)
	switch {
	case r.Destination == "":
		if len(names) > 1 {
			r.out.Summary.Notes = append(r.out.Summary.Notes,
				"resources for several clusters were analyzed as one mesh. Use --destination to select one of: "+strings.Join(names, ", "))
		}
		return steps, nil
	case !r.out.Summary.hasDestination && (!r.MayBeMissing || r.Base != nil && !r.Base.hasDestination):
		return nil, &UnknownDestination{fmt.Errorf("--destination %s not found. The input deploys to: %s", wanted, strings.Join(names, ", "))}
	}
	return slices.DeleteFunc(steps, func(s *step) bool { return !s.isSelected() }), nil
}

func (r *run) wantedDestination() string {
	if isLocalCluster(r.Destination) {
		return appset.InCluster.Name
	}
	return r.Destination
}

func (s *step) isSelected() bool {
	return s.Destination == "" || s.destinationName() == s.wantedDestination() || s.isShared()
}

// isShared reports a step that is part of every destination, because nothing shows where it deploys to.
func (s *step) isShared() bool {
	return s.destination == "" && (s.failed() || s.controller.Kind == "" || s.controller.Kind == "ApplicationSet")
}

func (d definition) conflictsWith(other definition) bool {
	if d.doc == nil || other.doc == nil {
		return d.digest != other.digest
	}
	if bytes.Equal(d.doc.Text, other.doc.Text) {
		return false
	}
	if d.doc.Kind == "Namespace" { // components add their own labels, and only Istio's distinguish environments
		return labels.Conflicts(istioLabels(d.doc), istioLabels(other.doc))
	}
	if outer, inner := d.step.entry.path, other.step.entry.path; outer != inner && (outer.Contains(inner) || inner.Contains(outer)) {
		return !isEquivalent(d.doc, other.doc.Text) // only directories side by side can be environments that differ in an image
	}
	var a, b any
	return d.doc.Decode(&a) == nil && other.doc.Decode(&b) == nil && !reflect.DeepEqual(a, b)
}

func istioLabels(namespace *source.Document) labels.Set {
	var resource struct{ Metadata objectMetadata }
	_ = namespace.Decode(&resource) // loading reports the error
	maps.DeleteFunc(resource.Metadata.Labels, func(key, _ string) bool { return !strings.Contains(key, "istio") })
	return resource.Metadata.Labels
}

// inventory lists what each root deploys, and which roots are in conflict.
type inventory struct {
	*run
	parts    []*part
	partOf   map[*entry]*part
	versions map[source.ID][]definition
	disputed map[[2]*part]result.Ref // the first resource that two rivals define differently, for both orders

	ofEntries, ofDestinations *Conflict // the first of each kind
}

func (r *run) newInventory(roots []*entry, steps []*step) *inventory {
	inv := &inventory{run: r, partOf: map[*entry]*part{}, versions: map[source.ID][]definition{}, disputed: map[[2]*part]result.Ref{}}
	for _, e := range roots {
		inv.partOf[e] = newPart(e)
		inv.parts = append(inv.parts, inv.partOf[e])
	}
	for _, s := range steps {
		p := inv.partOf[s.entry]
		p.failed = p.failed || s.failed()
		if s.controller.Kind == "Kustomization" {
			p.weights[s.controller.ID], p.dependencies = 0, append(p.dependencies, s.dependencies()...)
		}
	}
	affects := affectingMesh(steps)
	for _, s := range steps {
		if s.controller.Kind != "" {
			d := definition{step: s, digest: s.spec}
			if affects[s] {
				d.weight = weightWorkload
			}
			inv.add(s.controller.ID, d)
		}
		s.definitions(inv.add)
	}
	return inv
}

// addFiles parses the plain files, which is only worth its cost when environments are listed.
func (inv *inventory) addFiles() {
	for _, p := range inv.parts {
		if p.kind == fileEntry && !p.selfManaged {
			(&step{run: inv.run, entry: p.entry, docs: p.documents("apiVersion")}).definitions(inv.add)
		}
	}
}

// add ignores conflicts with the entries that the user named, because those were chosen to be combined.
func (inv *inventory) add(id source.ID, d definition) {
	s, b := d.step, inv.partOf[d.step.entry]
	b.add(id, d)
	object := result.Ref{Kind: id.Kind, Namespace: id.Namespace, Name: id.Name}
	for _, other := range inv.versions[id] {
		switch a := inv.partOf[other.step.entry]; {
		case d.weight+other.weight == 0, s.bootstraps(other.step), other.step.bootstraps(s):
		case other.step.destination != s.destination && inv.Destination == "" && id != s.controller.ID:
			if inv.ofDestinations == nil && d.conflictsWith(other) {
				inv.ofDestinations = &Conflict{Object: object, Sources: []string{other.step.destinationName(), s.destinationName()}}
			}
		case a != b && !a.named && !b.named && !slices.Contains(a.rivals, b) && d.conflictsWith(other) &&
			!inv.areListedTogether(a, b) && !inv.waitsFor(a, b) && !inv.waitsFor(b, a):
			a.rivals, b.rivals = append(a.rivals, b), append(b.rivals, a)
			inv.disputed[[2]*part{a, b}] = object
			inv.disputed[[2]*part{b, a}] = object
			inv.ofEntries = cmp.Or(inv.ofEntries, &Conflict{Object: object})
			for _, p := range []*part{a, b} {
				if len(p.rivals) == 1 {
					inv.ofEntries.Sources = append(inv.ofEntries.Sources, p.name)
				}
			}
		}
	}
	inv.versions[id] = append(inv.versions[id], d)
}

// areListedTogether reports whether the settings select two kustomizations with the same name, as apps/*/overlays/prod does.
// A pattern that matches different names, such as overlays/*, can still mix environments by mistake.
func (inv *inventory) areListedTogether(a, b *part) bool {
	isListed := func(p *part) bool { return p.kind == kustomizationEntry && p.path == p.top }
	return inv.PathsFromSettings && isListed(a) && isListed(b) && a.path.Base() == b.path.Base()
}

// bootstraps reports that a helmfile installs what a Flux or Argo CD resource then takes over, in the same cluster.
func (s *step) bootstraps(other *step) bool {
	return s.entry.kind == helmfileEntry && other.entry.kind != helmfileEntry && other.controller.Kind != ""
}

// dependencies returns the dependsOn list of a Flux Kustomization.
func (s *step) dependencies() (ids []source.ID) {
	spec, _ := decodeSpec[struct{ DependsOn []fluxReference }](&s.controller) // rendering reports the error
	for _, ref := range spec.DependsOn {
		id := s.controller.ID
		id.Namespace, id.Name = cmp.Or(ref.Namespace, id.Namespace), ref.Name
		ids = append(ids, id)
	}
	return ids
}

// waitsFor reports whether a depends on a Flux Kustomization that only b defines, possibly through other parts.
// Both are then deployed to the same cluster.
func (inv *inventory) waitsFor(a, b *part) bool {
	reached := []*part{a}
	for i := 0; i < len(reached); i++ {
		for _, id := range reached[i].dependencies {
			owners := slices.DeleteFunc(slices.Clone(inv.parts), func(p *part) bool { return !p.defines(id) })
			if len(owners) == 1 && !slices.Contains(reached, owners[0]) {
				reached = append(reached, owners[0])
			}
		}
	}
	return slices.Contains(reached, b)
}

func (r *run) findConflict(roots []*entry, steps []*step) *Conflict {
	inv := r.newInventory(roots, steps)
	conflict := cmp.Or(inv.ofEntries, inv.ofDestinations)
	switch conflict {
	case nil:
		return nil
	case inv.ofEntries:
		conflict.rivals = inv.rivalsOfBase()
		conflict.Choices = inv.choices()
	default:
		for _, name := range destinations(steps) {
			choice := Choice{Filenames: r.Filenames, Kustomizations: r.Kustomizations, Recursive: r.Recursive, Destination: name}
			conflict.Choices = append(conflict.Choices, choice)
		}
	}
	conflict.Installers = r.out.Summary.Installers
	return conflict
}
