package render

import (
	"bytes"
	"cmp"
	"maps"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var (
	// readsCluster matches the template expressions whose results differ between rendering and a real upgrade.
	readsCluster   = regexp.MustCompile(`\{\{[^}]*(\blookup\s|\.Release\.(IsUpgrade|IsInstall|Revision))`)
	meshAPI        = textscan.MustCompile(`(\.istio\.io|gateway\.networking\.k8s\.io)/v`)
	declaresKind   = textscan.MustCompile(`(?m)^\s*kind:`)
	templateAction = regexp.MustCompile(`(?s)\{\{.*?\}\}`)
)

// offCause is the reason why a release does not render a template, or a branch of one.
type offCause int

const (
	suppliedValues offCause = iota
	missingValues           // the release refers to values that are not in the input
	clusterState            // see readsCluster
	untriedValues           // the trials WithValues can render it
	noValues                // the deployed values can be in another repository
)

func (t *chartTemplate) offCause() offCause {
	switch r := t.release; {
	case r.missesValues():
		return missingValues
	case readsCluster.Match(t.text):
		return clusterState
	case len(r.step.valuesFiles) > 0 && (!r.isRendered || t.inDependency || t.isTried()):
		return untriedValues
	case r.isRendered && r.usesDefaults:
		return noValues
	}
	return suppliedValues
}

func (r *localRelease) missesValues() bool { return r.isRendered && r.guessed && !r.optional }

func (r *localRelease) isStandalone() bool { return r.step.object.Kind == "Chart" }

// explain returns the arguments of notRendered.
func (cause offCause) explain(r *localRelease) (reason, advice string) {
	advice = "If it is deployed, add the values that enable it to " + r.step.valuesSetting() + ", or use --render COMMAND."
	switch cause {
	case missingValues:
		return "this part of the chart is not rendered without the values that are missing from the input",
			"Add the ConfigMap, Secret or file with those values, or use --render COMMAND."
	case clusterState:
		return "its output depends on the cluster or on an earlier release",
			`Render the chart with "helm upgrade --dry-run=server", and add the manifests ` + effect.ToInput + `.`
	case untriedValues, noValues:
		return "the default values turn off this part of the chart", advice
	case suppliedValues:
	}
	return "the values of release " + r.Name + " turn off this part of the chart", advice
}

// templateEdit is a release's template before and after a change. One of the two can be nil.
type templateEdit struct{ before, after *chartTemplate }

// releaseEdit is a release before and after a change. One of the two can be nil.
type releaseEdit struct{ before, after *localRelease }

func (r releaseEdit) template(path string) templateEdit {
	return templateEdit{r.before.readTemplates()[path], r.after.readTemplates()[path]}
}

func (r releaseEdit) paths() []string {
	paths := slices.AppendSeq(slices.Collect(maps.Keys(r.before.readTemplates())), maps.Keys(r.after.readTemplates()))
	slices.Sort(paths)
	return slices.Compact(paths)
}

// releaseEdits returns the releases whose chart changed, and the removed releases that might have deployed more than they rendered.
func (c *Change) releaseEdits() (list []releaseEdit) {
	base := c.Base.localReleases()
	head := c.Head.localReleases()
	for _, after := range head {
		before := after.counterpartIn(base)
		isTrial := after.isStandalone() && after.step.withDefaults() != nil // the first comparison has reported its templates
		isSame := before != nil && maps.EqualFunc(before.Chart.Files, after.Chart.Files, bytes.Equal)
		if !isTrial && !isSame && len(after.step.charts) > 0 {
			list = append(list, releaseEdit{before, after})
		}
	}
	for _, before := range base {
		if c.SeesRemovals && before.missesValues() && !slices.ContainsFunc(head, before.hasNameOf) {
			list = append(list, releaseEdit{before: &localRelease{installation: before.installation, step: before.step, isRemoved: true}})
		}
	}
	return list
}

// unrenderedTemplates returns a release's changed templates and helper files whose edits are not in any output.
func (c *Change) unrenderedTemplates(r releaseEdit, versions partVersions) []UnusedFile {
	versions.addMissingValues(r)
	found := map[string]UnusedFile{}
	for _, path := range r.paths() {
		e := r.template(path)
		t := e.subject()
		isKnownChange := r.before != nil || slices.Contains(c.Files, t.file.String())
		if !isKnownChange || e.after == nil && !c.SeesRemovals || !e.canAffectTraffic() || r.onlyMoves(e) {
			continue
		}
		for _, edited := range r.unrenderedInputs(path) {
			own := r.template(edited)
			relevance := e.relevance(own)
			isHarmless := relevance == MayBeDeployed && newSwitches{c, r}.onlyAddsDeadBranches(own)
			if r.before == nil || isHarmless { // a new release loses no request
				relevance = min(relevance, NotRendered)
			}
			if relevance > found[edited].Relevance && (r.after != nil || relevance == deployed) {
				found[edited] = own.unused(relevance, t, versions)
			}
		}
	}
	return slices.SortedFunc(maps.Values(found), compareNames)
}

// subject returns the latest version of the template that is off, or otherwise the latest version.
func (e templateEdit) subject() *chartTemplate {
	if e.before.isOff() && !e.after.isOff() {
		return e.before
	}
	return cmp.Or(e.after, e.before)
}

func (e templateEdit) canAffectTraffic() bool {
	t := e.subject()
	isManifest := !t.hasOnlyHelpers() && !documentation.MatchString(t.file.Base()) && t.file.Dir().Base() != "tests"
	if !isManifest || t.fails() || e.after.fails() || t.release.step.excludes(t.file) {
		return false
	}
	mentions := func(pattern *textscan.Regexp) bool { return e.before.mentions(pattern) || e.after.mentions(pattern) }
	if t.isOff() {
		return mentions(mayDeployRoutes) || mentions(definesBackend) || !mentions(declaresKind)
	}
	return mentions(mentionsTrafficAPI) || mentions(definesBackend)
}

// onlyMoves reports whether an added or removed template has another name in the other revision.
func (r releaseEdit) onlyMoves(e templateEdit) bool {
	other := r.before
	if e.after == nil {
		other = r.after
	}
	isCopy := func(t *chartTemplate) bool { return bytes.Equal(t.text, e.subject().text) }
	return (e.before == nil || e.after == nil) && slices.ContainsFunc(slices.Collect(maps.Values(other.readTemplates())), isCopy)
}

// unrenderedInputs returns the paths of a template and of its helpers' files, if they have an edit that the output does not show.
func (r releaseEdit) unrenderedInputs(path string) (paths []string) {
	e := r.template(path)
	relevant := e.subject().relevantPart
	if isUnrendered(relevant(e.before.code()), relevant(e.after.code()), e.before.output(), e.after.output()) || e.changesDefaults() {
		paths = append(paths, path)
	}
	if e.before == nil || e.after == nil {
		return paths
	}
	later := e.after.includes()
	for name, before := range e.before.includes() {
		after, isStillUsed := later[name]
		isEdited := before.text != after.text && (isStillUsed || e.before.code() == e.after.code())
		if isEdited && isUnrendered(relevant(before.text), relevant(after.text), r.before.outputWith(name), r.after.outputWith(name)) {
			paths = append(paths, cmp.Or(after.path, before.path))
		}
	}
	return paths
}

func (e templateEdit) changesOutput() bool { return !isSameOutput(e.before.output(), e.after.output()) }

// changesDefaults reports an edit of the defaults of a route or policy that is off, in a release without other values.
func (e templateEdit) changesDefaults() bool {
	return e.before != nil && e.after.isOff() && !e.after.inDependency && meshAPI.Match(e.after.text) && e.after.offCause() == noValues &&
		source.Digest(e.before.defaults()) != source.Digest(e.after.defaults())
}

// relevantPart omits the harmless keys from a text of a rendered template. In a route or policy, any key can be a label.
func (t *chartTemplate) relevantPart(text string) string {
	if t.output() == "" || t.mentions(mentionsTrafficAPI) {
		return text
	}
	return withoutInertKeys(text, mayBeForIstio(t.file))
}

// relevance decides whether an unrendered edit may be deployed. The edited file is the template itself, or has one of its helpers.
func (e templateEdit) relevance(edited templateEdit) Relevance {
	t := e.subject()
	r := t.release
	cause := t.offCause()
	file := edited.subject()
	isWholeRoute := t.isOff() && !file.inDependency && mentionsTrafficAPI.Match(file.text)
	hadRoute := e.before.mentions(meshAPI) // a new template is not deployed yet
	switch {
	case isWholeRoute && cause == missingValues && e.before.isOff(),
		isWholeRoute && cause == noValues && hadRoute && e.after.output() == "",
		isWholeRoute && cause == clusterState && r.isStandalone(),
		isWholeRoute && cause == untriedValues:
		return deployed
	case e.changesOutput(), cause == untriedValues: // the comparison or a trial shows the effect
		return Irrelevant
	case hadRoute && r.isRendered && (cause == clusterState || r.step.lacksDeployedValues(r.installation)):
		return MayBeDeployed
	}
	return NotRendered
}
