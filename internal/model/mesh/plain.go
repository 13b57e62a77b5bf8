package mesh

import (
	"net/netip"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Plain is a pod without a proxy as a caller: what it sends goes to its address, and is
// plaintext but for its own TLS. The view stands for the cluster's DNS.
func Plain(view *View, pod *snapshot.Pod) *Proxy { return new(plainProxy(view, pod)) }

// plainProxy is separate so that Plain is inlined, and allocates only for callers that keep the proxy.
func plainProxy(view *View, pod *snapshot.Pod) Proxy {
	kind, name := OwnerOf(pod)
	p := Proxy{
		View: view, Home: view.Home, Pod: pod, Kind: SidecarProxy, Namespace: pod.Namespace, Name: pod.Name, Labels: LabelsOf(pod.Labels),
		IPs: pod.IPs, ServiceAccount: pod.ServiceAccount, Cluster: view.Cluster, Node: pod.Node, Config: noProxyConfig,
		Metadata: Metadata{Interception: "NONE"},
	}
	if kind != "Pod" {
		p.Workload = strings.ToLower(kind) + "/" + name
	}
	for _, ip := range pod.IPs {
		if a, err := netip.ParseAddr(ip); err == nil {
			p.IPv4, p.IPv6 = p.IPv4 || a.Is4(), p.IPv6 || a.Is6()
		}
	}
	if !p.IPv4 && !p.IPv6 { // it has not started
		p.IPv4, p.IPv6 = true, true
	}
	return p
}

// IsPlain tells a caller without a proxy.
func (p *Proxy) IsPlain() bool { return p.Pod != nil && p.Pod.Proxy == nil }

// RunsPlain tells whether a pod runs without a proxy.
func RunsPlain(pod *snapshot.Pod) bool {
	return pod.Proxy == nil && !pod.Terminating && pod.Phase != "Failed" && pod.Phase != "Succeeded"
}

// PlainPods are the pods that run without a proxy, by "namespace/workload".
func PlainPods(s *snapshot.Snapshot) map[string][]*snapshot.Pod {
	out := map[string][]*snapshot.Pod{}
	for i := range s.Pods {
		pod := &s.Pods[i]
		if RunsPlain(pod) {
			_, name := OwnerOf(pod)
			out[pod.Namespace+"/"+name] = append(out[pod.Namespace+"/"+name], pod)
		}
	}
	return out
}

// noProxyConfig is shared by all pods without a proxy. It must not be modified.
var noProxyConfig = &meshconfig.ProxyConfig{}
