package change

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
)

// dnsProxyGaps returns the ServiceEntry hosts that may stop resolving because a client no longer uses Istio's DNS proxy.
// A host with its own endpoints does not need a DNS record as long as that proxy answers for it.
func dnsProxyGaps(base, head *dataplane.Network) (gaps []result.Gap) {
	for _, pod := range base.Pods() {
		if !pod.HasProxy() || pod.IsGateway() || !pod.Proxy().AnswersDNS() {
			continue
		}
		after := head.Pod(pod.Source())
		// A running pod keeps the old mesh default until it restarts.
		if !after.HasProxy() || after.Proxy().AnswersDNS() && (!capturesDNSByDefault(pod) || capturesDNSByDefault(after)) {
			continue
		}
		for _, svc := range after.Proxy().View.Services {
			if svc.Entry != nil && (len(svc.Entry.Spec.GetEndpoints()) > 0 || svc.Entry.Spec.GetWorkloadSelector() != nil) {
				gaps = append(gaps, result.Gap{
					Kind: result.Unmodelled, Object: svc.Ref, Blocks: result.BlocksRequests,
					Text: "DNS proxying is turned off for " + pod.Namespace + "/" + pod.Workload() + ", so " + svc.Host +
						" is reachable by name only if the cluster's DNS can resolve it",
				})
			}
		}
		break
	}
	return gaps
}

func capturesDNSByDefault(pod *dataplane.Pod) bool {
	return pod.Proxy().View.Config.GetDefaultConfig().GetProxyMetadata()["ISTIO_META_DNS_CAPTURE"] == "true"
}
