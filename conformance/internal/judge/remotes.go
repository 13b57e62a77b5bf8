package judge

import (
	"k8s.io/apimachinery/pkg/runtime/schema"

	networking "istio.io/api/networking/v1alpha3"
	"istio.io/istio/pilot/pkg/features"
	"istio.io/istio/pilot/pkg/model"
	"istio.io/istio/pilot/pkg/serviceregistry/aggregate"
	"istio.io/istio/pilot/pkg/serviceregistry/kube/controller"
	"istio.io/istio/pilot/pkg/serviceregistry/serviceentry"
	"istio.io/istio/pkg/cluster"
	"istio.io/istio/pkg/config/mesh/meshwatcher"
	"istio.io/istio/pkg/config/schema/gvk"
	"istio.io/istio/pkg/config/schema/gvr"
	"istio.io/istio/pkg/kube"
	"istio.io/istio/pkg/test"

	"github.com/mesh-audit/mesh-audit/conformance/internal/mesh"
)

// addRemotes adds a registry for each remote cluster, connected as in istiod's multicluster controller.
// The fake server's own option would add them in random order and ignore their network label.
func (s *server) addRemotes(t test.Failer, m *mesh.Mesh) {
	if len(m.Remotes) == 0 {
		return
	}
	all := s.Registry.(*aggregate.Controller)
	for _, remote := range m.Remotes {
		client := kube.NewFakeClient(remote.Kube...)
		registry, _ := controller.NewFakeControllerWithOptions(t, controller.FakeControllerOptions{
			Client: client, ClusterID: cluster.ID(remote.ClusterID()), DomainSuffix: "cluster.local", SystemNamespace: m.Istiod.Namespace,
			XDSUpdater: s.Discovery, NetworksWatcher: meshwatcher.NewFixedNetworksWatcher(m.Networks),
			MeshWatcher: meshwatcher.NewTestWatcher(remote.Config), CRDs: []schema.GroupVersionResource{gvr.KubernetesGateway}, SkipRun: true,
		})
		if features.EnableServiceEntrySelectPods {
			registry.AppendWorkloadHandler(s.ServiceEntryRegistry.WorkloadInstanceHandler)
		}
		stop := test.NewStop(t)
		all.AddRegistryAndRun(registry, stop)
		kube.WaitForCacheSync("remote", stop, registry.HasSynced)
		s.settle()
		if features.EnableK8SServiceSelectWorkloadEntries && features.WorkloadEntryCrossCluster {
			s.addWorkloadEntries(t, m, remote, registry)
		}
		touchSlices(t, client, remote.Kube)
		s.settle()
	}
	s.touchSelectingEntries(t)
	s.settle()
	// The gateways of DNS clusters lag one event behind. A running istiod has caught up.
	all.NotifyGatewayHandlers()
	s.Discovery.ConfigUpdate(&model.PushRequest{Forced: true, Reason: model.NewReasonStats(model.GlobalUpdate)})
	s.settle()
}

// touchSelectingEntries saves each ServiceEntry that has a workloadSelector again, so that istiod selects its workloads again.
// istiod drops the event for a remote workload that has the name of a local WorkloadEntry, but selects that workload on
// any later event (Istio pkg/kube/krt/join.go). Without this step, the result would depend on the order of the clusters.
func (s *server) touchSelectingEntries(t test.Failer) {
	for _, entry := range s.Store().List(gvk.ServiceEntry, "") {
		if entry.Spec.(*networking.ServiceEntry).GetWorkloadSelector() == nil {
			continue
		}
		if _, err := s.Store().Update(entry); err != nil {
			t.Fatal(err)
		}
	}
}

// addWorkloadEntries offers a remote cluster's WorkloadEntries to its Services and to the config cluster's ServiceEntries.
func (s *server) addWorkloadEntries(t test.Failer, m, remote *mesh.Mesh, registry *controller.FakeController) {
	store := newUnvalidatedStore()
	entries := serviceentry.NewWorkloadEntryController(store, s.Discovery, nil, meshwatcher.NewTestWatcher(m.Config),
		serviceentry.WithClusterID(registry.Cluster()), serviceentry.WithNetworkIDCb(registry.Network))
	entries.AppendWorkloadHandler(registry.WorkloadInstanceHandler)
	entries.AppendWorkloadHandler(s.ServiceEntryRegistry.WorkloadInstanceHandler)
	for _, entry := range remote.Configs {
		if _, err := store.Create(entry); err != nil {
			t.Fatal(err)
		}
	}
	stop := test.NewStop(t)
	go store.Run(stop)
	go entries.Run(stop)
	kube.WaitForCacheSync("remote WorkloadEntries", stop, entries.HasSynced)
}
