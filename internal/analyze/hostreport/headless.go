package hostreport

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

func describeHeadless(view *mesh.View, svc *mesh.Service) *result.HostHeadless {
	out := &result.HostHeadless{Pods: len(podAddresses(view, svc))}
	for _, port := range svc.Ports {
		if idle.HasPodListeners(svc, port) {
			out.TCPPorts++
		}
	}
	return out
}

func podAddresses(view *mesh.View, svc *mesh.Service) map[string]bool {
	addresses := map[string]bool{}
	for _, endpoint := range view.Endpoints.Of(svc.Host, svc.Namespace) {
		addresses[endpoint.Address] = true
	}
	for _, port := range svc.Ports { // with exportTo "~", istiod's registry lacks the endpoints
		for _, endpoint := range view.BalancedByPort(svc, port.Number) {
			addresses[endpoint.Address] = true
		}
	}
	return addresses
}

// measurePod sets the size of the listeners and filter chains for one pod's address, unless an earlier proxy had them.
func (x *explainer) measurePod(out *result.HostHeadless, config *hostxds.Config) {
	if out == nil || out.PodBytes > 0 || config.Counts.LDS == 0 {
		return
	}
	for _, svc := range x.services {
		for _, endpoint := range x.view.Endpoints.Of(svc.Host, svc.Namespace) {
			for _, listener := range config.Resources.LDS {
				if strings.HasPrefix(listener.Name, endpoint.Address+"_") {
					out.PodListeners++
					out.PodBytes += listener.Bytes
				}
			}
			for _, chain := range config.Routes {
				if chain.Match != nil && strings.HasPrefix(*chain.Match, "dst:"+endpoint.Address+"/") {
					out.PodFilterChains++
					out.PodBytes += chain.Bytes
				}
			}
			if out.PodBytes > 0 {
				return
			}
		}
	}
}
