package render

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var (
	// commandName matches a script without an extension, such as bin/deploy.
	commandName    = regexp.MustCompile(`^([a-z][a-z0-9_-]*|Jenkinsfile)$`)
	testScriptName = regexp.MustCompile(`(?i)(^|[_.-])(tests?|e2e|smoke)([_.-]|$)`)
	runsKubectl    = regexp.MustCompile(`(?i)kubectl|istioctl|\boc `)
	heredocStart   = regexp.MustCompile(`(?:^|[^<])<<-? *[\\'"]?([A-Za-z_][\w-]*)`)
)

func isScript(file source.Path) bool {
	return isScriptPath(file.From(file.Root())) || commandName.MatchString(file.Base())
}

// isWorkflow reports a GitHub workflow. Unlike the other files in .github, it can deploy routes.
func isWorkflow(file source.Path) bool {
	return path.Dir(file.From(file.Root())) == ".github/workflows"
}

// scriptDocuments returns the routes and policies that a script applies from here-documents or quoted strings.
// It returns none for a script that runs tests, or that only prints manifests.
func scriptDocuments(script source.Path, text string) (docs []document) {
	if !declaresRule.MatchString(text) || testScriptName.MatchString(script.Base()) {
		return nil
	}
	code := withoutComments(text)
	if !runsKubectl.MatchString(code) || testCluster.MatchString(code) {
		return nil
	}
	assigned := map[string][]string{}
	for _, match := range shellAssignment.FindAllStringSubmatch(code, -1) {
		assigned[match[1]] = append(assigned[match[1]], match[2])
	}
	for _, inline := range inlineTexts(code) {
		namespace := ""
		if match := namespaceFlag.FindStringSubmatch(inline.command); match != nil {
			namespace = match[1]
		}
		for _, part := range source.Cut("", []byte(withoutIndentation(inline.body))) {
			values := map[string][]string{}
			for _, match := range shellVariable.FindAllStringSubmatch(namespace+" "+string(part.Text), -1) {
				values[match[1]+match[3]] = assigned[match[1]+match[3]]
			}
			for _, doc := range documentsIn(part.Text) {
				doc.form = asTemplate
				doc.digest = source.Digest(doc.digest, namespace, values)
				docs = append(docs, doc)
			}
		}
	}
	return inFile(script, slices.DeleteFunc(docs, func(doc document) bool { return doc.role != trafficRule }))
}

// inlineText is a here-document or a quoted string of several lines.
type inlineText struct{ command, body string }

func inlineTexts(script string) (texts []inlineText) {
	lines := strings.Split(script, "\n")
	asDelimiter := func(line string) string { return strings.Trim(line, " \t\r)\"'") }
	lastLineWith := map[string]int{}
	for i, line := range lines {
		lastLineWith[asDelimiter(line)] = i
	}
	var commands []string
	for i := 0; i < len(lines); i++ {
		commands = append(commands, lines[i])
		start := heredocStart.FindStringSubmatch(lines[i])
		if start == nil || lastLineWith[start[1]] <= i {
			continue
		}
		rest := lines[i+1:]
		length := slices.IndexFunc(rest, func(line string) bool { return asDelimiter(line) == start[1] })
		texts = append(texts, inlineText{lines[i], strings.Join(rest[:length], "\n")})
		i += length + 1
	}
	for _, word := range quoted.FindAllString(strings.Join(commands, "\n"), -1) {
		if strings.Contains(word, "\n") {
			texts = append(texts, inlineText{body: unquote(word)})
		}
	}
	return texts
}

// withoutIndentation removes the indentation of the first line from all lines, as "<<-" or a CI job's YAML does.
func withoutIndentation(text string) string {
	text = strings.TrimLeft(text, "\r\n")
	indentation := text[:len(text)-len(strings.TrimLeft(text, " \t"))]
	return strings.ReplaceAll("\n"+text, "\n"+indentation, "\n")
}

// collectScriptDocuments records the routes and policies inside the scripts of the input.
func (r *run) collectScriptDocuments(ctx context.Context) {
	summary := &r.out.Summary
	for _, script := range slices.Concat(r.tooling, r.otherScripts) {
		if !isScript(script) {
			continue
		}
		text, _ := script.Read() // an unreadable or binary file applies nothing
		docs := scriptDocuments(script, string(text))
		if len(docs) == 0 || isIgnoredByGit(ctx, script) {
			continue
		}
		summary.referenced.add(script.Key(), compared)
		for _, doc := range docs {
			summary.Unanalyzed = append(summary.Unanalyzed, Unanalyzed{
				Object: fileRef(script.String()), Subject: "a route or policy in this script", Digest: doc.digest,
				Reason: effect.Problem("mesh-audit does not run scripts.").Next("Move the resource to a manifest file. " + orExclude),
			})
		}
	}
}
