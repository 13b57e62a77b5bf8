package diff

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// skippedDocuments returns the texts of a side's invalid documents and templates.
func skippedDocuments(a *result.Audit) map[string]bool {
	texts := map[string]bool{}
	for _, d := range slices.Concat(a.Diagnostics, a.Templates) {
		if d.Document != "" {
			texts[d.Document] = true
		}
	}
	return texts
}

func (c *comparer) unchanged(d *result.Diagnostic) bool {
	return c.base.skipped[d.Document] && c.head.skipped[d.Document]
}

// classifySkipped decides which invalid documents and templates make the comparison incomplete: all of
// them, except those that are the same on both sides and either unrelated to the change or supplied by the cluster.
func (c *comparer) classifySkipped() {
	if len(c.base.skipped)+len(c.head.skipped) == 0 {
		return
	}
	out, change := c.out, c.footprint()
	out.Diagnostics = slices.DeleteFunc(out.Diagnostics, func(d result.Diagnostic) bool {
		return d.Side == "base" && (c.unchanged(&d) || isInert(&d))
	})
	var edited []result.Diagnostic
	for _, t := range c.head.Templates {
		if t.Document == "" || isInert(&t) {
			continue
		}
		if c.tellTemplate(c.head, t); !c.unchanged(&t) {
			edited = append(edited, t)
		}
	}
	for _, t := range c.base.Templates {
		reported := slices.ContainsFunc(edited, func(later result.Diagnostic) bool {
			return objectOf(later.Object) == objectOf(t.Object) && c.correspond(c.head, later.Source.File, t.Source.File)
		})
		if t.Document != "" && !c.unchanged(&t) && !isInert(&t) && !reported {
			c.tellTemplate(c.base, t)
		}
	}
	for i := range out.Diagnostics {
		d := &out.Diagnostics[i]
		if !c.unchanged(d) {
			continue
		}
		d.Side = ""
		d.Unrelated = true
		switch {
		case isInert(d) || !change.touches(d):
			out.Warnings = append(out.Warnings, result.Warning{
				Source: d.Source, Text: "Skipped a document that is unrelated to this change (" + d.Text + ").", Unchanged: true,
			})
		case d.SuppliedByCluster: // the result rests on this, so reports must not fold it
			out.Warnings = append(out.Warnings, result.Warning{
				Source: d.Source, Text: "Used the cluster's version, if it has one, of an unchanged document that cannot be read (" + d.Text + ").",
			})
		case declaresOnlyNamespaces(d):
			out.Warnings = append(out.Warnings, result.Warning{
				Source: d.Source, Text: "Treated an unchanged Namespace as if it had no manifest (" + d.Text + ").", Unchanged: true,
			})
		default:
			d.Unrelated = false
			d.Text = strings.TrimSuffix(d.Text, ".") + ". This document might refer to or select a resource that the change affects."
		}
	}
}

var (
	anyKind = regexp.MustCompile(`\bkind["']?:\s*["']?([^\s"',}]*)`)
	// includesTemplate matches the statements with which a template can add whole resources from other files.
	includesTemplate = regexp.MustCompile(`(?m)^\{[{%]-?\s*(include|extends|template|lookup|tpl)\b`)
)

// declaresOnlyNamespaces is false if a missing document separator or an included template might hide another resource.
func declaresOnlyNamespaces(d *result.Diagnostic) bool {
	kinds := anyKind.FindAllStringSubmatch(d.Document, -1)
	isOther := func(match []string) bool { return match[1] != "Namespace" }
	return len(kinds) > 0 && !slices.ContainsFunc(kinds, isOther) && !includesTemplate.MatchString(d.Document)
}

// footprint is what a change mentions. A skipped document cannot be decoded, so it is compared by its words.
type footprint struct {
	objects  []object        // the changed resources and the Services whose configuration changes
	words    map[string]bool // in the content of the changed resources
	kinds    map[string]bool // of the changed resources
	policies map[string]bool // namespaces with a changed resource of selectorKinds
	roots    []string        // root namespaces, whose resources apply to the entire mesh
	meshWide bool
}

// selectorKinds apply to workloads without naming them.
var selectorKinds = []string{
	"Namespace", "Sidecar", "AuthorizationPolicy", "PeerAuthentication", "RequestAuthentication", "EnvoyFilter",
	"WasmPlugin", trafficextension.Kind, "NetworkPolicy",
}

var word = regexp.MustCompile(`[\w*][\w.*-]*`)

func (c *comparer) footprint() *footprint {
	f := &footprint{words: map[string]bool{}, kinds: map[string]bool{}, policies: map[string]bool{}, roots: []string{"istio-system"}}
	for i := range c.head.Mesh.ControlPlanes {
		f.roots = append(f.roots, c.head.Mesh.ControlPlanes[i].RootNamespace)
	}
	changed, altersEndpoints := map[object]bool{}, false
	edits := effect.Edits(c.out)
	for i := range edits {
		in := &edits[i]
		if c.onlyRollsOut(in) || onlyTunes(in) || c.onlyAddsUnusedPorts(in) {
			continue
		}
		o := scoped(objectOf(in.Ref()))
		if altersEndpoints = true; effect.IsWorkload(o.kind) && in.Change != "changed" && !c.setsControlPlane(in) {
			continue // its own requests are new or gone, so only its Services matter
		}
		changed[objectOf(in.Ref())] = true
		f.kinds[o.kind] = true
		f.objects, f.meshWide = append(f.objects, o), f.meshWide || c.setsControlPlane(in)
		if slices.Contains(selectorKinds, o.kind) {
			f.policies[o.namespace], f.meshWide = true, f.meshWide || slices.Contains(f.roots, o.namespace)
		}
	}
	if len(c.out.Inputs) > 0 && !altersEndpoints {
		return f
	}
	hosts := map[string]bool{}
	for change := range xdslist.WithCatalog(c.out.Changes) {
		hosts[change.Service] = true
	}
	for _, s := range []*side{c.base, c.head} {
		for i := range s.Objects {
			if changed[objectOf(s.Objects[i].Ref)] {
				addWords(f.words, string(s.Objects[i].Content))
			}
		}
		for host := range hosts {
			for _, service := range s.services[host] {
				f.objects = append(f.objects, objectOf(service.Ref))
			}
		}
	}
	return f
}

// scoped removes the API group from the kind, and places a Namespace in itself.
func scoped(o object) object {
	if o.kind, _, _ = strings.Cut(o.kind, "."); o.kind == "Namespace" {
		o.namespace = o.name
	}
	return o
}

// addWords adds each word, and each label of a hostname.
func addWords(words map[string]bool, text string) {
	for _, w := range word.FindAllString(text, -1) {
		words[w] = true
		for label := range strings.SplitSeq(w, ".") {
			words[label] = true
		}
	}
}

var externalHost = regexp.MustCompile(`^[\w*.-]+\.[a-z]+$`)

// touches reports whether the skipped document could alter the effect of the change. In doubt, it could.
func (f *footprint) touches(d *result.Diagnostic) bool {
	skipped, words := scoped(objectOf(d.Object)), map[string]bool{}
	if len(f.objects) == 0 || skipped.kind == "NetworkPolicy" {
		return false
	}
	addWords(words, d.Document)
	// Without a selector, it validates the same tokens wherever a request goes. Only rules about tokens depend on it.
	if skipped.kind == "RequestAuthentication" && !words["selector"] && !words["targetRefs"] && !words["targetRef"] &&
		slices.Contains(f.roots, skipped.namespace) {
		return f.kinds["RequestAuthentication"] || f.words["requestPrincipals"] || f.words["notRequestPrincipals"] ||
			slices.ContainsFunc(slices.Collect(maps.Keys(f.words)), func(w string) bool { return strings.HasPrefix(w, "request.auth.") })
	}
	// After a syntax error, or with a placeholder for its name, the namespace could be any that the text allows.
	known := skipped.namespace != "" && word.FindString(skipped.namespace) == skipped.namespace
	anywhere := !known && !literalNamespace.MatchString(d.Document)
	near := func(namespace string) bool { return anywhere || namespace == skipped.namespace || words[namespace] }
	selects := slices.ContainsFunc(selectorKinds, func(kind string) bool { return words[kind] })
	controlPlane := skipped.kind == "ConfigMap" && words["mesh"] || words["istiod"]
	if f.meshWide || controlPlane || selects && slices.ContainsFunc(f.roots, near) {
		return true
	}
	for _, o := range f.objects {
		if near(o.namespace) && (selects || f.policies[o.namespace] || words[o.name] || f.words[skipped.name] && skipped.name != "") {
			return true
		}
	}
	for w := range words {
		// The domains of label keys and API groups are shared by unrelated resources.
		if f.words[w] && externalHost.MatchString(w) && !strings.Contains(d.Document, w+"/") {
			return true
		}
	}
	return known && f.words[skipped.name] && f.words[skipped.namespace]
}

var literalNamespace = regexp.MustCompile(`namespace"?:\s*["']?[a-z0-9-]+["']?(\s|[,}]|$)`)
