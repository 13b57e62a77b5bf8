package naming

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// MaxPodPrefix is the number of characters of a workload's name that a generated pod name keeps (k8s.io/apiserver/pkg/storage/names).
const MaxPodPrefix = 58

// workloadNameLabel overrides the source_workload label of Istio's metrics.
const workloadNameLabel = "service.istio.io/workload-name"

// Client is a workload, whether or not it has a proxy or a running pod.
type Client struct {
	Namespace string
	Name      string // of the controller, or of a pod without one
	Reported  string // by its proxy; the same as Name if it has none
}

// OwnerName returns the name of the workload that a pod belongs to.
func OwnerName(pod *snapshot.Pod) string {
	if pod.Owner.Kind == "Node" { // a static pod
		return pod.Name
	}
	_, name := mesh.OwnerOf(pod)
	return name
}

// RunsOnDemand reports whether workloads of a kind, in any letter case, start pods without being edited.
// Only the kind of a custom resource includes its API group.
func RunsOnDemand(kind string) bool {
	return strings.EqualFold(kind, "CronJob") || strings.Contains(kind, ".") && !strings.EqualFold(kind, effect.KruiseStatefulSet)
}

// ReportedName returns the name of a proxy's workload in Istio's metrics.
func ReportedName(p *mesh.Proxy) string {
	_, owner, _ := strings.Cut(p.Workload, "/")
	// A synthesized pod is injected under the name of its ReplicaSet, which changes with each edit.
	if from := p.Pod.Provenance; from != nil && effect.IsRolloutKind(from.Manifest.Kind) {
		return from.Manifest.Name
	}
	return cmp.Or(p.WorkloadName, owner, p.Name)
}

// Spellings returns the forms that "namespace/name" can have in traffic data: with or without the namespace, and truncated.
func Spellings(workload string) []string {
	slash := max(0, strings.IndexByte(workload, '/'))
	if end := slash + 1 + MaxPodPrefix; len(workload) > end {
		return []string{workload, workload[slash:], workload[:end], workload[slash:end]}
	}
	return []string{workload, workload[slash:]}
}

// Clients returns the workloads that a traffic record can come from. An empty namespace matches all namespaces.
// Of the names that the record allows, the longest one that exists applies: pod web-api-0 belongs to web-api rather than web.
// A nil Resolver finds none.
func (x *Resolver) Clients(namespace string, names []string) (found []Client) {
	if x == nil {
		return nil
	}
	longest := 0
	for _, name := range names {
		if list := x.clients().named(namespace + "/" + name); list != nil && len(name) > longest {
			found, longest = list, len(name)
		}
	}
	return found
}

// Senders is like Clients, but returns keys to look up with the Spellings of a workload's reported name.
// The first key is the name as written. A client that is not in the mesh keeps all of its possible names.
func (x *Resolver) Senders(namespace string, names []string) (keys []string) {
	found := x.Clients(namespace, names)
	if found != nil {
		names = names[:1]
	}
	for _, name := range names {
		if name != "" {
			keys = append(keys, namespace+"/"+name)
		}
	}
	for _, c := range found {
		keys = append(keys, c.Namespace+"/"+c.Reported)
	}
	return slices.Compact(keys)
}

// clients indexes workloads by the names in metrics, and by the names of their pods and owners.
type clients struct{ reported, other bySpelling }

type bySpelling map[string][]Client

// named prefers the names in metrics, because a pod of one workload can have the name of another.
func (x *clients) named(spelling string) []Client {
	if list := x.reported[spelling]; list != nil {
		return list
	}
	return x.other[spelling]
}

func (b bySpelling) add(c Client, names ...string) {
	for _, name := range names {
		if name == "" || slices.Contains(b[c.Namespace+"/"+name], c) {
			continue
		}
		for _, spelling := range Spellings(c.Namespace + "/" + name) {
			b[spelling] = append(b[spelling], c)
		}
	}
}

func findClients(m *mesh.Mesh) *clients {
	x := &clients{bySpelling{}, bySpelling{}}
	hasProxy := map[[2]string]bool{}
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			c := Client{p.Namespace, OwnerName(p.Pod), ReportedName(p)}
			_, owner, _ := strings.Cut(p.Workload, "/")
			hasProxy[[2]string{c.Namespace, c.Name}] = true
			x.reported.add(c, c.Reported, p.Pod.Labels[workloadNameLabel])
			x.other.add(c, c.Name, p.Name, owner)
		}
	}
	addWithoutProxy := func(pod *snapshot.Pod) {
		if name := OwnerName(pod); !hasProxy[[2]string{pod.Namespace, name}] {
			x.reported.add(Client{pod.Namespace, name, name}, name, pod.Labels[workloadNameLabel])
		}
	}
	for _, cluster := range m.Snapshot.Clusters() {
		for i := range cluster.Pods {
			addWithoutProxy(&cluster.Pods[i])
		}
		for _, w := range slices.Concat(cluster.Workloads, cluster.CustomWorkloads()) {
			pod := snapshot.Pod{Owner: snapshot.OwnerRef{Kind: w.Kind, Name: w.Name}}
			pod.Namespace, pod.Labels = w.Namespace, w.PodLabels
			addWithoutProxy(&pod)
		}
	}
	return x
}
