package render

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/shared/effect"
)

// hiddenValue is a Helm value that is encrypted or comes from a Secret. Charts see only its placeholder,
// so it cannot reach a report, a snapshot or an error, whatever a template does with it.
type hiddenValue struct{ path, placeholder, digest string }

var portName = regexp.MustCompile(`(^|[._-])ports?\b|Ports?\b`)

var credentialName = regexp.MustCompile(`(?i)passw|secret|token|key|credential|cert|salt|dsn|\bpin\b`)

// mergeValues adds values from a file, ConfigMap or Secret.
func (s *step) mergeValues(in *installation, own *helm.Values, isSecret bool) {
	if _, hasMetadata := own.Merged["sops"].(map[string]any); hasMetadata {
		delete(own.Merged, "sops")
	}
	known := len(in.hidden)
	in.hideBelow("", own.Merged, isSecret)
	in.Values.Merge(own.Merged)
	in.Values.Files = append(in.Values.Files, own.Files...)
	if len(in.hidden) > known {
		s.assume("the Helm values in %s are encrypted or secret, so the release was evaluated with placeholders for them", own.Files[0].Source)
	}
}

// hideBelow replaces the hidden values in place, and returns the result. The Booleans, zeros and empty strings of a Secret stay,
// because they switch parts of the release on or off, and Helm's conditions accept only Booleans.
func (in *installation) hideBelow(path string, value any, isSecret bool) any {
	switch v := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			v[key] = in.hideBelow(strings.TrimPrefix(path+"."+key, "."), v[key], isSecret)
		}
	case []any:
		for i := range v {
			v[i] = in.hideBelow(path+"."+strconv.Itoa(i), v[i], isSecret)
		}
	case string:
		if isEncrypted(v) || isSecret && v != "" {
			return in.hide(path, v)
		}
	case float64:
		if isSecret && v != 0 {
			return in.hideNumber(path, v)
		}
	}
	return value
}

func (in *installation) hide(path string, value any) string {
	h := hiddenValue{path, source.Placeholder(path), source.Digest(value)}
	in.guessed, in.hidden = true, append(in.hidden, h)
	if !credentialName.MatchString(path) {
		in.otherInputs = append(in.otherInputs, h.digest)
	}
	return h.placeholder
}

// hideNumber keeps the type, because templates compare and add numbers. An edit of an inert number, such as a replica count, is ignored.
func (in *installation) hideNumber(path string, value float64) float64 {
	placeholder := 17.0 // valid as a percentage, weight or count, and rare enough to be found in the output
	if portName.MatchString(path) {
		placeholder = float64(source.PlaceholderNumber(path))
	} else if number, err := strconv.ParseFloat(source.Placeholder(path), 64); err == nil {
		placeholder = number
	}
	if key := path[strings.LastIndexByte(path, '.')+1:]; len(effect.SignificantValues(map[string]any{key: value}, false)) > 0 {
		in.hide(path, value)
		in.hidden[len(in.hidden)-1].placeholder = strconv.Itoa(int(placeholder))
	}
	return placeholder
}

// recordPlaceholders adds the placeholders that the step used.
func (s *step) recordPlaceholders(summary *Summary) {
	for _, in := range s.installations {
		for _, h := range in.hidden {
			summary.placeholders[h.placeholder] = true
		}
	}
	for _, name := range slices.Concat(s.substitution.placeholders, s.missingPaths) {
		summary.placeholders[source.Placeholder(name)] = true
	}
}

// IsPlaceholder reports whether a number stands in for a secret or missing value. The summary can be nil.
func (s *Summary) IsPlaceholder(number int32) bool {
	return s != nil && s.placeholders[strconv.Itoa(int(number))]
}

// dependsOnHidden records the hidden values whose change could affect traffic: those in a field that routes or selects,
// and those that only steer the templates. A rotated credential is neither.
func (s *step) dependsOnHidden(in *installation, docs []source.Document) {
	for _, h := range in.hidden {
		appears, matters := false, false
		for i := range docs {
			var content any
			if doc := &docs[i]; bytes.Contains(doc.Text, []byte(h.placeholder)) {
				appears = true
				matters = matters || s.Analyzed(doc.Group, doc.Kind) && (doc.Kind != "ConfigMap" || strings.HasPrefix(doc.Name, "istio")) &&
					(doc.Decode(&content) != nil || mentions(content, h.placeholder, payloadFields...))
			}
		}
		if matters || !appears && !credentialName.MatchString(h.path) {
			s.dependsOnValues("the Helm value "+h.path+", which is encrypted or comes from a Secret", h.path, h.digest)
		}
	}
}

// payloadFields carry text to the application, such as the value of an added header.
var payloadFields = []string{"set", "add", "env", "args", "command", "image"}
