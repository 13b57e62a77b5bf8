package change

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

type sidecar = snapshot.Config[*networking.Sidecar]

// findOpenedBehindSidecars adds the access that an edited policy opens to clients whose Sidecar does not import the server.
// Only the server's policy protects it, because the client's team can change or bypass that Sidecar.
// The Sidecars of the trial add only the namespaces of those servers, so that their configuration stays small.
func (a *Analysis) findOpenedBehindSidecars(ctx context.Context) error {
	if a.options.Blocks == nil {
		return nil
	}
	servers := a.namespacesOfEditedPolicies()
	hidesServer := func(s sidecar) bool { return !importsAll(&s, servers) }
	hasSuchSidecar := false
	for _, network := range a.networks {
		for _, cluster := range network.Mesh.Snapshot.Clusters() {
			hasSuchSidecar = hasSuchSidecar || slices.ContainsFunc(cluster.Sidecars, hidesServer)
		}
	}
	if !hasSuchSidecar {
		return nil
	}
	trial := *a
	trial.edited = edits.List{} // the audits have the real Sidecars
	trial.omitsDoubts = true
	trial.keeps = a.unreportedClients()
	for side, network := range a.networks {
		trial.networks[side] = a.newNetwork(mesh.New(importing(network.Mesh.Snapshot, servers)), nil)
	}
	findings, _, err := trial.compare(ctx, trial.networks[reach.Head], withCauses, "checking access behind Sidecars", reach.Options{
		Only: func(d *reach.Destination) bool { return d.Service != "" && servers.Has(d.Namespace) },
	})
	for _, f := range findings {
		if f.Admitted() {
			f.After.Text += ", if the client's Sidecar imports the host"
			f.key.after = f.After.Text
			a.findings = append(a.findings, f)
		}
	}
	slices.SortStableFunc(a.findings, func(x, y *finding) int { return slices.Compare(x.rank[:], y.rank[:]) })
	return err
}

// namespacesOfEditedPolicies returns the namespaces in which an edited security policy can select pods.
func (a *Analysis) namespacesOfEditedPolicies() sets.Set[string] {
	namespaces := sets.New[string]()
	for _, in := range a.edits() {
		if !isSecurityPolicy(&in) {
			continue
		}
		key := inventory.KeyOf(in.Ref())
		namespaces.Insert(key.Namespace)
		for _, network := range a.networks {
			isMeshWide := slices.ContainsFunc(network.Mesh.Views, func(v *mesh.View) bool { return v.RootNamespace == key.Namespace })
			selector, exists := network.Mesh.Snapshot.In(in.Ref().Cluster).SecuritySelector(key)
			if !isMeshWide || !exists {
				continue
			}
			for _, pod := range network.Pods() {
				if len(selector) == 0 || snapshot.Selects(selector, pod.Labels) {
					namespaces.Insert(pod.Namespace)
				}
			}
		}
	}
	return namespaces
}

// importsAll reports whether a Sidecar imports every service of some namespaces, on all ports.
func importsAll(s *sidecar, namespaces sets.Set[string]) bool {
	egress := s.Spec.GetEgress()
	if len(egress) == 0 || len(namespaces) == 0 {
		return true
	}
	last := egress[len(egress)-1] // only that one can omit the port
	hosts := sets.New(last.GetHosts()...)
	if last.GetPort() != nil || slices.ContainsFunc(last.GetHosts(), isExclusion) {
		return false
	}
	for namespace := range namespaces {
		importsOwn := namespace == s.Namespace && hosts.Has("./*")
		if !importsOwn && !hosts.HasAny("*/*", namespace+"/*") {
			return false
		}
	}
	return true
}

func isExclusion(host string) bool { return strings.HasPrefix(host, "~") }

// importing returns a copy of a mesh in which every Sidecar also imports some namespaces, on all ports.
func importing(snap *snapshot.Snapshot, namespaces sets.Set[string]) *snapshot.Snapshot {
	var added []string
	for _, namespace := range sets.List(namespaces) {
		added = append(added, namespace+"/*")
	}
	for name, original := range snap.Clusters() {
		cluster := *original
		cluster.Sidecars = slices.Clone(cluster.Sidecars)
		for i := range cluster.Sidecars {
			spec := proto.CloneOf(cluster.Sidecars[i].Spec)
			hosts := slices.Clone(added)
			for _, listener := range spec.Egress {
				hosts = append(hosts, listener.GetHosts()...)
			}
			if len(spec.Egress) > 0 {
				spec.Egress = []*networking.IstioEgressListener{{Hosts: slices.DeleteFunc(hosts, isExclusion)}}
			}
			cluster.Sidecars[i].Spec = spec
		}
		snap = snap.WithCluster(name, &cluster)
	}
	return snap
}

// unreportedClients returns the value of Analysis.keeps for the clients whose opened access is not among the findings yet.
func (a *Analysis) unreportedClients() func(*reach.Comparison, *verdict) reach.Set {
	reported := map[subject]sets.Set[string]{}
	for _, f := range a.findings {
		if f.Admitted() {
			reported[f.destination()] = sets.New(f.names.All...).Union(reported[f.destination()])
		}
	}
	return func(c *reach.Comparison, v *verdict) (kept reach.Set) {
		known := reported[subject{host: hostOf(&v.Difference), port: v.Request.Port}]
		for id := range v.Clients.All {
			if client := c.Clients[id]; client.Kind == reach.Workload && client.Pods[reach.Head].HasProxy() && !known.Has(c.NameOf(id)) {
				kept.Add(id)
			}
		}
		return kept
	}
}
