package migration

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/analyze/sidecaronly"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// survey has the facts about the current mesh that all drafts share.
type survey struct {
	Options
	current *audit.Computation
	snap    *snapshot.Snapshot
	finders map[*mesh.View]*sidecaronly.Finder

	workloads     []*workload // sorted
	inNamespace   map[string][]*workload
	byClient      map[dependency.Client]*workload
	services      []*service // sorted
	byHost        map[string]*service
	byPrincipal   map[string][]*workload
	policies      []*policy
	generated     []*policycopy.Policy
	footing       footing
	earlierGuards []*guard
	groups        []*serverGroup
	network       *netpol.Evaluator // without the generated policies; nil if there are no others

	candidates        []string // the selected namespaces that have sidecars or ambient pods
	resourceObstacles map[string][]Reason
	keepsOriginals    map[string]bool    // the namespaces in which a comparison showed that L4 policies still decide requests
	installed         *snapshot.Snapshot // see withAmbientProfile
}

type role int

const (
	outsideMesh role = iota
	sidecar
	ambient
	gateway
)

// workload is a set of pods with one template.
type workload struct {
	snapshot.Key
	ref      result.Ref
	role     role
	pod      *snapshot.Pod // preferably one with a sidecar
	template *snapshot.Pod // nil if the input does not have it
	pods     []snapshot.Key
	running  int         // pods that are not idle
	manager  string      // the kind of the custom resource that would revert a patch, or ""
	proxy    *mesh.Proxy // also set for a workload without a proxy

	mentions         *snapshot.Mentions // can be nil
	templateDigest   int64
	hasManualRollout bool
	isImmutable      bool // see findImmutableJobs
	keepsSidecar     bool // it is immutable, and only an edit of its template could move it

	// maintainer is the release or template that has a pod template which --update cannot write, or "".
	maintainer     string
	selectedLabels []string // see snapshot.Workload.SelectedIstioLabels

	isCovered bool // the traffic data would show its requests

	services []*service
	policies []*policy
	rules    []sidecaronly.Rule
	group    *serverGroup // nil if it can move before its clients
}

func (w *workload) String() string { return w.Namespace + "/" + w.Name }

func (w *workload) client() dependency.Client {
	return dependency.Client{Namespace: w.Namespace, Name: w.Name}
}

// spec returns what new pods of the workload are made from.
func (w *workload) spec() *snapshot.Pod { return cmp.Or(w.template, w.pod) }

// ownLabels returns the pod labels that neither the migration nor a rollout changes.
func (w *workload) ownLabels() map[string]string {
	own := maps.Clone(w.spec().Labels)
	maps.DeleteFunc(own, func(key, _ string) bool { return strings.Contains(key, "istio.io/") || strings.HasSuffix(key, "-hash") })
	return own
}

func (w *workload) account() string { return cmp.Or(w.pod.ServiceAccount, "default") }

func hasSidecar(w *workload) bool { return w.role == sidecar }

func isUncovered(w *workload) bool { return !w.isCovered }

func isMeshed(w *workload) bool { return w.role == sidecar || w.role == ambient }

// service is a Kubernetes Service.
type service struct {
	*mesh.Service
	view     *mesh.View
	backends []*workload
	obstacle string // why a waypoint cannot serve it, as a predicate; empty if one can
}

func (s *service) String() string { return s.Namespace + "/" + s.Name }

func (s *service) servesHTTP() bool {
	return slices.ContainsFunc(s.Ports, func(p mesh.Port) bool { return p.Protocol.IsHTTP() || p.Protocol.IsAuto() })
}

// waypoint returns the waypoint that the Service uses today, or nil.
func (s *service) waypoint() *mesh.Waypoint { return s.view.ServiceWaypoint(s.Service).Waypoint }

// isClosed reports whether an earlier step left the Service's HTTP policies to its waypoint.
func (s *service) isClosed() bool {
	binding := s.view.ServiceWaypoint(s.Service)
	checksItself := func(w *workload) bool { return w.role == sidecar && w.envoyPolicy(s) != nil }
	isGenerated := binding.Waypoint != nil && policycopy.IsGenerated(binding.Waypoint.Meta)
	return isGenerated && binding.Ingress && !slices.ContainsFunc(s.backends, checksItself)
}

// podLabels omits the label that Argo Rollouts changes with each release.
func (s *service) podLabels() map[string]string {
	selector := maps.Clone(s.Selector)
	delete(selector, "rollouts-pod-template-hash")
	return selector
}

func (s *service) tcpPorts(backend *workload) []policycopy.Port {
	return policycopy.TCPPorts(s.Spec, backend.pod)
}

func newSurvey(current *audit.Computation, o Options) *survey {
	m := current.Mesh()
	if o.Dependencies == nil {
		o.Dependencies = dependency.New(m, o.Traffic)
	}
	s := &survey{
		Options: o, current: current, snap: withoutFinishedJobs(m.Snapshot), finders: map[*mesh.View]*sidecaronly.Finder{},
		inNamespace: map[string][]*workload{}, byClient: map[dependency.Client]*workload{}, byHost: map[string]*service{},
		byPrincipal: map[string][]*workload{}, keepsOriginals: map[string]bool{},
	}
	if len(m.Views) == 0 {
		return s
	}
	for _, view := range m.Views {
		s.finders[view] = sidecaronly.New(view)
	}
	s.network = originalNetworkPolicies(s.snap)
	s.findWorkloads(m)
	s.findImmutableJobs()
	s.findMaintainers()
	if o.Traffic != nil {
		coverage := o.Traffic.Coverage(m)
		for _, w := range filter(s.workloads, hasSidecar) {
			w.isCovered = coverage.Of(w.proxy).Status <= traffic.Silent
		}
	}
	s.findPolicies()
	s.findServices(m)
	s.findServerGroups()
	s.findFooting()
	s.earlierGuards = s.findGuards()
	s.candidates = filter(sortedKeys(s.inNamespace), func(name string) bool {
		belongsInMesh := func(w *workload) bool { return isMeshed(w) || slices.Contains(s.footing.uncaptured, w) }
		return (o.Namespace == "" || o.Namespace == name) && slices.ContainsFunc(s.inNamespace[name], belongsInMesh)
	})
	s.findObstacles()
	return s
}

// withoutFinishedJobs removes the idle pods of Jobs, which neither run again nor accept a patch.
func withoutFinishedJobs(snap *snapshot.Snapshot) *snapshot.Snapshot {
	out := *snap
	out.Pods = slices.DeleteFunc(slices.Clone(snap.Pods), func(p snapshot.Pod) bool {
		return p.Idle && inventory.WorkloadOf(&p).Kind == "Job"
	})
	return &out
}

func (s *survey) namespace(name string) *snapshot.Namespace {
	missing := &snapshot.Namespace{Meta: snapshot.Meta{Kind: "Namespace", Name: name}, Implied: true}
	return cmp.Or(snapshot.Find(s.snap.Namespaces, missing.Key()), missing)
}

func (s *survey) findWorkloads(m *mesh.Mesh) {
	proxies := map[snapshot.Key]*mesh.Proxy{}
	views := map[string]*mesh.View{} // by namespace
	for _, view := range m.Views {
		for _, proxy := range slices.Concat(view.Proxies, view.Ztunnels) {
			if proxy.Pod.Cluster == "" {
				proxies[proxy.Pod.Key()] = proxy
				views[proxy.Namespace] = view
			}
		}
	}
	byKey := map[snapshot.Key]*workload{}
	for i := range s.snap.Pods {
		pod := &s.snap.Pods[i]
		if pod.Terminating || pod.Phase == string(corev1.PodSucceeded) || pod.Phase == string(corev1.PodFailed) {
			continue
		}
		key := inventory.WorkloadOf(pod)
		w := cmp.Or(byKey[key], &workload{Key: key})
		byKey[key] = w
		w.pods = append(w.pods, pod.Key())
		if !pod.Idle {
			w.running++
		}
		if w.proxy == nil {
			w.pod = pod
			w.mentions = pod.Mentions
			w.proxy = proxies[pod.Key()]
			w.ref = result.Ref{Kind: key.Kind, Namespace: key.Namespace, Name: key.Name, Source: pod.Source}
		}
	}
	s.addTemplates(byKey)
	for _, key := range slices.SortedFunc(maps.Keys(byKey), snapshot.Key.Compare) {
		w := byKey[key]
		isAmbientProxy := w.proxy != nil && w.proxy.Kind != mesh.SidecarProxy && w.proxy.Kind != mesh.RouterProxy
		if isAmbientProxy || w.pod.Labels["gateway.istio.io/managed"] == waypointController {
			continue
		}
		w.role = roleOf(w)
		if w.proxy == nil {
			w.proxy = mesh.Plain(cmp.Or(views[w.Namespace], m.Views[0]), w.pod)
		}
		if w.role == sidecar {
			w.rules = s.finders[w.proxy.View].Rules(w.proxy)
		}
		s.workloads = append(s.workloads, w)
		s.inNamespace[w.Namespace] = append(s.inNamespace[w.Namespace], w)
		s.byClient[w.client()] = w
		if w.role != outsideMesh {
			principal := w.identity().Principal()
			s.byPrincipal[principal] = append(s.byPrincipal[principal], w)
		}
	}
}

func (s *survey) addTemplates(byKey map[snapshot.Key]*workload) {
	for _, row := range slices.Concat(s.snap.Workloads, s.snap.CustomWorkloads()) {
		w := byKey[inventory.KeyOf(row.Definition())]
		if w == nil {
			continue
		}
		w.ref = row.Definition()
		w.manager = row.Owner.Kind
		w.mentions = cmp.Or(row.Mentions, w.mentions)
		w.templateDigest = row.Written
		if w.ref.Kind == row.Kind { // a controller replaces its ReplicaSet, with the selector, when the template changes
			w.selectedLabels = row.SelectedIstioLabels
		}
		w.hasManualRollout = row.ManualRollout
		if row.Template != nil {
			w.template = new(*row.Template)
			w.template.Namespace = row.Namespace
		}
	}
}

func roleOf(w *workload) role {
	isGateway := strings.Contains(w.pod.Annotations["inject.istio.io/templates"], "gateway") ||
		w.pod.Proxy != nil && slices.Contains(w.pod.Proxy.Args, result.Router)
	switch {
	case isGateway:
		return gateway
	case w.pod.Proxy != nil:
		return sidecar
	case mesh.IsAmbient(w.pod):
		return ambient
	}
	return outsideMesh
}

func (s *survey) findServices(m *mesh.Mesh) {
	for _, view := range m.Views {
		for _, model := range view.Services {
			if model.Kubernetes && s.byHost[model.Host] == nil {
				s.byHost[model.Host] = &service{Service: model, view: view}
			}
		}
	}
	s.services = slices.SortedFunc(maps.Values(s.byHost), func(a, b *service) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	for _, svc := range s.services {
		svc.backends = filter(s.inNamespace[svc.Namespace], func(w *workload) bool { return snapshot.Selects(svc.Selector, w.pod.Labels) })
		for _, w := range svc.backends {
			w.services = append(w.services, svc)
			svc.view = w.proxy.View
		}
		svc.obstacle = waypointObstacle(svc)
	}
}
