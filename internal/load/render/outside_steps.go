package render

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// inclusion is an edit that makes an environment read a file as it is deployed.
// The file alone would lack its namespace, its values and the rest of its application.
type inclusion struct {
	method        inclusionMethod
	path          source.Path
	kustomization source.Path // only for listInKustomization
	hasSiblings   bool        // other overlays use the same base
}

type inclusionMethod int

// The methods, in the order in which a step names them.
const (
	listInKustomization inclusionMethod = iota
	addKustomization
	addChart
	addManifests
	renderTemplate
)

// inclusionsOf returns the edits for a file that no environment reads.
func (c *Change) inclusionsOf(file source.Path, isManifest bool) []inclusion {
	if deployer := c.outermostDeployer(file); deployer != file {
		file = deployer
		isManifest = true
	}
	if chart := chartOf(file, isManifest); !chart.IsZero() {
		return []inclusion{{method: addChart, path: chart}}
	}
	if !IsManifestName(file.Base()) {
		return []inclusion{{method: renderTemplate, path: file}}
	}
	if found := c.kustomizeInclusions(file); len(found) > 0 {
		return found
	}
	if !isManifest {
		return []inclusion{{method: renderTemplate, path: file}}
	}
	return c.manifestInclusions(file)
}

// directoriesOf starts with the directory of a file, and ends with the repository's root.
func directoriesOf(file source.Path) []source.Path {
	return append(withParents(file.Root(), file.Dir()), file.Root())
}

// chartOf returns the chart of a template or values file, or the zero value.
func chartOf(file source.Path, isManifest bool) source.Path {
	for _, dir := range slices.Backward(directoriesOf(file)) { // a subchart is rendered with its parent
		isValuesFile := dir == file.Dir() && !isManifest
		if helm.IsChart(dir) && (isValuesFile || loadedFromChart.MatchString(file.From(dir))) {
			return dir
		}
	}
	return source.Path{}
}

// includesOf parses each kustomization once, because a change can add hundreds of files that need them all.
func (c *Change) includesOf(dir source.Path) (included []source.Path) {
	root := dir.Root()
	if names, isKnown := c.includes[dir.From(root)]; isKnown {
		for _, name := range names {
			included = append(included, root.Join(name))
		}
		return included
	}
	included, _ = kustomize.Includes(dir) // an invalid kustomization includes nothing
	var names []string
	for _, other := range included {
		names = append(names, other.From(root))
	}
	if c.includes == nil {
		c.includes = map[string][]string{}
	}
	c.includes[dir.From(root)] = names
	return included
}

// kustomizeInclusions follows the kustomizations that use a file up to those that nothing uses.
func (c *Change) kustomizeInclusions(file source.Path) (found []inclusion) {
	top := file
	for _, dir := range directoriesOf(file) {
		kustomization := kustomize.File(dir)
		switch {
		case kustomization.IsZero():
		case c.kustomizationUses(dir, top):
			top = dir
		case c.Head.analyzes(kustomization):
			return append(found, inclusion{method: listInKustomization, path: cmp.Or(c.overlaysOf(top)...), kustomization: kustomization})
		case dir == file.Dir():
			found = append(found, inclusion{method: listInKustomization, path: file, kustomization: kustomization})
			top = dir
		}
	}
	if top == file {
		return nil
	}
	overlays := c.overlaysOf(top)
	for _, dir := range overlays {
		found = append(found, inclusion{method: addKustomization, path: dir, hasSiblings: len(overlays) > 1})
	}
	return found
}

// kustomizationUses also recognizes a file that is a patch or the input of a generator.
func (c *Change) kustomizationUses(dir, target source.Path) bool {
	if slices.Contains(c.includesOf(dir), target) {
		return true
	}
	text, _ := kustomize.File(dir).Read() // an unreadable file lists nothing
	isTarget := func(word string) bool { return dir.Join(word) == target }
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\r\n\"'[]{},=", r) }
	return target.IsFile() && slices.ContainsFunc(strings.FieldsFunc(withoutComments(string(text)), isSeparator), isTarget)
}

// overlaysOf returns the outermost kustomizations that use a directory, or else the directory itself.
// It searches the changed kustomizations and the surroundings of a base, because a repository can have thousands.
func (c *Change) overlaysOf(base source.Path) (overlays []source.Path) {
	var candidates []source.Path
	for _, name := range c.Files {
		candidates = append(candidates, base.Root().Join(name))
	}
	for _, dir := range withParents(base.Root(), base) {
		if slices.Contains([]string{"base", "bases", "components"}, dir.Base()) {
			candidates = append(candidates, filesBelow(dir.Dir())...)
			break
		}
	}
	users := map[source.Path][]source.Path{}
	for _, file := range candidates {
		if !kustomize.IsFileName(file.Base()) || isSamplePath(file) {
			continue
		}
		for _, dir := range c.includesOf(file.Dir()) {
			users[dir] = append(users[dir], file.Dir())
		}
	}
	seen := map[source.Path]bool{}
	for pending := []source.Path{base}; len(pending) > 0; pending = pending[1:] {
		if dir := pending[0]; !seen[dir] {
			seen[dir] = true
			pending = append(pending, users[dir]...)
			if len(users[dir]) == 0 {
				overlays = append(overlays, dir)
			}
		}
	}
	if len(overlays) == 0 { // a cycle, which the build reports
		return []source.Path{base}
	}
	return overlays
}

// manifestInclusions names the directory of a manifest. In a new application, it also names those of the workloads and Services.
func (c *Change) manifestInclusions(file source.Path) []inclusion {
	dir := file.Dir()
	entries, _ := dir.List() // the file was read from it
	for _, entry := range entries {
		if dir == file.Root() || c.Head.analyzes(dir.Join(entry.Name())) { // the environment selects single files
			return []inclusion{{method: addManifests, path: file}}
		}
	}
	found := []inclusion{{method: addManifests, path: dir}}
	var application source.Path
	for _, parent := range withParents(file.Root(), dir) {
		if source.Open(c.Trees[0], parent.From(file.Root())).IsMissing() {
			application = parent
		}
	}
	if application.IsZero() {
		return found
	}
	_ = application.Walk(func(entry source.Path, isDir bool) bool { // an unreadable directory has nothing to add
		if isDir {
			return !helm.IsChart(entry) && kustomize.File(entry).IsZero() && !isSamplePath(entry)
		}
		other := inclusion{method: addManifests, path: entry.Dir()}
		if !slices.Contains(found, other) && hasPlainMeshDocument(entry) {
			found = append(found, other)
		}
		return true
	})
	return found
}

func hasPlainMeshDocument(file source.Path) bool {
	if !IsManifestName(file.Base()) || isSamplePath(file) {
		return false
	}
	text, err := file.Read()
	return err == nil && slices.ContainsFunc(source.Split(file.Base(), text), isMeshDocument)
}
