package load

import (
	"bytes"
	"encoding/json"
	"hash/maphash"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// parsedText is a document with the facts that only a comparison needs.
type parsedText struct {
	*parsed
	deployer   source.Deployer
	hash       uint64 // of the text
	unanalyzed []render.Unanalyzed

	providerResources []render.Unanalyzed
}

var textSeed = maphash.MakeSeed()

// findUnanalyzed records the resources of a decoded document whose effect the analysis cannot determine.
func (t *parsedText) findUnanalyzed(text []byte) {
	t.hash = maphash.Bytes(textSeed, bytes.TrimSpace(text))
	for _, gap := range t.gaps {
		if isPolicy, _ := snapshot.CNIPolicyKind(gap.Object.Kind); isPolicy {
			digest, labels := describePolicy(gap.Object, text)
			t.unanalyzed = append(t.unanalyzed, render.Unanalyzed{
				Object: gap.Object, Digest: digest, Labels: labels, Scope: render.AffectsPods, Namespace: gap.Object.Namespace,
				Subject: "this network policy",
				Reason:  effect.Message{}.Explain("This kind of policy can block connections, but mesh-audit does not evaluate it."),
			})
		}
	}
	if !bytes.Contains(text, []byte("${")) && !bytes.Contains(text, []byte("{{")) && !bytes.Contains(text, []byte(encryptedValue)) {
		return
	}
	for _, o := range t.objects {
		if id := idOf(o); id.ConfiguresTraffic() && !slices.Contains(freeTextKinds, id.Kind) {
			spec := specOf(o)
			if variable := findVariable(spec); variable != "" {
				t.unanalyzed = append(t.unanalyzed, render.Unanalyzed{
					Object: result.Ref{Kind: id.Kind, Namespace: id.Namespace, Name: id.Name, Source: o.Source}, Digest: source.Digest(id, spec),
					Reason: effect.Problem("the resource contains the unresolved variable %s.", variable).
						Next("Render the file first, or set ${NAME} variables with --var."),
					Identities: variableIdentities(spec),
				})
			}
		}
	}
}

// findEmbedded records the routes and policies that a document of another tool contains or creates.
func (t *parsedText) findEmbedded(d document) {
	isForeign := len(t.ignored) > 0 || slices.ContainsFunc(t.passed, func(p Passed) bool { return p.Why == NoObject })
	if !isForeign || !render.DeclaresTraffic(d.text) && !slices.ContainsFunc(t.ignored, isRouteOwner) {
		return
	}
	for _, doc := range (source.Document{Text: d.text, Source: t.source(d.line)}).Identify() {
		if isRouteOwner(doc.Ref().Kind) {
			t.noteRouteOwner(doc)
		}
		if !isReadKind(doc.Kind) {
			for _, part := range render.Embedded(&doc) {
				part.Labels = labelsIn(&doc)
				t.unanalyzed = append(t.unanalyzed, part)
			}
		}
	}
}

// labelsIn returns nil only if the document is no resource.
func labelsIn(doc *source.Document) map[string]string {
	var resource struct {
		Metadata struct{ Labels map[string]string }
	}
	resource.Metadata.Labels = map[string]string{}
	if doc.Kind == "" || doc.Decode(&resource) != nil {
		return nil
	}
	return resource.Metadata.Labels
}

var principalPattern = regexp.MustCompile(`"[^"]*/ns/([^"/]+)/sa/([^"/]+)"`)

// variableIdentities returns a pattern for each principal that contains a variable.
func variableIdentities(spec any) (patterns []string) {
	text, err := json.Marshal(spec)
	if err != nil {
		return nil
	}
	for _, m := range principalPattern.FindAllStringSubmatch(string(text), -1) {
		if variablePattern.MatchString(m[0]) {
			patterns = append(patterns, variablePattern.ReplaceAllString(m[1]+"/"+m[2], "*"))
		}
	}
	return patterns
}

// describePolicy returns a digest that ignores formatting and metadata. Cilium has its rules in either spec or specs.
func describePolicy(ref result.Ref, text []byte) (digest string, labels map[string]string) {
	id := []string{ref.Kind, ref.Namespace, ref.Name}
	for _, doc := range source.Split("", text) {
		var policy struct{ Spec, Specs any }
		sameNamespace := doc.Namespace == "" || ref.Namespace == "" || doc.Namespace == ref.Namespace
		if doc.Ref().Kind == ref.Kind && doc.Name == ref.Name && sameNamespace && doc.Decode(&policy) == nil {
			return source.Digest(id, policy), labelsIn(&doc)
		}
	}
	return source.Digest(id, text), nil
}

var (
	variablePattern = regexp.MustCompile(`\$\{[A-Za-z_]\w*([:=-][^}]*)?\}|\{\{[^{}]*\}\}|ENC\[AES256_GCM`)

	// These kinds and fields pass text to other programs, so the text can look like a variable.
	freeTextKinds  = []string{"EnvoyFilter", "WasmPlugin", "Telemetry", "ProxyConfig", "IstioOperator"}
	freeTextFields = []string{
		"headers", "directResponse", "annotations", "requestHeaderModifier", "responseHeaderModifier", "regex", "rewrite",
	}
)

func findVariable(value any) string {
	var children []any
	switch v := value.(type) {
	case string:
		return variablePattern.FindString(v)
	case []any:
		children = v
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if !slices.Contains(freeTextFields, key) {
				children = append(children, key, v[key])
			}
		}
	}
	for _, child := range children {
		if variable := findVariable(child); variable != "" {
			return variable
		}
	}
	return ""
}

func idOf(o Object) source.ID {
	gvk := o.Obj.GetObjectKind().GroupVersionKind()
	id := source.ID{Group: gvk.Group, Kind: gvk.Kind}
	if m, ok := o.Obj.(metav1.Object); ok {
		id.Namespace, id.Name = m.GetNamespace(), m.GetName()
	}
	return id
}

func specOf(o Object) any {
	var resource struct{ Spec any }
	if text, err := json.Marshal(o.Obj); err != nil || json.Unmarshal(text, &resource) != nil {
		return o.Obj
	}
	return resource.Spec
}

// trafficDigest covers the spec of a route, policy or Service. Of a workload, it covers the selector, identity, ports
// and Istio settings, and whether it has pods.
func trafficDigest(o Object) string {
	var workload struct {
		Spec struct {
			Replicas *int
			Selector any
			Template corev1.PodTemplateSpec
		}
	}
	if idOf(o).ConfiguresTraffic() {
		return source.Digest(specOf(o))
	}
	if text, err := json.Marshal(o.Obj); err != nil || json.Unmarshal(text, &workload) != nil {
		return source.Digest(specOf(o))
	}
	spec, pod := &workload.Spec, &workload.Spec.Template
	values := []any{spec.Replicas != nil && *spec.Replicas == 0, spec.Selector, pod.Spec.ServiceAccountName}
	for _, metadata := range []map[string]string{pod.Labels, pod.Annotations} {
		for _, key := range sortedKeys(metadata) {
			if strings.Contains(key, "istio.io/") {
				values = append(values, key, metadata[key])
			}
		}
	}
	for i := range pod.Spec.Containers {
		values = append(values, pod.Spec.Containers[i].Ports)
	}
	return source.Digest(values...)
}

// summarize adds the unanalyzed resources, and the definitions of each route, policy, Service and workload.
func (p *parser) summarize(summary *render.Summary) {
	summary.Definitions = map[source.ID][]render.Definition{}
	first := map[source.ID]Object{}
	for _, t := range p.parsed {
		summary.ProviderResources = append(summary.ProviderResources, t.providerResources...)
	}
	summary.Unanalyzed = append(summary.Unanalyzed, UsedProviderResources(summary.ProviderResources, p.result.Objects)...)
	for _, t := range p.parsed {
		summary.Unanalyzed = append(summary.Unanalyzed, t.unanalyzed...)
		summary.IgnoredFields = append(summary.IgnoredFields, t.ignoredFields...)
		for _, field := range t.unknownFields {
			if field.isIstio {
				summary.NewerFields = append(summary.NewerFields, field.Unanalyzed)
			} else {
				summary.Unanalyzed = append(summary.Unanalyzed, field.Unanalyzed)
			}
		}
		for _, o := range t.objects {
			id := idOf(o)
			if !render.HasDefinitions(id) {
				continue
			}
			all := append(summary.Definitions[id], render.Definition{Source: o.Source, Deployer: t.deployer, Text: t.hash})
			if len(all) == 1 {
				first[id] = o
			} else {
				all[0].Digest, all[len(all)-1].Digest = trafficDigest(first[id]), trafficDigest(o)
			}
			summary.Definitions[id] = all
		}
	}
}
