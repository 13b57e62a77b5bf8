package mesh

import (
	"cmp"
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ForeignGateway is a Gateway API Gateway or ListenerSet that an istiod ignores because another revision owns it (GWA-15).
type ForeignGateway struct {
	Object result.Ref
	Owner  string // the other revision
}

// foreignListener is a listener of a ForeignGateway, as its owner converts it.
type foreignListener struct {
	ForeignGateway
	converted *snapshot.Config[*networking.Gateway]
}

// ForeignGateways returns the Gateways and ListenerSets that would configure a gateway pod, if its istiod owned them.
func (p *Proxy) ForeignGateways() (out []ForeignGateway) {
	if p.Kind != RouterProxy {
		return nil
	}
	for _, l := range p.View.foreignListeners {
		if _, _, isBound := p.Bound(l.converted); isBound && !slices.Contains(out, l.ForeignGateway) {
			out = append(out, l.ForeignGateway)
		}
	}
	return out
}

// ignoringView returns a view that has pods of a Gateway or ListenerSet, but ignores the resource. It can be nil.
func (m *Mesh) ignoringView(gateway result.Ref) *View {
	for _, view := range m.Views {
		for _, l := range view.foreignListeners {
			if l.converted.Ref() == gateway && view.withoutPods(l.converted) == "" {
				return view
			}
		}
	}
	return nil
}

// dropForeignGateways removes the listeners of other revisions from a translation, with the routes that attach to them.
// The translation keeps their problems, because Mesh.Idle lists only the problems that all revisions find.
func (v *View) dropForeignGateways(snap *snapshot.Snapshot, made *gatewayapi.Output) {
	if !v.Behaviours.OwnGatewaysOnly {
		return
	}
	dropped := map[string]bool{}
	made.Gateways = slices.DeleteFunc(made.Gateways, func(listener snapshot.Config[*networking.Gateway]) bool {
		foreign := v.foreignGateway(snap, listener.Ref())
		if foreign.Owner == "" {
			return false
		}
		v.foreignListeners = append(v.foreignListeners, foreignListener{foreign, &listener})
		dropped[listener.Namespace+"/"+listener.Name] = true
		return true
	})
	made.VirtualServices = slices.DeleteFunc(made.VirtualServices, func(vs gatewayapi.VirtualService) bool {
		return len(vs.Spec.GetGateways()) == 1 && dropped[vs.Spec.GetGateways()[0]]
	})
}

// foreignGateway returns the zero value if this istiod converts the listeners of a resource.
// For a ListenerSet, istiod must own the parent Gateway too.
func (v *View) foreignGateway(snap *snapshot.Snapshot, ref result.Ref) ForeignGateway {
	o := snapshot.Find(snap.Routing, snapshot.Key{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name})
	if o == nil {
		return ForeignGateway{}
	}
	switch spec := o.Spec.(type) {
	case *gatewayv1.GatewaySpec:
	case *gatewayv1.ListenerSetSpec:
		namespace := string(ptr.Deref(spec.ParentRef.Namespace, gatewayv1.Namespace(o.Namespace)))
		parent := v.foreignGateway(snap, result.Ref{Kind: snapshot.GatewayKind, Namespace: namespace, Name: string(spec.ParentRef.Name)})
		if parent.Owner != "" {
			return parent
		}
	default:
		return ForeignGateway{}
	}
	if owner := v.otherOwner(snap, &o.Meta); owner != "" {
		return ForeignGateway{o.Ref(), owner}
	}
	return ForeignGateway{}
}

// otherOwner returns the revision that owns a resource instead of this one (Istio pkg/revisions/tag_watcher.go).
// It returns "" unless the input has that revision's istiod: any other name could be a tag of this revision.
func (v *View) otherOwner(snap *snapshot.Snapshot, m *snapshot.Meta) string {
	name, isLabeled := m.Labels[revisionLabel]
	if !isLabeled {
		ns := v.Namespaces[m.Namespace]
		if ns == nil || ns.Implied || ns.Annotations[snapshot.AssumedAnnotation] != "" {
			return ""
		}
		name = ns.Labels[revisionLabel]
	}
	// A name selects both the revision that has it and the revision that it tags.
	selected := cmp.Or(name, DefaultRevision)
	tagged := taggedRevision(snap, selected)
	if v.Revision == selected || v.Revision == tagged {
		return ""
	}
	owner := cmp.Or(tagged, selected)
	if !slices.ContainsFunc(snap.Istiods, func(d snapshot.Istiod) bool { return RevisionOf(&d) == owner }) {
		return ""
	}
	return owner
}

// taggedRevision returns the revision of a tag, or "".
func taggedRevision(snap *snapshot.Snapshot, tag string) string {
	for i := range snap.Webhooks {
		if labels := snap.Webhooks[i].Labels; labels[tagLabel] == tag {
			return labels[revisionLabel]
		}
	}
	return ""
}
