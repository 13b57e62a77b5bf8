package gatewayapi_test

import (
	"math"
	"testing"

	meshconfig "istio.io/api/mesh/v1alpha1"
	gw "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/randfill"

	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Live objects are not validated again: whatever is in them, each is translated, and
// nothing panics. The names are few, so that objects refer to each other.
func FuzzTranslate(f *testing.F) {
	kinds := []string{
		"GatewayClass", snapshot.GatewayKind, "ListenerSet", "HTTPRoute", "GRPCRoute", "TLSRoute", "TCPRoute", "ReferenceGrant", "BackendTLSPolicy", "Ingress", "IngressClass",
	}
	for seed := range int64(200) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed int64) {
		filler := randfill.NewWithSeed(seed).NilChance(0.3).NumElements(0, 3).MaxDepth(14).Funcs(
			pick[gw.ObjectName]("istio", "web", "api", "gw", "", "a.b"), pick[gw.Namespace]("shop", "pay", ""), pick[gw.SectionName]("http", "", "é"),
			pick[gw.Kind]("Gateway", "Service", "ServiceEntry", "ListenerSet", "Secret", "ConfigMap", ""),
			pick[gw.Group](gw.GroupName, gw.GroupName, "", "networking.istio.io"), pick[gw.Hostname]("*", "*.example", "a.example", "", "*."),
			pick[gw.ProtocolType]("HTTP", "HTTPS", "TLS", "TCP", "UDP", ""), pick[int32](80, 443, 0, -1, math.MinInt32, math.MaxInt32),
			pick[gw.HTTPRouteFilterType]("RequestHeaderModifier", "RequestMirror", "RequestRedirect", "URLRewrite", "CORS", ""), pick[gw.Duration]("1s", "", "-1h", "x"),
			pick(gw.AllowedRoutes{}, gw.AllowedRoutes{Namespaces: &gw.RouteNamespaces{From: new(gw.NamespacesFromAll)}}),
			pick(gw.ParentReference{Name: "gw"}, gw.ParentReference{Name: "web"}, gw.ParentReference{}, gw.ParentReference{Name: "gw", Kind: new(gw.Kind("ListenerSet"))},
				gw.ParentReference{Name: "web", Kind: new(gw.Kind("Service")), Group: new(gw.Group)}),
		)
		in := inputOf(t, nil)
		for _, kind := range kinds {
			for _, name := range []string{"gw", "istio", "web"} {
				o := &snapshot.Routing{Meta: snapshot.Meta{Kind: kind, Namespace: "shop", Name: name}, Spec: snapshot.NewRoutingSpec(kind)}
				filler.Fill(o.Spec)
				if g, ok := o.Spec.(*gw.GatewaySpec); ok {
					g.GatewayClassName = "istio"
					gatewayapi.Deployed(&gw.Gateway{Spec: *g}, nil, gatewayapi.DeployOptions{})
				}
				if kind != "GatewayClass" {
					in.Objects = append(in.Objects, o)
				}
			}
		}
		in.Ingress.Mode = meshconfig.MeshConfig_DEFAULT // all of them
		gatewayapi.Translate(in)
	})
}

// pick fills a type with one of a few values.
func pick[T any](values ...T) func(*T, randfill.Continue) {
	return func(to *T, c randfill.Continue) { *to = values[c.Intn(len(values))] }
}
