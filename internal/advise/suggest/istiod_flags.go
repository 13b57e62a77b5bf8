package suggest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

const (
	gatewayFilterFlag    = "PILOT_FILTER_GATEWAY_CLUSTER_CONFIG"
	gatewayFilterTitle   = "Stop sending unused clusters to gateways"
	headlessListenerFlag = "PILOT_ENABLE_HEADLESS_FILTER_CHAIN_LISTENER"
)

func (a *advisor) gatewayFilter() []candidate {
	proxies := slices.DeleteFunc(samplesOf(a.gateways), func(proxy *mesh.Proxy) bool { return proxy.Kind != mesh.RouterProxy })
	if !slices.ContainsFunc(proxies, func(proxy *mesh.Proxy) bool { return !proxy.View.Flags.FilterGatewayClusterConfig }) {
		return nil
	}
	note := Note{
		Kind: GatewayClusterFilter, name: "Gateway cluster filter", Title: gatewayFilterTitle,
		Risk: dependency.GatewayFilterRisk,
	}
	if reason := cmp.Or(a.droppedReference(), a.droppedPicker()); reason != "" {
		a.skip(note.Title, reason)
		return nil
	}
	snap := *a.config()
	snap.EnvoyFilters = slices.Clone(snap.EnvoyFilters)
	for i := range snap.EnvoyFilters {
		cfg, hosts := &snap.EnvoyFilters[i], needs{}
		for _, proxy := range proxies {
			if proxy.View.Behaviours.GatewayExtras && patchesGateway(cfg, proxy) {
				for _, host := range a.index(proxy.View).NamedByFilter(cfg, mesh.RouterProxy) {
					hosts.add(host, "named")
				}
			}
		}
		listed := strings.FieldsFunc(cfg.Annotations[dependency.ReferencedServices], func(r rune) bool { return r == ',' })
		for _, ref := range listed {
			delete(hosts, ref[strings.IndexByte(ref, '/')+1:])
		}
		if len(hosts) > 0 {
			note.Steps = append(note.Steps, annotate(&cfg.Meta, dependency.ReferencedServices, append(listed, sortedKeys(hosts)...)))
			note.namespaces = append(note.namespaces, cfg.Namespace)
		}
	}
	return withFlag(note, a.snap.WithCluster(a.home.RemoteName(), &snap), gatewayFilterFlag)
}

func patchesGateway(cfg *snapshot.EnvoyFilter, proxy *mesh.Proxy) bool {
	return (cfg.Namespace == proxy.Namespace || cfg.Namespace == proxy.View.RootNamespace) &&
		scope.Attaches(scope.EnvoyFilterPolicy{EnvoyFilter: cfg.Spec}, cfg.Namespace, proxy)
}

// droppedReference explains why the filter would remove a cluster that a gateway's EnvoyFilter needs, or returns "".
func (a *advisor) droppedReference() string {
	for _, c := range a.gateways {
		proxy := c.samples[0]
		dropped := a.dependencies.DroppedReferences(proxy)
		if len(dropped) > 0 {
			return fmt.Sprintf("%s needs %s. %s %s", refText(dropped[0].Source), dropped[0].Host, dependency.DroppedReference(proxy),
				dependency.KeepReference)
		}
	}
	return ""
}

// droppedPicker explains why the filter would remove the endpoint picker of an InferencePool, or returns "".
func (a *advisor) droppedPicker() string {
	callouts := dataplane.NewCallouts(a.current.Mesh())
	for _, c := range a.gateways {
		for _, pool := range callouts.Pools(c.samples[0]) {
			if pool.Picker == nil {
				return fmt.Sprintf("The filter removes the cluster of an InferencePool's endpoint picker, and the input does not name the picker "+
					"of %s/%s.", pool.Ref.Namespace, pool.Ref.Name)
			}
			keepsPicker := func(r dependency.Record) bool {
				return r.Host == pool.Picker.Host && (r.Kind == dependency.Route || r.Source.Kind == "EnvoyFilter")
			}
			if !slices.ContainsFunc(a.dependencies.OfApplication(c.ids[0]), keepsPicker) && !isReferenced(c.samples[0], pool.Picker.Host) {
				return fmt.Sprintf("The filter removes the cluster of %s, the %s, so %s. %s", pool.Picker.Host, pool.Picker,
					pool.Picker.Consequence(), keepPicker(c, pool.Picker.Host))
			}
		}
	}
	return ""
}

// isReferenced reports whether an annotation keeps a host's cluster in a gateway, also after an incremental push.
func isReferenced(gateway *mesh.Proxy, host string) bool {
	return gateway.View.Behaviours.StableGatewayExtras && slices.ContainsFunc(gateway.View.EnvoyFilters, func(cfg *snapshot.EnvoyFilter) bool {
		references := strings.Split(cfg.Annotations[dependency.ReferencedServices], ",")
		isHost := func(reference string) bool { return reference[strings.IndexByte(reference, '/')+1:] == host }
		return patchesGateway(cfg, gateway) && slices.ContainsFunc(references, isHost)
	})
}

// keepPicker returns the steps with which a gateway keeps the cluster of an endpoint picker.
func keepPicker(gateway *client, host string) string {
	text := fmt.Sprintf("create an EnvoyFilter in namespace %s with an empty spec and the annotation %s=%s.",
		gateway.namespace, dependency.ReferencedServices, host)
	if view := gateway.samples[0].View; !view.Behaviours.StableGatewayExtras {
		return fmt.Sprintf("To keep the cluster, first upgrade revision %s. Its Istio %s lacks a fix that is in 1.30.6 and 1.31.2. Then %s",
			view.Revision, view.Version, text)
	}
	return "To keep the cluster, " + text
}

// headlessListeners replaces the listener for each pod of a headless TCP Service with a filter chain.
func (a *advisor) headlessListeners() []candidate {
	var bytes int64
	for _, cost := range a.current.Audit.Services {
		if cost.Headless {
			bytes += cost.Total
		}
	}
	available := func(view *mesh.View) bool {
		return view.Behaviours.HeadlessListenerFlag && !view.Flags.HeadlessFilterChainListener
	}
	if !a.significant(bytes) || !slices.ContainsFunc(a.views, available) {
		return nil
	}
	note := Note{
		Kind: HeadlessListeners, name: "Shared headless listeners", Title: "Use one listener for all pods of a headless TCP Service",
		Risk: "Envoy drains the old listeners once, which closes open connections to these pods. The setting requires Istio 1.32.",
	}
	return withFlag(note, a.snap, headlessListenerFlag)
}

// withFlag completes a change that enables a feature flag of istiod.
func withFlag(note Note, snap *snapshot.Snapshot, flag string) []candidate {
	if len(note.Steps) == 0 {
		note.PreviewFlags = []string{"--set-env", flag + "=true"}
	}
	note.Steps = append(note.Steps, "Set "+flag+"=true in istiod's environment.")
	changed := *snap
	changed.Overrides = snapshot.Overrides{Env: map[string]string{flag: "true"}}.On(snap.Overrides)
	return []candidate{{note, &changed}}
}
