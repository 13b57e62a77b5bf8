package lint

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var sidecarWithoutProxies = &Rule{
	ID: "MA2006", Name: "sidecar-without-proxies", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Pod"},
	Run: func(p *Pass) {
		taken := map[result.Ref]bool{}
		for i := range p.Audit.Scopes {
			taken[p.Audit.Scopes[i].By] = true
		}
		for _, view := range p.Mesh.Views {
			for _, s := range view.Sidecars {
				if taken[s.Ref()] {
					continue
				}
				// A default that each namespace overrides is right as it is.
				selector := s.Spec.GetWorkloadSelector()
				if selector == nil && s.Namespace == view.RootNamespace {
					continue
				}
				if selector != nil && selectsOnlyGateways(view, s.Namespace, selector.GetLabels()) {
					p.Report(result.Finding{
						Object: s.Ref(), Field: "spec.workloadSelector", Message: "Sidecar applies to no proxies",
						Cause: "The selector matches only gateway pods, and gateways ignore Sidecars. " +
							"To limit the services that a gateway receives, use exportTo or PILOT_FILTER_GATEWAY_CLUSTER_CONFIG.",
					})
					continue
				}
				if selectsMachine(view, s.Namespace, selector.GetLabels()) {
					continue
				}
				inRoot := selector != nil && s.Namespace == view.RootNamespace
				here := slices.ContainsFunc(view.Proxies, func(proxy *mesh.Proxy) bool { return proxy.Kind == mesh.SidecarProxy && proxy.Namespace == s.Namespace })
				if !here && !inRoot {
					continue // it waits for pods
				}
				if selector != nil && p.waits(s.Namespace, selector.GetLabels()) {
					continue
				}
				if selector != nil && !inRoot && !p.selected(s.Namespace, selector.GetLabels()).judgeable(p) {
					p.NotJudged(s.Ref(), "no workload in the input has the labels %s", labels.FormatLabels(selector.GetLabels()))
					continue
				}
				f := result.Finding{
					Object:  s.Ref(),
					Message: "Sidecar applies to no proxies",
					Cause:   fmt.Sprintf("Every proxy in namespace %s uses an older or more specific Sidecar.", s.Namespace),
				}
				switch {
				case inRoot:
					f.Field = "spec.workloadSelector"
					f.Cause = fmt.Sprintf("A workloadSelector matches pods only in the Sidecar's own namespace, "+
						"and no pod in namespace %s has the labels %s. "+
						"Remove the selector to make this Sidecar the mesh-wide default.", s.Namespace, labels.FormatLabels(selector.GetLabels()))
				case selector != nil:
					f.Field = "spec.workloadSelector"
					f.Cause = fmt.Sprintf("Either no pod with a sidecar in namespace %s has the labels %s, "+
						"or an older Sidecar resource selects the same pods.",
						s.Namespace, labels.FormatLabels(selector.GetLabels()))
				}
				p.Report(f)
			}
		}
	},
}

// selectsOnlyGateways reports whether a selector matches gateways or waypoints in a namespace, and no sidecar.
func selectsOnlyGateways(view *mesh.View, namespace string, selector map[string]string) (found bool) {
	for _, proxy := range view.Proxies {
		if proxy.Namespace != namespace || !proxy.Labels.Include(selector) {
			continue
		}
		if proxy.Kind == mesh.SidecarProxy {
			return false
		}
		found = true
	}
	return found
}

// selectsMachine reports whether a selector matches a virtual machine with a sidecar, whose scope is not predicted.
func selectsMachine(view *mesh.View, namespace string, selector map[string]string) bool {
	entries := view.Home.Snapshot.WorkloadEntries
	for i := range entries {
		if entries[i].Namespace == namespace && mesh.HasSidecar(&entries[i]) && includes(mesh.EntryLabels(&entries[i]), selector) {
			return true
		}
	}
	return false
}
