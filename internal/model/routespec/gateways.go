package routespec

import (
	"fmt"
	"path"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// WhyUnbound explains why a list of Gateway references names none of the Gateways that a proxy serves.
func WhyUnbound(view *mesh.View, names, served []string) string {
	here := "; this proxy serves " + WrittenGateways(view, served)
	for _, name := range names {
		if isMissingGateway(view, name) {
			return "Gateway " + name + " not found" + here
		}
	}
	if len(names) == 0 {
		return "the VirtualService lists no Gateway, so it applies only to sidecars" + here
	}
	return "the VirtualService is bound to " + strings.Join(names, ", ") + here
}

func isMissingGateway(view *mesh.View, name string) bool {
	isNamed := func(g *snapshot.Config[*networking.Gateway]) bool { return g.Namespace+"/"+g.Name == name }
	return name != "mesh" && !slices.ContainsFunc(view.Gateways, isNamed)
}

// WrittenGateways names each Gateway once. One that istiod generates gets the name of its Gateway API resource or Ingress.
func WrittenGateways(view *mesh.View, names []string) string {
	var out []string
	for _, name := range names {
		for _, g := range view.Gateways {
			if g.MadeOf != nil && g.Namespace+"/"+g.Name == name {
				name = g.Ref().Namespace + "/" + g.Ref().Name
			}
		}
		if !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return strings.Join(out, ", ")
}

// MisnamedGateway finds a reference to a missing Gateway that is probably meant for a served one, because only
// its namespace or a typo differs. The result is zero if there is none.
func MisnamedGateway(view *mesh.View, vs *mesh.VirtualService, served []string) result.Cause {
	if vs.MadeOf != nil {
		return result.Cause{}
	}
	for _, list := range gatewayLists(vs) {
		isMisnamed := func(name string) bool {
			isMeant := func(other string) bool {
				return !slices.Contains(list.names, other) && (path.Base(other) == path.Base(name) || snapshot.Nearly(other, name))
			}
			return slices.ContainsFunc(served, isMeant) && isMissingGateway(view, name)
		}
		if i := slices.IndexFunc(list.names, isMisnamed); i >= 0 {
			return result.Cause{Object: vs.Ref(), Field: list.field, Text: WhyUnbound(view, list.names[i:i+1], served)}
		}
	}
	return result.Cause{}
}

type gatewayList struct {
	field string
	names []string
}

// gatewayLists returns the references of the VirtualService, and then those of its match conditions.
func gatewayLists(vs *mesh.VirtualService) []gatewayList {
	lists := []gatewayList{{"spec.gateways", vs.Spec.GetGateways()}}
	for i, route := range vs.Spec.GetHttp() {
		lists = appendGatewayLists(lists, fmt.Sprintf("spec.http[%d]", i), route.GetMatch())
	}
	for i, route := range vs.Spec.GetTls() {
		lists = appendGatewayLists(lists, fmt.Sprintf("spec.tls[%d]", i), route.GetMatch())
	}
	for i, route := range vs.Spec.GetTcp() {
		lists = appendGatewayLists(lists, fmt.Sprintf("spec.tcp[%d]", i), route.GetMatch())
	}
	return lists
}

func appendGatewayLists[M interface{ GetGateways() []string }](lists []gatewayList, route string, matches []M) []gatewayList {
	for i, match := range matches {
		lists = append(lists, gatewayList{fmt.Sprintf("%s.match[%d].gateways", route, i), match.GetGateways()})
	}
	return lists
}
