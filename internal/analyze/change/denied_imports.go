package change

import (
	"context"
	"maps"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/podtext"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// maxTracedImports limits the time for a change that edits every Sidecar of a large mesh.
const maxTracedImports = 500

// newImport is a host that a workload receives only because its own Sidecar now names it.
type newImport struct {
	sidecar result.Ref
	client  *dataplane.Pod
	host    string
}

// deniedImports warns of the servers that deny a workload which starts to import them. The only purpose of such an import is to
// send requests, and it can be the only sign of an address in a Secret.
func (r *risks) deniedImports(ctx context.Context, d *result.Diff) (warnings []result.Warning) {
	type denial struct{ host, text string }
	var order []denial
	clients, sources := map[denial]sets.Set[string]{}, map[denial]result.Source{}
	for _, imported := range r.newImports() {
		path := r.denialOf(ctx, imported)
		if path == nil || isReportedFailure(d, imported) || r.wasDeniedCall(imported) {
			continue
		}
		key := denial{imported.host, r.describeDenial(path)}
		if clients[key] == nil {
			order = append(order, key)
			clients[key] = sets.New[string]()
			sources[key] = imported.sidecar.Source
		}
		clients[key].Insert(workloadName(imported.client))
	}
	for _, key := range order {
		text := "A Sidecar now imports " + naming.ShortName(key.host) + " for " + textui.Examples(sets.List(clients[key]), namedInWarning) +
			", but " + key.text + "."
		warnings = append(warnings, result.Warning{Code: result.WarnDeniedImport, Source: sources[key], Text: text})
	}
	return warnings
}

// newImports omits a host that the workload already received. A Sidecar that only narrows the imports therefore has none.
func (r *risks) newImports() (imports []newImport) {
	base, head := r.networks[reach.Base], r.networks[reach.Head]
	gained := gainedHosts(base.Mesh.Snapshot, head.Mesh.Snapshot)
	scopers := map[*mesh.View]*scope.Scoper{}
	scopeOf := func(pod *dataplane.Pod) *scope.Scope {
		view := pod.Proxy().View
		if scopers[view] == nil {
			scopers[view] = scope.NewScoper(view, scope.NewRecorder())
		}
		return scopers[view].For(pod.Proxy())
	}
	seen := sets.New[string]()
	for _, pod := range head.Pods() {
		hasSidecar := pod.HasProxy() && pod.Proxy().Kind == mesh.SidecarProxy && !pod.Placeholder()
		if !hasSidecar || gained[pod.Namespace] == nil || seen.Has(workloadName(pod)) || r.selected != nil && !r.selected.has(pod) {
			continue
		}
		seen.Insert(workloadName(pod))
		after, old := scopeOf(pod), base.Pod(pod.Source())
		if after.Sidecar == nil || after.Sidecar.Namespace != pod.Namespace || old != nil && !old.HasProxy() {
			continue
		}
		for _, host := range gained[pod.Namespace][after.Sidecar.Name] {
			if after.Service(host) != nil && (old == nil || scopeOf(old).Service(host) == nil) {
				imports = append(imports, newImport{after.Sidecar.Ref(), pod, host})
			}
		}
	}
	return imports[:min(len(imports), maxTracedImports)]
}

// gainedHosts returns the exact hosts that each Sidecar with a selector gains, by namespace and name.
func gainedHosts(base, head *snapshot.Snapshot) map[string]map[string][]string {
	gained := map[string]map[string][]string{}
	for i := range head.Sidecars {
		sidecar := &head.Sidecars[i]
		if len(sidecar.Spec.GetWorkloadSelector().GetLabels()) == 0 {
			continue
		}
		hosts := exactHosts(sidecar.Spec)
		if old := snapshot.Find(base.Sidecars, sidecar.Key()); old != nil {
			hosts = hosts.Difference(exactHosts(old.Spec))
		}
		if hosts.Len() == 0 {
			continue
		}
		if gained[sidecar.Namespace] == nil {
			gained[sidecar.Namespace] = map[string][]string{}
		}
		gained[sidecar.Namespace][sidecar.Name] = slices.Sorted(maps.Keys(hosts))
	}
	return gained
}

func exactHosts(sidecar *networking.Sidecar) sets.Set[string] {
	hosts := sets.New[string]()
	for _, listener := range sidecar.GetEgress() {
		for _, entry := range listener.GetHosts() {
			if _, host, _ := strings.Cut(entry, "/"); !hostname.IsWildcard(host) {
				hosts.Insert(host)
			}
		}
	}
	return hosts
}

// requests returns one request to each port of the host.
func (i newImport) requests() (requests []dataplane.Request) {
	for _, d := range reach.DestinationsOf(i.client.Proxy().View, i.host) {
		request := d.Request
		request.Source = i.client.Source()
		requests = append(requests, request)
	}
	return requests
}

// denialOf returns a denied path, if policies deny every request apart from health checks and metrics. Otherwise, it returns nil.
func (r *risks) denialOf(ctx context.Context, imported newImport) (denied *dataplane.Path) {
	head := r.networks[reach.Head]
	mayWork := func(p dataplane.Path) bool {
		server := p.Last().Flow.At
		return !isDeniedByPolicy(p) || server == nil || server.Placeholder() || head.Doubt(&p).Text != ""
	}
	for _, request := range imported.requests() {
		paths, err := head.Trace(request)
		if err != nil || slices.ContainsFunc(paths, mayWork) {
			return nil
		}
		traces, isComplete := reach.Plausible(ctx, head, request, nil)
		mayGetThrough := func(t *reach.Trace) bool {
			return t.NeedsToken || !podtext.IsMonitoringPath(t.Request.Path) && slices.ContainsFunc(t.Paths[0], isAnswered)
		}
		if !isComplete || slices.ContainsFunc(traces, mayGetThrough) {
			return nil
		}
		if denied == nil {
			denied = &paths[0]
		}
	}
	return denied
}

func isAnswered(p dataplane.Path) bool { return !p.Outcome.Failed() }

func isDeniedByPolicy(p dataplane.Path) bool {
	return p.Outcome.Reason == dataplane.DeniedByPolicy || p.Outcome.Reason == dataplane.BlockedByNetworkPolicy
}

// wasDeniedCall reports a known call that the server also rejected as passthrough traffic. suggest imports the hosts of such calls.
func (r *risks) wasDeniedCall(imported newImport) bool {
	isForHost := func(record dependency.Record) bool { return record.Host == imported.host }
	if !slices.ContainsFunc(r.dependencies[reach.Base].Of(dependency.ClientOf(imported.client.Pod)), isForHost) {
		return false
	}
	isRejected := func(p dataplane.Path) bool { return p.Outcome.Failed() && p.Outcome.Reason != dataplane.NoSuchHost }
	return slices.ContainsFunc(imported.requests(), func(request dataplane.Request) bool {
		paths, _ := r.networks[reach.Base].Trace(request) // a new client has no paths
		return slices.ContainsFunc(paths, isRejected)
	})
}

func isReportedFailure(d *result.Diff, imported newImport) bool {
	isClient := func(known result.KnownClient) bool { return known.Client == workloadName(imported.client) }
	return slices.ContainsFunc(d.Calls, func(c result.CallChange) bool {
		return dependency.ServiceHost(c.Host) == imported.host && slices.ContainsFunc(c.KnownClients, isClient)
	})
}

// describeDenial returns a clause with the policy that comes closest to allowing a request.
func (r *risks) describeDenial(p *dataplane.Path) string {
	last, head := p.Last(), r.networks[reach.Head]
	if last.Block != nil {
		policy := last.Block.Policies[0]
		return "NetworkPolicy " + policy.Namespace + "/" + policy.Name + " blocks the connections"
	}
	policy := "an AuthorizationPolicy"
	if last.Envoy != nil {
		causes, _ := cause.New(head.Mesh, follow.New(head.Mesh)).Denied(last.Flow.At.Proxy(), last.Envoy)
		if len(causes) > 0 && !causes[0].Object.IsZero() {
			policy = "AuthorizationPolicy " + causes[0].Object.Namespace + "/" + causes[0].Object.Name
		}
	}
	if last.Outcome.Status == 0 {
		return policy + " denies the connections"
	}
	return policy + " denies the requests (403)"
}
