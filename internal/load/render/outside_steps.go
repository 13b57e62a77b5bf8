package render

import (
	"cmp"
	"maps"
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
	parents := append(withParents(file.Root(), file.Dir()), file.Root())
	for _, dir := range slices.Backward(parents) { // a subchart is rendered with its parent
		isValuesFile := dir == file.Dir() && !isManifest
		if helm.IsChart(dir) && (isValuesFile || loadedFromChart.MatchString(file.From(dir))) {
			return []inclusion{{method: addChart, path: dir}}
		}
	}
	if !IsManifestName(file.Base()) {
		return []inclusion{{method: renderTemplate, path: file}}
	}
	if found := c.kustomizeInclusions(file, parents); len(found) > 0 {
		return found
	}
	if !isManifest {
		return []inclusion{{method: renderTemplate, path: file}}
	}
	return c.manifestInclusions(file)
}

// kustomizeInclusions follows the kustomizations that use a file up to those that nothing uses.
func (c *Change) kustomizeInclusions(file source.Path, parents []source.Path) (found []inclusion) {
	top := file
	for _, dir := range parents {
		kustomization := kustomize.File(dir)
		switch {
		case kustomization.IsZero():
		case kustomizationUses(dir, top):
			top = dir
		case c.Head.analyzes(kustomization):
			return append(found, inclusion{listInKustomization, cmp.Or(c.overlaysOf(top)...), kustomization})
		case dir == file.Dir():
			found = append(found, inclusion{listInKustomization, file, kustomization})
			top = dir
		}
	}
	if top == file {
		return nil
	}
	for _, dir := range c.overlaysOf(top) {
		found = append(found, inclusion{method: addKustomization, path: dir})
	}
	return found
}

// kustomizationUses also recognizes a file that is a patch or the input of a generator.
func kustomizationUses(dir, target source.Path) bool {
	included, _ := kustomize.Includes(dir)
	if slices.Contains(included, target) {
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
		included, _ := kustomize.Includes(file.Dir())
		for _, dir := range included {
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

// describeInclusions returns one clause for each setting or kustomization to edit. It omits no path.
// The paths of a setting are relative to settingsDir, which is a path from the repository's root.
func describeInclusions(inclusions []inclusion, settingsDir string) (clauses []string) {
	type place struct {
		method        inclusionMethod
		kustomization string
	}
	paths := map[place][]string{}
	for _, in := range inclusions {
		key, name := place{method: in.method}, in.path.From(in.path.Root().Join(settingsDir))
		if in.method == listInKustomization {
			key.kustomization = in.kustomization.String()
			name = in.path.From(in.kustomization.Dir())
		}
		paths[key] = append(paths[key], name)
	}
	byMethod := func(a, b place) int {
		return cmp.Or(cmp.Compare(a.method, b.method), cmp.Compare(a.kustomization, b.kustomization))
	}
	for _, key := range slices.SortedFunc(maps.Keys(paths), byMethod) {
		names := strings.Join(slices.Compact(slices.Sorted(slices.Values(paths[key]))), ", ")
		switch key.method {
		case listInKustomization:
			clauses = append(clauses, "list "+names+" in "+key.kustomization)
		case addKustomization:
			clauses = append(clauses, "add "+names+` to "kustomize"`)
		case addChart:
			clauses = append(clauses, "add "+names+` to "releases", as a chart with its name, namespace and values`)
		case addManifests:
			clauses = append(clauses, "add "+names+` to "filename"`)
		case renderTemplate:
			clauses = append(clauses, "render "+names+" with --render COMMAND")
		}
	}
	return clauses
}

func (in inclusion) editsSettings() bool {
	return in.method != listInKustomization && in.method != renderTemplate
}
