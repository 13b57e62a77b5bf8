package lint

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// revisionKinds are the kinds of which istiod reads only those of its revision (Istio
// pkg/config/labels and pilot/pkg/config/kube/crdclient).
var revisionKinds = []string{
	"VirtualService", "DestinationRule", "ServiceEntry", "Sidecar", "Gateway", "EnvoyFilter", "WorkloadEntry", "WorkloadGroup",
	"PeerAuthentication", "RequestAuthentication", "AuthorizationPolicy", "Telemetry", "WasmPlugin", trafficextension.Kind, "ProxyConfig",
}

var configOfNoRevision = &Rule{
	ID: "MA2011", Name: "config-of-no-revision", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Deployment"},
	Run: func(p *Pass) {
		var revisions, tags []string
		found := true
		for _, view := range p.Mesh.Views {
			revisions, tags = append(revisions, view.Revision), append(tags, view.Tags...)
			found = found && view.Istiod != nil
		}
		for _, table := range p.Mesh.Snapshot.Tables() {
			for m := range table.All() {
				label := m.Labels["istio.io/rev"]
				if label == "" || slices.Contains(revisions, label) || !p.isFilteredByRevision(m) {
					continue
				}
				if !found {
					p.NotJudged(m.Ref(), "cannot check revision %s because istiod is not in the input", label)
					continue
				}
				f := result.Finding{
					Object: m.Ref(), Field: "metadata.labels[istio.io/rev]",
					Message: "no istiod revision reads this resource",
					Cause:   noRevision(label, revisions, tags),
				}
				for _, view := range p.Mesh.Views {
					if slices.Contains(view.Tags, label) || !slices.Contains(tags, label) && meantBy(label, revisions) == view.Revision {
						f.Fix = []result.Fix{{Object: m.Ref(), Field: "metadata.labels", YAML: yamltext.Sprintf("istio.io/rev: %s", view.Revision)}}
					}
				}
				p.Report(f)
			}
		}
	},
}

// isFilteredByRevision reports whether a resource is written for Istio, and only the istiod that its label names reads it.
// The label of a Gateway API Gateway can also name a tag (GWA-15).
func (p *Pass) isFilteredByRevision(m *snapshot.Meta) bool {
	o := snapshot.Find(p.Mesh.Snapshot.Routing, m.Key())
	if o == nil || len(p.Mesh.Views) == 0 {
		return slices.Contains(revisionKinds, m.Kind)
	}
	view := p.Mesh.Views[0]
	switch spec := o.Spec.(type) {
	case *gatewayv1.GatewayClassSpec: // istiod falls back to its built-in class of the same name
		return strings.HasPrefix(string(spec.ControllerName), "istio.io/") && view.Flags.GatewayAPI.BuiltIn(o.Name) == ""
	case *gatewayv1.ListenerSetSpec:
		return extendsIstioGateway(view, o)
	case *gatewayv1.ReferenceGrantSpec, *gatewayv1.BackendTLSPolicySpec:
		return slices.ContainsFunc(p.Mesh.Snapshot.Routing, func(other snapshot.Routing) bool {
			return dataplane.IsIstioGateway(view, &other) || len(dataplane.IstioParents(view, &other)) > 0
		})
	}
	return len(dataplane.IstioParents(view, o)) > 0 || slices.ContainsFunc(dataplane.ParentsOf(o), func(ref gatewayv1.ParentReference) bool {
		namespace := string(ptr.Deref(ref.Namespace, gatewayv1.Namespace(o.Namespace)))
		key := snapshot.Key{Kind: string(ptr.Deref(ref.Kind, "")), Namespace: namespace, Name: string(ref.Name)}
		return extendsIstioGateway(view, snapshot.Find(p.Mesh.Snapshot.Routing, key))
	})
}

// extendsIstioGateway reports whether a resource, which can be nil, is a ListenerSet of one of Istio's Gateways.
func extendsIstioGateway(view *mesh.View, o *snapshot.Routing) bool {
	if o == nil {
		return false
	}
	set, isSet := o.Spec.(*gatewayv1.ListenerSetSpec)
	if !isSet {
		return false
	}
	namespace := string(ptr.Deref(set.ParentRef.Namespace, gatewayv1.Namespace(o.Namespace)))
	key := snapshot.Key{Kind: snapshot.GatewayKind, Namespace: namespace, Name: string(set.ParentRef.Name)}
	return dataplane.IsIstioGateway(view, snapshot.Find(view.Home.Snapshot.Routing, key))
}

// meantBy is the name that may be meant by one that there is not: the only one, or one that
// differs in a letter; empty: any may.
func meantBy(name string, names []string) string {
	for _, other := range names {
		if len(names) == 1 || snapshot.Nearly(other, name) {
			return other
		}
	}
	return ""
}

func noRevision(label string, revisions, tags []string) string {
	text := fmt.Sprintf("Revision %s was not found. Available revisions: %s.", label, strings.Join(revisions, ", "))
	if slices.Contains(tags, label) {
		text = fmt.Sprintf("%s is a revision tag, but a resource's istio.io/rev label must name a revision. Available revisions: %s.",
			label, strings.Join(revisions, ", "))
	}
	return text
}
