package coverage

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const controlPlaneClusters = "topology.istio.io/controlPlaneClusters"

// checkMembership reports changes to the settings that join a cluster to the mesh. Their effect depends on remote secrets,
// on the connection to istiod or on pod restarts, none of which is modeled.
func (c *Comparison) checkMembership() {
	base, head := c.Base.Mesh, c.Head.Mesh
	for _, after := range head.Clusters {
		i := slices.IndexFunc(base.Clusters, func(old *mesh.Cluster) bool { return old.RemoteName() == after.RemoteName() })
		if i < 0 || len(base.Views) == 0 || len(head.Views) == 0 {
			continue
		}
		before := base.Clusters[i]
		was, is := before.Snapshot.Membership(), after.Snapshot.Membership()
		report := func(code result.GapCode, message effect.Message) {
			gap := effect.Unknown(code, cmp.Or(is.Object, was.Object), message)
			c.gaps.Add(effect.Bind(gap, is.ClusterID, is.Role, is.PrimaryAddress, is.CAAddress, is.Networks))
		}
		hasPeers := head.Multicluster() || base.Views[0].MissingClusters != nil
		renamed := was.ClusterID != "" && was.ClusterID != is.ClusterID && (is.ClusterID != "" || is.Role == snapshot.RoleRemote)
		if hasPeers && renamed && (after.RemoteName() == "" || is.ClusterID != after.Name) {
			var id any = is.ClusterID
			if is.ClusterID == "" {
				id = effect.Wording("that of the primary")
			}
			report("cluster-id",
				effect.Problem("the cluster ID changes from %s to %s", was.ClusterID, id).
					Explain("istiod rejects proxies with an unknown cluster ID").
					Next("Check that Istio's remote secrets use the new ID, because mesh-audit does not read them"))
		}
		if is.Role == snapshot.RoleRemote && was.PrimaryAddress != "" && was.PrimaryAddress != is.PrimaryAddress {
			report("primary-address", effect.Problem("the address of the primary cluster's istiod (remotePilotAddress or injectionURL) changes").
				Next("Check that the cluster can still reach istiod"))
		}
		if was.Role == snapshot.RoleRemote && is.Role == "" && len(after.Snapshot.Istiods) == 0 &&
			!after.Snapshot.Has(snapshot.Key{Kind: was.Object.Kind, Name: was.Object.Name}) {
			report("remote-profile-removed", effect.Problem("the cluster's Istio installation (remote profile) is removed").
				Explain("Unless it is installed in another way, new pods get no sidecar and proxies cannot reach istiod").
				Next("Check that the cluster keeps its installation"))
		}
		if was.Role != "" && is.Role != "" && was.CAAddress != is.CAAddress {
			report("ca-address", effect.Problem("the certificate authority (global.caAddress) changes").
				Explain("Requests between clusters fail unless all clusters share a root certificate, which mesh-audit cannot check").
				Next("Compare the root certificates of the clusters"))
		}
		c.checkRemoteSecrets(before.Snapshot, after.Snapshot)
		servesRemotes := !head.Multicluster() || slices.ContainsFunc(head.Clusters, func(other *mesh.Cluster) bool { return !other.Primary })
		if was.Role == snapshot.RoleExternal && is.Role != snapshot.RoleExternal && after.Primary && servesRemotes {
			report("external-istiod-off",
				effect.Problem("externalIstiod is turned off, so istiod stops managing the webhooks and root certificates of remote clusters").
					Next("Restore the setting, or check that no remote cluster uses this istiod"))
		}
		if ns := managedNamespace(base, before); ns != nil && !after.Primary && managedNamespace(head, after) == nil {
			c.gaps.Block("control-plane-clusters", ns.Ref(),
				effect.Problem("annotation %s no longer names the primary cluster, so the primary cluster's istiod stops managing this "+
					"cluster's webhooks and root certificates", controlPlaneClusters).
					Next("Restore the annotation, or check that another istiod manages this cluster"))
		}
		if p := proxyInOldNetwork(head, after, was.Networks, is.Networks); p != nil {
			report("network-after-restart",
				effect.Problem("the change moves pods to a different network when they restart").
					Explain("The effect is unknown, because mesh-audit does not simulate the restart. "+
						"For example, pod %s is still analyzed as part of network %q", effect.Wording(p.Namespace+"/"+p.Name), p.Network).
					Next("Restart one workload first, and test its requests to and from the other clusters"))
		} else if !head.Multicluster() && hasPeers && networkChanges(was.Networks, is.Networks) {
			report("cluster-network",
				effect.Problem("the change modifies this cluster's Istio network settings").
					Explain("This affects other clusters that are not in the input").Next(addClusters))
		}
	}
}

// checkRemoteSecrets reports the remote secrets that a change removes from a cluster's manifests.
func (c *Comparison) checkRemoteSecrets(before, after *snapshot.Snapshot) {
	kept := after.RemoteSecrets()
	for _, old := range before.RemoteSecrets() {
		same := func(r result.Ref) bool { return r.Namespace == old.Namespace && r.Name == old.Name }
		if !slices.ContainsFunc(kept, same) && !after.Running() { // Secrets are not read from a running cluster
			c.gaps.Add(effect.Bind(effect.Unknown("remote-secret-removed", old,
				effect.Problem("this remote secret is removed or loses its istio/multiCluster label.").
					Explain("Unless another Secret replaces it, istiod stops discovering the Services and endpoints of that cluster.").
					Next("Restore the Secret and its label, or check that no client needs that cluster."))))
		}
	}
}

// checkMergedNetworks reports the clusters whose proxies used east-west gateways to reach each other, and now connect directly.
func (c *Comparison) checkMergedNetworks() {
	before, after, clusters := clusterNetworks(c.Base.Mesh), clusterNetworks(c.Head.Mesh), c.Head.Mesh.Clusters
	for i, a := range clusters {
		for _, b := range clusters[i+1:] {
			wasA, wasB := before[a.RemoteName()], before[b.RemoteName()]
			isA, hasA := after[a.RemoteName()]
			isB, hasB := after[b.RemoteName()]
			if wasA != "" && wasB != "" && wasA != wasB && hasA && hasB && (isA == isB || isA == "" || isB == "") {
				c.gaps.Block("networks-merged", result.Ref{},
					effect.Problem("clusters %s and %s are no longer in different networks, so requests between them fail unless their pods "+
						"can connect directly", a.Name, b.Name).
						Next("Check that the pods of both clusters can reach each other, or restore the networks"))
			}
		}
	}
}

// clusterNetworks returns the network of each cluster's first sidecar, by Cluster.RemoteName.
func clusterNetworks(m *mesh.Mesh) map[string]string {
	networks := map[string]string{}
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			if _, known := networks[p.Home.RemoteName()]; !known && p.Kind == mesh.SidecarProxy {
				networks[p.Home.RemoteName()] = view.NetworkOf(p.Pod)
			}
		}
	}
	return networks
}

// managedNamespace returns a cluster's system namespace if it selects the istiod that serves the cluster, and otherwise nil
// (Istio pilot/pkg/serviceregistry/kube/controller/multicluster.go, checkShouldLead).
func managedNamespace(m *mesh.Mesh, c *mesh.Cluster) *snapshot.Namespace {
	for _, view := range m.ViewsOf(c) {
		ns := snapshot.Find(c.Snapshot.Namespaces, snapshot.Key{Kind: "Namespace", Name: view.Namespace})
		if ns == nil {
			continue
		}
		names := strings.Split(ns.Annotations[controlPlaneClusters], ",")
		if slices.Contains(names, "*") || slices.Contains(names, view.Cluster) {
			return ns
		}
	}
	return nil
}

// proxyInOldNetwork returns a sidecar to which a changed network setting was not applied, as happens with running pods, or nil.
func proxyInOldNetwork(head *mesh.Mesh, c *mesh.Cluster, before, after map[string]string) *mesh.Proxy {
	for _, view := range head.ViewsOf(c) {
		network, installed := after[view.Revision]
		if !installed || before[view.Revision] == network {
			continue
		}
		for _, p := range view.Proxies {
			if p.Home == c && p.Kind == mesh.SidecarProxy && p.Network != network {
				return p
			}
		}
	}
	return nil
}

func networkChanges(before, after map[string]string) bool {
	for revision, old := range before {
		if network, installed := after[revision]; installed && old != "" && network != old {
			return true
		}
	}
	return false
}
