package load

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	yaml "go.yaml.in/yaml/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// maxListDepth bounds lists of lists.
const maxListDepth = 4

// parsed is what came of one document.
type parsed struct {
	file, namespace string
	at              *result.Source // that all of it is told to stand at; nil: where it does
	templateSource  result.Source  // see source.Document.Template
	whole           bool           // keep all of each object

	objects        []Object
	unmodelled     []snapshot.Unmodelled
	unmodelledJSON [][]byte // each one's object
	diagnostics    []result.Diagnostic
	ignored        []string // kind.group of each
	elsewhere      []snapshot.Key

	customResources []snapshot.Key
	secretSources   []snapshot.SecretSource
	appConfigs      []snapshot.AppConfig
	gaps            []result.Gap
	passed          []Passed
	unknownFields   []unknownField
	ignoredFields   []render.IgnoredField

	template *replicaTemplate // see replicas
}

// item is one object's text: raw JSON, or a node of YAML.
type item struct {
	line int
	raw  []byte     // nil if it is YAML
	node *yaml.Node // nil until needed if it is JSON

	warnings []problem // from the last conversion to JSON
}

// tree returns the item's node.
func (it *item) tree() (*yaml.Node, *problem) {
	if it.node == nil {
		node, p := jsonNode(it.raw, it.line)
		if p != nil {
			return nil, p
		}
		it.node = node
	}
	return it.node, nil
}

func (out *parsed) document(d document) {
	defer func() { out.template = nil }()
	d = d.skipBlank()
	out.findRemoteSecrets(d)
	if start, ok := d.isJSON(); ok || d.json {
		empty := *out
		if out.jsonDocument(d, start); d.json || !result.LeftOut(out.diagnostics) || !isOnlyYAML(d.text) {
			return
		}
		*out = empty
	}
	if out.refuseText(d.text, d.line) {
		return
	}
	if out.skipUnread(d) {
		return
	}
	root, p := parseYAML(d)
	switch {
	case p != nil:
		out.fail(sniffRef(d), d.line, p)
	case root == nil, isNull(root):
	case d.element && root.Kind == yaml.SequenceNode:
		for _, n := range root.Content {
			out.object(item{line: n.Line, node: n}, d.listOf, 1)
		}
	default:
		out.object(item{line: root.Line, node: root}, typeMeta{}, 0)
	}
}

// isOnlyYAML reports whether text that looks like JSON is not, but is one YAML document: for example,
// because of a trailing comma. kubectl then reads it as YAML.
func isOnlyYAML(text []byte) bool {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	return !json.Valid(text) && decoder.Decode(new(yaml.Node)) == nil && errors.Is(decoder.Decode(new(yaml.Node)), io.EOF)
}

func invalidUTF8(b []byte) int {
	if utf8.Valid(b) {
		return -1
	}
	for i := 0; i < len(b); {
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n == 1 {
			return i
		}
		i += n
	}
	return -1
}

// refuseText reports, and notes, that a text is not UTF-8.
func (out *parsed) refuseText(text []byte, line int) bool {
	i := invalidUTF8(text)
	if i < 0 {
		i = bytes.IndexByte(text, 0) // UTF-32, or UTF-16 without a byte order mark
	}
	if i >= 0 {
		out.fail(result.Ref{}, line, problemf(line+lines(text[:i]), "not UTF-8 text; save the file as UTF-8"))
	}
	return i >= 0
}

// jsonDocument reads a run of JSON values, or of a list's elements.
func (out *parsed) jsonDocument(d document, start int) {
	line, pos, depth := d.line, 0, 0
	if d.element {
		depth = 1
	}
	for start < len(d.text) {
		line, pos = line+lines(d.text[pos:start]), start
		var end int
		if len(d.sizes) > 0 {
			end, d.sizes = start+d.sizes[0], d.sizes[1:]
		} else {
			end = jsonEnd(d.text, start)
		}
		if end < 0 || d.text[start] != '{' && !d.element {
			p := problemf(line, "not valid JSON: the value that starts here has no closing bracket or quote")
			if end >= 0 {
				p = problemf(line, "not valid JSON: expected an object")
			}
			out.fail(result.Ref{}, line, p)
			return
		}
		if raw := d.text[start:end]; !out.refuseText(raw, line) {
			out.object(item{line: line, raw: raw}, d.listOf, depth)
		}
		start = skipSpace(d.text, end)
		if d.element && start < len(d.text) && d.text[start] == ',' {
			start = skipSpace(d.text, start+1)
		}
	}
}

// skipUnread passes over a document of a kind that is not read, unparsed.
func (out *parsed) skipUnread(d document) bool {
	if d.element {
		return false
	}
	apiVersion, ok := d.topLevel("apiVersion")
	if !ok {
		return false
	}
	name, ok := d.topLevel("kind")
	if !ok || strings.HasSuffix(name, "List") {
		return false
	}
	gk := typeMeta{apiVersion, name}.groupKind()
	if _, read := kinds[gk]; read || renderers[gk] != "" || isCNIPolicy(gk) {
		return false
	}
	if _, p := misspelt(gk); p != nil {
		return false
	}
	out.ignored = append(out.ignored, kindName(gk))
	if tells(gk) || slices.Contains(foreignRouteKinds, gk.Kind) || mayCall(gk, d.text) || isSecretSource(gk) {
		if root, p := parseYAML(d); p == nil && root != nil {
			it := item{line: root.Line, node: root}
			out.tellOf(&it, gk)
			if h, p := headOf(&it); p == nil {
				out.addCaller(&it, h)
				out.addSecretSources(it, h)
			}
		}
	}
	return true
}

// sniffRef names the object of a document that cannot be parsed.
func sniffRef(d document) result.Ref {
	name, _ := d.topLevel("kind")
	return result.Ref{Kind: name}
}

// object reads one object, or each object of a list. In a typed list (PodList)
// the items carry no type of their own: listOf is it.
func (out *parsed) object(it item, listOf typeMeta, depth int) {
	if it.node != nil && it.node.Kind == yaml.AliasNode {
		out.fail(result.Ref{}, it.line, problemf(0, "a resource cannot be a YAML alias"))
		return
	}
	h, p := headOf(&it)
	if p != nil {
		out.fail(h.ref(), it.line, p)
		return
	}
	if h.kind == "" && h.apiVersion == "" {
		h.typeMeta = listOf
	}
	switch {
	case h.kind == "" && out.isKustomization():
		out.ignored = append(out.ignored, "Kustomization.kustomize.config.k8s.io")
	case h.kind == "":
		out.fail(h.ref(), it.line, problemf(0, "kind is missing"))
	case h.apiVersion == "":
		out.fail(h.ref(), it.line, problemf(0, "apiVersion is missing"))
	case h.isList && strings.HasSuffix(h.kind, "List"):
		out.list(it, h, depth)
	case h.kind == "List":
		out.fail(h.ref(), it.line, problemf(0, "items: expected a list"))
	default:
		out.single(it, h)
	}
}

// isKustomization: kustomize wants no kind in its own file.
func (out *parsed) isKustomization() bool {
	switch path.Base(strings.ReplaceAll(out.file, `\`, "/")) {
	case "kustomization.yaml", "kustomization.yml":
		return true
	}
	return false
}

func (out *parsed) list(it item, h head, depth int) {
	if depth >= maxListDepth {
		out.fail(h.ref(), it.line, problemf(0, "List resources are nested more than %d levels deep", maxListDepth))
		return
	}
	of := h.elements()
	if it.raw == nil || it.raw[h.itemsStart] != '[' { // in JSON, null
		for _, n := range h.items {
			out.object(item{line: n.Line, node: n}, of, depth+1)
		}
		return
	}
	list, bad := members(it.raw[h.itemsStart:h.itemsEnd])
	line, pos := it.line, 0
	for _, m := range list {
		start, end := h.itemsStart+m.start, h.itemsStart+m.end
		line, pos = line+lines(it.raw[pos:start]), start
		out.object(item{line: line, raw: it.raw[start:end]}, of, depth+1)
	}
	if bad >= 0 {
		at := min(h.itemsStart+bad, len(it.raw))
		out.fail(h.ref(), it.line, problemf(line+lines(it.raw[pos:at]), "the items field of the List is not valid JSON"))
	}
}

// single decodes an object that is no list.
func (out *parsed) single(it item, h head) {
	if h.name == "" && h.generateName != "" {
		h.name = generatedName(h.generateName, &it)
	}
	gk := h.groupKind()
	if gk == istioOperator && h.name == "" { // istioctl does not require metadata
		h.metadata, h.name = true, path.Base(out.file)
	}
	ref := h.ref()
	ref.Source = out.source(it.line)
	out.addSecretSources(it, h)
	k, read := kinds[gk]
	if command := renderers[gk]; command != "" {
		if h.name == "" {
			out.fail(ref, it.line, problemf(0, "metadata.name is missing"))
			return
		}
		ref.Kind, ref.Namespace = kindName(gk), cmp.Or(ref.Namespace, out.namespace)
		out.gaps = append(out.gaps, unrendered(command, ref))
		out.tellOf(&it, gk)
		return
	}
	if !read {
		meant, p := misspelt(gk)
		if p == nil {
			if isCNIPolicy(gk) {
				out.gaps = append(out.gaps, cniPolicyGap(gk, ref, out.namespace))
			}
			out.ignored = append(out.ignored, kindName(gk))
			out.tellOf(&it, gk)
			out.addCaller(&it, h)
			return
		}
		ref.Kind, ref.Namespace = meant, cmp.Or(ref.Namespace, out.namespace)
		out.fail(ref, it.line, p)
		return
	}
	if p := checkHead(&h, k); p != nil {
		out.fail(ref, it.line, p)
		return
	}
	noNamespace, first := !k.cluster && h.namespace == "", len(out.objects)
	switch {
	case k.cluster:
		h.namespace = ""
	case h.namespace == "":
		h.namespace = out.namespace
	}
	ref.Namespace = h.namespace
	switch {
	case k.unmodelled:
		out.addUnmodelled(&it, gk, ref)
	case k.versions[h.version()] == nil:
		out.fail(ref, it.line, problemf(0, "%s is not supported in API version %s", kindName(gk), h.version()))
	default:
		out.add(&it, h, k, ref)
	}
	if len(out.objects) > first {
		out.objects[first].NoNamespace = noNamespace
	}
}

func (out *parsed) add(it *item, h head, k kind, ref result.Ref) {
	obj := k.versions[h.version()]()
	var warnings []problem
	var p *problem
	switch pod, isPod := obj.(*corev1.Pod); {
	case k.spec != nil:
		warnings, p = decodeIstio(it, k, obj)
	case isPod && !out.whole && decodeRunning(it, pod, out.replicas()):
	default:
		warnings, p = decodeKubernetes(it, obj)
	}
	if p == nil && out.skipPartial(obj, ref) {
		return
	}
	if p == nil {
		settleMeta(obj, h)
		if p = validate(obj); p != nil {
			field, _, _ := strings.Cut(p.text, " ")
			p.line = it.lineNear(strings.TrimSuffix(field, ":"))
		}
		if p != nil && k.spec != nil && isStored(obj) {
			p.text += "; the resource already exists in the cluster, so istiod uses it despite this error"
			warnings, p = append(warnings, *p), nil
		}
	}
	// Decryption removes the metadata of SOPS.
	warnings = slices.DeleteFunc(warnings, func(w problem) bool { return w.unknownField == "sops" })
	for i := range warnings { // one may be why the API server refuses the rest
		out.warn(ref, &warnings[i])
		if path := warnings[i].unknownField; path != "" {
			field := render.IgnoredField{Object: ref, Path: path}
			field.Object.Source = out.source(cmp.Or(warnings[i].line, ref.Source.Line))
			field.Digest = out.noteUnknownField(it, ref, path, k.spec != nil)
			out.ignoredFields = append(out.ignoredFields, field)
		}
	}
	if p != nil {
		out.fail(ref, it.line, p)
		if d, ok := obj.(*appsv1.Deployment); !ok || snapshot.DiscoveryContainer(d) == nil {
			return
		}
		settleMeta(obj, h) // the rest of it tells more of istiod than any assumption
	}
	o := Object{Obj: obj, Source: ref.Source, Partial: p != nil, Layout: policyLayout(ref.Kind, obj, warnings)}
	if cm, ok := obj.(*corev1.ConfigMap); ok {
		o.TextLines = it.textLines(cm)
	}
	out.objects = append(out.objects, o)
}

func (out *parsed) replicas() *replicaTemplate {
	if out.template == nil {
		out.template = &replicaTemplate{}
	}
	return out.template
}

// source is the place of a line.
func (out *parsed) source(line int) result.Source {
	if out.at != nil {
		return *out.at
	}
	return result.Source{File: out.file, Line: line}
}

// fail notes a document or an item that is left out.
func (out *parsed) fail(ref result.Ref, line int, p *problem) {
	out.note(ref, line, p, false)
}

// warn notes something of an object that is kept.
func (out *parsed) warn(ref result.Ref, p *problem) {
	out.note(ref, ref.Source.Line, p, true)
}

func (out *parsed) note(ref result.Ref, line int, p *problem, kept bool) {
	if p.line > 0 {
		line = p.line
	}
	at, text := out.source(line), p.text
	if out.at != nil && p.inTemplate != "" {
		at = cmp.Or(out.templateSource, at)
		text = p.inTemplate
	}
	out.diagnostics = append(out.diagnostics, result.Diagnostic{
		Source: at,
		Object: ref,
		Text:   withoutPattern(snapshot.NewMasker().Scrub(text)),
		Kept:   kept,
	})
}
