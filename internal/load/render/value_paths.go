package render

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// value is a setting that the real deployment passes to a chart or template.
type value struct {
	Path    []string // empty if the setting can affect any value
	Names   []string // of the variables and fields that feed an expression at Path
	Content any

	at result.Source
}

func (v value) identity() string { return source.Digest(v.Path, v.Content) }

// valuesBelow returns the leaves of decoded YAML. A list is one leaf.
func valuesBelow(parent value, content any) (values []value) {
	fields, _ := content.(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		child := parent
		child.Path = append(slices.Clip(parent.Path), key)
		values = append(values, valuesBelow(child, fields[key])...)
	}
	if len(fields) > 0 {
		return values
	}
	parent.Content = content
	return []value{parent}
}

// valuesInText treats a text that is not a YAML mapping, such as a template, as one value.
func valuesInText(at result.Source, text string) []value {
	var parsed helm.Values
	if parsed.MergeText(at, []byte(text)) != nil {
		return []value{{Content: source.Significant(text), at: at}}
	}
	if len(parsed.Merged) == 0 {
		return nil
	}
	return valuesBelow(value{at: at}, parsed.Merged)
}

func valuesInFile(file source.Path) []value {
	text, _ := file.Read() // an unreadable file counts as empty
	return valuesInText(result.Source{File: file.String()}, string(text))
}

var imageVariable = regexp.MustCompile(`(?i)image|_tag$`)

// isInert applies the rules for harmless values, such as images. A rotated credential is harmless too.
func (v value) isInert(isIstio bool) bool {
	keys, nested := slices.Concat(v.Path, v.Names), v.Content
	if number, err := strconv.ParseFloat(fmt.Sprint(v.Content), 64); err == nil {
		nested = number
	}
	fields, _ := nestedIn(keys, nested).(map[string]any)
	return len(keys) > 0 && (len(effect.SignificantValues(fields, isIstio)) == 0 || secretName.MatchString(keys[len(keys)-1]) ||
		!isIstio && slices.ContainsFunc(v.Names, imageVariable.MatchString))
}

// nestedIn returns the values that have some content at a path.
func nestedIn(keys []string, content any) any {
	for _, key := range slices.Backward(keys) {
		content = map[string]any{key: content}
	}
	return content
}

var secretName = regexp.MustCompile(`(?i)(password|secret|token|[a-z_]key)$`)

// valuePaths are the values that some templates read. An empty path means all values.
type valuePaths [][]string

var helmValue = regexp.MustCompile(`\.Values((?:\.\w+)*)`)

// addReferences adds the paths that a pattern captures in the parts of a template that can affect traffic.
func (p *valuePaths) addReferences(pattern *regexp.Regexp, template string) {
	for _, doc := range source.Cut("", []byte(template)) {
		text := string(doc.Text)
		if kind := literalKind.FindStringSubmatch(text); kind != nil && !slices.Contains(workloadKinds, kind[1]) &&
			!mayDeployRoutes.MatchString(text) && !strings.Contains(text, "istio") {
			if !strings.Contains(template, "\n---") {
				continue
			}
			text = source.Statements(text) // they can enclose the next document
		}
		for _, match := range pattern.FindAllStringSubmatch(source.Significant(text), -1) {
			*p = append(*p, helm.SplitPath(match[1]))
		}
	}
}

var literalKind = regexp.MustCompile(`(?m)^kind: *(\w+)\s*$`)

// overlap reports whether a value is, contains or is part of one of the paths.
func (p *valuePaths) overlap(path []string) bool {
	return slices.ContainsFunc(*p, func(used []string) bool {
		shared := min(len(used), len(path))
		return slices.Equal(used[:shared], path[:shared])
	})
}

// meshValues returns the values that can affect the mesh resources of a chart. The path is zero for a chart that is not in the repository.
func meshValues(chart source.Path) *valuePaths {
	all := &valuePaths{nil}
	if chart.IsZero() {
		return all
	}
	if metadata, err := helm.ReadMetadata(chart); err != nil || len(metadata.Dependencies) > 0 || chart.Join("charts").IsDir() {
		return all
	}
	used := &valuePaths{}
	for _, file := range filesBelow(chart) {
		if text, err := file.Read(); err == nil && !documentation.MatchString(file.Base()) {
			used.addReferences(helmValue, string(text))
		}
	}
	return used
}
