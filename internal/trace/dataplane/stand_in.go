package dataplane

import (
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// AddStandIn lets a proxy that is not part of the mesh send requests. No list of pods includes it, and nothing can connect to it.
func (n *Network) AddStandIn(proxy *mesh.Proxy) *Pod {
	n.In(proxy.Pod.Cluster).configs.shareOutbound(proxy)
	return n.addStandIn(&Pod{Pod: proxy.Pod, view: proxy.View, home: proxy.Home, proxy: proxy})
}

// shareOutbound gives a stand-in the outbound configuration of an audited sidecar with the same scope, if there is one.
// Otherwise, the stand-ins of each mesh would build all listeners and clusters a second time: 210 MB with 1,200 nodes.
func (c *configCache) shareOutbound(standIn *mesh.Proxy) {
	if c.audit == nil || standIn.Kind != mesh.SidecarProxy || edits.NoShortcuts {
		return
	}
	scoper := c.builder(standIn.View).scoper
	for _, other := range standIn.View.Proxies {
		isAudited := other.Namespace == standIn.Namespace && c.audit.Find(other.Namespace, other.QualifiedName()) != nil
		if isAudited && scoper.For(other) == scoper.For(standIn) {
			c.sameOutbound[standIn] = other
			return
		}
	}
}

// AddAmbientStandIn is like AddStandIn, for a workload that uses the ztunnel of another pod.
func (n *Network) AddAmbientStandIn(neighbor *Pod, namespace, name string) *Pod {
	pod := &snapshot.Pod{Meta: neighbor.Meta, ServiceAccount: "default", Node: neighbor.Node, Assumed: true}
	pod.Namespace = namespace
	pod.Name = name + "@"
	pod.Labels = nil
	return n.addStandIn(&Pod{Pod: pod, Ambient: true, view: neighbor.view, home: neighbor.home, workload: name})
}

func (n *Network) addStandIn(pod *Pod) *Pod {
	x := n.In(pod.Cluster).pods()
	name := objectName{pod.Namespace, pod.Name}
	if x.byName[name] == nil {
		pod.Address = calls.Caller
		x.byName[name] = pod
	}
	return x.byName[name]
}
