package source

import (
	"regexp"
	"strings"
)

var (
	// templateStatement matches a line of template logic, which can enable other lines or define their variables.
	templateStatement = regexp.MustCompile(`^\s*(\{\{|\{%|<%|%\{)`)
	containerList     = regexp.MustCompile(`^(containers|initContainers):\s*$`)
	// applicationField matches the container fields that the analysis also ignores in a rendered manifest.
	applicationField = regexp.MustCompile(
		`^(image|imagePullPolicy|env|envFrom|command|args|resources|volumeMounts|(liveness|readiness|startup)Probe):`)
	// releaseLabel matches a label of the resource itself that changes with every version of a chart.
	releaseLabel = regexp.MustCompile(`^ {1,4}(helm\.sh/chart|app\.kubernetes\.io/version):`)
	inlineImage  = regexp.MustCompile(`\bimage["']?\s*[:=] *("[^"]*"|'[^']*'|(\{\{.*?\}\}|\$\{.*?\}|[^\s,{}\]])+)`)
	// The image and environment of Istio's own containers do affect traffic.
	istioContainer = regexp.MustCompile(`istio-proxy|istiod|istio-cni|ztunnel|proxyv2|/pilot\b`)
)

// Significant returns the lines of a manifest or template that can affect traffic. It omits comments, and the images,
// environment and resource requests of application containers. The text does not have to be valid YAML.
func Significant(text string) string {
	var out strings.Builder
	isApplication := !istioContainer.MatchString(text)
	containers, omitted := -1, -1 // the columns of the enclosing keys
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, " \t\r\n")
		content := strings.TrimLeft(line, " \t")
		if content == "" || releaseLabel.MatchString(line) ||
			content[0] == '#' && !strings.Contains(content, "{{") && !strings.Contains(content, "{%") {
			continue
		}
		if isApplication && !templateStatement.MatchString(line) {
			key := strings.TrimLeft(content, "- ")
			indent, column := len(line)-len(content), len(line)-len(key)
			endsBlock := func(keyColumn int) bool { return indent < keyColumn || indent == keyColumn && column == indent }
			if omitted >= 0 && !endsBlock(omitted) {
				continue
			}
			if omitted = -1; endsBlock(containers) {
				containers = -1
			}
			if containerList.MatchString(key) {
				containers = column
			} else if containers >= 0 && applicationField.MatchString(key) {
				omitted = column
				continue
			}
			line = inlineImage.ReplaceAllString(line, "image:")
		}
		out.WriteString(line + "\n")
	}
	return out.String()
}

// Statements returns the lines of a template that contain only template logic.
func Statements(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if templateStatement.MatchString(line) {
			out.WriteString(line)
		}
	}
	return out.String()
}
