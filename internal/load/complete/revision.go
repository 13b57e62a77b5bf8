package complete

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/meshsetting"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyconfig"
	"github.com/mesh-audit/mesh-audit/internal/model/revisions"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// readRevisions reads the settings with which each istiod injects proxies. The shared settings already describe a single istiod.
func (f *meshFacts) readRevisions(r *load.Result, istiods map[string]*appsv1.Deployment, o snapshot.Overrides) {
	f.revisions = map[string]*meshFacts{}
	for revision, istiod := range istiods {
		text := sharedConfig(r, istiod.Namespace, revisions.MeshConfigMap(revision))
		if len(istiods) == 1 && text == "" {
			f.revisions[revision] = nil
			continue
		}
		env := environment(snapshot.DiscoveryContainer(istiod))
		own := &meshFacts{}
		own.readConfig(sharedConfig(r, istiod.Namespace, cmp.Or(o.Env["SHARED_MESH_CONFIG"], env["SHARED_MESH_CONFIG"])))
		own.readConfig(meshsetting.Apply(cmp.Or(o.MeshConfigYAML, text), o.MeshSettings))
		own.root = cmp.Or(own.root, "istio-system")
		own.trustDomain = cmp.Or(own.trustDomain, "cluster.local")
		if cluster := cmp.Or(o.Env["CLUSTER_ID"], env["CLUSTER_ID"], "Kubernetes"); cluster != f.cluster {
			own.cluster = cluster
		}
		if native := cmp.Or(o.Env["ENABLE_NATIVE_SIDECARS"], env["ENABLE_NATIVE_SIDECARS"]); native == "true" || native == "false" {
			own.nativeSidecars = native
		}
		own.proxyConfigs = slices.DeleteFunc(slices.Clone(f.proxyConfigs), func(c *proxyconfig.Resource) bool {
			label, isLabeled := c.Labels[labelRevision]
			return isLabeled && label != revision
		})
		f.revisions[revision] = own
	}
}

// of returns the mesh configuration and the ProxyConfigs of a revision. For an unknown one, it returns the shared settings.
func (f *meshFacts) of(revision string) *meshFacts { return cmp.Or(f.revisions[revision], f) }

// clusterOf returns the cluster ID that a revision writes into its proxies.
func (f *meshFacts) clusterOf(revision string) string {
	return cmp.Or(f.of(revision).cluster, f.cluster)
}
