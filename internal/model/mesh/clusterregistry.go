package mesh

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// istiod keeps one registry for each cluster and merges them (Istio pilot/pkg/serviceregistry/aggregate).
// Here a registry is a View that is restricted to one cluster, so the single-cluster code builds it.

// In restricts the view to one cluster's namespaces, nodes, pods, Kubernetes Services and their endpoints,
// as that cluster's DNS and kube-proxy see them. The result cannot be used to predict xDS.
// In returns the view itself if the mesh has only one cluster or none with that name.
func (v *View) In(cluster string) *View {
	for _, r := range v.registries {
		if r.Cluster == cluster {
			return r
		}
	}
	return v
}

// In returns a cluster's own definition of a Kubernetes Service, or nil if the cluster has none.
func (s *Service) In(cluster string) *Service {
	if s.Kubernetes && s.Cluster == cluster {
		return s
	}
	for _, own := range s.definitions {
		if own.Cluster == cluster {
			return own
		}
	}
	return nil
}

// readClusters builds the registries, that of the config cluster first. istiod adds the others in an
// unspecified order, for which alphabetical order stands in (MC-4).
func (v *View) readClusters() {
	others := slices.DeleteFunc(slices.Clone(v.Clusters), func(c *Cluster) bool { return c == v.Home })
	slices.SortFunc(others, func(a, b *Cluster) int { return strings.Compare(a.Name, b.Name) })
	registries := make([]*View, len(v.Clusters))
	var group background.Group
	for i, c := range append([]*Cluster{v.Home}, others...) {
		group.Go(func() { registries[i] = v.readCluster(c) })
	}
	group.Wait()
	v.registries, v.pods = registries, registries[0].pods
}

// readCluster builds the registry of one cluster, with this istiod's settings (MC-1 to MC-3).
func (v *View) readCluster(c *Cluster) *View {
	r, snap := *v, *c.Snapshot
	r.Home, r.Cluster, r.work = c, c.Name, newWorking()
	if c != v.Home {
		r.remote, r.trustDomain = true, v.remoteTrustDomain(c)
		snap.ServiceEntries = v.Home.Snapshot.ServiceEntries // they also select the pods of remote clusters
		if !v.Flags.CrossClusterWorkloadEntries || !v.Flags.K8sSelectWorkloadEntries {
			snap.WorkloadEntries = nil
		}
	}
	r.selectNamespaces(&snap, newGaps()) // the merged view reports invalid selectors
	r.indexServices(r.kubernetesServices(&snap))
	r.indexPods(&snap)
	r.work.instances = r.workloadInstances(&snap)
	r.Endpoints = &Endpoints{spans: map[HostNamespace][2]int{}}
	r.work.rows, r.Endpoints.withheld = r.kubernetesRows(&snap)
	return &r
}

// remoteTrustDomain returns the trust domain in a remote cluster's mesh ConfigMap (MC-7).
// It is empty if istiod does not read that ConfigMap or the input lacks it.
func (v *View) remoteTrustDomain(c *Cluster) string {
	cm := v.configMap(c.Snapshot, v.configMapName())
	if cm == nil || !v.Behaviours.RemoteIdentities || c.Snapshot.Overrides.MeshConfigYAML != "" {
		return ""
	}
	config, _, refused := ApplyMeshConfig(cm.Data["mesh"], DefaultMeshConfig())
	if len(refused) > 0 {
		config = DefaultMeshConfig()
	}
	return config.GetTrustDomain()
}

// clusterIdentity is the SPIFFE identity that istiod expects of a service account in this registry's cluster.
func (v *View) clusterIdentity(namespace, account string) string {
	return spiffeID(cmp.Or(v.trustDomain, v.Config.GetTrustDomain()), namespace, account)
}

// mergeServices fills Services. The first cluster that has a host defines the service, and the others
// add only their addresses and identities (MC-4).
func (v *View) mergeServices(snap *snapshot.Snapshot) {
	var merged []*Service
	byHost := map[string]*Service{}
	for _, r := range v.registries {
		for _, s := range r.Services {
			first := byHost[s.Host]
			if first == nil {
				first, byHost[s.Host] = s, s
				merged = append(merged, s)
			} else if v.Behaviours.RemoteIdentities && len(s.Accounts) > 0 {
				first.Accounts = slices.Compact(slices.Sorted(slices.Values(slices.Concat(first.Accounts, s.Accounts))))
			}
			first.definitions = append(first.definitions, s)
		}
	}
	v.indexServices(append(merged, v.serviceEntryServices(snap)...))
	for _, first := range v.Services {
		for _, s := range first.definitions {
			s.Index, s.definitions = first.Index, first.definitions
		}
	}
}

// mergeEndpoints fills Endpoints: for each host, the rows of ServiceEntries and then those of each
// cluster, ordered by cluster ID (MC-6). The registries' tables share these rows.
func (v *View) mergeEndpoints(g *gaps) {
	v.work.instances = v.mergeInstances(g)
	external := v.serviceEntryRows(v.work.instances)
	byID := slices.SortedFunc(slices.Values(v.registries), func(a, b *View) int { return strings.Compare(a.Cluster, b.Cluster) })
	table := &Endpoints{spans: map[HostNamespace][2]int{}, withheld: v.registries[0].Endpoints.withheld}
	total := 0
	reserve := func(shard map[HostNamespace][]Endpoint) {
		for key, rows := range shard {
			table.spans[key] = [2]int{}
			total += len(rows)
		}
	}
	reserve(external)
	for _, r := range byID {
		reserve(r.work.rows)
	}
	table.Rows = make([]Endpoint, 0, total)
	for _, key := range sortedHosts(table.spans) {
		start := len(table.Rows)
		table.Rows = append(table.Rows, external[key]...)
		for _, r := range byID {
			if rows := r.work.rows[key]; len(rows) > 0 {
				r.Endpoints.spans[key] = [2]int{len(table.Rows), len(table.Rows) + len(rows)}
				table.Rows = append(table.Rows, rows...)
			}
		}
		table.spans[key] = [2]int{start, len(table.Rows)}
	}
	for _, r := range byID {
		r.Endpoints.Rows, r.work.rows = table.Rows, nil
	}
	v.Endpoints = table
}

// mergeInstances lists the workloads that ServiceEntries can select. istiod identifies them by namespace
// and name alone, so the last one that it reads replaces the others. The config cluster's WorkloadEntries
// are stored separately. They are never replaced, but they hide the events of a remote workload with the
// same name (MC-14; Istio pkg/kube/krt/join.go refreshEvents and Lookup).
func (v *View) mergeInstances(g *gaps) []*workloadInstance {
	var all, out []*workloadInstance
	for _, r := range v.registries {
		for _, w := range r.work.instances {
			if !r.remote || !w.onlyDNS {
				all = append(all, w)
			}
		}
	}
	slices.SortStableFunc(all, compareInstances)
	for _, w := range all {
		last := len(out) - 1
		switch {
		case last < 0 || compareInstances(out[last], w) != 0:
			out = append(out, w)
		case w.kind == workloadKindEntry && out[last].row.Cluster == v.Cluster:
			v.sameNameGap(w, out[last], "mesh-audit assumes that istiod uses the WorkloadEntries of both clusters. "+
				"In practice, istiod might ignore the remote WorkloadEntry until the ServiceEntry or one of its workloads is updated", g)
			out = append(out, w)
		default:
			v.sameNameGap(out[last], w, "istiod keeps only the workload that changed last. mesh-audit uses the workload from cluster "+
				w.row.Cluster, g)
			out[last] = w
		}
	}
	return out
}

// shareConfiguration gives each registry the Istio configuration of the finished view.
func (v *View) shareConfiguration() {
	for _, r := range v.registries {
		own := *r
		*r = *v
		r.Home, r.Cluster, r.remote, r.trustDomain = own.Home, own.Cluster, own.remote, own.trustDomain
		r.Namespaces, r.Nodes, r.selected, r.pods = own.Namespaces, own.Nodes, own.selected, own.pods
		r.Services, r.byHost, r.Endpoints, r.work = own.Services, own.byHost, own.Endpoints, own.work
		r.work.entries = v.work.entries
	}
}
