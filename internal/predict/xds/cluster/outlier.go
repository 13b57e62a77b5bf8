package cluster

import (
	"strconv"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/matcher/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// applyOutlier sets outlier detection and the panic threshold that goes with it.
func (cb *clusterBuilder) applyOutlier(c *cluster, svc *mesh.Service, outlier *networking.OutlierDetection) {
	if outlier == nil {
		return
	}
	out := &clusterv3.OutlierDetection{EnforcingSuccessRate: wrapperspb.UInt32(0)}
	if e := outlier.GetConsecutive_5XxErrors(); e != nil {
		out.Consecutive_5Xx = wrapperspb.UInt32(e.GetValue())
		out.EnforcingConsecutive_5Xx = enforced(e.GetValue())
	}
	if e := outlier.GetFailurePercentageThreshold(); e != nil {
		out.FailurePercentageThreshold = wrapperspb.UInt32(e.GetValue())
		out.EnforcingFailurePercentage = enforced(e.GetValue())
	}
	if e := outlier.GetConsecutiveGatewayErrors(); e != nil {
		out.ConsecutiveGatewayFailure = wrapperspb.UInt32(e.GetValue())
		out.EnforcingConsecutiveGatewayFailure = enforced(e.GetValue())
	}
	out.Interval = outlier.GetInterval()
	out.BaseEjectionTime = outlier.GetBaseEjectionTime()
	if outlier.GetMaxEjectionPercent() > 0 {
		out.MaxEjectionPercent = wrapperspb.UInt32(uint32(outlier.GetMaxEjectionPercent()))
	}
	if outlier.GetSplitExternalLocalOriginErrors() {
		out.SplitExternalLocalOriginErrors = true
		if n := outlier.GetConsecutiveLocalOriginFailures().GetValue(); n > 0 {
			out.ConsecutiveLocalOriginFailure = wrapperspb.UInt32(n)
			out.EnforcingConsecutiveLocalOriginFailure = wrapperspb.UInt32(100)
		}
		out.EnforcingLocalOriginSuccessRate = wrapperspb.UInt32(0)
	}
	c.OutlierDetection = out
	if minHealth := outlier.GetMinHealthPercent(); minHealth >= 0 {
		if cb.forcesUnhealthy(svc) {
			minHealth = 0
		}
		if c.CommonLbConfig == nil { // with which istiod panicked before 1.32
			c.CommonLbConfig = &clusterv3.Cluster_CommonLbConfig{}
		}
		c.CommonLbConfig.HealthyPanicThreshold = &typev3.Percent{Value: float64(minHealth)}
	}
}

// anyStatus matches responses with one of the codes.
func anyStatus(codes []uint32) *matcherv3.MatchPredicate {
	var rules []*matcherv3.MatchPredicate
	for _, code := range codes {
		rules = append(rules, &matcherv3.MatchPredicate{Rule: &matcherv3.MatchPredicate_HttpResponseHeadersMatch{
			HttpResponseHeadersMatch: &matcherv3.HttpHeadersMatch{Headers: []*routev3.HeaderMatcher{{
				Name:                 ":status",
				HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{StringMatch: envoy.ExactMatcher(strconv.Itoa(int(code)), false)},
			}}},
		}})
	}
	if len(rules) == 1 {
		return rules[0]
	}
	return &matcherv3.MatchPredicate{Rule: &matcherv3.MatchPredicate_OrMatch{OrMatch: &matcherv3.MatchPredicate_MatchSet{Rules: rules}}}
}

func enforced(errors uint32) *wrapperspb.UInt32Value {
	if errors > 0 {
		return wrapperspb.UInt32(100)
	}
	return wrapperspb.UInt32(0)
}

// forcesUnhealthy reports that the service's unready endpoints are always sent (EDS-5).
func (b *Builder) forcesUnhealthy(svc *mesh.Service) bool {
	return b.View.Flags.SendUnhealthyEndpoints || svc != nil && svc.TrafficDistribution != ""
}

// takesUnhealthy reports that they are sent unless a DestinationRule forbids it.
func (b *Builder) takesUnhealthy(svc *mesh.Service) bool {
	return b.View.Flags.AutoSendUnhealthyEndpoints || b.forcesUnhealthy(svc)
}
