package mesh

import (
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// working is what only the making of a view needs.
type working struct {
	instances []*workloadInstance
	entries   map[string][]entryTarget // ServiceEntry endpoints by address
	leftOut   []*Service               // of DNS_ROUND_ROBIN, for what came before
	// proxyConfigs are effective ProxyConfigs by the texts that they come from.
	proxyConfigs map[string]*meshconfig.ProxyConfig
	topologies   map[location]*topology
	texts        map[string]string // see intern

	rows map[HostNamespace][]Endpoint // of one cluster's registry, until they are merged
}

// intern lets the pods of a workload or zone share one copy of a string.
func (w *working) intern(text string) string {
	known, found := w.texts[text]
	if !found {
		known, w.texts[text] = text, text
	}
	return known
}

func newWorking() *working {
	return &working{
		entries: map[string][]entryTarget{}, texts: map[string]string{},
		proxyConfigs: map[string]*meshconfig.ProxyConfig{}, topologies: map[location]*topology{},
	}
}

// New makes the views of a snapshot: what each istiod of it sees.
func New(snap *snapshot.Snapshot) *Mesh {
	m := &Mesh{Snapshot: snap, Clusters: clustersOf(snap)}
	g := newGaps()
	for _, c := range m.Clusters {
		if c.Primary {
			m.addViews(c, g)
		}
	}
	m.connectProxies(g)
	m.Idle = append(m.Idle, m.podless()...)
	for _, view := range m.Views {
		view.settingGaps(g)
		view.arrivalGaps(g)
		view.findMissingClusters(g)
		view.work, view.pods = nil, nil
	}
	m.objectGaps(g)
	m.virtualMachineGaps(g)
	m.keepRevision(g)
	sortGaps(g.list)
	m.Gaps = g.list
	return m
}

// build fills all of a view but its proxies, and returns what comes to nothing in it.
func (v *View) build(snap *snapshot.Snapshot, g *gaps) []result.Idle {
	v.work = newWorking()
	v.settings(snap, g)
	v.selectNamespaces(snap, g)
	if v.Multicluster() {
		v.readClusters()
		v.mergeServices(snap)
		v.mergeEndpoints(g)
	} else {
		v.registry(snap)
		v.indexPods(snap)
		v.endpointTable(snap)
		v.pods.byIP, v.pods.backends = nil, nil // only the endpoint table needs them
	}
	v.virtualServices(snap)
	v.configs(snap)
	v.indexAmbient(snap)
	return v.routing(snap, g)
}

// keepRevision leaves only the view that the user asked for.
func (m *Mesh) keepRevision(g *gaps) {
	want := m.Snapshot.Overrides.Revision
	if want == "" {
		return
	}
	var kept []*View
	for _, c := range m.Clusters {
		a := &assignment{views: m.ViewsOf(c)}
		if view := a.find(want); view != nil && c.Primary {
			kept = append(kept, view)
		}
	}
	if len(kept) > 0 {
		m.Views = kept
		return
	}
	var have []string
	for _, view := range m.Views {
		have = append(have, view.Revision)
	}
	slices.Sort(have)
	have, m.Views = slices.Compact(have), nil
	g.add(effect.Problem("no istiod has revision %s", want).Explain("Available revisions: %s", strings.Join(have, ", ")).
		Describe(result.Gap{Kind: result.Unread, All: true}))
}

// Identity is that in the proxy's certificate.
func (p *Proxy) Identity() string { return p.View.Identity(p.Namespace, p.ServiceAccount) }

// Identity is the SPIFFE identity of a service account (Istio pkg/spiffe).
func (v *View) Identity(namespace, account string) string {
	return spiffeID(v.Config.GetTrustDomain(), namespace, account)
}

func spiffeID(trustDomain, namespace, account string) string {
	return "spiffe://" + strings.ReplaceAll(trustDomain, "@", ".") + "/ns/" + namespace + "/sa/" + account
}
