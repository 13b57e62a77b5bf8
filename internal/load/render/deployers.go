package render

import (
	"cmp"
	"context"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// Layout is the way in which a directory selects its manifests.
type Layout int

// The layouts of a root.
const (
	NoRoot Layout = iota // the source is not in the repository, or only generates other deployers
	PlainFiles
	Kustomization
	Chart
)

// Root is the directory that a deployer builds.
type Root struct {
	Dir    source.Path
	Layout Layout
	// Namespace replaces the namespace of every manifest. It is empty if the manifests keep theirs.
	Namespace string
}

// Deployer is a Flux Kustomization, an Argo CD Application, a release, or a kustomization, chart or directory that nothing refers to.
type Deployer struct {
	// Controller is the resource or release that shows that the root is deployed. It is nil if that is only assumed.
	Controller *result.Ref
	// Manifest is the resource that Controller names, or zero.
	Manifest source.Document
	// Parent is the index of the deployer that has Manifest, or -1.
	Parent      int
	Destination string // the cluster; empty for the one in which the controllers run
	ClusterDir  string // the clusters/NAME directory from which it is reached; can be empty
	Selected    bool   // by Settings.Destination
	Root        Root
	// Inputs are the files that it reads, by source.Path.Key. Chart.yaml stands for all files of a chart.
	Inputs []string
	// Documents are its resources, including other deployers. A directory that nothing refers to has Files instead.
	Documents []source.Document
	Files     []File
	// PublicVariables are the Flux variables whose values are in the repository, in plain text.
	PublicVariables []string

	Failure       string // why it cannot be rendered; empty if it can
	Releases      []release.Release
	Unrendered    []release.Release // the parts that Documents omits
	Installations []Installation    // the releases that Documents has
	NoPruning     string            // why removed resources stay in the cluster; empty if they do not
}

// Deployers renders the input, and returns what each deployer produces, for all environments and destinations.
// A missing path has no deployer.
func Deployers(ctx context.Context, o Options) ([]Deployer, error) {
	var list []Deployer
	o.deployers = &list
	o.MayBeMissing = true
	o.MayBeBroken = true
	o.Analyzed = func(string, string) bool { return true }
	_, err := Run(ctx, o)
	return list, err
}

func (r *run) listDeployers(roots []*entry, steps []*step) {
	directories := map[string]int{}
	var list []Deployer
	for _, e := range roots {
		if e.kind != fileEntry || e.selfManaged || e.text == nil && e.err == nil {
			continue
		}
		dir := e.path.Dir()
		if _, isKnown := directories[dir.Key()]; !isKnown {
			directories[dir.Key()] = len(list)
			list = append(list, Deployer{Parent: -1, Selected: true, Root: Root{Dir: dir, Layout: PlainFiles}})
		}
		d := &list[directories[dir.Key()]]
		d.Inputs = append(d.Inputs, e.key)
		d.Files = append(d.Files, File{Name: e.name, Data: e.text, Err: e.err})
	}
	indexes := map[*step][]int{}
	for _, s := range steps {
		for _, d := range s.splitBySource(s.asDeployer()) {
			indexes[s] = append(indexes[s], len(list))
			list = append(list, d)
		}
	}
	for _, s := range steps {
		parent := -1
		if directory, isListed := directories[s.entry.path.Dir().Key()]; isListed && s.entry.kind == fileEntry && !s.entry.selfManaged {
			parent = directory
		}
		isController := func(doc source.Document) bool { return doc.Source == s.controller.Source }
		for i, index := range indexes[cmp.Or(s.parent, s.entry.own)] {
			if s != s.entry.own && (i == 0 || slices.ContainsFunc(list[index].Documents, isController)) {
				parent = index
			}
		}
		for _, index := range indexes[s] {
			list[index].Parent = parent
		}
	}
	*r.deployers = list
}

func (s *step) asDeployer() Deployer {
	d := Deployer{Destination: s.destination, Selected: s.isSelected(), Root: s.findRoot(), Documents: s.docs, NoPruning: s.noPruning}
	d.PublicVariables = s.substitution.public
	d.Manifest = s.controller
	d.Releases = s.releases
	d.Installations = s.renderedInstallations()
	d.ClusterDir = clusterDirectory(s.entry.path).Key()
	if s.controller.Kind != "" || s.entry.kind == releaseEntry {
		d.Controller = s.managedBy()
		if d.Controller == nil {
			d.Controller = &s.object
		}
	}
	for key, use := range s.claims {
		if use&read != 0 {
			d.Inputs = append(d.Inputs, key)
		}
	}
	for _, gap := range slices.Backward(s.gaps) {
		if gap.Kind == result.Unread {
			d.Failure = gap.Text
		}
	}
	d.Unrendered = slices.DeleteFunc(slices.Clone(s.releases), func(r release.Release) bool { return r.Rendered })
	return d
}

// builtSource is what one source of an Application has read and produced.
type builtSource struct {
	root   Root
	inputs []string
	docs   []source.Document
}

// buildSource renders one source of an Application, and records its share of the step's results.
func (s *step) buildSource(build func()) {
	earlier := builtSource{s.root, s.used, s.docs}
	s.root = Root{}
	build()
	s.sources = append(s.sources, builtSource{s.root, s.used[len(earlier.inputs):], slices.Clone(s.docs[len(earlier.docs):])})
	if earlier.root.Layout != NoRoot {
		s.root = earlier.root
	}
}

// splitBySource returns a deployer for each directory that an Application builds. The first also has the Application's charts.
func (s *step) splitBySource(first Deployer) []Deployer {
	var others []Deployer
	var kept []string
	isMoved := map[source.ID]bool{}
	for _, built := range s.sources {
		if built.root.Layout == NoRoot || built.root.Dir == s.root.Dir {
			kept = append(kept, built.inputs...)
			continue
		}
		d := first
		d.Root = built.root.withNamespace()
		d.Inputs = built.inputs
		d.Documents = built.docs
		d.Unrendered = nil
		others = append(others, d)
		for _, doc := range built.docs {
			isMoved[doc.ID] = true
		}
	}
	if len(others) > 0 {
		first.Inputs = kept
		first.Documents = slices.DeleteFunc(slices.Clone(first.Documents), func(doc source.Document) bool { return isMoved[doc.ID] })
	}
	return append([]Deployer{first}, others...)
}

// withNamespace adds the namespace of a kustomization, unless its controller overrides that.
func (r Root) withNamespace() Root {
	if r.Layout == Kustomization && r.Namespace == "" {
		r.Namespace = kustomize.Namespace(r.Dir)
	}
	return r
}

// findRoot prefers a directory of manifests to a chart, because an Application with several sources often shares its chart.
func (s *step) findRoot() Root {
	root := s.root
	if s.controller.Kind == "" && s.entry.kind == kustomizationEntry {
		root = Root{Dir: s.entry.path, Layout: Kustomization}
	}
	for _, in := range s.installations {
		isInRepository := !in.location.IsZero() && in.found.Path.IsZero() && in.location.IsDir()
		if root.Layout == NoRoot && isInRepository {
			root = Root{Dir: in.location, Layout: Chart}
		}
	}
	return root.withNamespace()
}

// IsController reports whether a resource makes Flux, Argo CD or helmfile deploy other resources.
func IsController(d source.Document) bool { return isController(d) }
