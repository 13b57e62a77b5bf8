package render

import (
	"regexp"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

var (
	// apiVersionSuffix matches the version of an API whose versions all have the same meaning.
	apiVersionSuffix = regexp.MustCompile(`(apiVersion\W+[\w.]*(?:\.istio\.io|gateway\.networking\.k8s\.io))/v\w+`)
	ownLabelsKey     = regexp.MustCompile(`^  (labels|annotations):$`)
	// plainLabel matches one label or annotation, or the helper with which a chart adds its standard labels.
	plainLabel = regexp.MustCompile(`^\s+[\w./-]+:|^\s*\{\{-? *include "[\w.-]*[lL]abels" [.$]( *\| *n?indent \d+)? *-?\}\}$`)
	// spacedAction captures an action without its outer spaces. A template can have one in a string, and still be valid YAML.
	spacedAction = textscan.MustCompile(`\{\{ *(.*?) *\}\}`)
	// spacing matches a quoted string, in which spaces count, or else the spaces around a delimiter.
	spacing = regexp.MustCompile(`"[^"]*"|'[^']*'| *[|=] *|  +`)
)

// canonicalTemplate returns the significant lines of a route or policy that is not valid YAML. It omits what the digest of a decoded
// resource omits: the API's version, the spacing within a line, and the labels and annotations that Istio does not read.
func canonicalTemplate(text string) string {
	var out strings.Builder
	isInMetadata, isInLabels := false, false
	for line := range strings.SplitSeq(source.Significant(apiVersionSuffix.ReplaceAllString(text, "$1")), "\n") {
		content := strings.TrimLeft(line, " \t")
		indentation := line[:len(line)-len(content)]
		if !strings.HasPrefix(content, "{") { // a statement can have any indentation
			isInMetadata = line == "metadata:" || isInMetadata && indentation != ""
			isInLabels = isInMetadata && (ownLabelsKey.MatchString(line) || isInLabels && len(indentation) > len("  "))
		}
		if isInLabels && plainLabel.MatchString(line) && !strings.Contains(line, "istio") {
			continue
		}
		out.WriteString(indentation + spacing.ReplaceAllStringFunc(content, withoutSpacing) + "\n")
	}
	return out.String()
}

func withoutSpacing(match string) string {
	if trimmed := strings.TrimSpace(match); trimmed != "" {
		return trimmed
	}
	return " "
}
