package render

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

var (
	applyCommand      = regexp.MustCompile(`.*\b(envsubst|(kubectl|oc) .*\bapply)\b.*`)
	namespaceFlag     = regexp.MustCompile(`\b(?:kubectl|oc)\b[^|;&]*?\s(?:-n|--namespace)[ =]+([^\s|;&]+)`)
	declaresNamespace = regexp.MustCompile(`\bnamespace"?:`)
)

// collectScriptInputs records the namespaces and variables with which scripts apply the environment's plain manifests.
func (r *run) collectScriptInputs(ctx context.Context) {
	for _, script := range r.tooling {
		if !scriptPath.MatchString(script.From(script.Root())) || isTestPath(script) {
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
	record := func(subject, expression, reason string) {
		contents := []any{shellVariable.ReplaceAllString(expression, "$1$2$3")}
		for _, v := range assignmentsOf(helm.Parameter{Name: "value", Value: expression}, script) {
			contents = append(contents, unquote(fmt.Sprint(v.Content)))
		}
		r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, Unanalyzed{
			Object: fileRef(script.String()), Owner: source.Digest(script.From(script.Root()), subject),
			Digest: source.Digest(contents...), Reason: reason,
		})
	}
	text, _ := file.Read() // its entry reports errors
	if isMeshManifest.Match(text) && !declaresNamespace.Match(text) {
		name, namespace := file.From(file.Root()), "default"
		if match := namespaceFlag.FindStringSubmatch(command); match != nil {
			namespace = unquote(match[1])
		}
		record(name, namespace, "The change affects the namespace in which this script applies "+name+". "+
			"Set metadata.namespace in the manifest, or use --render COMMAND.")
	}
	if !strings.Contains(command, "envsubst") {
		return
	}
	for document := range strings.SplitSeq(withoutComments(string(text)), "\n---") {
		if !declaresServiceOrTraffic.MatchString(document) {
			continue
		}
		for _, match := range variableReference.FindAllStringSubmatch(document, -1) {
			// The subject includes the value of --var, because a change that also updates that value is analyzed.
			subject := match[0] + string(r.replaceVariables([]byte(match[0])))
			record(subject, match[0], "The change affects the variable "+match[1]+", but the analysis does not read it from this script. "+
				`Set the new value under "var" in .mesh-audit.yaml, or use --render COMMAND.`)
		}
	}
}
