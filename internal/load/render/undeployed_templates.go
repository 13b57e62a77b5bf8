package render

import (
	"bytes"
	"path"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// isUndeployedTemplate implements Result.IsUndeployed. Only a script or playbook can render a template, and it has to name the template.
// Such a script can be outside the input, so the template's place must also show that it is not a part of the deployment.
func (r *run) isUndeployedTemplate(name string, analyzed []string) bool {
	isFound := func(f File) bool { return f.Found && f.Name == name }
	if !slices.ContainsFunc(r.out.Files, isFound) && !slices.ContainsFunc(r.out.Templates, isFound) {
		return false
	}
	template := r.open(name)
	summary := &r.out.Summary
	isAmongManifests := IsManifestName(name) && slices.Contains(analyzed, path.Dir(name))
	if isAmongManifests || summary.referenced[template.Key()]&read != 0 {
		return false
	}
	directory := template.Dir().From(template.Root())
	toolSelectsFiles := summary.Applications+summary.FluxKustomizations > 0 || !kustomize.File(template.Dir()).IsZero()
	if toolSelectsFiles {
		return !r.isMentioned(template, directory+"/*")
	}
	branch := topLevelPath(template)
	isInBranch := func(dir string) bool { return branch.Contains(r.open(dir)) }
	isApart := branch != template && !slices.ContainsFunc(analyzed, isInBranch)
	return isApart && r.readsAllOf(template.Root()) && !r.isMentioned(template, branch.Base(), "*"+path.Ext(name))
}

// topLevelPath returns the entry of the repository's root directory that contains a path.
func topLevelPath(at source.Path) source.Path {
	for at.Dir() != at.Root() && at != at.Dir() {
		at = at.Dir()
	}
	return at
}

// readsAllOf reports whether the input is a whole Git repository, and so has its scripts.
func (r *run) readsAllOf(root source.Path) bool {
	return r.Recursive && root.InGit() && slices.ContainsFunc(r.entries, func(e *entry) bool { return e.top.Key() == root.Key() })
}

// isMentioned reports whether a script or a YAML file, such as a playbook, names a template, or a script has a text that can select it.
func (r *run) isMentioned(template source.Path, selectors ...string) bool {
	inScript := func(script source.Path) bool {
		text, _ := script.Read() // an unreadable script names nothing
		contains := func(word string) bool { return bytes.Contains(text, []byte(word)) }
		return contains(template.Base()) || slices.ContainsFunc(selectors, contains)
	}
	// A playbook can also loop over names, as in "{{ item }}.yaml.j2".
	loopsOverFiles := regexp.MustCompile(`(\*|\}\})[\w.-]*` + regexp.QuoteMeta(path.Ext(template.Base())))
	inYAML := func(e *entry) bool {
		mayLoop := !IsManifestName(template.Base()) && loopsOverFiles.Match(e.text)
		return len(e.controllers) == 0 && (mayLoop || bytes.Contains(e.text, []byte(template.Base())))
	}
	return slices.ContainsFunc(r.tooling, inScript) || slices.ContainsFunc(r.entries, inYAML)
}
