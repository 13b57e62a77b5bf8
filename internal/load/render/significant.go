package render

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// isMeshDocument reports a resource that affects the mesh, or that deploys other resources.
func isMeshDocument(doc source.Document) bool {
	return weightOf(&doc) > 0 || isController(doc) || doc.Invalid && isMeshManifest.Match(doc.Text)
}

var (
	// codeComment matches the start of ytt's code, which YAML parsers read as a comment.
	codeComment = textscan.MustCompile(`(?m)(^|[ \t])#@([ \t]|\w+/|$)`)
	// applicationKind matches the manifests and templates of kinds that only an application reads.
	applicationKind = textscan.MustCompile(
		`(?m)^kind: *(ConfigMap|\w*Secret|\w*Role(Binding)?|PersistentVolume\w*|\w+Monitor|PrometheusRule)\s`)
)

// significantFile returns a digest of the parts of an unrendered file that can affect traffic, or "" if there are none.
// It applies the rules for harmless edits to manifests, Helm values and code.
func significantFile(file source.Path) string {
	if documentation.MatchString(file.Base()) || file.IsMissing() {
		return ""
	}
	text, err := file.Read()
	if err != nil {
		data, _ := file.ReadRaw(userfile.Config) // an unreadable file counts as empty
		return source.Digest(data)
	}
	if !IsManifestName(file.Base()) {
		return source.Digest(source.Significant(withoutComments(string(text))))
	}
	var parts []any
	isIstio := mayBeForIstio(file)
	for _, doc := range source.Cut("", codeComment.ReplaceAll(text, []byte("$1{%$2"))) { // as a template statement, code is significant
		var values map[string]any
		switch {
		case applicationKind.Match(doc.Text) && !bytes.Contains(doc.Text, []byte("istio")) && !DeclaresTraffic(doc.Text):
			if logic := source.Statements(string(doc.Text)); logic != "" { // it can enclose the next document
				parts = append(parts, logic)
			}
		case doc.Decode(&values) != nil || values["metadata"] != nil && !kustomize.IsFileName(file.Base()):
			parts = append(parts, source.Significant(string(doc.Text)))
		case file.Base() == "Chart.yaml":
			parts = append(parts, values["name"], values["dependencies"])
		default:
			if !isIstio {
				delete(values, "images")
			}
			parts = append(parts, effect.SignificantValues(values, isIstio))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return source.Digest(parts...)
}

func mayBeForIstio(file source.Path) bool { return strings.Contains(file.String(), "istio") }

var (
	ownDirectory  = textscan.MustCompile(`\$\{path\.\w+\}`)
	interpolation = textscan.MustCompile(`\$\{[^}]*\}|\{\{[^}"]*\}\}|\$\w+`)
	// pathWord matches a word with a dot or slash.
	pathWord = regexp.MustCompile(`[\w*-]*[./][\w*./-]*\w[/*]*`)
)

// mentionedPaths returns the files and directories that a text names relative to dir. A variable in a name matches any text.
func mentionedPaths(dir source.Path, text string) []source.Path {
	return existingPaths(dir, pathWords(text))
}

// pathWords returns the distinct words of a text that might be paths, as glob patterns.
func pathWords(text string) (words []string) {
	text = interpolation.ReplaceAllString(ownDirectory.ReplaceAllString(text, "."), "*")
	for field := range strings.FieldsSeq(text) {
		if strings.ContainsAny(field, "./") { // much faster than the pattern
			words = append(words, pathWord.FindAllString(field, -1)...)
		}
	}
	slices.Sort(words)
	return slices.Compact(words)
}

func existingPaths(dir source.Path, words []string) (paths []source.Path) {
	for _, word := range words {
		at := dir.Join(word)
		if word[0] == '/' || strings.Contains(word, "**") || at.Contains(dir) {
			continue
		}
		paths = append(paths, slices.DeleteFunc(at.Glob(), func(p source.Path) bool { return !p.IsFile() && !p.IsDir() })...)
	}
	return paths
}

// filesBelow returns the files of a directory, or the path itself.
func filesBelow(at source.Path) (files []source.Path) {
	if !at.IsDir() {
		return []source.Path{at}
	}
	_ = at.Walk(func(file source.Path, isDir bool) bool { // an unreadable directory counts as empty
		if !isDir {
			files = append(files, file)
		}
		return true
	})
	return files
}
