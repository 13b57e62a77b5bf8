package suggest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const revisionLabel = "istio.io/rev"

// blindSpot explains why some clients need hosts that neither the input nor the traffic data can show. It returns "" if they do not.
func (b *baseline) blindSpot(clients []*client) string {
	for _, c := range clients {
		for _, proxy := range c.samples {
			if reason := cmp.Or(unknownProvider(proxy), b.unknownRevision(c, proxy)); reason != "" {
				return reason
			}
		}
	}
	return ""
}

// missingPods names, by namespace, the owner of pods that are not in the input. The namespace's Sidecar would also apply to them,
// so diff would be incomplete.
func (dr *drafter) missingPods() needs {
	owners := needs{}
	if dr.traffic == nil || dr.force || dr.snap.Running() {
		return owners
	}
	maps.Copy(owners, dr.unrenderedReleases())
	for _, view := range dr.views {
		used := needs{}
		for _, vs := range view.VirtualServices {
			for _, host := range dependency.DestinationsOf(vs.Spec) {
				used.add(host, "routed")
			}
		}
		for _, r := range dr.dependencies.All() {
			if r.Kind == dependency.Observed && r.Undefined && dr.clients[r.Client] != nil {
				used.add(r.Host, r.Reason())
			}
		}
		for _, host := range sortedKeys(used) {
			service, assumed := inventory.AssumedBackend(dr.snap, host)
			isUnknown := view.ServicesByHost(host) == nil && dr.inventory().Host(host).Presence == inventory.Unknown
			if (assumed || isUnknown) && host != dependency.APIServer(view) {
				owners.add(dr.index(view).NamespaceOf(host), "Service "+service.Name)
			}
		}
	}
	return owners
}

// unrenderedReleases names, by namespace, a release whose pods are not in the input.
func (b *baseline) unrenderedReleases() needs {
	releases := needs{}
	if b.snap.Running() {
		return releases
	}
	for _, key := range slices.SortedFunc(maps.Keys(b.snap.Elsewhere), snapshot.Key.Compare) {
		if key.Kind == release.UnrenderedSource {
			releases.add(key.Namespace, "Helm release "+key.Name)
		}
	}
	return releases
}

// blockOnHiddenClients keeps a check or repair from succeeding without the clients that an unrendered release might deploy.
func (tr *trafficReview) blockOnHiddenClients(unknown []string) {
	releases := tr.unrenderedReleases()
	hidden := map[string][]string{}
	for _, name := range unknown {
		namespace, _, isQualified := strings.Cut(name, "/")
		isSelected := tr.Namespace == "" || tr.Namespace == namespace
		if isQualified && isSelected && releases.has(namespace) {
			hidden[namespace] = append(hidden[namespace], name)
		}
	}
	for _, namespace := range sortedKeys(hidden) {
		tr.block("", result.Ref{Kind: "Namespace", Name: namespace}, "The traffic data has clients that the input lacks ("+
			examples(hidden[namespace])+"), and "+releases[namespace]+" in their namespace is not rendered. Their Sidecars were not checked. "+
			"Add --allow-network or --chart-dir, or use the cluster as input.")
	}
}

func unknownProvider(proxy *mesh.Proxy) string {
	uses := scope.UnknownProviders(proxy)
	if len(uses) == 0 {
		return ""
	}
	return fmt.Sprintf("%s uses extension provider %s. The mesh configuration is not in the input, "+
		"so mesh-audit cannot determine which service the provider needs. Specify --mesh-config.", refText(uses[0].By), uses[0].Name)
}

// unknownRevision reports a proxy whose istiod is not in the input and reads resources that the analyzed revision ignores.
func (b *baseline) unknownRevision(c *client, proxy *mesh.Proxy) string {
	view, revision := proxy.View, proxy.Pod.Labels[revisionLabel]
	if ns := view.Namespaces[proxy.Namespace]; revision == "" && ns != nil && ns.Labels["istio-injection"] == "" {
		revision = ns.Labels[revisionLabel]
	}
	if b.revisioned == nil {
		b.revisioned = map[string]result.Ref{}
		for _, table := range b.snap.Tables() {
			for m := range table.All() {
				if name := m.Labels[revisionLabel]; name != "" && snapshot.IsConfigKind(m.Kind) && b.revisioned[name].IsZero() {
					b.revisioned[name] = m.Ref()
				}
			}
		}
	}
	example, found := b.revisioned[revision]
	if !found || b.indexes[revision] != nil || slices.Contains(view.Tags, revision) {
		return ""
	}
	return fmt.Sprintf("%s and %s belong to revision %s, whose istiod is not in the input. Add that istiod to the input.",
		c.workload(), refText(example), revision)
}

// warnOfUnknownHosts reports what the proposals might omit although nothing in the input shows that they do.
func (p *proposer) warnOfUnknownHosts() {
	if len(p.report.Proposals) == 0 {
		return
	}
	if p.snap.MentionsUnread {
		p.warnf("This snapshot lacks the hosts that workloads name in their env and args. Take a new snapshot.")
	}
	views := p.views
	for _, view := range views {
		if text := view.UnknownVersion(); text != "" {
			p.warnf("%s.", text)
		}
	}
	if slices.ContainsFunc(views, func(view *mesh.View) bool { return !scope.MeshConfigKnown(view) }) {
		p.warnf("The mesh configuration is not in the input. If it defines tracing, access log or authorization providers, " +
			"specify --mesh-config so that the Sidecars import their services.")
	}
	p.warnOfMissingKinds()
}
