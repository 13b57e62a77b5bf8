package lint

import (
	"slices"

	"istio.io/api/label"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var namespaceNotDiscovered = &Rule{
	ID: "MA2026", Name: "namespace-not-discovered", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Namespace", "ConfigMap"},
	Run: func(p *Pass) {
		excluded := p.undiscoveredNamespaces()
		if len(excluded) == 0 {
			return
		}
		p.reportUndiscoveredAmbient(excluded)
		for _, table := range p.Mesh.Snapshot.Tables() {
			for m := range table.All() {
				if excluded[m.Namespace] != nil && p.configuresIstio(m) {
					p.Report(result.Finding{
						Object: m.Ref(), Field: "metadata.namespace", Fix: p.discoveryLabels(m.Namespace),
						Message: refText(m.Ref()) + " has no effect",
						Cause:   "istiod does not read namespace " + m.Namespace + ", because its labels match none of the discoverySelectors.",
					})
				}
			}
		}
	},
}

// undiscoveredNamespaces returns the namespaces that no control plane reads, by name. It omits those that select a revision
// outside the input, because discoverySelectors also divide a cluster between meshes.
func (p *Pass) undiscoveredNamespaces() map[string]*snapshot.Namespace {
	excluded := map[string]*snapshot.Namespace{}
	for i := range p.Mesh.Snapshot.Namespaces {
		ns := &p.Mesh.Snapshot.Namespaces[i]
		revision := injection.Revision(ns.Labels)
		mayRead := func(view *mesh.View) bool { return p.Ways.Network().UndiscoveredNamespace(view, ns.Name) == nil }
		serves := func(view *mesh.View) bool {
			return revision == "" || revision == view.Revision || slices.Contains(view.Tags, revision)
		}
		if !slices.ContainsFunc(p.Mesh.Views, mayRead) && slices.ContainsFunc(p.Mesh.Views, serves) {
			excluded[ns.Name] = ns
		}
	}
	for g := range p.gateways() { // MA3007 reports their namespaces
		delete(excluded, g.Namespace)
	}
	return excluded
}

// configuresIstio reports whether one of the control planes would use a resource, if it read the resource's namespace.
func (p *Pass) configuresIstio(m *snapshot.Meta) bool {
	if m.Placeholder() {
		return false
	}
	routing := snapshot.Find(p.Mesh.Snapshot.Routing, m.Key())
	return slices.ContainsFunc(p.Mesh.Views, func(view *mesh.View) bool {
		if routing != nil {
			return dataplane.IsIstioGateway(view, routing) || len(dataplane.IstioParents(view, routing)) > 0
		}
		revision := m.Labels[label.IoIstioRev.Name]
		return slices.Contains(revisionKinds, m.Kind) && (revision == "" || revision == view.Revision)
	})
}

// reportUndiscoveredAmbient reports each excluded namespace that has the ambient label, or a pod with that label.
func (p *Pass) reportUndiscoveredAmbient(excluded map[string]*snapshot.Namespace) {
	hasAmbientPods := map[string]bool{}
	for i := range p.Mesh.Snapshot.Pods {
		if pod := &p.Mesh.Snapshot.Pods[i]; snapshot.RequestsAmbient(nil, pod.Labels) {
			hasAmbientPods[pod.Namespace] = true
		}
	}
	for i := range p.Mesh.Snapshot.Namespaces {
		ns := &p.Mesh.Snapshot.Namespaces[i]
		if excluded[ns.Name] != nil && (hasAmbientPods[ns.Name] || snapshot.RequestsAmbient(ns.Labels, nil)) {
			p.Report(result.Finding{
				Object: ns.Ref(), Field: "metadata.labels", Fix: p.discoveryLabels(ns.Name),
				Message: "the ambient label cannot add the pods of namespace " + ns.Name + " to the mesh",
				Cause: "The namespace's labels match none of the discoverySelectors, so istiod does not send its pods to ztunnel. " +
					"ztunnel closes the connections of the pods that it does not know.",
			})
		}
	}
}

// discoveryLabels proposes the labels with which istiod reads a namespace.
func (p *Pass) discoveryLabels(namespace string) []result.Fix {
	view := p.Mesh.Views[0]
	proxies := slices.Concat(view.Proxies[:min(len(view.Proxies), 1)], view.Ztunnels)
	if len(proxies) == 0 {
		return nil
	}
	return p.Causes.Edits(&result.Cause{Object: result.Ref{Kind: "Service", Namespace: namespace}}, cause.Site{Proxy: proxies[0]})
}
