package render

import (
	"cmp"
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var (
	// startsAsManifest does not match a script or a document that merely quotes a manifest.
	startsAsManifest = regexp.MustCompile(`\A(\s|---|#.*|\{\{.*\}\})*(apiVersion|kind):`)
	// policyValue matches the Helm values with which charts usually configure a route or policy.
	policyValue = regexp.MustCompile(
		`(?i)^(authorizationPolic(y|ies)|(peer|request)Authentications?|destinationRules?|virtualServices?|serviceEntr(y|ies)|envoyFilters?)$`)
	literalName = regexp.MustCompile(`^[a-z0-9.-]+$`)

	// exampleGroups are the API groups of schemas, tests and catalogs, whose embedded resources are not deployed.
	exampleGroups = []string{"apiextensions.k8s.io", "chainsaw.kyverno.io", "cli.kyverno.io", "kuttl.dev", "scaffolder.backstage.io"}
)

// Embedded returns the routes and policies inside a document that the analysis skips, such as an OpenShift Template,
// a Crossplane Object or an Ansible playbook. The document's own kind is not checked.
func Embedded(doc *source.Document) []Unanalyzed {
	var value any
	if slices.Contains(exampleGroups, doc.Group) || !mentionsTrafficAPI.Match(doc.Text) || doc.Decode(&value) != nil {
		return nil
	}
	search := embeddedSearch{
		object: fileRef(doc.Source.File),
		reason: effect.Problem("the resource is embedded in another document in this file, " +
			"so it exists only after another tool processes the file.").Next(renderOrExclude),
	}
	if search.object.Source = doc.Source; doc.Kind != "" {
		search.object = doc.Ref()
	}
	search.children(value)
	return search.found
}

// embeddedInValues returns the routes and policies in the values of a release that was not rendered.
// It also returns the literal Gateways among them, because other routes would fail without those.
func embeddedInValues(r *release.Release) ([]Unanalyzed, []source.Document) {
	search := embeddedSearch{
		object: r.Object, namespace: r.Namespace, inValues: true, isPartial: r.Partial,
		reason: effect.Problem("the resource is defined in the values of Helm release %s, whose chart was not rendered.", r.Name).
			Next("To render the chart, use --chart-dir or --allow-network."),
	}
	search.children(r.Values)
	return search.found, search.gateways
}

type embeddedSearch struct {
	object    result.Ref
	namespace string
	reason    effect.Message
	inValues  bool
	isPartial bool // see release.Release.Partial
	found     []Unanalyzed
	gateways  []source.Document
}

func (e *embeddedSearch) children(value any) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			e.visit("", item)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if key != "annotations" && key != "status" && v["enabled"] != false {
				e.visit(key, v[key])
			}
		}
	}
}

func (e *embeddedSearch) visit(key string, value any) {
	fields, _ := value.(map[string]any)
	items, _ := value.([]any)
	text, _ := value.(string)
	apiVersion, _ := fields["apiVersion"].(string)
	kind, _ := fields["kind"].(string)
	isReference := fields["spec"] == nil && fields["data"] == nil && fields["clone"] == nil
	switch {
	case startsAsManifest.MatchString(text) && isTrafficManifest.MatchString(text):
		e.add("An embedded route or policy", "", source.Significant(text))
	case mentionsTrafficAPI.MatchString(apiVersion) && !isReference:
		metadata, _ := fields["metadata"].(map[string]any)
		namespace, _ := metadata["namespace"].(string)
		namespace = cmp.Or(namespace, e.namespace)
		if manifest, err := json.Marshal(fields); err == nil && kind == "Gateway" && !notLiteral.Match(manifest) {
			name, _ := metadata["name"].(string)
			id := source.ID{Group: path.Dir(apiVersion), Kind: kind, Namespace: namespace, Name: name}
			e.gateways = append(e.gateways, source.Document{ID: id, Text: manifest, Source: e.object.Source})
		}
		if !literalName.MatchString(namespace) || !appliesToOwnNamespace(apiVersion, kind) {
			namespace = ""
		}
		if kind != "Ingress" || mentions(fields, "istio") {
			e.add("An embedded "+kind, namespace, fields)
			e.found[len(e.found)-1].DeniesByDefault = defaultDenials(kind, fields)
		}
	case e.inValues && policyValue.MatchString(key) && len(fields)+len(items) > 0 && fields["enabled"] != false:
		// The comparison of releases covers a gateway's routes, and knows whether their hosts are new.
		if isRoute := len((&release.Release{Values: map[string]any{key: value}}).RouteHosts()) > 0; !isRoute || e.isPartial {
			e.add("The setting "+key, e.namespace, value)
		}
	default:
		e.children(value)
	}
}

func (e *embeddedSearch) add(subject, namespace string, content any) {
	e.found = append(e.found, Unanalyzed{
		Object: e.object, Subject: subject, Namespace: namespace, Digest: source.Digest(e.namespace, content), Reason: e.reason,
	})
}

// Isolation is a way in which a policy limits the traffic of the pods that it selects to what some policy allows.
type Isolation string

// The first two are the policyTypes of a NetworkPolicy.
const (
	IsolatesIngress  Isolation = "Ingress"
	IsolatesEgress   Isolation = "Egress"
	IsolatesRequests Isolation = "ALLOW" // an AuthorizationPolicy
)

// defaultDenials returns how an embedded policy isolates every pod of its namespace. A Kyverno rule has the policy in its data,
// or clones one whose content is unknown.
func defaultDenials(kind string, fields map[string]any) []Isolation {
	if data, isRule := fields["data"].(map[string]any); isRule {
		fields = data
	}
	var spec struct {
		PodSelector, Selector struct{ MatchLabels, MatchExpressions any }
		TargetRef, TargetRefs any
		Action                string
		PolicyTypes           []Isolation
		Egress                []any
	}
	text, _ := json.Marshal(fields["spec"]) // it was decoded from JSON
	_ = json.Unmarshal(text, &spec)         // a field that is still a template counts as unset
	limits := []any{
		spec.PodSelector.MatchLabels, spec.PodSelector.MatchExpressions, spec.Selector.MatchLabels, spec.TargetRef, spec.TargetRefs,
	}
	switch {
	case slices.ContainsFunc(limits, isSet):
	case kind == "AuthorizationPolicy" && cmp.Or(spec.Action, "ALLOW") == "ALLOW":
		return []Isolation{IsolatesRequests}
	case kind != "NetworkPolicy":
	case len(spec.PolicyTypes) > 0:
		return spec.PolicyTypes
	case len(spec.Egress) > 0 || fields["spec"] == nil:
		return []Isolation{IsolatesIngress, IsolatesEgress}
	default:
		return []Isolation{IsolatesIngress}
	}
	return nil
}

func isSet(value any) bool {
	fields, _ := value.(map[string]any)
	items, _ := value.([]any)
	return len(fields)+len(items) > 0
}

func appliesToOwnNamespace(apiVersion, kind string) bool {
	return strings.HasPrefix(apiVersion, "security.istio.io/") || kind == "NetworkPolicy"
}

// mentions reports whether a decoded value contains a text or number, outside the skipped fields.
func mentions(value any, text string, skipped ...string) bool {
	switch v := value.(type) {
	case string:
		return strings.Contains(v, text)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64) == text
	case []any:
		return slices.ContainsFunc(v, func(item any) bool { return mentions(item, text, skipped...) })
	case map[string]any:
		for key, field := range v {
			if key == text || !slices.Contains(skipped, key) && mentions(field, text, skipped...) {
				return true
			}
		}
	}
	return false
}
