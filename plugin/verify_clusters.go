package plugin

import (
	"fmt"
	"slices"
	"sync"

	"k8s.io/client-go/rest"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/verify"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// ofOneControlPlane keeps the proxies that one primary cluster serves, because --xds connects to a single istiod.
// It prefers the local cluster.
func ofOneControlPlane(g *global, a *result.Audit, proxies []*result.Proxy) []*result.Proxy {
	first, served := a.Mesh.ControlPlanes[0].Cluster, map[string][]*result.Proxy{}
	for _, p := range proxies {
		primary := first
		if slices.ContainsFunc(a.Mesh.ControlPlanes, func(c result.ControlPlane) bool { return c.Cluster == p.Cluster }) {
			primary = p.Cluster
		}
		served[primary] = append(served[primary], p)
	}
	if served[first] == nil {
		first = proxies[0].Cluster
	}
	if skipped := len(proxies) - len(served[first]); skipped > 0 {
		g.notef("note: the --xds address is assumed to be the istiod of cluster %s. "+
			"Proxies that use another cluster's istiod are skipped (%d in total).", first, skipped)
	}
	return served[first]
}

// adminClients returns a function that provides the Envoy admin client for a proxy's cluster. It connects only to the
// current cluster and to the contexts that --remote names.
func (o *verifyOptions) adminClients(g *global, local string) (func(cluster string) (*verify.Admin, error), error) {
	connect := func(config *rest.Config, err error) (*verify.Admin, error) {
		if err != nil {
			return nil, err
		}
		return verify.NewAdmin(config)
	}
	clients := map[string]func() (*verify.Admin, error){
		local: sync.OnceValues(func() (*verify.Admin, error) { return connect(g.restConfig()) }),
	}
	for _, remote := range o.input.Remotes {
		if remote.Context != "" {
			clients[remote.Name] = sync.OnceValues(func() (*verify.Admin, error) { return connect(g.contextConfig(remote.Context)) })
		}
	}
	if len(clients) == 1 {
		if _, err := clients[local](); err != nil {
			return nil, inputError(err)
		}
	}
	return func(cluster string) (*verify.Admin, error) {
		if clients[cluster] == nil {
			return nil, fmt.Errorf("cluster %s was read from files. To query its proxies, specify --remote %s=context:CONTEXT", cluster, cluster)
		}
		return clients[cluster]()
	}, nil
}

// proxyOfDump returns the selected proxy that a config dump belongs to, or nil. Pods in two clusters can have the same name.
func proxyOfDump(actual *verify.Actual, a *result.Audit, selected []*result.Proxy) (found *result.Proxy) {
	namespace, pod := actual.Proxy()
	for _, p := range selected {
		inOtherCluster := slices.Contains(a.Mesh.Clusters, actual.Cluster) && p.Cluster != actual.Cluster
		if p.Namespace == namespace && p.Name == pod && !inOtherCluster && (found == nil || p.Cluster == a.Mesh.LocalCluster()) {
			found = p
		}
	}
	return found
}

// hasPod reports whether any cluster of a mesh has a pod.
func hasPod(snap *snapshot.Snapshot, namespace, name string) bool {
	for _, cluster := range snap.Clusters() {
		if slices.ContainsFunc(cluster.Pods, func(pod snapshot.Pod) bool { return pod.Namespace == namespace && pod.Name == name }) {
			return true
		}
	}
	return false
}
