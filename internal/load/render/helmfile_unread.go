package render

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helmfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// omission explains why a helmfile did not use a file or some lines. Its fields are the arguments of notRendered.
type omission struct {
	relevance      Relevance
	reason, advice string
}

func (o omission) unused(e fileEdit) UnusedFile { return e.unused(o.relevance, o.reason, o.advice) }

// helmfileTemplate is a template that a helmfile rendered.
type helmfileTemplate struct {
	code, output string   // the output is that of all environments
	conditions   []string // that read a variable that is not set
	branches     omission // for the lines that the output lacks
}

var (
	readsComputedName = regexp.MustCompile(`\breadFile\s+[($.]`)
	readsVariable     = regexp.MustCompile(`\b(?:env|requiredEnv)\s+"(\w+)"`)
	// steeringAction matches a condition, a loop or the assignment of a template variable.
	steeringAction = regexp.MustCompile(`(?s)\{\{-?\s*(if|else|with|range|\$\w+\s*:?=)\s.*?\}\}`)
)

// recordUnreadFiles lists the configuration that a helmfile mentions, if the helmfile cannot be evaluated.
// A file name that it computes might be that of any file beside it, or of a file whose path ends one of its strings.
func (s *step) recordUnreadFiles(file source.Path, advice string) {
	s.isUnreadHelmfile = true
	var beside, named []source.Path
	text, _ := file.Read() // its reader reports errors
	if readsComputedName.Match(text) {
		code := withoutComments(string(text))
		for _, other := range filesBelow(file.Dir()) {
			if strings.Contains(code, "/"+other.From(file.Dir())+`"`) {
				named = append(named, other)
			} else if other.Dir().Key() == file.Dir().Key() && other.Base()[0] != '.' {
				beside = append(beside, other)
			}
		}
	}
	why := omission{deployed, "helmfile " + s.object.Name + " might use this file, but cannot be evaluated", advice}
	mentioned := s.withMentionedFiles(slices.Concat(computedFiles(file.Dir(), string(text)), named, []source.Path{file}))
	s.recordUnread(slices.Concat(beside, mentioned), why)
	for _, other := range named { // a template can include a file with any extension
		s.unreadFiles[other.Key()] = why
	}
}

func (s *step) recordUnread(files []source.Path, why omission) {
	if s.unreadFiles == nil {
		s.unreadFiles = map[string]omission{}
	}
	for _, file := range files {
		isConfiguration := (IsManifestName(file.Base()) || isTemplateName(file.Base())) && !isTestPath(file)
		if isConfiguration && why.relevance > s.unreadFiles[file.Key()].relevance {
			s.unreadFiles[file.Key()] = why
		}
	}
}

// computedFiles returns the files that a text names, if each template action can print any text.
func computedFiles(dir source.Path, text string) []source.Path {
	return slices.DeleteFunc(mentionedPaths(dir, templateAction.ReplaceAllString(withoutComments(text), "*")), source.Path.IsDir)
}

// recordBranches records the templates of an evaluated helmfile, and the files that they name only in unrendered lines
// or through a variable that is not set.
func (s *step) recordBranches(file source.Path, all map[string]*helmfile.Result, variables map[string]string) {
	outputs := map[string]string{}
	for _, environment := range slices.Sorted(maps.Keys(all)) {
		for _, name := range slices.Compact(slices.Sorted(slices.Values(allFiles(all[environment])))) {
			output, isTemplate := all[environment].Outputs[file.Root().Join(name).String()]
			if isTemplate {
				outputs[name] += output
			}
		}
	}
	if s.helmfileTemplates == nil {
		s.helmfileTemplates = map[string]helmfileTemplate{}
	}
	for _, name := range slices.Sorted(maps.Keys(outputs)) {
		at := file.Root().Join(name)
		text, _ := at.Read() // the helmfile has read it
		t := helmfileTemplate{code: helmfileCode(at, string(text)), output: withoutSpace(helmfileCode(at, outputs[name]))}
		actions := steeringAction.FindAllString(t.code, -1)
		t.branches = s.omissionFor(unsetVariablesIn(strings.Join(actions, ""), variables))
		for _, action := range actions {
			if controlAction.MatchString(action) && len(unsetVariablesIn(action, variables)) > 0 {
				t.conditions = append(t.conditions, withoutSpace(strings.Trim(action, "{-}")))
			}
		}
		s.helmfileTemplates[at.Key()] = t
		for _, dir := range slices.Compact([]source.Path{at.Dir(), file.Dir()}) { // the paths in a base are relative to the helmfile
			s.recordUnread(s.filesNamedIn(dir, strings.Join(linesNotIn(t.output, t.code), "\n")), t.branches)
			for line := range strings.Lines(t.code) {
				if unset := unsetVariablesIn(line, variables); len(unset) > 0 {
					s.recordUnread(s.withMentionedFiles(computedFiles(dir, line)), s.omissionFor(unset))
				}
			}
		}
	}
}

func allFiles(environment *helmfile.Result) []string {
	files := slices.Clone(environment.Files)
	for _, r := range environment.Releases {
		files = append(files, r.Files...)
	}
	return files
}

// helmfileCode returns the lines that can affect traffic.
func helmfileCode(file source.Path, text string) string {
	isIstio := mayBeForIstio(file) || strings.Contains(text, "istio")
	return withoutInertKeys(source.Significant(templateComment.ReplaceAllString(text, "")), isIstio)
}

// filesNamedIn returns the files that a text names, directly or through others.
func (r *run) filesNamedIn(dir source.Path, text string) []source.Path {
	files := computedFiles(dir, text)
	for _, at := range mentionedPaths(dir, text) {
		files = append(files, filesBelow(at)...)
	}
	return r.withMentionedFiles(files)
}

// unsetVariablesIn returns the environment variables that a template reads, but that --var does not supply.
func unsetVariablesIn(text string, variables map[string]string) (names []string) {
	for _, match := range readsVariable.FindAllStringSubmatch(text, -1) {
		_, isSet := variables[match[1]]
		if !isSet && !credentialName.MatchString(match[1]) && !slices.Contains(names, match[1]) {
			names = append(names, match[1])
		}
	}
	return names
}

func (s *step) omissionFor(unset []string) omission {
	if len(unset) == 0 {
		return omission{NotRendered, "no environment of helmfile " + s.object.Name + " uses it",
			"If it is deployed, enable it with --var, or use --render COMMAND."}
	}
	return omission{MayBeDeployed, "its use in helmfile " + s.object.Name + " might depend on " + strings.Join(unset, " and "),
		"Specify the deployed value with --var " + unset[0] + "=VALUE, or use --render COMMAND."}
}

// unrenderedBranch reports an edit of a helmfile's template that none of its environments renders.
func (c *Change) unrenderedBranch(s *step, e fileEdit) (omission, bool) {
	after, isTemplate := s.helmfileTemplates[e.after.Key()]
	if !isTemplate {
		return omission{}, false
	}
	for _, earlier := range c.Base.releaseSteps {
		before, existed := earlier.helmfileTemplates[e.before.Key()]
		if existed && earlier.key() == s.key() {
			isEdited := isUnrendered(before.code, after.code, before.output, after.output) || !slices.Equal(before.conditions, after.conditions)
			return after.branches, isEdited && before.output == after.output
		}
	}
	return omission{}, false
}

// unreadFile reports a file that a helmfile names, but did not read. Only the base can show that for a removed file.
func (c *Change) unreadFile(s *step, e fileEdit) (omission, bool) {
	why, isUnread := s.unreadFiles[e.after.Key()]
	if isUnread || !e.after.IsMissing() || slices.Contains(c.Files, s.object.Source.File) {
		return why, isUnread
	}
	for _, earlier := range c.Base.releaseSteps {
		if earlier.key() == s.key() {
			why, isUnread = earlier.unreadFiles[e.before.Key()]
			break
		}
	}
	return why, isUnread
}

const needsCommands = "the helmfile cannot be evaluated without running its commands"

// nameHelmfileEdits adds the changed files to the gap of each helmfile that needs its commands. That gap covers all of its inputs.
func (c *Change) nameHelmfileEdits(gaps []result.Gap, edits []fileEdit) {
	for _, s := range c.Head.releaseSteps {
		at := slices.IndexFunc(gaps, func(g result.Gap) bool { return g.Code == unevaluatedCode && g.Object == s.object })
		if at < 0 || s.object.Kind != HelmfileKind {
			continue
		}
		var names []string
		for _, e := range edits {
			if s.claims[e.after.Key()]&compared != 0 && e.isSignificant() {
				names = append(names, e.after.String())
			}
		}
		if len(names) > 0 {
			gaps[at] = effect.Problem("the edit of %s was not analyzed, because %s.", strings.Join(names, ", "), needsCommands).
				Next(useRender).Describe(gaps[at])
		}
	}
}
