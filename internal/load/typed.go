package load

import (
	"reflect"
	"regexp"
	"strconv"
	"strings"

	yaml "go.yaml.in/yaml/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// maxWarnings bounds the diagnostics about one object that is kept.
const maxWarnings = 20

// decodeKubernetes fills one of Kubernetes' own types.
func decodeKubernetes(it *item, obj runtime.Object) (warnings []problem, p *problem) {
	raw, p := it.json(nil)
	if p != nil {
		return nil, p
	}
	strict, err := kjson.UnmarshalStrict(raw, obj)
	if err == nil {
		err = checkKept(obj)
	}
	if err != nil {
		return nil, it.typeError(err)
	}
	warnings = it.warnings
	for _, err := range strict {
		w, repeated := it.strictError(err.Error())
		if repeated && it.raw != nil && it.node != nil {
			// Go merges the values of a repeated JSON key, whereas kubectl keeps the last one.
			reflect.ValueOf(obj).Elem().SetZero()
			return decodeKubernetes(&item{line: it.line, node: it.node}, obj)
		}
		if w != nil && len(warnings) < maxWarnings {
			warnings = append(warnings, *w)
		}
	}
	return warnings, nil
}

// checkKept fails for an object that is kept as it is written and cannot be read.
func checkKept(obj runtime.Object) error {
	o, ok := obj.(*unstructured.Unstructured)
	if !ok {
		return nil
	}
	switch o.GetKind() {
	case snapshot.Resizer:
		return nil
	case "ScaledObject":
		return snapshot.CheckScaledObject(o)
	case "Canary":
		return Written(o, &Canary{})
	}
	return Written(o, &Rollout{})
}

var (
	strictField = regexp.MustCompile(`^(unknown|duplicate) field "(.*)"$`)
	typeField   = regexp.MustCompile(`cannot unmarshal (.+) into Go struct field [^.\s]+\.(\S+) of type (\S+)`)
	embedded    = regexp.MustCompile(`\.[A-Z]\w*`) // structs of Go that have no name in JSON
	typeValue   = regexp.MustCompile(`cannot unmarshal (.+) into Go value of type (\S+)`)
	// retiredField matches the route fields that Gateway API 1.7 renamed. Older CRDs have them, and no Istio release reads them.
	retiredField = regexp.MustCompile(`^spec\.rules\[\d+\]\.sessionPersistence\.(sessionName|cookieConfig)$`)
)

// strictError describes an unknown or repeated field. It ignores unknown fields in the status,
// which users do not write.
func (it *item) strictError(text string) (p *problem, repeated bool) {
	m := strictField.FindStringSubmatch(text)
	if m == nil {
		return problemf(0, "%s", text), false
	}
	line := it.lineOf(m[2], "")
	if m[1] == "duplicate" {
		return problemf(line, "field %q is set twice", m[2]), true
	}
	if m[2] == "status" || strings.HasPrefix(m[2], "status.") || retiredField.MatchString(m[2]) {
		return nil, false
	}
	p = problemf(line, "unknown field %q: it has no effect", m[2])
	p.unknownField = m[2]
	return p, false
}

// typeError words an error of decoding.
func (it *item) typeError(err error) *problem {
	if ok, offset := kjson.SyntaxErrorOffset(err); ok && it.raw != nil {
		return problemf(it.line+lines(it.raw[:min(int(offset), len(it.raw))]), "not valid JSON: %s", err)
	}
	if p := it.quantityError(err); p != nil {
		return p
	}
	text := strings.TrimPrefix(err.Error(), "json: ")
	if m := typeField.FindStringSubmatch(text); m != nil {
		value, _, _ := strings.Cut(m[1], " ")
		field := embedded.ReplaceAllString(m[2], "")
		return problemf(it.lineOf(field, value), "%s: expected %s, found %s", field, typeName(m[3]), valueName(m[1]))
	}
	if m := typeValue.FindStringSubmatch(text); m != nil {
		return problemf(0, "expected %s, found %s", typeName(m[2]), valueName(m[1]))
	}
	return problemf(0, "%s", text)
}

// typeName says what a Go type is in JSON.
func typeName(t string) string {
	switch t = strings.TrimLeft(t, "*"); {
	case strings.HasPrefix(t, "[]uint8"):
		return "base64 text"
	case strings.HasPrefix(t, "[]"):
		return "a list"
	case strings.HasPrefix(t, "map["):
		return "an object"
	case strings.HasPrefix(t, "int"), strings.HasPrefix(t, "uint"):
		return "an integer (" + t + ")"
	case strings.HasPrefix(t, "float"):
		return "a number"
	case t == "bool":
		return "a boolean"
	case t == "string":
		return "a string"
	}
	_, short, _ := strings.Cut(t, ".")
	switch short {
	case "Protocol", "DNSPolicy", "RestartPolicy", "PodPhase", "ServiceAffinity",
		"Hostname", "PreciseHostname", "ObjectName", "SectionName", "Namespace", "FromNamespaces", "Kind", "Group", "HTTPMethod", "HeaderName", "Duration", "GatewayController":
		return "a string"
	}
	if strings.HasSuffix(short, "Type") { // ServiceType, PathMatchType, …
		return "a string"
	}
	return "an object (" + short + ")"
}

// valueName says what Go's decoder found.
func valueName(v string) string {
	switch {
	case v == "object":
		return "an object"
	case v == "array":
		return "a list"
	case v == "string":
		return "a string"
	case v == "bool":
		return "a boolean"
	case strings.HasPrefix(v, "number "):
		return strings.TrimPrefix(v, "number ")
	}
	return "a " + v
}

// lineOf finds the line of a field: "spec.ports[0].name", or "spec.ports.name"
// with any element of the list whose value is of that JSON type. 0 if not found.
func (it *item) lineOf(field, value string) int {
	root, p := it.tree()
	if p != nil {
		return 0
	}
	return findLine(root, strings.FieldsFunc(field, func(r rune) bool { return r == '.' || r == '[' || r == ']' }), value)
}

// lineNear is lineOf for a field that may be missing: the line of what it is
// missing from.
func (it *item) lineNear(field string) int {
	for field != "" {
		if line := it.lineOf(field, ""); line > 0 {
			return line
		}
		field = field[:max(strings.LastIndexAny(field, ".["), 0)]
	}
	return 0
}

func findLine(n *yaml.Node, path []string, value string) int {
	n = dealias(n)
	if len(path) == 0 {
		if value == "" || jsonType(n) == value {
			return n.Line
		}
		return lineOfType(n, value)
	}
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			if n.Content[i].Value != path[0] {
				continue
			}
			line := findLine(n.Content[i+1], path[1:], value)
			if line > 0 && len(path) == 1 {
				return n.Content[i].Line
			}
			return line
		}
	case yaml.SequenceNode:
		if path[0] != "" && path[0][0] >= '0' && path[0][0] <= '9' {
			for i, c := range n.Content {
				if path[0] == strconv.Itoa(i) {
					return findLine(c, path[1:], value)
				}
			}
		}
		for _, c := range n.Content {
			if line := findLine(c, path, value); line > 0 {
				return line
			}
		}
	}
	return 0
}

// lineOfType finds the first element of a list, or value of a mapping, that is
// of a JSON type.
func lineOfType(n *yaml.Node, value string) int {
	for i, c := range n.Content {
		isKey := n.Kind == yaml.MappingNode && i%2 == 0
		if !isKey && jsonType(dealias(c)) == value {
			return c.Line
		}
	}
	return 0
}

// jsonType is the word of Go's decoder for a node's type.
func jsonType(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "object"
	case yaml.SequenceNode:
		return "array"
	}
	s, p := resolve(n)
	switch {
	case p != nil, s.kind == number:
		return "number"
	case s.kind == boolean:
		return "bool"
	case s.kind == text:
		return "string"
	}
	return "null"
}

// settleMeta gives the object the type and namespace that it was read with, and
// drops the managedFields of a controller's resource, which no overlay needs.
func settleMeta(obj runtime.Object, h head) {
	obj.GetObjectKind().SetGroupVersionKind(schema.FromAPIVersionAndKind(h.apiVersion, h.kind))
	if m, ok := obj.(metav1.Object); ok {
		m.SetName(h.name)
		m.SetNamespace(h.namespace)
		if metav1.GetControllerOfNoCopy(m) != nil {
			m.SetManagedFields(nil)
		}
	}
}

// addUnmodelled keeps an object as it is, and its text for whoever
// writes the input out again.
func (out *parsed) addUnmodelled(it *item, gk groupKind, ref result.Ref) {
	raw, p := it.json(nil)
	if p != nil {
		out.fail(ref, it.line, p)
		return
	}
	o, err := decodeUnmodelled(raw)
	if err != nil {
		out.fail(ref, it.line, it.typeError(err))
		return
	}
	o.(*unmodelledObject).Name = ref.Name
	out.unmodelled = append(out.unmodelled, o.(*unmodelledObject).row(gk, ref.Namespace, ref.Source))
	out.unmodelledJSON = append(out.unmodelledJSON, raw)
}
