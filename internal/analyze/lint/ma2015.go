package lint

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var policyWithoutWorkload = &Rule{
	ID: "MA2015", Name: "policy-without-workload", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Pod", "Deployment", "StatefulSet"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			if view.Policies == nil {
				continue
			}
			for _, policy := range view.Policies.AuthorizationPolicies {
				p.selectsNothing(view, &policy.Meta, policy.Spec)
			}
			for _, policy := range view.Policies.RequestAuthentications {
				p.selectsNothing(view, &policy.Meta, policy.Spec)
			}
			for _, policy := range view.Policies.PeerAuthentications {
				p.selectsNothing(view, &policy.Meta, peerPolicy{policy.Spec})
			}
			for _, policy := range view.Policies.Telemetries {
				p.selectsNothing(view, &policy.Meta, policy.Spec)
			}
			for _, policy := range view.Policies.WasmPlugins {
				p.selectsNothing(view, &policy.Meta, policy.Spec)
			}
			for _, filter := range view.EnvoyFilters {
				p.selectsNothing(view, &filter.Meta, scope.EnvoyFilterPolicy{EnvoyFilter: filter.Spec})
			}
		}
	},
}

// selectsNothing tells of a policy whose labels no workload has. One of the root namespace
// looks in all namespaces.
func (p *Pass) selectsNothing(view *mesh.View, of *snapshot.Meta, policy scope.Policy) {
	selector, namespace := policy.GetSelector().GetMatchLabels(), of.Namespace
	if len(selector) == 0 || len(scope.TargetRefs(policy)) > 0 {
		return
	}
	if namespace == view.RootNamespace {
		namespace = ""
	}
	found := p.selected(namespace, selector)
	switch {
	case found.any:
		return
	case found.meant == nil && p.serves(view, namespace, selector): // its workload is not in the input, or gone
		return
	case !found.judgeable(p) || namespace == "" && !p.whole():
		p.NotJudged(of.Ref(), "no workload in the input has the labels %s", labels.FormatLabels(selector))
		return
	}
	field, labelsOf := "spec.selector", "matchLabels: "
	if of.Kind == "EnvoyFilter" {
		field, labelsOf = "spec.workloadSelector", "labels: "
	}
	f := result.Finding{
		Object: of.Ref(), Field: field,
		Message: fmt.Sprintf("%s selects no workloads", of.Kind),
		Cause:   fmt.Sprintf("None of the workloads that this resource can select has the labels %s.", labels.FormatLabels(selector)),
	}
	if found.meant != nil {
		f.Cause += didYouMean(labels.FormatLabels(found.meant))
		f.Fix = []result.Fix{{Object: of.Ref(), Field: field, YAML: labelsOf + snapshot.Flow(found.meant)}}
	}
	if w := p.firstSelected("", selector); found.meant == nil && w != nil {
		f.Cause += fmt.Sprintf(" Matching workloads exist in namespace %s.", w.namespace)
	}
	p.Report(f)
}

// serves reports a Service for workloads with the labels.
func (p *Pass) serves(view *mesh.View, namespace string, selector map[string]string) bool {
	return slices.ContainsFunc(view.Services, func(svc *mesh.Service) bool {
		return (namespace == "" || svc.Namespace == namespace) && len(svc.Selector) > 0 && includes(svc.Selector, selector)
	})
}
