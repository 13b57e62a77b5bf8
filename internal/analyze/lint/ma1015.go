package lint

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var serviceWithoutPods = &Rule{
	ID: "MA1015", Name: "service-without-pods", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"Service", "Pod", "EndpointSlice", "Deployment", "StatefulSet"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			for _, svc := range view.Services {
				if e := svc.Entry; e != nil && e.Spec.GetResolution() == networking.ServiceEntry_STATIC && len(e.Spec.GetEndpoints()) == 0 && e.Spec.GetWorkloadSelector() == nil && len(view.ServicesByHost(svc.Host)) == 1 { // else see MA1012
					p.Report(result.Finding{
						Object: svc.Ref, Field: "spec.endpoints", Symptom: "503 UH",
						Message: fmt.Sprintf("%s has no endpoints", svc.Host),
						Cause:   "The ServiceEntry uses STATIC resolution but has neither endpoints nor a workloadSelector.",
					}, p.calling(envoy.OutboundCluster(svc.Ports[0].Number, "", svc.Host))...)
					continue
				}
				if e := svc.Entry; e != nil && len(e.Spec.GetWorkloadSelector().GetLabels()) > 0 {
					p.withoutWorkloads(view, svc)
					continue
				}
				if !svc.Kubernetes || len(svc.Selector) == 0 || len(svc.Ports) == 0 || svc.Resolution == mesh.Alias {
					continue
				}
				if found := p.selected(svc.Namespace, svc.Selector); !found.any {
					p.withoutPods(view, svc, found)
				}
			}
		}
	},
}

// withoutWorkloads tells of a ServiceEntry whose selector misses the workloads that it seems to
// be for.
func (p *Pass) withoutWorkloads(view *mesh.View, svc *mesh.Service) {
	selector := svc.Entry.Spec.GetWorkloadSelector().GetLabels()
	found := p.selected(svc.Namespace, selector)
	if found.any || found.meant == nil || len(view.EndpointsByPort(svc, svc.Ports[0].Number)) > 0 {
		return
	}
	p.Report(result.Finding{
		Object: svc.Ref, Field: "spec.workloadSelector", Symptom: "503 UH",
		Message: "ServiceEntry selects no workloads",
		Cause: fmt.Sprintf("No workload in namespace %s has the labels %s. Did you mean %s?",
			svc.Namespace, labels.FormatLabels(selector), labels.FormatLabels(found.meant)),
		Fix: []result.Fix{{Object: svc.Ref, Field: "spec.workloadSelector", YAML: "labels: " + snapshot.Flow(found.meant)}},
	}, p.calling(envoy.OutboundCluster(svc.Ports[0].Number, "", svc.Host))...)
}

// withoutPods tells of a service that selects nothing, if there are pods that it seems to be
// for, or a route leads to it: one that waits for its workload is no mistake.
func (p *Pass) withoutPods(view *mesh.View, svc *mesh.Service, found selecting) {
	cluster := envoy.OutboundCluster(svc.Ports[0].Number, "", svc.Host)
	if len(view.EndpointsByPort(svc, svc.Ports[0].Number)) > 0 {
		return
	}
	if p.madeElsewhere(svc.Namespace) && p.onlyLacksLabels(svc) {
		p.NotJudged(svc.Ref, "no workload in the input has all the labels %s, but an operator might add them", labels.FormatLabels(svc.Selector))
		return
	}
	object := p.Mesh.Editable(svc.Ref)
	kind, _, _ := strings.Cut(object.Kind, ".") // without the API group
	f := result.Finding{
		Object: object, Field: "spec.selector", Symptom: "503 UH",
		Message: kind + " selects no pods",
		Cause:   fmt.Sprintf("No pod in namespace %s has the labels %s.", svc.Namespace, labels.FormatLabels(svc.Selector)),
	}
	var missing *missingResource // a typo shows that the workload is not elsewhere, but an equal name does not
	if found.meant == nil {
		found.meant = p.namesake(svc)
		if !mistypesValue(svc.Selector, found.meant) {
			missing = missingWorkload(svc.Namespace, svc.Selector)
		}
	}
	if found.meant != nil {
		f.Cause += didYouMean(labels.FormatLabels(found.meant))
		f.Fix = []result.Fix{{Object: svc.Ref, Field: "spec", YAML: "selector: " + snapshot.Flow(found.meant)}}
		if object != svc.Ref {
			f.Fix = []result.Fix{{Object: f.Object, Field: "spec.selector", YAML: "matchLabels: " + snapshot.Flow(found.meant)}}
		}
		p.Report(f, p.calling(cluster)...).missing = missing
		return
	}
	by, touched := p.routedBy(cluster)
	switch {
	case by.IsZero(), p.mayRunElsewhere(view, svc.Host, svc.Ref):
	case !found.judgeable(p):
		p.NotJudged(svc.Ref, "no workload in the input has the labels %s", labels.FormatLabels(svc.Selector))
	default:
		f.Cause += fmt.Sprintf(" %s routes to this %s.", refText(by), kind)
		p.Report(f, touched...).missing = missingWorkload(svc.Namespace, svc.Selector)
	}
}

// mistypesValue reports whether a selector has a typo in the value of one of some labels.
func mistypesValue(selector, podLabels map[string]string) bool {
	for key, value := range podLabels {
		if selector[key] != value && snapshot.Nearly(selector[key], value) {
			return true
		}
	}
	return false
}

// onlyLacksLabels reports whether a workload has some labels of a Service's selector, and nothing that resembles the others.
func (p *Pass) onlyLacksLabels(svc *mesh.Service) bool {
	return slices.ContainsFunc(p.workloads(svc.Namespace), func(w workload) bool {
		shared := 0
		for key, value := range svc.Selector {
			if w.labels[key] == value {
				shared++
			} else if slices.ContainsFunc(slices.Collect(maps.Keys(w.labels)), func(k string) bool { return k == key || snapshot.Nearly(k, key) }) {
				return false
			}
		}
		return shared > 0
	})
}

// namesake are labels of the workload that is named like a service; nil: there is none.
func (p *Pass) namesake(svc *mesh.Service) map[string]string {
	for _, w := range p.workloads(svc.Namespace) {
		if w.name != svc.ObjectName {
			continue
		}
		for _, key := range []string{"app", "app.kubernetes.io/name", "k8s-app"} {
			if value := w.labels[key]; value != "" {
				return map[string]string{key: value}
			}
		}
	}
	return nil
}

// routedBy is an object whose routes lead to a cluster, and the groups that have them; zero:
// only the routes that each service has do.
func (p *Pass) routedBy(cluster string) (by result.Ref, touched []*result.Group) {
	if !edits.NoShortcuts && !p.routeDestinations().Has(cluster) {
		return by, nil
	}
	for s := range p.scopes() {
		if !p.leadsTo(s, cluster) {
			continue
		}
		for _, r := range p.routingResources(s) {
			for _, part := range r.AllParts() {
				if slices.Contains(routing, part.By.Kind) && slices.Contains(part.To, cluster) && p.called(part, r.Name) {
					by = part.By
					touched = append(touched, p.groups[s.ID]...)
				}
			}
		}
	}
	return by, touched
}

// routeDestinations returns the clusters that the routes of any object lead to, so that other clusters need no search.
// With manifests of 1,400 services, of which many lack their workloads, that saves about 20% of the CPU time of a route's diff.
func (p *Pass) routeDestinations() sets.Set[string] {
	if p.destinations != nil {
		return p.destinations
	}
	p.destinations = sets.New[string]()
	for s := range p.scopes() {
		for _, r := range p.routingResources(s) {
			for _, part := range r.AllParts() {
				if slices.Contains(routing, part.By.Kind) {
					p.destinations.Insert(part.To...)
				}
			}
		}
	}
	return p.destinations
}

// routing are the kinds of objects with routes.
var routing = []string{"VirtualService", "HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "Ingress"}
