package gatewayapi

import (
	"strconv"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// grant allows objects of a kind and namespace to refer to others (GWA-38).
type grant struct {
	kind, namespace                  string // who refers
	toGroup, toKind, toSpace, toName string // to what; an empty name: all
}

// granting are the groups of the kinds that istiod knows references of and to. Others are
// for other controllers.
var (
	grantingFrom = map[gw.Kind]gw.Group{"Gateway": gw.GroupName, "ListenerSet": gw.GroupName, httpRoute: gw.GroupName, grpcRoute: gw.GroupName, tcpRoute: gw.GroupName, tlsRoute: gw.GroupName}
	grantingTo   = map[gw.Kind]gw.Group{"Service": "", "Secret": "", "ConfigMap": ""}
)

func (t *translation) readGrants() {
	for _, o := range of[*gw.ReferenceGrantSpec](t) {
		for i, to := range o.spec.To {
			t.tellGrant(o.Meta, fieldOf("spec.to", i), to.Group, to.Kind, grantingTo, to.Group == "")
		}
		for i, from := range o.spec.From {
			t.tellGrant(o.Meta, fieldOf("spec.from", i), from.Group, from.Kind, grantingFrom, from.Group == gw.GroupName)
			if from.Group != gw.GroupName {
				continue
			}
			for _, to := range o.spec.To {
				t.grants[grant{string(from.Kind), string(from.Namespace), string(to.Group), string(to.Kind), o.Namespace, string(or(to.Name, ""))}] = true
			}
		}
	}
}

// tellGrant notes a side of a grant that istiod knows nothing of, unless it may be another
// controller's.
func (t *translation) tellGrant(m *snapshot.Meta, field string, group gw.Group, kind gw.Kind, known map[gw.Kind]gw.Group, own bool) {
	right, isKind := known[kind]
	switch {
	case isKind && right != group:
		t.idle(m, field+".group", "GWA-38", false, string(kind)+"s belong to group "+strconv.Quote(string(right))+", not "+
			strconv.Quote(string(group))+", so the grant has no effect")
	case !isKind && own:
		t.idle(m, field+".kind", "GWA-38", false, "istiod does not support references of kind "+string(kind)+", so the grant has no effect")
	}
}

// granted reports whether an object may refer to one of another namespace.
func (t *translation) granted(kind, namespace, toGroup, toKind, toSpace, toName string) bool {
	g := grant{kind, namespace, toGroup, toKind, toSpace, ""}
	if t.grants[g] {
		return true
	}
	g.toName = toName
	return t.grants[g]
}
