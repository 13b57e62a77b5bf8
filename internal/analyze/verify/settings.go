package verify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/sharedroutes"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// routeSettings describe the values of a route that are compared. A description is empty if the route lacks the value.
var routeSettings = []struct {
	name     string
	describe func(*routev3.RouteAction) string
}{
	{"timeout", func(a *routev3.RouteAction) string { return durationText(a.GetTimeout()) }},
	{"retry policy", retriesText},
	{"path rewrite", pathRewriteText},
	{"host rewrite", (*routev3.RouteAction).GetHostRewriteLiteral},
	{"weights", weightsText},
}

// settingsApart returns the values that differ between two versions of a resource. Either can lack its message.
func settingsApart(predicted, actual *result.Resource) []result.VerifiedSetting {
	switch have := actual.Message.(type) {
	case *routev3.RouteConfiguration:
		want, _ := sharedroutes.Message(predicted).(*routev3.RouteConfiguration)
		return routesApart(want, have)
	case *wds.Authorization:
		if want, ok := predicted.Message.(*wds.Authorization); ok && want.Deny != have.Deny {
			actions := map[bool]string{false: "ALLOW", true: "DENY"}
			return []result.VerifiedSetting{{Name: "action", Predicted: actions[want.Deny], Actual: actions[have.Deny]}}
		}
	}
	return nil
}

// routesApart skips the virtual hosts whose routes do not correspond, because their parts already differ.
func routesApart(predicted, actual *routev3.RouteConfiguration) (settings []result.VerifiedSetting) {
	hosts := map[string]*routev3.VirtualHost{}
	for _, host := range actual.GetVirtualHosts() {
		hosts[host.GetName()] = host
	}
	for _, host := range predicted.GetVirtualHosts() {
		routes := hosts[host.GetName()].GetRoutes()
		if !slices.Equal(envoy.RouteMatches(host.GetRoutes()), envoy.RouteMatches(routes)) {
			continue
		}
		for i, route := range host.GetRoutes() {
			if proto.Equal(route.GetRoute(), routes[i].GetRoute()) {
				continue
			}
			for _, setting := range routeSettings {
				if want, have := setting.describe(route.GetRoute()), setting.describe(routes[i].GetRoute()); want != have {
					name := fmt.Sprintf("%s of route %d in virtual host %s", setting.name, i+1, host.GetName())
					settings = append(settings, result.VerifiedSetting{Name: name, Predicted: want, Actual: have})
				}
			}
		}
	}
	return settings
}

func durationText(d *durationpb.Duration) string {
	if d == nil {
		return ""
	}
	return d.AsDuration().String()
}

func retriesText(a *routev3.RouteAction) string {
	policy := a.GetRetryPolicy()
	if policy == nil {
		return ""
	}
	text := fmt.Sprintf("%d on %s", policy.GetNumRetries().GetValue(), policy.GetRetryOn())
	if codes := policy.GetRetriableStatusCodes(); len(codes) > 0 {
		text += fmt.Sprint(" ", codes)
	}
	if timeout := durationText(policy.GetPerTryTimeout()); timeout != "" {
		text += " with " + timeout + " per try"
	}
	if backoff := durationText(policy.GetRetryBackOff().GetBaseInterval()); backoff != "" {
		text += " after " + backoff
	}
	return text
}

func pathRewriteText(a *routev3.RouteAction) string {
	regex := a.GetRegexRewrite()
	return cmp.Or(a.GetPrefixRewrite(), strings.TrimSpace(regex.GetPattern().GetRegex()+" "+regex.GetSubstitution()))
}

func weightsText(a *routev3.RouteAction) string {
	var weights []string
	for _, cluster := range a.GetWeightedClusters().GetClusters() {
		weights = append(weights, fmt.Sprint(cluster.GetWeight().GetValue()))
	}
	return strings.Join(weights, ":")
}
