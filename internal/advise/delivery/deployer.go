package delivery

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/generator"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
)

// view is one rendering of the repository: an environment, the input, the target or all files.
type view struct {
	environment string // empty unless it is an environment
	options     render.Options
	deployers   []*deployer
	projects    []*object          // the AppProjects
	tenants     map[string]tenants // by namespace
}

// root is a directory that is built, or a directory below it that takes new files.
type root struct {
	dir       string
	layout    render.Layout
	namespace string // replaces the namespace of every manifest, unless it is empty
}

type deployer struct {
	render.Deployer
	view  *view
	root  root
	reads map[string]bool
	// key is the same in every view. occurrence tells apart the deployers that one view reaches in several ways.
	key        string
	occurrence int
	// isCounted is false if another view has the same deployer.
	isCounted  bool
	isRepeated bool // see markRepeated
	isUnused   bool // see markUnused
	isPlanned  bool // see newApplication
	// twin is the controller or enclosing kustomization that deploys this root, if a view did not show it. It can be nil.
	twin *deployer
	// parent deploys the controller. It can be nil.
	parent         *deployer
	foreignManager *result.Ref     // see findForeignManagers
	decodedSpec    *controllerSpec // see spec

	objects          []*object              // see workTree.objectsOf
	directorySharers map[string][]*deployer // see inventory.sharersOfDirectory
}

func (d *deployer) isAssumed() bool { return d.Controller == nil }

// isPlain reports a directory whose files are deployed as they are written.
func (d *deployer) isPlain() bool { return d.isAssumed() && d.root.layout == render.PlainFiles }

// evidence returns the deployer that shows how the root is deployed.
func (d *deployer) evidence() *deployer {
	if d.twin != nil {
		return d.twin
	}
	return d
}

func (w *workTree) render(ctx context.Context, v *view, staged *source.Staged) ([]*deployer, error) {
	options := v.options
	options.Pool = w.Pool
	options.Staged = staged
	options.LocalFiles = w.local
	options.Generator = generator.Run{} // its output has no file to edit
	rendered, err := render.Deployers(ctx, options)
	occurrences := map[string]int{}
	var list []*deployer
	for i := range rendered {
		d := w.newDeployer(v, &rendered[i])
		d.occurrence = occurrences[d.key]
		occurrences[d.key]++
		list = append(list, d)
	}
	for _, d := range list {
		if d.Parent >= 0 {
			d.parent = list[d.Parent]
		}
	}
	return list, err
}

func (w *workTree) newDeployer(v *view, rendered *render.Deployer) *deployer {
	d := &deployer{Deployer: *rendered, view: v, reads: map[string]bool{}, directorySharers: map[string][]*deployer{}}
	if d.Root.Layout != render.NoRoot {
		d.root = root{w.realPath(d.Root.Dir.Key()), d.Root.Layout, d.Root.Namespace}
	}
	for _, name := range d.Inputs {
		d.reads[w.realPath(name)] = true
	}
	d.key = fmt.Sprintf("%d %q %q", d.root.layout, d.root.dir, d.Destination)
	if c := d.Controller; c != nil {
		d.key += fmt.Sprintf(" %s %s %q", c.Kind, c.Name, w.realPath(c.Source.File))
	}
	return d
}

func (sc *scanner) count(d *deployer) {
	d.isCounted = true
	sc.deployers = append(sc.deployers, d)
	for name := range d.reads {
		sc.readers[name] = append(sc.readers[name], d)
	}
}

// inputsFor returns the inputs through which a deployer can read a file: the file, and each chart that has it as a template.
func inputsFor(name string) []string {
	inputs := []string{name}
	for dir := slashpath.Dir(name); dir != slashpath.Dir(dir); dir = slashpath.Dir(dir) {
		if path.Base(dir) == "templates" || path.Base(dir) == "charts" {
			inputs = append(inputs, slashpath.Join(path.Dir(dir), "Chart.yaml"))
		}
	}
	return inputs
}

func (d *deployer) readsFile(name string) bool {
	return slices.ContainsFunc(inputsFor(name), func(input string) bool { return d.reads[input] })
}

// includes reports whether a deployer is the same as another, or also deploys the root of an assumed one.
func (d *deployer) includes(other *deployer) bool {
	if d.key == other.key || !other.isAssumed() {
		return d.key == other.key
	}
	for name := range other.reads {
		if slashpath.Dir(name) == other.root.dir && d.readsFile(name) {
			return true
		}
	}
	return false
}

// sharesWith reports whether an edit of a file that both deployers read would reach another environment.
// If a controller builds a root, a kustomization that merely lists that root is not known to be deployed.
func (d *deployer) sharesWith(other *deployer, name string) bool {
	isUnconfirmed := other.isAssumed() && other.view.environment == ""
	onlyListsRoot := isUnconfirmed && !d.evidence().isAssumed() && source.Contains(d.root.dir, name)
	isSame := other == d || other == d.twin || other.isRepeated || d.evidence().isBootstrapCopy(other)
	return other.isCounted && !isSame && !onlyListsRoot
}

// sharers returns the other deployers that read some files.
func (inv *inventory) sharers(d *deployer, names ...string) []*deployer {
	var list []*deployer
	for _, name := range names {
		for _, input := range inputsFor(name) {
			for _, other := range inv.readers[input] {
				if d.sharesWith(other, name) && !slices.Contains(list, other) {
					list = append(list, other)
				}
			}
		}
	}
	return list
}

// sharersOfDirectory returns the other deployers that would read a new file in a directory of plain files.
func (inv *inventory) sharersOfDirectory(d *deployer, dir string) []*deployer {
	if _, isKnown := d.directorySharers[dir]; !isKnown {
		names := filter(slices.Sorted(maps.Keys(d.reads)), func(name string) bool { return slashpath.Dir(name) == dir })
		d.directorySharers[dir] = inv.sharers(d, names...)
	}
	return d.directorySharers[dir]
}

var layoutNames = map[render.Layout]string{render.PlainFiles: "directory", render.Kustomization: "kustomization", render.Chart: "chart"}

func (w *workTree) describeRoot(at root) string {
	switch {
	case w.nameOf(at.dir) != ".":
		return layoutNames[at.layout] + " " + w.labelOf(at.dir)
	case at.layout == render.PlainFiles:
		return w.labelOf(at.dir)
	}
	return layoutNames[at.layout] + " in " + w.labelOf(at.dir)
}

// describe returns a phrase such as "Flux Kustomization flux-system/apps in environment prod".
func (w *workTree) describe(d *deployer) string {
	text := w.describeRoot(d.root)
	if c := d.evidence().Controller; c != nil {
		ref := *c
		if ref.Namespace == unknownNamespace {
			ref.Namespace = ""
		}
		text = ref.Kind + " " + ref.Name
		if reconciler.IsKind(ref.Kind) {
			text = reconciler.Describe(&ref)
		}
		if d.view.environment == "" && !d.isPlanned {
			text += " (" + w.nameOf(w.realPath(ref.Source.File)) + ")"
		}
	}
	if d.view.environment != "" && d.Selected {
		text += " in environment " + d.view.environment
	}
	return text
}

func (w *workTree) describeAll(list []*deployer) string {
	var names []string
	for _, d := range list {
		names = append(names, w.describe(d))
	}
	return examples(names)
}

func examples(names []string) string {
	const shown = 3
	return textui.Examples(slices.Compact(slices.Sorted(slices.Values(names))), shown)
}
