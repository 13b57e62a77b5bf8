package explain

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// runtimeLimits returns the settings that can produce a response flag under load, which a single traced request never shows.
func (x *explainer) runtimeLimits(saw string, ends []follow.End) (out []result.Cause) {
	page := LookUp(saw)
	if page == nil {
		return nil
	}
	for i := range ends {
		for j := range ends[i].Rounds {
			r := &ends[i].Rounds[j]
			c := trafficLimit(r, page.Name)
			action := r.Branch.RouteAction()
			timeout := cmp.Or(action.GetRetryPolicy().GetPerTryTimeout().AsDuration(), action.GetTimeout().AsDuration())
			if timeout > 0 && (page.Name == "UT" || page.Name == "504") {
				c.Object, c.Field = x.routeObject(r, r.Branch.At(calls.Route))
				c.Text = "the route has a timeout of " + timeout.String()
			}
			if !c.Object.IsZero() {
				out = lists.AppendNew(out, c)
			}
		}
	}
	return out
}

// trafficLimit returns the most specific DestinationRule setting behind a response flag.
func trafficLimit(r *follow.Round, flag string) (c result.Cause) {
	rule := appliedRule(r)
	if rule == nil {
		return c
	}
	consider := func(field string, pool *networking.ConnectionPoolSettings, outliers *networking.OutlierDetection) {
		if flag == "UO" && pool != nil {
			c = result.Cause{Object: rule.Ref(), Field: field + ".connectionPool", Text: "requests fail with response flag UO (upstream overflow) " +
				"when they exceed these connection pool limits: " + flowYAML(pool)}
		} else if flag == "UH" && outliers != nil {
			c = result.Cause{Object: rule.Ref(), Field: field + ".outlierDetection", Text: "outlier detection removes failing endpoints from " +
				"load balancing: " + flowYAML(outliers)}
		}
	}
	cluster := envoy.ParseClusterName(r.Branch.Outcome.Cluster)
	visit := func(field string, policy *networking.TrafficPolicy) {
		consider(field, policy.GetConnectionPool(), policy.GetOutlierDetection())
		for i, port := range policy.GetPortLevelSettings() {
			if int(port.GetPort().GetNumber()) == cluster.Port {
				consider(fmt.Sprintf("%s.portLevelSettings[%d]", field, i), port.GetConnectionPool(), port.GetOutlierDetection())
			}
		}
	}
	visit("spec.trafficPolicy", rule.Spec.GetTrafficPolicy())
	for i, subset := range rule.Spec.GetSubsets() {
		if subset.GetName() == cluster.Subset {
			visit(fmt.Sprintf("spec.subsets[%d].trafficPolicy", i), subset.GetTrafficPolicy())
		}
	}
	return c
}

// appliedRule returns the DestinationRule of the cluster that a proxy selected, or nil.
func appliedRule(r *follow.Round) *snapshot.Config[*networking.DestinationRule] {
	at := r.Branch.At(calls.Cluster)
	if at == nil {
		return nil
	}
	c, _ := at.Message.(*clusterv3.Cluster)
	ref := cause.Named(r.Proxy.View, c.GetMetadata())
	for _, rule := range r.Proxy.View.DestinationRules {
		if rule.Ref() == ref {
			return rule
		}
	}
	return nil
}

// flowYAML formats settings that consist of numbers, durations and enums.
func flowYAML(settings json.Marshaler) string {
	text, _ := json.Marshal(settings) // cannot fail for a decoded message
	return strings.NewReplacer(`"`, "", ":", ": ", ",", ", ").Replace(string(text))
}
