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
	"github.com/mesh-audit/mesh-audit/internal/render/appset"
	"github.com/mesh-audit/mesh-audit/internal/render/source"
)

// Conflict is the error for an input with several environments: they define the same resource differently.
type Conflict struct {
	Object  result.Ref
	Sources []string // the entries or destinations in conflict; the first two define Object
	Choices []Choice // the most likely first
}

// Choice is a selection of the input that is one environment.
type Choice struct {
	Filenames, Kustomizations []string
	Recursive                 bool
	Offline                   bool // the kustomizations have remote resources, which -k would download
	Destination, Environment  string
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
	if c.Offline {
		args = append(args, "--allow-network=false")
	}
	if c.Destination != "" {
		args = append(args, "--destination", c.Destination)
	}
	if c.Environment != "" {
		args = append(args, "--environment", c.Environment)
	}
	return args
}

func (c *Conflict) Error() string { return "the input contains several environments" }

// UnknownDestination is the error for a --destination that nothing deploys to.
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
	names, wanted := destinations(steps), r.Destination
	if isLocalCluster(wanted) {
		wanted = appset.InCluster.Name
	}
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
	return slices.DeleteFunc(steps, func(s *step) bool {
		isLocalSource := s.destination == "" && (s.failed() || s.controller.Kind == "" || s.controller.Kind == "ApplicationSet")
		return s.destinationName() != wanted && !isLocalSource
	}), nil
}

// definition is one version of a resource or release.
type definition struct {
	step   *step
	doc    *source.Document // nil for a release or controller
	digest string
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
	var a, b any
	return d.doc.Decode(&a) == nil && other.doc.Decode(&b) == nil && !reflect.DeepEqual(a, b)
}

func istioLabels(namespace *source.Document) labels.Set {
	var resource struct{ Metadata objectMetadata }
	_ = namespace.Decode(&resource) // loading reports the error
	maps.DeleteFunc(resource.Metadata.Labels, func(key, _ string) bool { return !strings.Contains(key, "istio") })
	return resource.Metadata.Labels
}

// definitions visits the controller, the resources that affect the analysis, and the unrendered releases.
func (s *step) definitions(visit func(source.ID, definition)) {
	if s.controller.Kind != "" {
		visit(s.controller.ID, definition{step: s, digest: s.spec})
	}
	for i := range s.docs {
		id := s.docs[i].ID
		if id.Namespace = cmp.Or(id.Namespace, s.Namespace); id.Kind == "Namespace" {
			id.Namespace = ""
		}
		if id.Name != "" && s.Analyzed(id.Group, id.Kind) {
			visit(id, definition{step: s, doc: &s.docs[i]})
		}
	}
	for _, r := range s.releases {
		if !r.Rendered && r.Chart != "" {
			visit(source.ID{Group: r.Chart, Kind: "release", Namespace: r.Namespace, Name: r.Name}, definition{step: s, digest: r.Digest})
		}
	}
}

// findConflict ignores entries that the user named, because those were chosen to be combined.
func (r *run) findConflict(roots []*entry, steps []*step) *Conflict {
	var ofEntries, ofDestinations *Conflict
	env := &environments{run: r, roots: roots, rivals: map[*entry][]*entry{}, size: map[*entry]int{}}
	versions := map[source.ID][]definition{}
	for _, s := range steps {
		s.definitions(func(id source.ID, d definition) {
			env.size[s.entry]++
			object := result.Ref{Kind: id.Kind, Namespace: id.Namespace, Name: id.Name}
			for _, other := range versions[id] {
				a, b := other.step.entry, s.entry
				switch {
				case other.step.destination != s.destination && r.Destination == "" && id != s.controller.ID:
					if ofDestinations == nil && d.conflictsWith(other) {
						ofDestinations = &Conflict{Object: object, Sources: []string{other.step.destinationName(), s.destinationName()}}
					}
				case a != b && !a.named && !b.named && !slices.Contains(env.rivals[a], b) && d.conflictsWith(other):
					env.rivals[a], env.rivals[b] = append(env.rivals[a], b), append(env.rivals[b], a)
					ofEntries = cmp.Or(ofEntries, &Conflict{Object: object})
					for _, e := range []*entry{a, b} {
						if len(env.rivals[e]) == 1 {
							ofEntries.Sources = append(ofEntries.Sources, e.name)
						}
					}
				}
			}
			versions[id] = append(versions[id], d)
		})
	}
	if ofEntries != nil {
		ofEntries.Choices = env.choices(versions)
		return ofEntries
	}
	if ofDestinations != nil {
		for _, name := range destinations(steps) {
			choice := Choice{Filenames: r.Filenames, Kustomizations: r.Kustomizations, Recursive: r.Recursive, Destination: name}
			ofDestinations.Choices = append(ofDestinations.Choices, choice)
		}
	}
	return ofDestinations
}
