package lint

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var subsetEmpty = &Rule{
	ID: "MA1006", Name: "subset-empty", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Pod", "EndpointSlice"},
	Run: func(p *Pass) {
		for _, d := range p.deadEnds() {
			if d.causes[0].Word != cause.NoEndpoint && d.causes[0].Word != cause.Distributed {
				continue
			}
			missing := p.undeployedSubset(d)
			isDeployed := missing == nil
			// An east-west gateway gets only its own network's endpoints, and clients send it only the subsets that have some (NET-10).
			seesAll := func(g *result.Group) bool { return len(p.Proxy(g).Metadata.NetworkView) == 0 }
			if p.Mesh.Multicluster() && !slices.ContainsFunc(d.groups, seesAll) && isDeployed {
				continue
			}
			to := p.destinationOf(d)
			if _, _, meant := p.labelsMeant(d); meant == nil && p.mayRunElsewhere(p.Proxy(d.groups[0]).View, d.Host, to.object) {
				continue
			}
			if slices.ContainsFunc(p.Proxy(d.groups[0]).View.ServicesByHost(d.Host), p.hasUnknownPods) {
				p.NotJudged(to.object, "the pods of %s are not in the input, and might have the labels of subset %s", d.Host, d.Subset)
				continue
			}
			severity := result.SeverityError
			lacksCluster := d.outcome.Flag == "NC" // a DNS service has none if the labels select no endpoint
			if isDeployed && !lacksCluster {       // and scaled to zero, or not ready
				severity = result.SeverityWarning
			}
			f := result.Finding{
				Severity: severity,
				Object:   to.object, Field: to.field, Symptom: symptom(d.outcome),
				Message: fmt.Sprintf("subset %s of %s has no endpoints", d.Subset, d.Host),
				Cause:   sentence(d.causes[0].Text),
			}
			if object, field, meant := p.labelsMeant(d); meant != nil && !isDeployed {
				f.Cause += fmt.Sprintf(" The subset's labels are set in %s. Did you mean %s?", refText(object), labels.FormatLabels(meant))
				f.Fix = []result.Fix{{Object: object, Field: field, YAML: "labels: " + snapshot.Flow(meant)}}
				missing = nil // a typo
			}
			p.Report(f, d.groups...).missing = missing
		}
	},
}

// hasUnknownPods reports whether a service selects workloads that can be outside the input.
func (p *Pass) hasUnknownPods(svc *mesh.Service) bool {
	selector := svc.Selector
	if svc.Entry != nil {
		selector = svc.Entry.Spec.GetWorkloadSelector().GetLabels()
	}
	return len(selector) > 0 && !p.selected(svc.Namespace, selector).judgeable(p)
}

// labelsMeant are labels that pods of the service have and those of a dead end's subset nearly are, with
// the subset's place; nil: there are none.
func (p *Pass) labelsMeant(d *deadEnd) (rule result.Ref, field string, meant map[string]string) {
	view := p.Proxy(d.groups[0]).View
	for _, rule := range view.DestinationRules {
		for i, subset := range rule.Spec.GetSubsets() {
			if subset.GetName() != d.Subset || !cause.Covers(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace), d.Host) {
				continue
			}
			for _, svc := range view.ServicesByHost(d.Host) {
				for _, w := range p.workloads(svc.Namespace) {
					if near := snapshot.NearLabels(w.labels, subset.GetLabels()); len(svc.Selector) > 0 && includes(w.labels, svc.Selector) && len(near) > 0 {
						return rule.Ref(), fmt.Sprintf("spec.subsets[%d]", i), near
					}
				}
			}
		}
	}
	return result.Ref{}, "", nil
}

// undeployedSubset returns the workload that a dead end's subset needs, or nil if a workload of the service has the subset's labels.
func (p *Pass) undeployedSubset(d *deadEnd) *missingResource {
	view := p.Proxy(d.groups[0]).View
	missing := missingHost(d.Host) // if no DestinationRule has the subset
	for _, svc := range view.ServicesByHost(d.Host) {
		for _, rule := range view.DestinationRules {
			for _, subset := range rule.Spec.GetSubsets() {
				if subset.GetName() != d.Subset || !cause.Covers(view.ResolveHost(rule.Spec.GetHost(), rule.Namespace), d.Host) {
					continue
				}
				selector := maps.Clone(svc.Selector)
				if selector == nil {
					return nil // its endpoints are not pods that the input must have
				}
				maps.Copy(selector, subset.GetLabels())
				if p.selected(svc.Namespace, selector).any {
					return nil
				}
				missing = missingWorkload(svc.Namespace, selector)
			}
		}
	}
	return missing
}
