package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// isIstiodSource reports a document from which istioctl or Helm generates istiod's manifests.
func (d document) isIstiodSource() bool {
	return d.form == asIstiodValues || d.form == asManifest && d.id.Kind == "IstioOperator"
}

// verbatimKeys enclose the installation settings whose values appear unchanged in the generated manifests.
var verbatimKeys = []string{"meshConfig", "env", "revision", "tag", "ingressGateways", "egressGateways"}

var (
	jsonKey     = regexp.MustCompile(`"[^"]*":`)
	settingWord = regexp.MustCompile(`[\w.-]+`)
	valueLine   = textscan.MustCompile(`\n\s*value:`) // of an environment variable
)

// wordsOf returns the words in the values of decoded YAML.
func wordsOf(content any) []string {
	text, _ := json.Marshal(content) // it was decoded from YAML
	return settingWord.FindAllString(string(jsonKey.ReplaceAll(text, nil)), -1)
}

// verbatimTerms returns, by setting, the terms that generated manifests have. A term is a word, or a switch followed by its value.
func verbatimTerms(file source.Path) map[string][]string {
	terms := map[string][]string{}
	for _, v := range valuesInFile(file) {
		if v.Content == nil || !slices.ContainsFunc(v.Path, func(key string) bool { return slices.Contains(verbatimKeys, key) }) {
			continue
		}
		name := strings.Join(v.Path, ".")
		terms[name] = slices.DeleteFunc(wordsOf(v.Content), func(word string) bool { return word == "true" || word == "false" })
		if isOn, isSwitch := v.Content.(bool); isSwitch {
			terms[name] = []string{fmt.Sprint(v.Path[len(v.Path)-1], " ", isOn)}
		}
	}
	return terms
}

// hasTerms reports whether each term is within one line.
func hasTerms(lines, terms []string) bool {
	return !slices.ContainsFunc(terms, func(term string) bool {
		first, second, _ := strings.Cut(term, " ")
		return !slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, first) && strings.Contains(line, second) })
	})
}

// isRenderedInto reports whether istiod's manifests in the environment were generated again after an edit of their source:
// the change also edits them, they have the new settings, and they lose the removed ones.
func (c *Change) isRenderedInto(e fileEdit) bool {
	rendered := c.editedIstiod()
	before, after := verbatimTerms(e.before), verbatimTerms(e.after)
	kept := slices.Concat(slices.Collect(maps.Values(after))...)
	for name, terms := range after {
		if added := effect.Unmatched(terms, before[name], strings.Clone); len(added) > 0 {
			if !hasTerms(rendered.lines, added) {
				return false
			}
			delete(before, name) // the manifests might have had another old value
		}
	}
	for _, terms := range before {
		if !hasTerms(rendered.removed, effect.Unmatched(terms, kept, strings.Clone)) {
			return false
		}
	}
	return rendered.changesIstiod
}

// istiodEdit has the lines of an environment's changed files.
type istiodEdit struct {
	lines, removed []string
	changesIstiod  bool // one file has a new version of istiod's manifests
}

func (c *Change) editedIstiod() *istiodEdit {
	if c.outside.istiod != nil {
		return c.outside.istiod
	}
	edit := &istiodEdit{}
	c.outside.istiod = edit
	if !c.HasIstiod {
		return edit
	}
	linesOf := func(text []byte) []string {
		return strings.Split(valueLine.ReplaceAllString(string(text), " value:"), "\n")
	}
	for _, e := range c.edits() {
		if !IsManifestName(e.after.Base()) || !c.Head.analyzes(e.after) && !c.Base.analyzes(e.before) {
			continue
		}
		before, _ := e.before.Read() // loading reports an unreadable file
		after, _ := e.after.Read()
		lines := linesOf(after)
		edit.lines = append(edit.lines, lines...)
		edit.removed = append(edit.removed, effect.Unmatched(linesOf(before), lines, strings.TrimSpace)...)
		edit.changesIstiod = edit.changesIstiod || slices.ContainsFunc(source.Split("", after), func(doc source.Document) bool {
			return isRenderedIstiod(doc) && !slices.ContainsFunc(source.Split("", before), func(old source.Document) bool {
				return bytes.Equal(old.Text, doc.Text)
			})
		})
	}
	return edit
}

func isRenderedIstiod(doc source.Document) bool {
	isIstiodDeployment := doc.Kind == "Deployment" && weightOf(&doc) == weightControlPlane
	isIstioConfigMap := doc.Kind == "ConfigMap" && istioConfigMap.Match(doc.Text)
	return isIstiodDeployment || isIstioConfigMap
}

var (
	loggingKeys = []string{"logging", "logAsJson", "logLevel", "componentLogLevel"}
	loggingFlag = regexp.MustCompile(`^--log_(output_level|stacktrace_level|caller|as_json)=`)
)

// withoutLogging returns a copy of a manifest of istiod, or of its source, without the log settings and without empty mappings.
func withoutLogging(content any) any {
	switch content := content.(type) {
	case map[string]any:
		rest := map[string]any{}
		for key, child := range content {
			child = withoutLogging(child)
			if fields, isMap := child.(map[string]any); !slices.Contains(loggingKeys, key) && (!isMap || len(fields) > 0) {
				rest[key] = child
			}
		}
		return rest
	case []any:
		var rest []any
		for _, item := range content {
			if text, _ := item.(string); !loggingFlag.MatchString(text) {
				rest = append(rest, withoutLogging(item))
			}
		}
		return rest
	}
	return content
}
