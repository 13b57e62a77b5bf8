package load

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// settingsKind matches the custom resources in which load balancers and ingress controllers keep settings, such as a health check.
var settingsKind = regexp.MustCompile(`^\w*(Config|Middleware|Plugin|Rewrite|Transport)\.`)

// findProviderResources records the resources that a provider annotation might refer to.
func (t *parsedText) findProviderResources(d document) {
	if !slices.ContainsFunc(t.ignored, settingsKind.MatchString) {
		return
	}
	for _, doc := range (source.Document{Text: d.text, Source: t.source(d.line)}).Identify() {
		var content map[string]any
		if !settingsKind.MatchString(doc.Ref().Kind) || doc.Name == "" || doc.Decode(&content) != nil {
			continue
		}
		delete(content, "metadata")
		delete(content, "apiVersion")
		doc.Namespace = cmp.Or(doc.Namespace, t.namespace)
		t.providerResources = append(t.providerResources, render.Unanalyzed{
			Object: doc.Ref(), Digest: source.Digest(doc.ID, content), Scope: render.AffectsGateways, OnlyExisting: true, EditMatters: true,
			Reason: effect.Problem("it configures a load balancer or ingress controller in a gateway's namespace.").
				Next("Check that clients can still reach the gateway."),
		})
	}
}

// UsedProviderResources returns each such resource once for every Service or Ingress that names it.
func UsedProviderResources(all []render.Unanalyzed, objects []Object) (used []render.Unanalyzed) {
	if len(all) == 0 {
		return nil
	}
	for _, o := range objects {
		id := idOf(o)
		user, hasMetadata := o.Obj.(metav1.Object)
		if !hasMetadata || id.Kind != "Service" && id.Kind != "Ingress" {
			continue
		}
		var settings string
		for name, value := range user.GetAnnotations() {
			if edge.IsProviderAnnotation(name) {
				settings += value + "\n"
			}
		}
		for _, part := range all {
			isNear := part.Object.Namespace == id.Namespace || strings.Contains(settings, part.Object.Namespace)
			if isNear && strings.Contains(settings, part.Object.Name) {
				part.Namespace = id.Namespace
				used = append(used, part)
			}
		}
	}
	return used
}
