package suggest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/podtext"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

const (
	peerMetadataFlag   = "PEER_METADATA_DISCOVERY"
	exportToAnnotation = "networking.istio.io/exportTo"
	// maxExportNotes limits the work: each note requires a prediction of the whole mesh.
	maxExportNotes = 5
)

// advisor finds, measures and verifies the changes other than Sidecars.
type advisor struct {
	*invocation
	*requirements
	verifier *verifier
	prices   pushPrices
	defined  map[result.Ref][]*mesh.Service // see servicesOf
	hidden   *audit.Computation             // the mesh after the note that hides unused Services, until the plan takes it
}

// newAdvisor takes the requirements of a proposer, because verifying the Sidecars can add to them.
func newAdvisor(p *proposer) *advisor {
	return &advisor{invocation: p.invocation, requirements: p.requirements, verifier: p.verifier}
}

// candidate is a Note with the mesh that results from it.
type candidate struct {
	Note
	snap *snapshot.Snapshot
}

// addNotes measures and verifies the changes other than Sidecars.
func (a *advisor) addNotes() error {
	candidates := slices.Concat(a.gatewayFilter(), a.headlessListeners(), a.peerMetadata())
	if a.knowsClients() {
		users := a.usersByHost()
		costly := a.costlyServices()
		hidden, err := a.hideUnused(costly, users)
		if err != nil {
			return err
		}
		costly = slices.DeleteFunc(costly, func(ref result.Ref) bool { return slices.Contains(hidden, ref) })
		candidates = slices.Concat(candidates,
			a.serviceExports(costly, users), a.routeExports(a.costlyRoutes(), users), a.unusedNamespaces(users))
	}
	onlyNarrows := len(a.report.Proposals) > 0 && len(a.report.Missing) == 0
	if a.PrefersPlan && a.makesPlan() && onlyNarrows {
		return nil
	}
	return a.addVerified(candidates)
}

// addVerified adds the candidates that are worthwhile and safe to the report.
func (a *advisor) addVerified(candidates []candidate) error {
	for _, c := range candidates {
		changed, err := a.measureNote(&c)
		if err != nil {
			return err
		}
		isLargeShare := 2*c.Saving.Bytes > c.GatewayBytes.Base
		shrinksGateways := c.Kind == GatewayClusterFilter && (isLargeShare || a.report.forGateways && c.Saving.Bytes > 0)
		if !a.isWorthwhile(c.Saving) && !shrinksGateways {
			continue
		}
		if reason, err := a.checkNote(&c.Note, changed); err != nil {
			return err
		} else if reason != "" {
			a.skip(c.Title, reason)
		} else {
			a.report.Notes = append(a.report.Notes, c.Note)
		}
	}
	return nil
}

// measureNote predicts the mesh of a candidate, and sets the note's sizes and saving.
func (a *advisor) measureNote(c *candidate) (*audit.Computation, error) {
	if err := a.begin("measuring other savings"); err != nil {
		return nil, err
	}
	changed, err := a.current.Change(c.snap, nil)
	if err != nil {
		return nil, err
	}
	c.proxies = changed.Audit.Proxies
	c.groups = changed.Audit.Groups
	c.scopes = capacity.ScopeSizesOf(changed.Audit)
	c.Saving = a.saving(sizesOf(a.current.Audit).inAll(a.views).add(sizesOf(changed.Audit).inAll(a.views), -1))
	c.Saving.PushBytesPerSecond = a.prices.saving(changed)
	if c.Kind == GatewayClusterFilter {
		gateways := sizesOf(a.current.Audit).of(a.routers()).bytes()
		c.GatewayBytes = result.Growth{Base: gateways, Head: gateways - c.Saving.Bytes}
	}
	return changed, nil
}

func (a *advisor) isWorthwhile(s Saving) bool {
	return a.significant(s.Bytes) || a.prices.isSignificant(s)
}

// knowsClients reports whether the input can show all clients of a Service. Other clusters also use and define Services.
func (a *advisor) knowsClients() bool {
	return a.snap.Overrides.Revision == "" && len(a.snap.Remotes) == 0 && a.blindSpot(a.allClients()) == ""
}

// checkNote returns the reason why a change is unsafe, or "".
// The unused hosts can change even for a namespace whose Sidecar would keep them.
func (a *advisor) checkNote(note *Note, changed *audit.Computation, unused ...string) (reason string, err error) {
	after := a.newAuditedModel(changed)
	var kept []*draft
	for _, t := range a.targets {
		d := &draft{target: t, clients: t.clients, needs: maps.Clone(a.needsOfTarget(t))}
		for _, host := range unused {
			delete(d.needs, host)
		}
		kept = append(kept, d)
		changesListeners := note.Kind == HeadlessListeners || note.Kind == declaredProtocol
		if note.Kind == GatewayClusterFilter || changesListeners {
			continue
		}
		if differences, _ := a.verifier.compareSidecars(d, after); len(differences) > 0 {
			return "The proposal would change " + differences[0].resource + ", which namespace " + t.namespace + " depends on.", nil
		}
	}
	reason = a.verifier.compareGateways(a.gateways, after)
	if reason == "" {
		err = a.verifier.compareRequests(changed, kept, func(_ *draft, d *reach.Difference) { reason = cmp.Or(reason, differenceText(d)) })
	}
	if reason != "" || err != nil {
		return reason, err
	}
	list, err := a.verifier.objections(changed)
	if len(list) > 0 {
		reason = list[0].text
	}
	return reason, err
}

// peerMetadata stops sending every workload's record to sidecars and gateways, which the ambient profile enables (AMB-20).
func (a *advisor) peerMetadata() []candidate {
	byCluster := map[string][]snapshot.Key{}
	for _, view := range a.views {
		for _, proxy := range view.Proxies {
			if proxy.DiscoversWorkloads() && proxy.Kind != mesh.WaypointProxy {
				byCluster[proxy.Home.RemoteName()] = append(byCluster[proxy.Home.RemoteName()], proxy.Pod.Key())
			}
		}
	}
	if len(byCluster) == 0 {
		return nil
	}
	snap := a.snap
	for name, pods := range byCluster {
		cluster := *snap.In(name)
		cluster.Pods = slices.Clone(cluster.Pods)
		for _, key := range pods {
			if pod := snapshot.Find(cluster.Pods, key); pod != nil { // a VM has no pod
				pod.Proxy = new(*pod.Proxy)
				pod.Proxy.Env = append(slices.Clone(pod.Proxy.Env), snapshot.EnvVar{Name: peerMetadataFlag, Value: "false"})
			}
		}
		snap = snap.WithCluster(name, &cluster)
	}
	return []candidate{{Note{
		Kind: PeerMetadataDiscovery, name: peerMetadataFlag + "=false", Title: "Stop sending workload records to sidecars and gateways",
		Steps: []string{"Set " + peerMetadataFlag + `: "false" in meshConfig.defaultConfig.proxyMetadata and in any pod that overrides it. ` +
			"Then restart the pods. " + setStringAdvice},
		PreviewFlags: []string{"--set-mesh", "defaultConfig.proxyMetadata." + peerMetadataFlag + "=false"},
		Risk:         `The metrics of sidecars and gateways will label peers without a sidecar as "unknown".`,
	}, snap}}
}

// annotate sets an annotation on a copied object and returns the instruction for doing so.
func annotate(meta *snapshot.Meta, key string, values []string) string {
	annotations := map[string]string{}
	maps.Copy(annotations, meta.Annotations)
	annotations[key] = strings.Join(values, ",")
	meta.Annotations = annotations
	return fmt.Sprintf("Annotate %s with %s=%q.", refText(meta.Ref()), key, annotations[key])
}

// usersByHost returns the namespaces that need each host, including those with clients outside the input.
func (a *advisor) usersByHost() map[string]map[string]bool {
	out := map[string]map[string]bool{}
	add := func(namespace string, hosts []string) {
		for _, host := range hosts {
			if out[host] == nil {
				out[host] = map[string]bool{}
			}
			out[host][namespace] = true
		}
	}
	for _, t := range a.targets {
		add(t.namespace, sortedKeys(a.needsOfTarget(t)))
		if t.applied != nil {
			for _, listener := range t.applied.Spec.GetEgress() {
				add(t.namespace, importedNames(listener.GetHosts()))
			}
		}
	}
	for _, c := range a.gateways {
		add(c.namespace, a.hostsOfGateway(c))
	}
	// A route needs its destinations even if the pods of its gateway are not in the input.
	for _, view := range a.views {
		for _, vs := range view.VirtualServices {
			add(vs.Namespace, a.routeDestinations(vs))
			for _, gateway := range vs.Spec.GetGateways() {
				if namespace, _, qualified := strings.Cut(gateway, "/"); qualified {
					add(namespace, dependency.DestinationsOf(vs.Spec))
				}
			}
		}
	}
	ambient := map[dependency.Client]bool{}
	for i := range a.snap.Pods {
		if pod := &a.snap.Pods[i]; mesh.IsAmbient(pod) {
			ambient[dependency.ClientOf(pod)] = true
		}
	}
	hasTargets := a.targetsByNamespace()
	for _, r := range a.dependencies.All() {
		if a.omitsRecord(&r) {
			continue
		}
		namespace := a.views[0].Namespaces[r.Client.Namespace]
		joinsMesh := injected(namespace) || namespace != nil && snapshot.RequestsAmbient(namespace.Labels, nil)
		startsLater := joinsMesh && hasTargets[r.Client.Namespace] == nil
		if r.Kind == dependency.Observed && r.Client.Name != "" || ambient[r.Client] || startsLater {
			add(r.Client.Namespace, a.withHeadlessPeers(r.Host))
		}
	}
	return out
}

// importedNames returns the names in the hosts of an egress listener, except in those that start with "~" and import nothing.
func importedNames(hosts []string) (names []string) {
	for _, host := range hosts {
		if !strings.HasPrefix(host, "~") {
			names = slices.AppendSeq(names, podtext.Names(host))
		}
	}
	return names
}

func (a *advisor) withHeadlessPeers(host string) []string {
	hosts := []string{host}
	for _, view := range a.views {
		for _, svc := range view.ServicesByHost(host) {
			for _, peer := range a.index(view).HeadlessPeers(svc) {
				hosts = append(hosts, peer.Host)
			}
		}
	}
	return hosts
}

// routedFromElsewhere reports a destination of another host's mesh routes. Hiding it would leave those routes without a cluster.
func (a *advisor) routedFromElsewhere(host string) bool {
	return slices.ContainsFunc(a.views, func(view *mesh.View) bool {
		return slices.ContainsFunc(a.index(view).RoutesTo[host], func(vs *mesh.VirtualService) bool {
			return !slices.Equal(vs.Spec.GetHosts(), []string{host})
		})
	})
}

// unusedNamespaces hides namespaces that have no proxies, no mesh configuration and no clients.
func (a *advisor) unusedNamespaces(users map[string]map[string]bool) []candidate {
	unused := map[string]int64{}
	for _, cost := range a.current.Audit.Services {
		unused[cost.Namespace] += cost.Total
	}
	for _, namespace := range a.namespacesInUse(users) {
		delete(unused, namespace)
	}
	var bytes int64
	for _, n := range unused {
		bytes += n
	}
	if !a.significant(bytes) {
		return nil
	}
	snap := a.snap
	for _, view := range a.views {
		cluster := view.Home.RemoteName()
		snap = snap.WithCluster(cluster, withoutDiscovering(snap.In(cluster), view, sortedKeys(unused)))
	}
	preview := discoveryPreview(a.views, sortedKeys(unused))
	return []candidate{{Note{
		Kind: DiscoverySelectors, name: fmt.Sprintf("discoverySelectors, %d excluded", len(unused)),
		Title: "Exclude unused namespaces (" + examples(sortedKeys(unused)) + ") from discovery",
		Steps: []string{fmt.Sprintf("Add {key: %s, operator: NotIn, values: [%s]} to the matchExpressions of every selector in "+
			"meshConfig.discoverySelectors. If there is no selector, create one.",
			corev1.LabelMetadataName, strings.Join(sortedKeys(unused), ", ")) + helmAdvice(preview)},
		PreviewFlags: preview,
		Risk:         "istiod will ignore the excluded namespaces, including any future workloads and Istio resources in them.",
	}, snap}}
}

func (a *advisor) namespacesInUse(users map[string]map[string]bool) []string {
	s := a.snap
	out := slices.Concat([]string{""}, namespacesOf(s.VirtualServices), namespacesOf(s.DestinationRules), namespacesOf(s.Gateways),
		namespacesOf(s.WorkloadEntries), namespacesOf(s.WorkloadGroups), namespacesOf(s.Sidecars))
	for i := range s.Routing {
		out = append(out, s.Routing[i].Namespace)
	}
	const dataplaneMode = "istio.io/dataplane-mode"
	for i := range s.Pods {
		if pod := &s.Pods[i]; pod.Proxy != nil || mesh.IsAmbient(pod) || pod.Labels[dataplaneMode] == "ambient" {
			out = append(out, pod.Namespace)
		}
	}
	for i := range s.Namespaces {
		if ns := &s.Namespaces[i]; injected(ns) || ns.Labels[dataplaneMode] == "ambient" {
			out = append(out, ns.Name)
		}
	}
	for _, view := range a.views {
		out = append(out, view.Namespace, view.RootNamespace)
		for _, svc := range view.Services {
			if !svc.Kubernetes || len(users[svc.Host]) > 0 {
				out = append(append(out, svc.Namespace), sortedKeys(users[svc.Host])...)
			}
		}
	}
	return out
}

func namespacesOf[S any](configs []snapshot.Config[S]) []string {
	out := make([]string, len(configs))
	for i := range configs {
		out[i] = configs[i].Namespace
	}
	return out
}
