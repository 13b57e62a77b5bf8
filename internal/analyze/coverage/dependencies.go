package coverage

import (
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkDNSProxy reports the ServiceEntry hosts that may stop resolving because a client no longer uses Istio's DNS proxy.
// A host with its own endpoints does not need a DNS record as long as that proxy answers for it.
func (c *Comparison) checkDNSProxy() {
	for _, pod := range c.Base.Pods() {
		if !pod.HasProxy() || pod.IsGateway() || !pod.Proxy().AnswersDNS() || idle.MayBeRetired(pod.Pod) {
			continue
		}
		after := c.Head.Pod(pod.Source())
		// A running pod keeps the old mesh default until it restarts.
		if !after.HasProxy() || after.Proxy().AnswersDNS() && (!capturesDNSByDefault(pod) || capturesDNSByDefault(after)) {
			continue
		}
		for _, svc := range after.Proxy().View.Services {
			if svc.Entry != nil && (len(svc.Entry.Spec.GetEndpoints()) > 0 || svc.Entry.Spec.GetWorkloadSelector() != nil) {
				c.gaps.Add(effect.Bind(effect.Unknown("dns-proxy-off", svc.Ref,
					effect.Problem("DNS proxying is turned off for %s, so %s is reachable by name only if the cluster's DNS can resolve it",
						workloadName(pod), svc.Host))))
			}
		}
		break
	}
}

func capturesDNSByDefault(pod *dataplane.Pod) bool {
	return pod.Proxy().View.Config.GetDefaultConfig().GetProxyMetadata()["ISTIO_META_DNS_CAPTURE"] == "true"
}
