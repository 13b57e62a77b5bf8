package load

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var (
	// scaffoldVariable matches the project templates of Backstage and Cookiecutter. They are copied, not deployed.
	scaffoldVariable = regexp.MustCompile(`\$\{\{-?\s*values\.|\{\{-?\s*cookiecutter\.`)
	shellVariable    = regexp.MustCompile(`\$\{([A-Za-z_]\w*)\}`)
	templateKind     = regexp.MustCompile(`(?m)(?:^\s*(?:- )?|[{,]\s*)"?kind"?:\s*["']?(\w+)`)
	templateValue    = regexp.MustCompile(`\$?\{\{.*?\}\}|\$\{.*?\}|\$\w+|<%.*?%>`)
	templateLogic    = regexp.MustCompile(`(?m)^\s*(\{\{|\{%|<%|%\{).*$`)
)

// renderAdvice explains how to make a YAML file with placeholders readable.
func renderAdvice(document string) effect.Message {
	if m := shellVariable.FindStringSubmatch(document); m != nil && !strings.Contains(document, "{{") {
		return effect.Problem("the file is an unrendered template: it contains %s", m[0]).
			Next("Set the variable with --var %s=VALUE, or use --render COMMAND, which must print all manifests.", m[1])
	}
	return effect.Problem("the file is an unrendered template").Next("Render it with --render COMMAND, which must print all manifests.")
}

// namePattern matches the example and the regular expression that Kubernetes appends to an error about a name.
var namePattern = regexp.MustCompile(` \(e\.g\. .*regex used for validation is '.*'\)`)

// withoutPattern shortens an error about a name, and names the remedy if the cause is a variable.
func withoutPattern(text string) string {
	short := namePattern.ReplaceAllString(text, "")
	if m := shellVariable.FindStringSubmatchIndex(short); m != nil && short != text {
		if end := strings.Index(short[m[1]:], `": `); end >= 0 {
			return short[:m[1]+end] + `" contains an unset variable. Set it with --var ` + short[m[2]:m[3]] + "=VALUE"
		}
	}
	return short
}

// addTemplateFile records the resources in a file such as route.yaml.j2, exactly like templates in YAML files.
func (r *Result) addTemplateFile(file render.File, isUndeployed func() bool) {
	if scaffoldVariable.Match(file.Data) {
		return
	}
	var resources []source.Document
	shared := source.Statements(string(file.Data)) // can affect every document of the file
	for _, doc := range source.Cut(file.Name, file.Data) {
		kinds := templateKind.FindAllSubmatch(doc.Text, -1)
		if len(kinds) == 0 && !render.DeclaresTraffic(doc.Text) {
			shared += string(doc.Text)
		} else if render.DeclaresTraffic(doc.Text) || isManifest(nil, doc.Text) && isReadKind(string(kinds[0][1])) {
			resources = append(resources, doc)
		}
	}
	for _, doc := range resources {
		object, text := templateObject(doc), string(doc.Text)+"\n"+shared
		isOutput := func(o Object) bool {
			id := idOf(o)
			sameName := id.Name == object.Name || object.Name == "" && o.Source.File == strings.TrimSuffix(file.Name, path.Ext(file.Name))
			return id.Kind == object.Kind && sameName && (id.Namespace == object.Namespace || object.Namespace == "")
		}
		r.recordTemplate(text, isUndeployed())
		part := render.Unanalyzed{
			Object: result.Ref{Kind: "File", Name: file.Name, Source: doc.Source}, Digest: source.Digest(source.Significant(text)),
		}
		switch {
		case !slices.ContainsFunc(r.Objects, isOutput):
			r.Passed = append(r.Passed, Passed{Source: doc.Source, Why: Template, Object: object, document: text})
			if isUndeployed() { // without a reason, the part only shows that a change that adds the output has kept the template
				r.Rendering.Unanalyzed = append(r.Rendering.Unanalyzed, part)
			}
		case render.DeclaresTraffic(doc.Text): // the output is analyzed, but an edit might not have reached it yet
			part.Reason = effect.Problem("the file is a template.").
				Next("If the input also contains the up-to-date rendered file, skip the template with --exclude.")
			r.Rendering.Unanalyzed = append(r.Rendering.Unanalyzed, part)
		}
	}
}

// addTemplates adds the template files, and finds the templates that nothing deploys.
func (r *Result) addTemplates(rendered *render.Result) {
	r.Rendering.UndeployedTemplates = map[string]bool{}
	analyzed := sync.OnceValue(r.directories)
	for _, p := range r.Passed {
		if p.Why == Template && p.document != "" {
			isEncrypted := strings.Contains(p.document, encryptedValue)
			r.recordTemplate(p.document, !isEncrypted && rendered.IsUndeployed(p.Source.File, analyzed()))
		}
	}
	for _, file := range rendered.Templates {
		r.addTemplateFile(file, sync.OnceValue(func() bool { return rendered.IsUndeployed(file.Name, analyzed()) }))
	}
}

// directories returns the directories of the analyzed resources.
func (r *Result) directories() []string {
	dirs := sets.New[string]()
	for _, o := range r.Objects {
		dirs.Insert(path.Dir(o.Source.File))
	}
	return dirs.UnsortedList()
}

func (r *Result) recordTemplate(text string, isUndeployed bool) {
	key := source.Significant(text)
	copyIsUndeployed, hasCopy := r.Rendering.UndeployedTemplates[key]
	r.Rendering.UndeployedTemplates[key] = isUndeployed && (copyIsUndeployed || !hasCopy)
}

// templateObject returns the kind, namespace and name of a template, as far as they are literal.
func templateObject(doc source.Document) result.Ref {
	const unknown = "UNKNOWN"
	literal := func(text string) string {
		if strings.Contains(text, unknown) {
			return ""
		}
		return text
	}
	ref := result.Ref{Source: doc.Source}
	doc.Text = templateValue.ReplaceAll(templateLogic.ReplaceAll(doc.Text, nil), []byte(unknown))
	if items := doc.Identify(); len(items) == 1 && !items[0].Invalid {
		ref.Kind, ref.Namespace, ref.Name = literal(items[0].Kind), literal(items[0].Namespace), literal(items[0].Name)
	} else if m := templateKind.FindSubmatch(doc.Text); m != nil {
		ref.Kind = literal(string(m[1]))
	}
	return ref
}
