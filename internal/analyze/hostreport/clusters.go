package hostreport

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// kubernetesService returns the Kubernetes Service with the host, or nil.
func (x *explainer) kubernetesService() *mesh.Service {
	if i := slices.IndexFunc(x.services, func(svc *mesh.Service) bool { return svc.Kubernetes && svc.Resolution != mesh.Alias }); i >= 0 {
		return x.services[i]
	}
	return nil
}

// describeScope adds the row of the revision's cluster, if its istiod shares global Services (AMC-1, AMC-3).
func (x *explainer) describeScope(out *result.HostReport) {
	svc, view := x.kubernetesService(), x.view
	isListed := slices.ContainsFunc(out.Clusters, func(c result.HostCluster) bool { return c.Name == view.Cluster })
	if svc == nil || isListed || !view.SharesGlobalServices() {
		return
	}
	row := result.HostCluster{
		Name: view.Cluster, Receives: wds.Of(view).Service(svc.Namespace, svc.Host) != nil,
		Because: result.Cause{Text: "the cluster does not define the Service"},
	}
	if own := svc.In(view.Cluster); own != nil {
		row.Global = view.IsGlobal(own)
		row.Because = view.ScopeCause(own)
	}
	for _, definition := range view.GlobalDefinitions(svc) {
		if definition.Cluster != view.Cluster {
			row.From = append(row.From, definition.Cluster)
		}
	}
	if row.Receives && len(row.From) == 0 {
		row.Because.Text += unsharedText(view, svc, row.Global)
	}
	out.Clusters = append(out.Clusters, row)
}

// unsharedText continues the cause of a Service's scope, in a cluster that receives no other cluster's definition.
func unsharedText(view *mesh.View, svc *mesh.Service, isGlobal bool) string {
	switch {
	case isGlobal && view.MissingClusters != nil:
		return ", but the other clusters are not in the input. Add them with --remote"
	case isGlobal:
		return ", but it is global in no other cluster"
	}
	var neighbors []string // istiod lists their pods as endpoints, whatever the local scope is (AMC-6)
	for _, remote := range view.Ambient.Remotes {
		if remote.Ambient.Network == view.Ambient.Network && view.IsGlobal(svc.In(remote.Cluster)) {
			neighbors = append(neighbors, remote.Cluster)
		}
	}
	if len(neighbors) == 0 {
		return ""
	}
	return ". Only ztunnel still uses the pods in " + strings.Join(neighbors, ", ") +
		", where the Service is global and the network is the same"
}

// whyNotShared explains why ztunnel lacks a Service that only another cluster defines. It returns nil for other hosts.
func (x *explainer) whyNotShared() *result.Cause {
	svc := x.kubernetesService()
	if svc == nil || svc.Cluster == x.view.Cluster || !x.view.SharesGlobalServices() {
		return nil
	}
	return new(x.view.ScopeCause(svc))
}
