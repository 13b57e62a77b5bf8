package render

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var (
	applyCommand      = textscan.MustCompile(`.*\b(envsubst|(kubectl|oc) .*\bapply)\b.*`)
	namespaceFlag     = regexp.MustCompile(`\b(?:kubectl|oc)\b[^|;&]*?\s(?:-n|--namespace)[ =]+([^\s|;&]+)`)
	declaresNamespace = regexp.MustCompile(`\bnamespace"?:`)
)

// collectScriptInputs records the namespaces in which scripts apply the environment's plain manifests.
func (r *run) collectScriptInputs(ctx context.Context) {
	for _, script := range r.tooling {
		if !isScriptPath(script.From(script.Root())) || isTestPath(script) {
			continue
		}
		code, _ := script.Read() // the file is only a hint
		commands := applyCommand.FindAllString(strings.ReplaceAll(withoutComments(string(code)), "\\\n", " "), -1)
		if len(commands) == 0 || isIgnoredByGit(ctx, script) {
			continue
		}
		for _, command := range commands {
			for _, file := range slices.Concat(mentionedPaths(script.Dir(), command), mentionedPaths(script.Root(), command)) {
				if r.out.Summary.entries[file.Key()] {
					r.recordAppliedFile(script, file, command)
				}
			}
		}
	}
}

func (r *run) recordAppliedFile(script, file source.Path, command string) {
	text, _ := file.Read() // its entry reports errors
	if !isMeshManifest.Match(text) || declaresNamespace.Match(text) {
		return
	}
	name, namespace := file.From(file.Root()), "default"
	if match := namespaceFlag.FindStringSubmatch(command); match != nil {
		namespace = unquote(match[1])
	}
	contents := []any{shellVariable.ReplaceAllString(namespace, "$1$2$3")}
	for _, v := range assignmentsOf(helm.Parameter{Name: "value", Value: namespace}, script) {
		contents = append(contents, unquote(fmt.Sprint(v.Content)))
	}
	r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, Unanalyzed{
		Object: fileRef(script.String()), Owner: source.Digest(script.From(script.Root()), name), Digest: source.Digest(contents...),
		Reason: effect.Problem("the change affects the namespace in which this script applies %s.", name).
			Next("Set metadata.namespace in the manifest, or use --render COMMAND."),
	})
}
