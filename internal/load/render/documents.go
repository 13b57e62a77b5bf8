package render

import (
	"bytes"
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/load/render/terraform"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// document is a part of an unanalyzed file that can affect traffic. A change of it must be excluded, or makes a comparison incomplete.
type document struct {
	file   string
	id     source.ID // only as far as the text shows it
	role   role
	form   form
	digest string // of the content that can affect traffic, whatever its layout
	// trafficDigest, if it is set, omits more harmless content. Acceptance files depend on digest.
	trafficDigest string
	// manifest is set for a decoded workload, route or policy.
	manifest *source.Document
}

// role decides when a document outside the environments matters.
type role int

const (
	trafficRule    role = iota // a route, policy or Istio setting; see Change.reaches
	servicePort                // matters if an environment uses the Service
	namespaceLabel             // matters if an environment uses the namespace
	workload                   // also a Flux or Argo CD resource; matters below the paths of the input, or if the input needs it
	dependency                 // an address; matters if it is new, and names an environment's Service
)

// form is the way in which a file defines a document.
type form int

const (
	asManifest     form = iota
	asTemplate          // or as a program, a script, or a part of another tool's resource
	asIstiodValues      // of Istio's Helm chart
	asModifier          // a kustomization or Helm values, which affect the documents of other files
)

var (
	declaresRule = textscan.MustCompile(`apiVersion\W+[\w.]*(\.istio\.io|gateway\.networking\.(x-)?k8s\.io)/v|\bkind\W+\w*NetworkPolicy\b`)
	templateName = regexp.MustCompile(`(?m)^metadata:\s*\n +name: *([a-z0-9.-]+)\s*$`)
	// directiveLine matches a statement of Terraform's or Jinja's templates, without which the rest is often valid YAML.
	directiveLine = regexp.MustCompile(`(?m)^[ \t]*(%\{.*\}|\{%.*%\})[ \t\r]*$`)
)

// documentsOf returns the documents of one version of a file, which can be missing.
func (c *Change) documentsOf(file source.Path) []document {
	name := file.Base()
	isManifest := IsManifestName(name) && name[0] != '.' && name != helm.SchemaFile && !isWorkflow(file)
	if !isManifest && !isGeneratorName(name) && !isScript(file) && !kustomize.IsFileName(name) {
		return nil
	}
	text, err := file.Read()
	switch {
	case err != nil: // only one revision might have the file
		return nil
	case isScript(file) && !isManifest:
		return scriptDocuments(file, string(text))
	case kustomize.IsFileName(name), isJSONPatch(file, text):
		return inFile(file, kustomizationDocuments(file.Dir()))
	case terraform.IsSource(name): // most of its blocks are unrelated
		text = bytes.ReplaceAll(text, []byte("\n}\n"), []byte("\n}\n---\n"))
	}
	docs := documentsIn(text)
	if isScript(file) { // a CI job or Taskfile
		docs = append(docs, scriptDocuments(file, string(text))...)
	}
	if isManifest && helm.IsChart(file.Dir()) && strings.Contains(name, "values") {
		docs = append(docs, chartValueDocuments(file)...)
	}
	if isTemplateName(name) {
		text = directiveLine.ReplaceAll(text, nil)
	}
	if (isManifest || isTemplateName(name)) && c.IstiodDigest != nil {
		if digest := c.IstiodDigest(file.String(), text); digest != "" {
			docs = append(docs, document{form: asIstiodValues, digest: digest})
		}
	}
	return inFile(file, docs)
}

func isGeneratorName(name string) bool {
	return isTemplateName(name) || slices.Contains(programExtensions, path.Ext(name)) || terraform.IsSource(name)
}

func inFile(file source.Path, docs []document) []document {
	for i := range docs {
		docs[i].file = file.String()
	}
	return docs
}

// documentsIn also finds the routes and policies of templates and programs, which are not valid YAML.
func documentsIn(text []byte) (docs []document) {
	if !bytes.Contains(text, []byte("apiVersion")) {
		return nil
	}
	enclosing := "" // the template logic before a document separator
	for _, doc := range source.Split("", spacedAction.ReplaceAll(text, []byte("{{$1}}"))) {
		var content any
		isDecoded := !doc.Invalid && !codeComment.Match(doc.Text) && doc.Decode(&content) == nil
		_, isText := content.(string)
		switch {
		case isDecoded && !isText:
			docs = append(docs, decodedDocuments(&doc, content)...)
		case declaresRule.MatchString(withoutComments(string(doc.Text))):
			docs = append(docs, templateDocument(&doc, enclosing))
		}
		enclosing = ""
		if logic := source.Statements(string(doc.Text)); strings.TrimSpace(logic) == string(bytes.TrimSpace(doc.Text)) {
			enclosing = logic
		}
	}
	return docs
}

func templateDocument(doc *source.Document, enclosing string) document {
	text := withoutComments(string(codeComment.ReplaceAll(doc.Text, []byte("$1{%$2"))))
	found := document{id: doc.ID, form: asTemplate, digest: source.Digest(canonicalTemplate(enclosing), canonicalTemplate(text))}
	if kind := literalKind.FindStringSubmatch(text); kind != nil {
		found.id.Kind = kind[1]
	}
	if name := templateName.FindStringSubmatch(text); name != nil {
		found.id.Name = name[1]
	}
	return found
}

// withPortDefaults fills in what the API server does, so that spelling out a default is not an edit.
func withPortDefaults(port any) any {
	written, isMap := port.(map[string]any)
	if !isMap {
		return port
	}
	complete := map[string]any{"protocol": "TCP", "targetPort": written["port"]}
	maps.Copy(complete, written)
	return complete
}

func decodedDocuments(doc *source.Document, content any) (docs []document) {
	fields, _ := content.(map[string]any)
	add := func(r role, significant ...any) {
		docs = append(docs, document{id: doc.ID, role: r, digest: source.Digest(doc.ID, significant)})
	}
	switch weight := weightOf(doc); {
	case weight == weightControlPlane:
		add(trafficRule, effect.SignificantValues(fields, true))
		docs[0].trafficDigest = source.Digest(withoutLogging(effect.SignificantValues(fields, true)))
	case doc.Kind == "Telemetry": // it decides no request
	case weight >= weightRoute, isNetworkRule(doc, fields):
		add(trafficRule, istioMetadata(fields), fields["spec"], fields["specs"], fields["data"])
		docs[0].manifest = doc
	case doc.Kind == "Service" && doc.Group == "":
		spec, _ := fields["spec"].(map[string]any)
		ports, _ := spec["ports"].([]any)
		for _, port := range append(ports, nil) { // a Service does not need ports
			add(servicePort, istioMetadata(fields), spec["selector"], spec["externalName"], spec["clusterIP"] == "None", withPortDefaults(port))
		}
	case doc.Kind == "Namespace" && doc.Group == "":
		if settings := istioMetadata(fields); len(settings) > 0 {
			add(namespaceLabel, settings)
		}
	default:
		if weight > 0 || isController(*doc) {
			add(workload, source.Significant(string(doc.Text)))
			docs[0].manifest = doc
		}
		for _, part := range Embedded(doc) {
			docs = append(docs, document{form: asTemplate, digest: part.Digest})
		}
	}
	return docs
}

// isNetworkRule reports the routes and policies that weightOf ranks as workloads, or omits.
func isNetworkRule(doc *source.Document, fields map[string]any) bool {
	isCNIPolicy, _ := snapshot.CNIPolicyKind(doc.Ref().Kind)
	isIstioIngress := doc.Kind == "Ingress" && mentions(fields, "istio")
	isUnnamed := doc.Name == "" && strings.HasSuffix(doc.Group, ".istio.io") // an IstioOperator needs no name
	return isCNIPolicy || isIstioIngress || isUnnamed || doc.Kind == "NetworkPolicy"
}

// istioMetadata returns the labels and annotations that Istio reads.
func istioMetadata(fields map[string]any) map[string]any {
	metadata, _ := fields["metadata"].(map[string]any)
	settings := map[string]any{}
	for _, key := range []string{"labels", "annotations"} {
		values, _ := metadata[key].(map[string]any)
		maps.Copy(settings, values)
	}
	maps.DeleteFunc(settings, func(key string, _ any) bool { return !strings.Contains(key, "istio") })
	return settings
}

// unpaired is like effect.Unmatched, but each of the others matches only one document.
func unpaired[K comparable](docs, others []document, identity func(document) K) (rest []document) {
	available := map[K]int{}
	for _, other := range others {
		available[identity(other)]++
	}
	for _, doc := range docs {
		available[identity(doc)]--
		if available[identity(doc)] < 0 {
			rest = append(rest, doc)
		}
	}
	return rest
}

// changedDocuments returns the versions that only one side has. Moving a document to another file is no change.
func changedDocuments(before, after []document) (removed, added []document) {
	return unpaired(before, after, document.version), unpaired(after, before, document.version)
}

func (d document) version() string { return cmp.Or(d.trafficDigest, d.digest) }

// versionOfAll identifies some documents, in any order.
func versionOfAll(docs []document) string {
	var digests []string
	for _, doc := range docs {
		digests = append(digests, doc.digest)
	}
	slices.Sort(digests)
	return source.Digest(digests)
}
