package dataplane

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

var workloadKinds = map[string]string{
	"deployment": "Deployment", "statefulset": "StatefulSet", "daemonset": "DaemonSet", "replicaset": "ReplicaSet",
	"job": "Job", "cronjob": "CronJob",
}

// NamedServices returns a proxy's workload, and the services other than its own that its env, command and args name.
func NamedServices(snap *snapshot.Snapshot, client *mesh.Proxy) (w *snapshot.Workload, services []*mesh.Service) {
	kind, name, _ := strings.Cut(client.Workload, "/")
	key := snapshot.Key{Kind: workloadKinds[kind], Namespace: client.Namespace, Name: name}
	if w = snapshot.Find(snap.In(client.Home.RemoteName()).Workloads, key); w == nil {
		return nil, nil
	}
	for _, host := range w.NamedHosts {
		svc := PreferredService(RegisteredServices(client, host), 0)
		if svc == nil { // perhaps a pod of a headless Service
			_, parent, _ := strings.Cut(host, ".")
			if svc = PreferredService(RegisteredServices(client, parent), 0); svc == nil || !svc.Kubernetes || !svc.Headless() {
				continue
			}
		}
		own := slices.ContainsFunc(client.Targets, func(t mesh.ServiceTarget) bool { return t.Service.Host == svc.Host })
		proxied := slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool { return port.Protocol != mesh.UDP })
		if !own && proxied && !slices.Contains(services, svc) {
			services = append(services, svc)
		}
	}
	return w, services
}
