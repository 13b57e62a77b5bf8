package idle

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Options select a cluster, and describe how its pods are injected.
type Options struct {
	Cluster string // empty for the local cluster
	Inject  complete.Injection
}

// Run returns a copy of a mesh in which each client has one idle pod. Endpoints do not change.
func Run(m *snapshot.Snapshot, clients []snapshot.Workload, o Options) *snapshot.Snapshot {
	if len(clients) == 0 {
		return m
	}
	return o.add(m, clients, o.synthesize(o.injectionOf(m), clients, m.In(o.Cluster), unusedAddresses(m)))
}

// add returns a copy of a mesh with the synthesized pods and namespaces of its clients.
func (o Options) add(m *snapshot.Snapshot, clients []snapshot.Workload, synthesized *snapshot.Snapshot) *snapshot.Snapshot {
	added := &snapshot.Snapshot{Pods: synthesized.Pods, Namespaces: slices.Clone(synthesized.Namespaces)}
	out := *m.In(o.Cluster)
	for _, w := range clients {
		if snapshot.Find(out.Workloads, w.Key()) == nil { // of a custom resource
			added.Workloads = append(added.Workloads, w)
		}
	}
	sortWorkloads(added.Workloads)
	added.Namespaces = slices.DeleteFunc(added.Namespaces, func(n snapshot.Namespace) bool {
		return snapshot.Find(out.Namespaces, n.Key()) != nil
	})
	added.MarkRemote(o.Cluster)
	rows := added.Tables()
	for i, table := range out.Tables() {
		table.Merge(rows[i], func(*snapshot.Meta) bool { return false })
	}
	return m.WithCluster(o.Cluster, &out)
}

// synthesize returns the pods of the clients, and their namespaces. It runs each client as a CronJob in an otherwise empty cluster.
// scalers has the ScaledObjects.
func (o Options) synthesize(
	in injection, clients []snapshot.Workload, scalers *snapshot.Snapshot, addresses *complete.Assigned,
) *snapshot.Snapshot {
	empty := new(*in.resources)
	empty.Workloads = make([]snapshot.Workload, 0, len(clients))
	jobs := make(map[snapshot.Key]bool, len(clients))
	simulated := make(map[snapshot.Key]*snapshot.Workload, len(clients))
	for i, w := range clients {
		job := snapshot.Workload{
			Meta:     snapshot.Meta{Kind: cronJob, Namespace: w.Namespace, Name: clientKey(&w).Name, Source: w.Source},
			Template: w.Template,
		}
		if job.Template == nil {
			job.Template = &snapshot.Pod{Meta: snapshot.Meta{Labels: w.PodLabels}}
		}
		for jobs[job.Key()] { // workloads of different kinds can share a name
			job.Name += "-" + strings.ToLower(w.Kind)
		}
		jobs[job.Key()] = true
		simulated[job.Key()] = &clients[i]
		empty.Workloads = append(empty.Workloads, job)
	}
	sortWorkloads(empty.Workloads)
	o.Inject.Unlabelled = slices.Concat(o.Inject.Unlabelled, in.unlabeled)
	started := overlay.RunCronJobs(empty, jobs, overlay.Options{Overrides: empty.Overrides, Inject: o.Inject, Assigned: addresses})
	pods := make([]snapshot.Pod, 0, len(clients))
	for _, pod := range started.Pods {
		job := inventory.WorkloadOf(&pod)
		if !jobs[job] {
			continue
		}
		if w := simulated[job]; w.Kind != cronJob || w.Name != job.Name {
			definition := w.Definition()
			pod.Owner = snapshot.OwnerRef{Kind: w.Kind, Name: w.Name}
			pod.Provenance = &snapshot.Provenance{Manifest: snapshot.OwnerRef{Kind: definition.Kind, Name: definition.Name}}
		}
		pod.Idle = true
		pod.ScalesFromZero = scalesFromZero(scalers, simulated[job])
		pod.Created = 1 // equal on both sides of a comparison, and part of the digests in acceptance files
		pods = append(pods, pod)
	}
	started.Pods = pods
	return &snapshot.Snapshot{Pods: clientPods(started), Namespaces: started.Namespaces}
}

// injection has everything, apart from its template, that determines a simulated pod.
type injection struct {
	resources *snapshot.Snapshot
	unlabeled []string
}

func (o Options) injectionOf(m *snapshot.Snapshot) injection {
	return injection{injectionInputs(m, o.Cluster), unreadInjectedNamespaces(m.In(o.Cluster))}
}

// injectionInputs returns the resources that decide how the pods of a cluster are injected.
func injectionInputs(m *snapshot.Snapshot, cluster string) *snapshot.Snapshot {
	own := m.In(cluster)
	primary := own
	for _, other := range m.Clusters() {
		if len(primary.Istiods) == 0 && len(other.Istiods) > 0 {
			primary = other
		}
	}
	out := &snapshot.Snapshot{
		Namespaces: own.Namespaces, Webhooks: own.Webhooks, Overrides: m.Overrides,
		Istiods: primary.Istiods, ConfigMaps: primary.ConfigMaps, ProxyConfigs: primary.ProxyConfigs,
	}
	if cluster != "" || primary != own {
		out.Overrides = snapshot.Overrides{Env: map[string]string{"CLUSTER_ID": cmp.Or(cluster, mesh.LocalCluster(m))}}.On(m.Overrides)
	}
	if len(primary.Istiods) == 0 { // running proxies show the version of a managed control plane
		out.Pods = slices.DeleteFunc(slices.Clone(own.Pods), func(p snapshot.Pod) bool { return p.Proxy == nil || p.Owner.Kind == "Job" })
	}
	return out
}

// unreadInjectedNamespaces returns the namespaces whose labels are unknown, but in which sidecars run.
func unreadInjectedNamespaces(s *snapshot.Snapshot) (names []string) {
	for i := range s.Pods {
		pod := &s.Pods[i]
		if pod.Assumed || pod.Proxy == nil || slices.Contains(pod.Proxy.Args, "router") || slices.Contains(pod.Proxy.Args, "waypoint") {
			continue
		}
		ns := snapshot.Find(s.Namespaces, snapshot.Key{Kind: "Namespace", Name: pod.Namespace})
		if ns == nil || ns.Implied || ns.Annotations[snapshot.AssumedAnnotation] != "" {
			names = append(names, pod.Namespace)
		}
	}
	return slices.Compact(names)
}

// clientPods omits gateways, which would start to accept requests, and retired workloads outside the selected istiod revision.
func clientPods(s *snapshot.Snapshot) []snapshot.Pod {
	isOtherProxy := func(pod snapshot.Pod) bool {
		return pod.Proxy != nil && !slices.Contains(pod.Proxy.Args, result.Sidecar)
	}
	if s.Overrides.Revision == "" && !slices.ContainsFunc(s.Pods, isOtherProxy) {
		return s.Pods
	}
	hasSidecar := map[snapshot.Key]bool{}
	for _, view := range mesh.New(s).Views {
		for _, proxy := range view.Proxies {
			hasSidecar[proxy.Pod.Key()] = proxy.Kind == mesh.SidecarProxy
		}
	}
	return slices.DeleteFunc(s.Pods, func(pod snapshot.Pod) bool { return pod.Proxy != nil && MayBeRetired(&pod) && !hasSidecar[pod.Key()] })
}

// unusedAddresses gives a pod that is added to several meshes the same address in each, which none of them uses yet.
func unusedAddresses(meshes ...*snapshot.Snapshot) *complete.Assigned {
	addresses := complete.NewAssigned()
	for _, m := range meshes {
		for _, cluster := range m.Clusters() {
			for i := range cluster.Pods {
				addresses.Reserve(cluster.Pods[i].IPs...)
			}
		}
	}
	return addresses
}

func sortWorkloads(list []snapshot.Workload) {
	slices.SortFunc(list, func(a, b snapshot.Workload) int { return a.Key().Compare(b.Key()) })
}
