package render

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// controlAction matches a template action that prints nothing itself.
	controlAction = regexp.MustCompile(`^\{\{-?\s*(if|else|end|with|range)\b`)
	keyAndValue   = regexp.MustCompile(`^[ -]*([\w.-]+):(?:\s+(.*))?$`)
)

// isUnrendered reports whether a text changes, although one version has no output or the edited lines are in neither output.
// A refactoring has the same output too, but that output contains the edited lines.
func isUnrendered(before, after, oldOutput, newOutput string) bool {
	switch {
	case before == after:
		return false
	case oldOutput == "" || newOutput == "":
		return true
	}
	return isSameOutput(oldOutput, newOutput) && !slices.Equal(linesNotIn(oldOutput, before), linesNotIn(newOutput, after))
}

// isSameOutput ignores the spaces that a new action leaves behind.
func isSameOutput(a, b string) bool { return a == b || withoutSpace(a) == withoutSpace(b) }

// linesNotIn returns the lines of a template whose literal text its output lacks.
func linesNotIn(output, template string) (lines []string) {
	output = withoutSpace(output)
	isMissing := func(literal string) bool { return !strings.Contains(output, literal) }
	for line := range strings.Lines(withoutComments(templateAction.ReplaceAllStringFunc(template, singleSpaced))) {
		if slices.ContainsFunc(literalsOf(line), isMissing) {
			lines = append(lines, singleSpaced(line))
		}
	}
	return lines
}

// literalsOf returns the texts between the values that a line prints, as if all of its conditions were true.
func literalsOf(line string) []string {
	separated := templateAction.ReplaceAllStringFunc(line, func(action string) string {
		if controlAction.MatchString(action) {
			return ""
		}
		return "{{}}"
	})
	return slices.DeleteFunc(strings.Split(withoutSpace(separated), "{{}}"), func(text string) bool { return text == "" || text == "---" })
}

func singleSpaced(text string) string { return strings.Join(strings.Fields(text), " ") }

func withoutSpace(text string) string { return strings.Join(strings.Fields(text), "") }

// withoutInertKeys omits the harmless keys, such as "tolerations", and their content from a text that need not be valid YAML.
func withoutInertKeys(text string, isIstio bool) string {
	var out strings.Builder
	omitted := -1 // the column of the key
	for line := range strings.Lines(text) {
		indent := len(line) - len(strings.TrimLeft(line, " "))
		column := len(line) - len(strings.TrimLeft(line, " -"))
		isContent := omitted >= 0 && (indent > omitted || indent == omitted && column > indent)
		switch {
		case len(literalsOf(line)) == 0 && !isContent:
			out.WriteString(line)
		case isContent:
		case hasInertKey(line, isIstio):
			omitted = column
		default:
			omitted = -1
			out.WriteString(line)
		}
	}
	return out.String()
}

func hasInertKey(line string, isIstio bool) bool {
	match := keyAndValue.FindStringSubmatch(strings.TrimRight(line, " \r\n"))
	if match == nil {
		return false
	}
	setting := value{Path: []string{match[1]}, Content: match[2]}
	if match[2] == "" || match[2][0] == '{' {
		setting.Content = map[string]any{}
	}
	return setting.isInert(isIstio)
}
