package lint

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// allClustersWhole reports that the input is of a running mesh: its Pods have addresses. The files
// of a repository need not hold what others deploy, nor does one namespace.
func (p *Pass) allClustersWhole() bool {
	return !slices.ContainsFunc(p.Mesh.Clusters, func(c *mesh.Cluster) bool { return !c.Snapshot.Whole() })
}

// alike is an object of which the name of a missing one is a typing error; nil: there is none.
func (p *Pass) alike(missing result.Ref) *snapshot.Meta {
	for _, table := range p.Mesh.Snapshot.Tables() {
		for m := range table.All() {
			kind, _, _ := strings.Cut(m.Kind, ".")
			if kind == missing.Kind && snapshot.Nearly(m.Namespace+"/"+m.Name, missing.Namespace+"/"+missing.Name) {
				return m
			}
		}
	}
	return nil
}

// inventory covers all clusters.
func (p *Pass) inventory() *inventory.Inventory { return p.Ways.Network().MeshInventory() }

// known reports whether a referenced resource is absent, or probably absent. It is true for the zero reference.
func (p *Pass) known(missing result.Ref) bool {
	return missing.IsZero() || p.lookUp(missingObject(missing)).Missing()
}

// holds reports whether the input would define a host if it existed. Another repository often has the ServiceEntry
// of an external host, so its absence must be certain.
func (p *Pass) holds(host string) bool {
	presence := p.inventory().Host(host).Presence
	return presence != inventory.Unknown && (presence != inventory.ProbablyAbsent || strings.Contains(host, ".svc."))
}

// probablyLacksEntry reports an external host whose ServiceEntry is likely, but not certain, to be missing.
func (p *Pass) probablyLacksEntry(host string) bool {
	return !p.holds(host) && p.inventory().ProbablyLacksEntry(p.Mesh.Snapshot, host)
}

// inFull is the host of the Service that people mean by "name.namespace" or "name.namespace.svc",
// which istiod takes for hosts outside; empty: there is none.
func inFull(view *mesh.View, host string) string {
	name, namespace, _ := strings.Cut(strings.TrimSuffix(host, ".svc"), ".")
	if full := view.KubernetesHost(name, namespace); !strings.Contains(namespace, ".") && view.Service(full, namespace) != nil {
		return full
	}
	return ""
}

// outside notes the workloads that no rule judges: those of which nothing says
// whether they have a proxy, and all if none has one.
func (p *Pass) outside() {
	p.rule = &Rule{}
	for _, view := range p.Mesh.Views {
		if text := view.UnknownVersion(); text != "" {
			p.NotJudged(result.Ref{}, "%s", text)
		}
		for _, version := range view.NewerPatches() {
			p.NotJudged(result.Ref{}, "%s", mesh.NewerPatchText(version))
		}
	}
	for _, gap := range p.Audit.Gaps {
		if gap.Kind == result.Assumed && gap.Object.Kind == "Namespace" {
			p.NotJudged(gap.Object, "%s", gap.Text)
		}
	}
	if len(p.Audit.Proxies) == 0 && len(p.ambient().pods) == 0 && len(p.Mesh.Snapshot.Workloads)+len(p.Mesh.Snapshot.Pods) > 0 {
		p.NotJudged(result.Ref{}, "no workload in the input has a sidecar or is configured for injection")
	}
}

// bare reports a namespace whose pods all lack a proxy, and may have one: those of the root namespace
// and of Kubernetes itself have none.
func (p *Pass) bare(namespace string) bool {
	if strings.HasPrefix(namespace, "kube-") || slices.ContainsFunc(p.Mesh.Views, func(view *mesh.View) bool { return view.RootNamespace == namespace }) {
		return false
	}
	runs := false
	for i := range p.Mesh.Snapshot.Pods {
		if pod := &p.Mesh.Snapshot.Pods[i]; pod.Namespace == namespace {
			if runs = true; pod.Proxy != nil || mesh.IsAmbient(pod) {
				return false
			}
		}
	}
	return runs
}

// hasServices reports whether the input has all Services of a namespace.
func (p *Pass) hasServices(namespace string) bool {
	return p.inventory().Object(snapshot.Key{Kind: "Service", Namespace: namespace}).Presence != inventory.Unknown
}

func (p *Pass) madeElsewhere(namespace string) bool { return p.inventory().Managed(namespace) }
