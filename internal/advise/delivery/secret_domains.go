package delivery

import (
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var (
	domainName = regexp.MustCompile(`^(?i)[a-z0-9-]+(\.[a-z0-9-]+)+$`)
	// trailingEscape matches a color code, or an escaped character of JSON or of a URL. Its letters belong to no label.
	trailingEscape = regexp.MustCompile(`(\[[0-9;]*m|\\.|\\u....|%..)$`)
)

func isLabelByte(b byte) bool {
	return b == '-' || '0' <= b && b <= '9' || 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z'
}

// splitAtLabels is like strings.Split, but skips each occurrence of the domain that begins or ends inside a label.
func splitAtLabels(text, domain string) (parts []string) {
	const longestEscape = 16
	partStart := 0
	for from := 0; ; {
		offset := strings.Index(text[from:], domain)
		if offset < 0 {
			return append(parts, text[partStart:])
		}
		start := from + offset
		end := start + len(domain)
		beginsLabel := start == 0 || !isLabelByte(text[start-1]) || trailingEscape.MatchString(text[max(start-longestEscape, 0):start])
		endsLabel := end == len(text) || !isLabelByte(text[end]) || text[end] == '-' // as in the name of a pod
		from = start + 1
		if beginsLabel && endsLabel {
			parts = append(parts, text[partStart:start])
			partStart = end
			from = end
		}
	}
}

// hasInsideLabel reports whether a text joins a domain to other characters, as api-corp.example does with corp.example.
func hasInsideLabel(text, domain string) bool {
	return strings.Count(text, domain) >= len(splitAtLabels(text, domain))
}

// revealsValue reports whether some public names show a value. api.notcorp.example does not show corp.example.
func revealsValue(names, value string) bool {
	if domainName.MatchString(value) {
		return len(splitAtLabels(names, value)) > 1
	}
	return strings.Contains(names, value)
}

// split divides a text at each occurrence of a secret value.
func (s Secrets) split(text, value string) []string {
	if s.domains.Has(strings.ToLower(value)) {
		return splitAtLabels(text, value)
	}
	return strings.Split(text, value)
}

func (s Secrets) occursIn(text, value string) bool {
	return strings.Contains(text, value) && len(s.split(text, value)) > 1
}

func (s Secrets) replace(text, value, replacement string) string {
	return strings.Join(s.split(text, value), replacement)
}

// findSecretDomains selects the secret values that match only complete labels.
func (sc *scanner) findSecretDomains() {
	sc.secrets.domains = sets.New[string]()
	for _, value := range sc.secrets.values {
		if domainName.MatchString(value) && !snapshot.HasVariable(value) && !sc.isUsedInsideLabel(value) {
			sc.secrets.domains.Insert(strings.ToLower(value))
		}
	}
}

// isUsedInsideLabel reports whether a manifest builds a name such as api-${DOMAIN} from a secret value.
func (sc *scanner) isUsedInsideLabel(value string) bool {
	variable := sc.secrets.variables[value]
	fill := func(reference string) string {
		if variableReference.FindStringSubmatch(reference)[1] == variable {
			return value
		}
		return reference
	}
	for _, d := range filter(sc.deployers, (*deployer).mayHaveVariables) {
		for _, o := range sc.objectsOf(d) {
			text := string(o.document.Unsubstituted) + "\n" + string(o.document.Text)
			text = strings.ReplaceAll(text, source.Placeholder(variable), value)
			text = variableReference.ReplaceAllStringFunc(text, fill)
			if !hasInsideLabel(text, value) {
				continue
			}
			for _, name := range hostCharacters.FindAllString(text, -1) {
				if hasInsideLabel(name, value) && !sc.hasLiteral(o, name) {
					return true
				}
			}
		}
	}
	return false
}

var hostCharacters = regexp.MustCompile(`[A-Za-z0-9.-]+`)

// hasLiteral reports whether the file of an object has a text before any variable is replaced.
func (w *workTree) hasLiteral(o *object, text string) bool {
	return isRegularFile(o.path) && strings.Contains(string(w.fileAt(o.path).raw), text)
}
