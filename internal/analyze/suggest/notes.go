package suggest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

const (
	gatewayFilterFlag  = "PILOT_FILTER_GATEWAY_CLUSTER_CONFIG"
	exportToAnnotation = "networking.istio.io/exportTo"
	// maxExportNotes limits the work: each note requires a prediction of the whole mesh.
	maxExportNotes = 5
)

// candidate is a Note with the mesh that results from it.
type candidate struct {
	Note
	snap *snapshot.Snapshot
}

// addNotes measures and verifies the changes other than Sidecars.
func (p *planner) addNotes() error {
	candidates := p.gatewayFilter()
	// The other changes require all clients of a Service to be known. Other clusters also use and define Services.
	if p.Traffic != nil && p.snap.Overrides.Revision == "" && len(p.snap.Remotes) == 0 && p.blindSpot(p.allClients()) == "" {
		users := p.usersByHost()
		candidates = slices.Concat(candidates, p.headlessExports(users), p.unusedNamespaces(users))
	}
	before := sizesOf(p.current.Audit)
	for _, c := range candidates {
		changed, err := audit.Compute(c.snap, sizesOnly)
		if err != nil {
			return err
		}
		clients := p.allClients()
		c.Saving = p.saving(before.of(clients).add(sizesOf(changed.Audit).of(clients), -1))
		worthwhile, targets := p.significant(c.Saving.Bytes), p.targets
		if c.Kind == GatewayClusterFilter {
			worthwhile, targets = 2*c.Saving.Bytes > before.of(p.gateways).bytes(), nil
		}
		if !worthwhile {
			continue
		}
		if reason := p.checkNote(targets, newRebuiltModel(changed.Mesh(), p.current.Mesh())); reason != "" {
			p.skip(c.Title, reason)
		} else {
			p.report.Notes = append(p.report.Notes, c.Note)
		}
	}
	return nil
}

func (p *planner) checkNote(targets []*target, after *model) string {
	for _, t := range targets {
		if differences, _ := p.compareSidecars(&draft{target: t, clients: t.clients, needs: t.needs}, after); len(differences) > 0 {
			return "The proposal would change " + differences[0].resource + ", which namespace " + t.namespace + " depends on."
		}
	}
	return p.compareGateways(p.gateways, after)
}

func (p *planner) gatewayFilter() []candidate {
	proxies := slices.DeleteFunc(samplesOf(p.gateways), func(proxy *mesh.Proxy) bool { return proxy.Kind != mesh.RouterProxy })
	if !slices.ContainsFunc(proxies, func(proxy *mesh.Proxy) bool { return !proxy.View.Flags.FilterGatewayClusterConfig }) {
		return nil
	}
	note := Note{
		Kind: GatewayClusterFilter, Title: "Stop sending unused clusters to gateways",
		Risk: "With this setting, gateways receive only the clusters that their routes use. " +
			"Requests to a new route can fail until its cluster arrives.",
	}
	snap := *p.snap
	snap.Overrides = snapshot.Overrides{Env: map[string]string{gatewayFilterFlag: "true"}}.On(snap.Overrides)
	snap.EnvoyFilters = slices.Clone(snap.EnvoyFilters)
	for i := range snap.EnvoyFilters {
		cfg, hosts := &snap.EnvoyFilters[i], needs{}
		for _, proxy := range proxies {
			if proxy.View.Behaviours.GatewayExtras && patchesGateway(cfg, proxy) {
				p.index(proxy.View).addNamed(hosts, "", "named", envoyFilterStrings(cfg, mesh.RouterProxy)...)
			}
		}
		listed := strings.FieldsFunc(cfg.Annotations[referencedServices], func(r rune) bool { return r == ',' })
		for _, ref := range listed {
			delete(hosts, ref[strings.IndexByte(ref, '/')+1:])
		}
		if len(hosts) > 0 {
			note.Steps = append(note.Steps, annotate(&cfg.Meta, referencedServices, append(listed, sortedKeys(hosts)...)))
		}
	}
	note.Steps = append(note.Steps, "Set "+gatewayFilterFlag+"=true in istiod's environment.")
	return []candidate{{note, &snap}}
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
func (p *planner) usersByHost() map[string]map[string]bool {
	out := map[string]map[string]bool{}
	add := func(namespace string, hosts []string) {
		for _, host := range hosts {
			if out[host] == nil {
				out[host] = map[string]bool{}
			}
			out[host][namespace] = true
		}
	}
	for _, t := range p.targets {
		add(t.namespace, sortedKeys(t.needs))
		if t.applied != nil {
			for _, listener := range t.applied.Spec.GetEgress() {
				add(t.namespace, namesIn(strings.Join(listener.GetHosts(), " ")))
			}
		}
	}
	for _, c := range p.gateways {
		for _, config := range p.base.configs(c.samples) {
			add(c.namespace, sortedKeys(gatewayNeeds(c, config.outbound)))
		}
	}
	for _, r := range p.Traffic.Records() {
		for _, x := range p.indexes {
			if r.Namespace != "" && r.Namespace != "unknown" {
				add(r.Namespace, x.resolve(normalize(r.Host), r.Namespace))
			}
		}
	}
	return out
}

// headlessExports restricts costly public headless Services that at most half of the namespaces use.
func (p *planner) headlessExports(users map[string]map[string]bool) []candidate {
	namespaces := map[string]bool{}
	for _, c := range p.allClients() {
		namespaces[c.namespace] = true
	}
	var out []candidate
	for _, cost := range p.current.Audit.Services {
		if !cost.Headless || cost.Ref.Kind != "Service" || !p.significant(cost.Total) || len(out) == maxExportNotes {
			continue
		}
		others := slices.DeleteFunc(sortedKeys(users[cost.Host]), func(namespace string) bool { return namespace == cost.Namespace })
		i := slices.IndexFunc(p.snap.Services, func(s snapshot.Config[*corev1.ServiceSpec]) bool { return s.Ref() == cost.Ref })
		if i < 0 || 2*len(others) > len(namespaces) || !p.public(&cost) {
			continue
		}
		snap := *p.snap
		snap.Services = slices.Clone(snap.Services)
		out = append(out, candidate{Note{
			Kind: ExportTo, Title: "Export headless " + refText(cost.Ref) + " only to its clients",
			Steps: []string{annotate(&snap.Services[i].Meta, exportToAnnotation, append([]string{"."}, others...))},
			Risk:  "Before a client in another namespace can use the service, you must add that namespace to the exportTo annotation.",
		}, &snap})
	}
	return out
}

func (p *planner) public(cost *result.Service) bool {
	return slices.ContainsFunc(localViews(p.current.Mesh()), func(view *mesh.View) bool {
		svc := view.Service(cost.Host, cost.Namespace)
		return svc != nil && slices.Contains(view.EffectiveExportTo(svc), "*")
	})
}

// unusedNamespaces hides namespaces that have no proxies, no mesh configuration and no clients.
// For such a namespace, excluding it from discovery is the same as removing its Services.
func (p *planner) unusedNamespaces(users map[string]map[string]bool) []candidate {
	unused := map[string]int64{}
	for _, cost := range p.current.Audit.Services {
		unused[cost.Namespace] += cost.Total
	}
	for _, namespace := range p.namespacesInUse(users) {
		delete(unused, namespace)
	}
	var bytes int64
	for _, n := range unused {
		bytes += n
	}
	if !p.significant(bytes) {
		return nil
	}
	snap := *p.snap
	snap.Services = slices.DeleteFunc(slices.Clone(snap.Services), func(s snapshot.Config[*corev1.ServiceSpec]) bool {
		return unused[s.Namespace] > 0
	})
	return []candidate{{Note{
		Kind: DiscoverySelectors, Title: "Exclude unused namespaces from discovery",
		Steps: []string{fmt.Sprintf("Add {key: %s, operator: NotIn, values: [%s]} to the matchExpressions of every selector in "+
			"meshConfig.discoverySelectors. If there is no selector, create one.",
			corev1.LabelMetadataName, strings.Join(sortedKeys(unused), ", "))},
		Risk: "istiod will ignore the excluded namespaces, including any future workloads and Istio resources in them.",
	}, &snap}}
}

func (p *planner) namespacesInUse(users map[string]map[string]bool) []string {
	s := p.snap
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
	for _, view := range localViews(p.current.Mesh()) {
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

func patchesGateway(cfg *snapshot.EnvoyFilter, proxy *mesh.Proxy) bool {
	return (cfg.Namespace == proxy.Namespace || cfg.Namespace == proxy.View.RootNamespace) &&
		scope.Attaches(scope.EnvoyFilterPolicy{EnvoyFilter: cfg.Spec}, cfg.Namespace, proxy)
}
