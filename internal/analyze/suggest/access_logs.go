package suggest

import (
	"fmt"
	"slices"

	telemetry "istio.io/api/telemetry/v1alpha1"
	telemetryv1 "istio.io/client-go/pkg/apis/telemetry/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// LogSetting is a Telemetry setting that logs only passthrough and black hole traffic, so that the logs name omitted hosts.
type LogSetting struct {
	Object result.Ref `json:"object"`
	// True if the Telemetry resource exists. A namespace can have only one without a selector.
	Update bool `json:"update"`
	// The manifest of a new resource, or a merge patch for the existing one.
	YAML string `json:"yaml"`
	// The configuration that the setting adds after the listed proposals, summed over all proxies.
	// With --check, it is omitted unless the report has a sign that logs could explain.
	AddedBytes int64 `json:"addedBytes,omitempty"`
}

// passthroughLogging also matches a route, because REGISTRY_ONLY answers HTTP requests without selecting a cluster.
// istiod repeats the log in every filter chain, so the mode keeps it out of the inbound chains, which it could never match.
const passthroughLogging = `spec:
  accessLogging:
  - providers: [{name: envoy}]
    match: {mode: CLIENT}
    filter:
      expression: xds.route_name == 'block_all' || xds.cluster_name in
        ['PassthroughCluster', 'BlackHoleCluster', 'AllowAnyDynamicDNSCluster']
`

// offerAccessLogs adds the settings to the report, with their cost.
func (a *advisor) offerAccessLogs() error {
	for _, namespace := range a.namespacesToLog() {
		a.report.AccessLogs = append(a.report.AccessLogs, a.logSetting(namespace))
	}
	// The cost takes another prediction, so a check that does not print the settings skips it.
	if len(a.report.AccessLogs) == 0 || a.CheckOnly && !a.report.Signs.needLogs() {
		return nil
	}
	return a.priceAccessLogs()
}

func (s *Signs) needLogs() bool {
	return s != nil && len(s.Unnamed)+len(s.Plaintext)+len(s.Unwatched) > 0
}

// namespacesToLog returns the namespaces with Sidecars whose logs are known to be off, or else the root namespace in their place.
// Where logs are on, the setting would replace the full log.
func (a *advisor) namespacesToLog() []string {
	mightLog := func(view *mesh.View) bool {
		config := view.Config
		return !scope.MeshConfigKnown(view) || config.GetAccessLogFile() != "" || config.GetEnableEnvoyAccessLogService() ||
			len(config.GetDefaultProviders().GetAccessLogging()) > 0
	}
	namespaces := map[string]bool{}
	for _, t := range a.targets {
		if t.isScoped() {
			namespaces[t.namespace] = true
		}
	}
	for i := range a.report.Proposals {
		namespaces[a.report.Proposals[i].Object.Namespace] = true
	}
	if len(namespaces) == 0 || slices.ContainsFunc(a.views, mightLog) {
		return nil
	}
	root := a.views[0].RootNamespace
	meshWide := a.Namespace == "" && !a.isCostlyElsewhere(namespaces)
	for _, t := range a.config().Telemetries {
		settings := t.Spec.GetAccessLogging()
		enables := slices.ContainsFunc(settings, func(l *telemetry.AccessLogging) bool { return !l.GetDisabled().GetValue() })
		if enables && t.Namespace == root && scope.IsNamespaceWide(t.Spec) {
			return nil
		}
		if len(settings) > 0 {
			meshWide = false
			delete(namespaces, t.Namespace)
		}
	}
	delete(namespaces, root)
	if meshWide {
		return []string{root}
	}
	return sortedKeys(namespaces)
}

// isCostlyElsewhere reports whether a mesh-wide setting would cost much more than a setting for each of some namespaces:
// the other namespaces keep more than a quarter of the sidecars' configuration, and more than 1 MB.
func (a *advisor) isCostlyElsewhere(namespaces map[string]bool) bool {
	var others, all int64
	for namespace, bytes := range a.bytesAfterProposals(a.sidecarClients()) {
		all += bytes
		if !namespaces[namespace] {
			others += bytes
		}
	}
	return others > max(all/4, 1_000_000)
}

// bytesAfterProposals returns the size of the clients' configuration by namespace. They must include the proposals' clients.
func (a *advisor) bytesAfterProposals(clients []*client) map[string]int64 {
	bytes := sizesOf(a.current.Audit).byNamespace(clients)
	for i := range a.report.Proposals {
		p := &a.report.Proposals[i]
		bytes[p.Object.Namespace] -= p.Saving.Bytes
	}
	return bytes
}

// priceAccessLogs predicts the sizes of the mesh with the listed proposals and the log settings.
func (a *advisor) priceAccessLogs() error {
	if err := a.begin("measuring the access log setting"); err != nil {
		return err
	}
	snap, err := a.withAccessLogs()
	if err != nil {
		return err
	}
	logged, err := audit.Run(snap, audit.Options{Brief: true, Sizes: true})
	if err != nil {
		return err
	}
	r, after := a.report, sizesOf(logged)
	r.SavingWithAccessLogs = new(a.saving(sizesOf(a.current.Audit).inAll(a.views).add(after.inAll(a.views), -1)))
	if len(r.AccessLogs) == 1 {
		r.AccessLogs[0].AddedBytes = r.Selected.Saving.Bytes - r.SavingWithAccessLogs.Bytes
		return nil
	}
	without, with := a.bytesAfterProposals(a.allClients()), after.byNamespace(a.allClients())
	for i := range r.AccessLogs {
		s := &r.AccessLogs[i]
		s.AddedBytes = with[s.Object.Namespace] - without[s.Object.Namespace]
	}
	return nil
}

// withAccessLogs returns the mesh with the listed proposals and the log settings.
func (a *advisor) withAccessLogs() (*snapshot.Snapshot, error) {
	var setting telemetryv1.Telemetry
	if err := yaml.UnmarshalStrict([]byte(passthroughLogging), &setting); err != nil {
		return nil, err
	}
	config := withSidecars(a.config(), a.report.proposedSidecars())
	config.Telemetries = slices.Clone(config.Telemetries)
	var added []telemetryConfig
	for _, s := range a.report.AccessLogs {
		meta := snapshot.Meta{Kind: s.Object.Kind, Namespace: s.Object.Namespace, Name: s.Object.Name}
		if existing := snapshot.Find(config.Telemetries, meta.Key()); existing != nil {
			existing.Spec = existing.Spec.DeepCopy()
			existing.Spec.AccessLogging = setting.Spec.GetAccessLogging()
		} else {
			added = append(added, telemetryConfig{Meta: meta, Spec: &setting.Spec})
		}
	}
	config.Telemetries = append(config.Telemetries, added...)
	slices.SortFunc(config.Telemetries, func(x, y telemetryConfig) int { return x.Key().Compare(y.Key()) })
	return a.snap.WithCluster(a.home.RemoteName(), config), nil
}

type telemetryConfig = snapshot.Config[*telemetry.Telemetry]

func (a *advisor) logSetting(namespace string) LogSetting {
	if policies := a.views[0].Policies; policies != nil {
		for _, t := range policies.Telemetries { // the oldest comes first, and applies
			if t.Namespace == namespace && scope.IsNamespaceWide(t.Spec) {
				return LogSetting{Object: t.Ref(), Update: true, YAML: passthroughLogging}
			}
		}
	}
	object := result.Ref{Kind: "Telemetry", Namespace: namespace, Name: "passthrough-logs"}
	header := fmt.Sprintf("apiVersion: telemetry.istio.io/v1\nkind: Telemetry\nmetadata: {name: %s, namespace: %q}\n", object.Name, namespace)
	return LogSetting{Object: object, YAML: header + passthroughLogging}
}
