package suggest

import (
	"fmt"
	"slices"
	"strings"

	telemetry "istio.io/api/telemetry/v1alpha1"
	telemetryv1 "istio.io/client-go/pkg/apis/telemetry/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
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

const logSettingName = "passthrough-logs"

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
	a.listAccessLogs()
	// The cost takes another prediction, so a check that does not print the settings skips it.
	if len(a.report.AccessLogs) == 0 || a.CheckOnly && !a.report.Signs.needLogs() {
		return nil
	}
	return a.priceAccessLogs()
}

func (a *advisor) listAccessLogs() {
	for _, namespace := range a.namespacesToLog() {
		a.report.AccessLogs = append(a.report.AccessLogs, a.logSetting(namespace))
	}
}

func (s *Signs) needLogs() bool {
	return s != nil && len(s.Unnamed)+len(s.Plaintext)+len(s.Unwatched) > 0
}

// HasRequestedLogs reports whether the manifests include the log settings.
func (r *Report) HasRequestedLogs() bool { return r.hasRequestedLogs }

// NewLogSettings returns the Telemetry resources to write with the Sidecars.
func (r *Report) NewLogSettings() []LogSetting {
	return slices.DeleteFunc(slices.Clone(r.AccessLogs), func(s LogSetting) bool { return s.Update || !r.hasRequestedLogs })
}

// namespacesToLog returns the namespaces with Sidecars whose logs are known to be off.
// Where logs are on, the setting would replace the full log.
func (a *advisor) namespacesToLog() []string {
	namespaces := map[string]bool{}
	for _, t := range a.targets {
		if t.isScoped() {
			namespaces[t.namespace] = true
		}
	}
	for i := range a.report.Proposals {
		namespaces[a.report.Proposals[i].Object.Namespace] = true
	}
	if len(namespaces) == 0 {
		return nil
	}
	if reason := a.meshWideLogs(); reason != "" {
		a.explainMissingLogs("", reason)
		return nil
	}
	if root := a.views[0].RootNamespace; namespaces[root] {
		a.explainMissingLogs(root, "a Telemetry resource in the root namespace applies to the whole mesh")
		delete(namespaces, root)
	}
	for _, t := range a.config().Telemetries {
		if !namespaces[t.Namespace] || len(t.Spec.GetAccessLogging()) == 0 {
			continue
		}
		if !strings.Contains(t.Name, logSettingName) {
			a.explainMissingLogs(t.Namespace, refText(t.Ref())+" already configures access logs")
		}
		delete(namespaces, t.Namespace)
	}
	return sortedKeys(namespaces)
}

// meshWideLogs returns a clause that explains why every namespace might have access logs, or "".
func (a *advisor) meshWideLogs() string {
	for _, view := range a.views {
		switch {
		case !scope.MeshConfigKnown(view):
			return "the mesh configuration is unknown, so the setting might replace existing logs. Add --on live or --mesh-config"
		case enablesAccessLogs(view):
			return "the mesh configuration already enables access logs"
		}
	}
	isEnabled := func(l *telemetry.AccessLogging) bool { return !l.GetDisabled().GetValue() }
	for _, t := range a.config().Telemetries {
		if t.Namespace == a.views[0].RootNamespace && scope.IsNamespaceWide(t.Spec) && slices.ContainsFunc(t.Spec.GetAccessLogging(), isEnabled) {
			return refText(t.Ref()) + " already enables access logs for the whole mesh"
		}
	}
	return ""
}

func enablesAccessLogs(view *mesh.View) bool {
	config := view.Config
	hasProvider := len(config.GetDefaultProviders().GetAccessLogging()) > 0
	return hasProvider || config.GetAccessLogFile() != "" || config.GetEnableEnvoyAccessLogService()
}

// explainMissingLogs takes an empty namespace for the whole mesh.
func (a *advisor) explainMissingLogs(namespace, reason string) {
	switch {
	case !a.AccessLogs:
	case namespace == "":
		a.remarkf("--access-logs adds nothing, because %s.", reason)
	default:
		a.remarkf("--access-logs skips namespace %s, because %s.", namespace, reason)
	}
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
	snap, err := a.withAccessLogs(a.report.AccessLogs)
	if err != nil {
		return err
	}
	logged, err := audit.Run(snap, audit.Options{Brief: true, Sizes: true})
	if err != nil {
		return err
	}
	r, after := a.report, sizesOf(logged)
	r.SavingWithAccessLogs = new(a.saving(sizesOf(a.current.Audit).inAll(a.views).add(after.inAll(a.views), -1)))
	without, with := a.bytesAfterProposals(a.allClients()), after.byNamespace(a.allClients())
	for i := range r.AccessLogs {
		s := &r.AccessLogs[i]
		s.AddedBytes = with[s.Object.Namespace] - without[s.Object.Namespace]
	}
	return nil
}

// withAccessLogs returns the mesh with the listed proposals and some log settings.
func (a *advisor) withAccessLogs(settings []LogSetting) (*snapshot.Snapshot, error) {
	var setting telemetryv1.Telemetry
	if err := yaml.UnmarshalStrict([]byte(passthroughLogging), &setting); err != nil {
		return nil, err
	}
	config := withSidecars(a.config(), a.report.proposedSidecars())
	config.Telemetries = slices.Clone(config.Telemetries)
	var added []telemetryConfig
	for _, s := range settings {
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
	object := result.Ref{Kind: "Telemetry", Namespace: namespace, Name: logSettingName}
	header := fmt.Sprintf("apiVersion: telemetry.istio.io/v1\nkind: Telemetry\nmetadata: {name: %s, namespace: %q}\n", object.Name, namespace)
	return LogSetting{Object: object, YAML: header + passthroughLogging}
}
