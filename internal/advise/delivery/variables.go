package delivery

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/fields"
)

// variableReference matches ${NAME}, also with an operator, as in ${NAME:=default}.
var variableReference = regexp.MustCompile(`\$\{([A-Za-z_]\w*)[^}]*\}`)

func allScalars(value any) []string {
	return slices.Concat(slices.Collect(maps.Values(fields.Scalars(value)))...)
}

// asJSON converts an API type to the types of encoding/json.
func asJSON(typed any) (value any) {
	text, _ := json.Marshal(typed) // API types cannot fail
	_ = json.Unmarshal(text, &value)
	return value
}

// manifestOf returns an object as it is written in its file, or nil if that is not plain YAML.
func (w *workTree) manifestOf(o *object) *manifest {
	if !isRegularFile(o.path) {
		return nil
	}
	f := w.fileAt(o.path)
	at, found := f.find(o)
	if !found {
		return nil
	}
	return f.at(at)
}

// unsubstitutedSpec returns the spec of an object before its variables were replaced.
func (w *workTree) unsubstitutedSpec(o *object) map[string]any {
	if text := o.document.Unsubstituted; text != nil {
		return fieldsAt((&object{document: source.Document{Text: text}}).value(), "spec")
	}
	if o.isSubstitutedInFile() {
		if m := w.manifestOf(o); m != nil {
			return fieldsAt(m.fields, "spec")
		}
	}
	return fieldsAt(o.value(), "spec")
}

// isSubstitutedInFile reports whether --var might have changed the object's file when it was read.
func (o *object) isSubstitutedInFile() bool {
	return o.deployer.root.layout == render.PlainFiles && len(o.deployer.view.options.Variables) > 0
}

func (o *object) mayHaveVariables() bool {
	return o.document.Unsubstituted != nil || o.isSubstitutedInFile() || bytes.Contains(o.document.Text, []byte("${"))
}

// Secrets are the values in the mesh that come from a Secret, or from another variable that the repository does not define.
// The values of a mesh from manifests can be placeholders.
type Secrets struct {
	values    []string          // the longest first
	variables map[string]string // by value
	domains   sets.Set[string]  // the values that match only complete labels, in lowercase
}

// add makes another value secret.
func (s *Secrets) add(value, variable string) {
	if slices.Contains(s.values, value) {
		return
	}
	if s.variables == nil {
		s.variables = map[string]string{}
	}
	s.variables[value] = variable
	s.values = append(s.values, value)
	slices.SortStableFunc(s.values, func(a, b string) int { return len(b) - len(a) })
}

// VariableIn returns the name of a variable whose value is in a text, or "".
func (s Secrets) VariableIn(text string) string {
	for _, value := range s.values {
		if s.occursIn(text, value) {
			return s.variables[value]
		}
	}
	return ""
}

// Redact replaces each value in a text with its variable. Placeholders stay.
func (s Secrets) Redact(text string) string {
	for _, value := range s.values {
		if value != source.Placeholder(s.variables[value]) {
			text = s.replace(text, value, "${"+s.variables[value]+"}")
		}
	}
	return text
}

// Writer redacts each write. Reports write complete lines.
func (s Secrets) Writer(w io.Writer) io.Writer {
	if len(s.values) == 0 {
		return w
	}
	return redactingWriter{s, w}
}

type redactingWriter struct {
	secrets Secrets
	out     io.Writer
}

func (w redactingWriter) Write(text []byte) (int, error) {
	_, err := io.WriteString(w.out, w.secrets.Redact(string(text)))
	return len(text), err
}

// Secrets returns the values that must not be written or printed.
func (r *Repository) Secrets() Secrets { return r.inventory.secrets }

// minSecretLength omits ports, counts and short words, which also occur in unrelated text.
const minSecretLength = 6

// findSecrets compares the routes and policies that have variables with their versions in the mesh.
func (sc *scanner) findSecrets() {
	variables := map[string]string{}
	for _, o := range sc.substitutableObjects() {
		if o.mayHaveVariables() {
			maps.Copy(variables, sc.secretsOf(o))
		}
	}
	if len(variables) == 0 {
		return
	}
	names := sc.publicNames()
	values := filter(slices.Sorted(maps.Keys(variables)), func(value string) bool {
		return len(value) >= minSecretLength && !revealsValue(names, value)
	})
	slices.SortStableFunc(values, func(a, b string) int { return len(b) - len(a) })
	sc.secrets = Secrets{values: values, variables: variables}
	sc.findSecretDomains()
}

// mayHaveVariables avoids parsing the plain files that have none.
func (d *deployer) mayHaveVariables() bool {
	hasVariable := func(f render.File) bool { return bytes.Contains(f.Data, []byte("${")) }
	return len(d.Files) == 0 || len(d.view.options.Variables) > 0 || slices.ContainsFunc(d.Files, hasVariable)
}

// substitutableObjects returns the routes and policies of the deployers that might use variables.
func (inv *inventory) substitutableObjects() (objects []*object) {
	for _, d := range filter(inv.deployers, (*deployer).mayHaveVariables) {
		objects = append(objects, filter(inv.objectsOf(d), func(o *object) bool { return o.id.ConfiguresTraffic() })...)
	}
	return objects
}

// publicNames returns the names that every report shows, and the hosts that Sidecars already have in Git.
// A variable such as the name of the environment often equals one.
func (sc *scanner) publicNames() string {
	names := []string{"svc.cluster.local"}
	for _, table := range sc.options.Mesh.Tables() {
		for m := range table.All() {
			names = append(names, m.Name+"."+m.Namespace+".svc.cluster.local")
		}
	}
	top := sc.top().Key()
	for _, d := range sc.deployers {
		names = append(names, strings.TrimPrefix(d.root.dir, top))
	}
	names = slices.DeleteFunc(names, snapshot.HasVariable)
	for _, o := range sc.objectsOfKind(sc.active, "Sidecar") {
		if m := sc.manifestOf(o); m != nil {
			names = append(names, allScalars(m.fields)...)
		}
	}
	return strings.Join(names, " ")
}

// scalarsIn returns the fields of the object's spec in a mesh, as fields.Scalars does.
func (o *object) scalarsIn(mesh *snapshot.Snapshot) map[string][]string {
	key := snapshot.Key{Kind: o.id.Kind, Namespace: o.id.Namespace, Name: o.id.Name}
	if o.id.Kind+"."+o.id.Group == snapshot.GatewayKind {
		key.Kind = snapshot.GatewayKind
	}
	return fields.Scalars(asJSON(mesh.SpecOf(key)))
}

// secretsOf returns the names of an object's secret variables, by value.
func (sc *scanner) secretsOf(o *object) map[string]string {
	deployed := o.scalarsIn(sc.options.Mesh)
	variables := map[string]string{}
	for at, written := range fields.Scalars(sc.unsubstitutedSpec(o)) {
		substituted := filter(deployed[at], func(text string) bool { return !slices.Contains(written, text) })
		for _, template := range written {
			maps.Copy(variables, valuesOfVariables(template, substituted))
		}
	}
	maps.DeleteFunc(variables, func(_, name string) bool { return slices.Contains(o.deployer.evidence().PublicVariables, name) })
	return variables
}

// valuesOfVariables returns the names of a template's variables, by the values that they have in some texts. It omits default values.
func valuesOfVariables(template string, texts []string) map[string]string {
	references := variableReference.FindAllStringSubmatch(template, -1)
	if len(references) == 0 {
		return nil
	}
	literals := variableReference.Split(template, -1)
	for i := range literals {
		literals[i] = regexp.QuoteMeta(literals[i])
	}
	pattern, err := regexp.Compile("(?s)^" + strings.Join(literals, "(.*?)") + "$")
	if err != nil { // the template is too large, or is not UTF-8
		return nil
	}
	variables := map[string]string{}
	for _, text := range texts {
		for i, value := range pattern.FindStringSubmatch(text) {
			if i > 0 && !strings.Contains(template, value) {
				variables[value] = references[i-1][1]
			}
		}
	}
	return variables
}
