package render

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/fields"
)

// hiddenValue is a Helm value that is encrypted or comes from a Secret. Charts see only its placeholder,
// so it cannot reach a report, a snapshot or an error, whatever a template does with it.
type hiddenValue struct {
	path                valuePath
	placeholder, digest string
	description         string // empty for a value that is encrypted or comes from a Secret
	isKey, isNumber     bool
}

// valuePath locates a Helm value. Only shown may be printed: it has placeholders for secret keys.
type valuePath struct{ actual, shown string }

func (p valuePath) join(actual, shown string) valuePath {
	return valuePath{strings.TrimPrefix(p.actual+"."+actual, "."), strings.TrimPrefix(p.shown+"."+shown, ".")}
}

var portName = regexp.MustCompile(`(^|[._-])ports?\b|Ports?\b`)

var credentialName = regexp.MustCompile(`(?i)passw|secret|token|key|credential|cert|salt|dsn|\bpin\b`)

// mergeValues adds values from a file, ConfigMap or Secret.
func (s *step) mergeValues(in *installation, own *helm.Values, isSecret bool) {
	if _, hasMetadata := own.Merged["sops"].(map[string]any); hasMetadata {
		delete(own.Merged, "sops")
	}
	known := len(in.hidden)
	own.Merged, _ = in.hideBelow(valuePath{}, own.Merged, isSecret).(map[string]any)
	in.Values.Merge(own.Merged)
	in.Values.Files = append(in.Values.Files, own.Files...)
	if len(in.hidden) > known {
		s.assume("the Helm values in %s are encrypted or secret, so the release was evaluated with placeholders for them", own.Files[0].Source)
		s.limitAssumption(in.hidden[known].placeholder)
	}
}

// limitAssumption states that the last assumption concerns only the values with placeholders.
// Lint then treats only the findings that name a placeholder as unproven.
func (s *step) limitAssumption(placeholder string) {
	s.setTopic(effect.AssumedValuesTopic)
	s.gaps[len(s.gaps)-1].Facts = []string{placeholder}
}

// hideBelow returns the value with placeholders for its hidden parts. The Booleans, zeros and empty strings of a Secret stay,
// because they switch parts of the release on or off, and Helm's conditions accept only Booleans.
func (in *installation) hideBelow(path valuePath, value any, isSecret bool) any {
	switch v := value.(type) {
	case map[string]any:
		out := map[string]any{}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			shown := key
			if isSecret {
				shown = in.hideKey(path, key)
			}
			if child := in.hideBelow(path.join(key, shown), v[key], isSecret); in.location.IsZero() {
				out[key] = child // no template can print the key, and it shows whether the value affects traffic
			} else {
				out[shown] = child
			}
		}
		return out
	case []any:
		for i := range v {
			v[i] = in.hideBelow(path.join(strconv.Itoa(i), strconv.Itoa(i)), v[i], isSecret)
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

func (in *installation) hide(path valuePath, value any) string {
	h := hiddenValue{path: path, placeholder: source.Placeholder(path.shown), digest: source.Digest(value)}
	in.guessed, in.hidden = true, append(in.hidden, h)
	if !credentialName.MatchString(path.actual) {
		in.otherInputs = append(in.otherInputs, h.digest)
	}
	return h.placeholder
}

// hideNumber keeps the type, because templates compare and add numbers. An edit of an inert number, such as a replica count, is ignored.
func (in *installation) hideNumber(path valuePath, value float64) float64 {
	placeholder := 17.0 // valid as a percentage, weight or count, and rare enough to be found in the output
	if portName.MatchString(path.actual) {
		placeholder = float64(source.PlaceholderNumber(path.shown))
	} else if number, err := strconv.ParseFloat(source.Placeholder(path.shown), 64); err == nil {
		placeholder = number
	}
	key := path.actual[strings.LastIndexByte(path.actual, '.')+1:]
	if len(effect.SignificantValues(map[string]any{key: value}, false)) > 0 {
		in.hide(path, value)
		h := &in.hidden[len(in.hidden)-1]
		h.placeholder, h.isNumber = strconv.Itoa(int(placeholder)), true
	}
	return placeholder
}

// recordPlaceholders adds the placeholders that the step used to the summary, and to the gaps of limitAssumption.
func (s *step) recordPlaceholders(summary *Summary) {
	var ofValues []string
	for _, in := range s.installations {
		for _, h := range in.hidden {
			ofValues = append(ofValues, h.placeholder)
		}
	}
	for _, name := range s.missingPaths {
		ofValues = append(ofValues, source.Placeholder(name))
	}
	for _, placeholder := range ofValues {
		summary.placeholders[placeholder] = true
	}
	for _, name := range s.substitution.placeholders {
		summary.placeholders[source.Placeholder(name)] = true
	}
	for i := range s.gaps {
		if gap := &s.gaps[i]; gap.Topic == effect.AssumedValuesTopic && len(gap.Facts) > 0 {
			gap.Facts = slices.Concat(gap.Facts, ofValues)
		}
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
		if matters || !appears && !h.isKey && !credentialName.MatchString(h.path.actual) {
			description := cmp.Or(h.description, "the Helm value "+h.path.shown+", which is encrypted or comes from a Secret")
			s.dependsOnValues(description, h.path.actual, h.digest)
		}
	}
}

// payloadFields carry text to the application, such as the value of an added header.
var payloadFields = []string{"set", "add", "env", "args", "command", "image"}

// reportSecretNumbers finds the fields of routes and policies that depend on a placeholder number, which looks like a real value.
// Templates can calculate with a number, so the release is rendered again with other placeholders.
func (s *step) reportSecretNumbers(ctx context.Context, in *installation, r *release.Release, docs []source.Document) {
	if !slices.ContainsFunc(in.hidden, func(h hiddenValue) bool { return h.isNumber }) {
		return
	}
	trial := *in
	trial.Values.Merged, _ = in.withOtherNumbers("", in.Values.Merged).(map[string]any)
	other, _ := s.renderChart(ctx, &trial, s.isUpgrade(r)) // the first rendering reports errors
	for _, doc := range docs {
		var first, second struct{ Spec any }
		i := slices.IndexFunc(other.Documents, func(d source.Document) bool { return d.ID == doc.ID })
		if i < 0 || !isTrafficManifest.Match(doc.Text) || doc.Decode(&first) != nil || other.Documents[i].Decode(&second) != nil {
			continue
		}
		object := result.Ref{Kind: doc.Kind, Namespace: cmp.Or(doc.Namespace, in.Namespace), Name: doc.Name, Source: doc.Source}
		for _, change := range fields.Changes("spec", second.Spec, first.Spec) {
			s.gaps = append(s.gaps, effect.SecretNumber(object, change.Path))
		}
	}
}

// withOtherNumbers returns a copy of a value in which each placeholder number is one higher.
func (in *installation) withOtherNumbers(path string, value any) any {
	switch v := value.(type) {
	case map[string]any:
		out := map[string]any{}
		for key, child := range v {
			out[key] = in.withOtherNumbers(path+"."+key, child)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, child := range v {
			out[i] = in.withOtherNumbers(path+"."+strconv.Itoa(i), child)
		}
		return out
	case float64:
		if slices.ContainsFunc(in.hidden, func(h hiddenValue) bool { return "."+h.path.shown == path && h.placeholder == fmt.Sprint(v) }) {
			return v + 1
		}
	}
	return value
}
