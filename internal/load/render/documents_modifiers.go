package render

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// chartValueDocuments returns the values that the route and policy templates of a chart read.
func chartValueDocuments(file source.Path) (docs []document) {
	var used valuePaths
	for _, template := range filesBelow(file.Dir().Join("templates")) {
		text, _ := template.Read() // an unreadable template reads nothing
		for _, doc := range source.Cut("", text) {
			if declaresRule.Match(doc.Text) {
				used.addReferences(helmValue, string(doc.Text))
			}
		}
	}
	for _, v := range valuesInFile(file) {
		if used.overlap(v.Path) && !v.isInert(mayBeForIstio(file)) {
			docs = append(docs, document{form: asModifier, digest: source.Digest(v.Path, v.Content)})
		}
	}
	return docs
}

var patchOperation = regexp.MustCompile(`\A(\s|---|#.*)*[-\[][\s{"]*(op|path)"?:`)

func isJSONPatch(file source.Path, text []byte) bool {
	return patchOperation.Match(text) && !kustomize.File(file.Dir()).IsZero()
}

// kustomizationEdits has the fields with which a kustomization can change the effect of a resource on traffic.
type kustomizationEdits struct {
	Namespace, NamePrefix, NameSuffix string
	CommonLabels                      map[string]any
	Labels                            []kustomize.Label
	Replacements                      []any
	Patches, PatchesJSON6902          []kustomize.Patch
	PatchesStrategicMerge             []string
}

// kustomizationDocuments returns one document for each resource that a kustomization includes, without building it.
// The digest covers the resource's identity and the edits, because the file of the resource accounts for its content.
func kustomizationDocuments(dir source.Path) []document {
	docs := includedDocuments(dir, map[string]bool{})
	for i := range docs {
		docs[i].digest = source.Digest(docs[i].id, docs[i].digest)
	}
	return docs
}

// includedDocuments returns the digest of only the edits, so a kustomization that does not edit a resource leaves no trace in it.
func includedDocuments(dir source.Path, visited map[string]bool) (docs []document) {
	if visited[dir.Key()] || kustomize.File(dir).IsZero() {
		return nil
	}
	visited[dir.Key()] = true
	included, _ := kustomize.Includes(dir)
	for _, at := range included {
		if at.IsDir() {
			docs = append(docs, includedDocuments(at, visited)...)
			continue
		}
		text, _ := at.Read() // a remote or missing resource shows nothing
		docs = append(docs, slices.CompactFunc(identitiesIn(text), func(a, b document) bool { return a == b })...)
	}
	var edits kustomizationEdits
	text, _ := kustomize.File(dir).Read()             // Includes has read it
	_ = (&source.Document{Text: text}).Decode(&edits) // an invalid kustomization includes nothing
	patches := edits.patchesIn(dir)
	for i := range docs {
		doc := &docs[i]
		changes := slices.Concat(edits.selectorLabelsFor(doc), edits.replacementsFor(doc.id.Kind), patches[doc.id.Kind], patches[""])
		if len(changes) > 0 || edits.NamePrefix+edits.NameSuffix != "" {
			doc.digest = source.Digest(doc.digest, edits.NamePrefix, edits.NameSuffix, changes)
		}
		if edits.Namespace != "" {
			doc.id.Namespace = edits.Namespace
		}
	}
	return docs
}

func identitiesIn(text []byte) []document {
	docs := documentsIn(text)
	for i := range docs {
		docs[i].form = asModifier
		docs[i].digest = ""
		docs[i].trafficDigest = ""
	}
	return docs
}

// patchesIn returns the significant parts of the patches by the kind that they target, or by "" for any kind.
func (k *kustomizationEdits) patchesIn(dir source.Path) map[string][]any {
	all := slices.Concat(k.Patches, k.PatchesJSON6902)
	for _, fileOrText := range k.PatchesStrategicMerge {
		all = append(all, kustomize.Patch{Path: fileOrText, Patch: fileOrText})
	}
	byKind := map[string][]any{}
	for _, patch := range all {
		text := []byte(patch.Patch)
		if file := dir.Join(patch.Path); file.IsFile() {
			text, _ = file.Read() // an unreadable patch counts as empty
		}
		for _, doc := range source.Split("", text) {
			kind := doc.Kind
			if patch.Target != nil {
				kind = patch.Target.Kind
			}
			kinds := []string{kind}
			if kind == "" && editsOnlyWorkloads(doc.Text) {
				kinds = workloadKinds
			}
			for _, kind := range kinds {
				byKind[kind] = append(byKind[kind], kustomize.SignificantPatch(patch.Target, doc.Text)...)
			}
		}
	}
	return byKind
}

var workloadPointer = regexp.MustCompile(`^/spec/(replicas|strategy|template)(/|$)`)

// editsOnlyWorkloads reports a JSON patch of fields that no route, policy or Service has.
func editsOnlyWorkloads(patch []byte) bool {
	type operation struct{ Path string }
	var operations []operation
	err := (&source.Document{Text: patch}).Decode(&operations)
	return err == nil && !slices.ContainsFunc(operations, func(o operation) bool { return !workloadPointer.MatchString(o.Path) })
}

// selectorLabelsFor returns the labels that Kustomize adds to the selector of a resource, or that Istio reads.
// Kustomize does not know the selectors of Istio's own resources.
func (k *kustomizationEdits) selectorLabelsFor(doc *document) []any {
	hasSelector := doc.role == servicePort || doc.role == workload || doc.id.Kind == "NetworkPolicy"
	labels := map[string]any{}
	add := func(key string, value any, includesSelectors bool) {
		if hasSelector && includesSelectors || strings.Contains(key, "istio") {
			labels[key] = value
		}
	}
	for key, value := range k.CommonLabels {
		add(key, value, true)
	}
	for _, group := range k.Labels {
		for key, value := range group.Pairs {
			add(key, value, group.IncludeSelectors || len(group.FieldSpecs) > 0)
		}
	}
	if len(labels) == 0 {
		return nil
	}
	return []any{labels}
}

func (k *kustomizationEdits) replacementsFor(kind string) []any {
	return slices.DeleteFunc(slices.Clone(k.Replacements), func(replacement any) bool { return !mentions(replacement, kind) })
}
