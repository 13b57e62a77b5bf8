package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// injectorMissing goes by the webhooks that Istio's chart installs (manifests/charts/
// istio-control/istio-discovery/templates/mutatingwebhook.yaml): the label istio-injection
// of a namespace goes before its istio.io/rev.
var injectorMissing = &Rule{
	ID: "MA1019", Name: "injector-missing", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Deployment", "Namespace", "MutatingWebhookConfiguration"},
	Run: func(p *Pass) {
		var served []string // empty: it is not known for which revisions and tags
		if !slices.ContainsFunc(p.Mesh.Views, func(view *mesh.View) bool { return view.Istiod == nil }) {
			for _, view := range p.Mesh.Views {
				served = append(append(served, view.Revision), view.Tags...)
			}
		}
		for i := range p.Mesh.Snapshot.Namespaces {
			ns := &p.Mesh.Snapshot.Namespaces[i]
			if len(p.workloads(ns.Name)) == 0 {
				continue
			}
			if f := p.uninjected(ns, served); f != nil {
				p.Report(*f, p.groupsIn(ns.Name)...)
			}
		}
	},
}

// uninjected tells of labels by which a namespace's pods get no proxy, or that of another
// revision; nil: they are right.
func (p *Pass) uninjected(ns *snapshot.Namespace, served []string) *result.Finding {
	const injection, revision = "istio-injection", "istio.io/rev"
	value, said := ns.Labels[injection]
	asked := ns.Labels[revision]
	finding := func(label, fix, format string, args ...any) *result.Finding {
		f := &result.Finding{
			Object: ns.Ref(), Field: "metadata.labels[" + label + "]",
			Message: fmt.Sprintf("new pods in namespace %s get no sidecar", ns.Name),
			Cause:   fmt.Sprintf(format, args...),
		}
		if fix != "" {
			f.Fix = []result.Fix{{Object: ns.Ref(), Field: "metadata.labels", YAML: yamltext.Sprintf("%s: %s", label, fix)}}
		}
		return f
	}
	switch {
	case !said && asked == "":
		idle := p.idle(ns)
		if len(idle) == 0 {
			return nil
		}
		if i := slices.IndexFunc(p.Mesh.Views, func(view *mesh.View) bool { return view.Namespace == ns.Name }); i >= 0 {
			return &result.Finding{ // injecting the control plane's namespace is not the fix
				Object: idle[0], Field: "metadata.namespace", Message: idle[0].Kind + " applies to no proxies",
				Cause: fmt.Sprintf("Namespace %s has no sidecars. Mesh-wide resources must be in the root namespace, %s.",
					ns.Name, p.Mesh.Views[i].RootNamespace),
			}
		}
		f := finding(injection, "enabled", "The namespace has no injection label, so %s has no effect.", refText(idle[0]))
		if more := len(idle) - 1; more > 0 {
			f.Cause += fmt.Sprintf(" The same is true for %d more of the Istio resources in this namespace.", more)
		}
		return f
	case value != "enabled" && value != "disabled" && said:
		return finding(injection, "enabled", "The istio-injection label is %q, but only \"enabled\" turns on injection.", value)
	case value == "disabled" && asked != "":
		return finding(revision, "", "The label %s=disabled takes precedence over istio.io/rev.", injection)
	case len(served) == 0 || !said && slices.Contains(served, asked):
		return nil
	case !said:
		f := finding(revision, meantBy(asked, served), "Revision or tag %s was not found. Available revisions and tags: %s.",
			asked, strings.Join(served, ", "))
		if p.whole() {
			f.Severity = result.SeverityError
		}
		return f
	case value == "enabled" && !slices.Contains(served, "default"):
		if len(p.Mesh.Snapshot.Webhooks) == 0 { // each istiod has one: the input leaves them out
			p.NotJudged(ns.Ref(), "cannot check sidecar injection, because the namespace uses the default Istio revision and that revision "+
				"is not in the input")
			return nil
		}
		return finding(injection, "", "The namespace's injection label selects the default revision, which was not found. Available "+
			"revisions and tags: %s.",
			strings.Join(served, ", "))
	case value == "enabled" && asked != "" && !p.isDefault(asked):
		f := finding(revision, "", "The %s label takes precedence over istio.io/rev.", injection)
		f.Message = "new pods use the default revision instead of " + asked
		return f
	}
	return nil
}

// idle are the objects by which the sidecars of a namespace would go if it had any, though it has
// workloads.
func (p *Pass) idle(ns *snapshot.Namespace) (out []result.Ref) {
	if ns.Annotations[snapshot.AssumedAnnotation] != "" || ns.Labels["istio.io/dataplane-mode"] != "" || !p.bare(ns.Name) {
		return nil
	}
	add := func(m *snapshot.Meta, policy scope.Policy) {
		if m.Namespace == ns.Name && !slices.Contains(out, m.Ref()) && (policy == nil || len(scope.TargetRefs(policy)) == 0) {
			out = append(out, m.Ref())
		}
	}
	for _, view := range p.Mesh.Views {
		if view.Policies != nil {
			for _, policy := range view.Policies.AuthorizationPolicies {
				add(&policy.Meta, policy.Spec)
			}
			for _, policy := range view.Policies.RequestAuthentications {
				add(&policy.Meta, policy.Spec)
			}
			for _, policy := range view.Policies.PeerAuthentications {
				add(&policy.Meta, nil)
			}
		}
		for _, s := range view.Sidecars {
			add(&s.Meta, nil)
		}
	}
	return out
}

// isDefault reports a revision or tag whose istiod is that of the default one, too.
func (p *Pass) isDefault(name string) bool {
	for _, view := range p.Mesh.Views {
		if names := append([]string{view.Revision}, view.Tags...); slices.Contains(names, name) && slices.Contains(names, "default") {
			return true
		}
	}
	return false
}
