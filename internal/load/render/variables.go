package render

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/fluxcd/pkg/envsubst"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// maxSubstituted limits the bytes that variables add to one Kustomization, because substitution runs outside the sandbox.
const maxSubstituted = 64 << 20

type postBuild struct {
	Substitute         map[string]string
	SubstituteFrom     []fluxReference
	SubstituteStrategy string
}

// variables are those of one Flux Kustomization.
type variables struct {
	values       map[string]string
	incomplete   bool // a ConfigMap or Secret is not in the input, so it might define any variable
	always       bool // substitute even without variables
	placeholders []string
	undefined    []string // used without a default
	substituted  int

	missing []string          // the sources that are not in the input
	secrets map[string]string // digests of the secret values, by name
	public  []string          // the variables whose values are in the repository, in plain text
	routing []string          // the variables whose placeholders are in a route or policy
}

func (s *step) lacksVariables() bool {
	spec, _ := decodeSpec[struct{ PostBuild postBuild }](&s.controller) // rendering reports the error
	return slices.ContainsFunc(spec.PostBuild.SubstituteFrom, func(ref fluxReference) bool {
		return ref.Kind == "ConfigMap" && s.known.find(s, ref.Kind, s.controller.Namespace, ref.Name) == nil
	})
}

func (s *step) variables(spec *postBuild) *variables {
	v := &variables{values: map[string]string{}, secrets: map[string]string{}, always: spec.SubstituteStrategy == "Always"}
	for _, ref := range spec.SubstituteFrom {
		data := dataOf(s.lookup(ref.Kind, s.controller.Namespace, ref.Name))
		if data == nil {
			v.incomplete, v.missing = true, append(v.missing, ref.Kind+" "+s.controller.Namespace+"/"+ref.Name)
		}
		for name, value := range data {
			if v.values[name] = value; ref.Kind == "Secret" || isEncrypted(value) {
				v.values[name], v.secrets[name] = source.Placeholder(name), source.Digest(value)
			}
		}
	}
	maps.Copy(v.values, spec.Substitute)
	for name, value := range v.values {
		if value != source.Placeholder(name) && !snapshot.HasVariable(value) {
			v.public = append(v.public, name)
		}
	}
	if len(spec.Substitute)+len(spec.SubstituteFrom) > 0 || v.always {
		for _, assignment := range s.Variables {
			name, value, _ := strings.Cut(assignment, "=")
			v.values[name] = value
		}
	}
	return v
}

func (v *variables) substitute(doc *source.Document) error {
	if len(v.values) == 0 && !v.incomplete && !v.always || !bytes.ContainsRune(doc.Text, '$') || doc.Kind == "CustomResourceDefinition" {
		return nil
	}
	const optOut = "kustomize.toolkit.fluxcd.io/substitute"
	var resource struct{ Metadata objectMetadata }
	if doc.Decode(&resource) == nil &&
		(resource.Metadata.Labels[optOut] == "disabled" || resource.Metadata.Annotations[optOut] == "disabled") {
		return nil
	}
	written := string(doc.Text)
	text, err := evaluate(written, func(name string) (string, bool) {
		value, defined := v.values[name]
		if !defined && v.incomplete && !hasDefault(written, name) {
			value = source.Placeholder(name)
		} else if !defined && !hasDefault(written, name) {
			v.undefined = append(v.undefined, name)
		}
		if value == source.Placeholder(name) && doc.Kind != "Secret" && doc.Kind != "ConfigMap" {
			v.placeholders, doc.Guessed = append(v.placeholders, name), true
			if isTrafficManifest.MatchString(written) && !credentialName.MatchString(name) {
				v.routing = append(v.routing, name)
			}
		}
		if v.substituted += len(value); v.substituted > maxSubstituted {
			return "", false
		}
		return strings.ReplaceAll(value, "\n", ""), true
	})
	switch {
	case v.substituted > maxSubstituted:
		return fmt.Errorf("the Flux substitution variables expand to more than %d MiB", maxSubstituted>>20)
	case err != nil:
		return fmt.Errorf("cannot substitute variables in %s: %w", doc.ID, err)
	}
	setText(doc, []byte(text))
	return nil
}

// dependsOnVariables records the variables of routes and policies whose unknown values can change, although their placeholders do not.
func (s *step) dependsOnVariables() {
	v := &s.substitution
	for _, name := range v.routing {
		text := effect.Problem("a route or policy uses the Flux variable %s, and the change edits or replaces the source of its value, "+
			"which is secret or not in the input.", name).
			Next(`To check the new value, render both revisions with "flux build" and compare the output.`)
		s.unevaluated = append(s.unevaluated, Unanalyzed{Owner: name, Digest: v.secrets[name], Reason: text})
		for i := 0; v.secrets[name] == "" && i < len(v.missing); i++ {
			s.unevaluated = append(s.unevaluated, Unanalyzed{Owner: name, Digest: v.missing[i], Reason: text, OnlyExisting: true})
		}
	}
}

// evaluate turns the library's panics, such as for a substring out of range, into errors.
func evaluate(text string, lookup func(string) (string, bool)) (out string, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("invalid variable substitution expression: %v", cause)
		}
	}()
	return envsubst.Eval(text, lookup)
}

func hasDefault(text, name string) bool {
	return slices.ContainsFunc([]string{":=", ":-", "="}, func(operator string) bool { return strings.Contains(text, "${"+name+operator) })
}

func placeholderGap(unset []string) result.Gap {
	names := slices.Sorted(slices.Values(unset))
	for i, name := range names {
		names[i] = name + "=" + source.Placeholder(name)
	}
	return result.Gap{Kind: result.Assumed, Text: "Some Flux or helmfile variables are secret or are set outside the input, " +
		"so mesh-audit uses placeholder values: " +
		strings.Join(names, ", ") + ". Use --var KEY=VALUE to set them."}
}

// RenamedVariables pairs the unset variables that a change introduces with those that it no longer uses, and the remaining ones
// with literal values. It returns assignments that give each pair the same value, and a gap for that assumption.
func RenamedVariables(base, head *Summary) (assignments []string, gaps []result.Gap) {
	removed, added := effect.Unmatched(base.Unset, head.Unset, strings.Clone), effect.Unmatched(head.Unset, base.Unset, strings.Clone)
	for i := range min(len(removed), len(added)) {
		assignments = append(assignments, added[i]+"="+source.Placeholder(removed[i]))
		gaps = append(gaps, effect.Bind(effect.Unknown("variable-renamed", result.Ref{Kind: "Variable", Name: added[i]},
			effect.Problem("this variable replaces %s, and requests might fail if their values differ.", removed[i]).
				Next("Set both with --var KEY=VALUE."))))
	}
	paired := len(assignments)
	for _, name := range slices.Concat(added[paired:], removed[paired:]) {
		if value := cmp.Or(head.literalIn(base, name), base.literalIn(head, name)); value != "" {
			assignments = append(assignments, name+"="+value)
			gaps = append(gaps, effect.Unknown("variable-or-literal", result.Ref{Kind: "Variable", Name: name},
				effect.Problem("one revision has this variable where the other has a literal value, and requests might fail if they differ.").
					Next("Set it with --var %s=VALUE.", name)))
		}
	}
	return assignments, gaps
}

// literalIn returns the text that another revision has in place of a variable, or "".
func (s *Summary) literalIn(other *Summary, variable string) string {
	placeholder := source.Placeholder(variable)
	var values []string
	for key, docs := range s.outputs {
		for _, doc := range docs {
			if doc.Kind == "Secret" || !bytes.Contains(doc.Text, []byte(placeholder)) {
				continue
			}
			for _, same := range other.outputs[key] {
				if a, b := any(nil), any(nil); same.ID == doc.ID && doc.Decode(&a) == nil && same.Decode(&b) == nil {
					values = append(values, replacements(placeholder, a, b)...)
				}
			}
		}
	}
	slices.Sort(values)
	return cmp.Or(values...)
}

// replacements returns the texts that b has where a has the placeholder.
func replacements(placeholder string, a, b any) (out []string) {
	switch a := a.(type) {
	case map[string]any:
		fields, _ := b.(map[string]any)
		for key := range fields {
			out = append(out, replacements(placeholder, a[key], fields[key])...)
		}
	case []any:
		items, _ := b.([]any)
		for i := range min(len(a), len(items)) {
			out = append(out, replacements(placeholder, a[i], items[i])...)
		}
	default:
		prefix, suffix, found := strings.Cut(fmt.Sprint(a), placeholder)
		if value := strings.TrimSuffix(strings.TrimPrefix(fmt.Sprint(b), prefix), suffix); found && prefix+value+suffix == fmt.Sprint(b) {
			return []string{value}
		}
	}
	return out
}

// replaceVariables applies --var to text that no Flux Kustomization deploys. Other variables stay as they are.
func (r *run) replaceVariables(text []byte) []byte {
	for _, assignment := range slices.Backward(r.Variables) {
		name, value, _ := strings.Cut(assignment, "=")
		text = bytes.ReplaceAll(text, []byte("${"+name+"}"), []byte(value))
	}
	return text
}

// usesVariables reports Helm values that contain the value of a --var flag, which often comes from a Secret.
func (r *run) usesVariables(values map[string]any) bool {
	return slices.ContainsFunc(r.Variables, func(assignment string) bool {
		_, value, _ := strings.Cut(assignment, "=")
		return value != "" && strings.Contains(fmt.Sprint(values), value)
	})
}

// lenientFlux matches an installation of Flux in which an undefined variable is empty.
var lenientFlux = regexp.MustCompile(`kustomize-controller:v(0|1\.[0-8])\.|StrictPostBuildSubstitutions=false`)

// checkUndefinedVariables reports the variables that fail a whole Kustomization since kustomize-controller 1.9.
// If the base revision has such variables too, its Flux evidently accepts them.
func (r *run) checkUndefinedVariables(roots []*entry, steps []*step) {
	affected := slices.DeleteFunc(slices.Clone(steps), func(s *step) bool { return len(s.substitution.undefined) == 0 })
	isLenient := func(doc source.Document) bool { return doc.Kind == "Deployment" && lenientFlux.Match(doc.Text) }
	if r.out.Summary.hasUndefined = len(affected) > 0; len(affected) == 0 ||
		slices.ContainsFunc(steps, func(s *step) bool { return slices.ContainsFunc(s.docs, isLenient) }) ||
		slices.ContainsFunc(roots, func(e *entry) bool { return slices.ContainsFunc(e.documents("kustomize-controller"), isLenient) }) {
		return
	}
	for _, s := range affected {
		names := strings.Join(slices.Compact(slices.Sorted(slices.Values(s.substitution.undefined))), ", ")
		if r.Base != nil && !r.Base.hasUndefined {
			s.gaps = append(s.gaps, effect.Bind(effect.Unknown("undefined-variables", s.object,
				effect.Problem("the change uses undefined Flux variables: %s.", names).
					Explain("Since kustomize-controller 1.9, that fails the whole Kustomization.").
					Next("Define each variable, give it a default as in ${NAME:=value}, or escape it as $${NAME}."))))
		} else {
			s.assume("undefined Flux variables are assumed to be empty, as before kustomize-controller 1.9: %s", names)
		}
	}
}
