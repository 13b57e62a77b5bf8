package dependency

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// KnativeServiceLabel has the same value on all revisions of a Knative Service.
const KnativeServiceLabel = "serving.knative.dev/service"

// workloads has every client in the input, whether or not it has a proxy or a running pod.
// Workloads with the same namespace and name in several clusters are one client.
type workloads struct {
	byClient     map[Client]*workload
	byNamespace  map[string][]*workload
	all          []*workload // sorted
	applications map[Client]bool
}

type workload struct {
	Client
	application Client
	labels      map[string]string // of its pods
	account     string
	templated   bool // the input has its pod template
	specs       []podSpec
}

// podSpec is a template or a pod that mentions something.
type podSpec struct {
	*snapshot.Mentions
	source result.Ref
	// secondary is true for an earlier revision, and for a pod whose template is known. Such a pod can be outdated,
	// but it also shows the variables that admission webhooks add.
	secondary bool
}

// revisionSuffix matches what Flagger, Knative and common naming conventions append to the name of an application.
var revisionSuffix = regexp.MustCompile(`(-(primary|canary|stable|preview|blue|green|v\d+|\d{5}-deployment))+$`)

func findWorkloads(m *mesh.Mesh) *workloads {
	w := &workloads{byClient: map[Client]*workload{}, byNamespace: map[string][]*workload{}, applications: map[Client]bool{}}
	for _, cluster := range m.Snapshot.Clusters() {
		for i := range cluster.Workloads {
			w.addTemplate(&cluster.Workloads[i])
		}
		for _, custom := range cluster.CustomWorkloads() {
			w.addTemplate(&custom)
		}
		last := &snapshot.Pod{}
		for i := range cluster.Pods {
			pod := &cluster.Pods[i]
			isReplica := pod.Owner.Kind != "" && pod.Owner == last.Owner && pod.Namespace == last.Namespace && pod.Mentions == last.Mentions
			if !isReplica {
				w.addPod(pod)
			}
			last = pod
		}
	}
	w.all = slices.SortedFunc(maps.Values(w.byClient), func(a, b *workload) int { return a.compare(b.Client) })
	for _, one := range w.all {
		w.byNamespace[one.Namespace] = append(w.byNamespace[one.Namespace], one)
		w.applications[one.application] = true
	}
	return w
}

func (w *workloads) add(c Client, labels map[string]string) *workload {
	if w.byClient[c] == nil {
		name := cmp.Or(labels[KnativeServiceLabel], revisionSuffix.ReplaceAllString(c.Name, ""))
		w.byClient[c] = &workload{Client: c, application: Client{c.Namespace, name}, labels: labels}
	}
	return w.byClient[c]
}

func (w *workloads) addTemplate(row *snapshot.Workload) {
	source := row.Ref()
	source.Kind, source.Name = mesh.OwnerOf(&snapshot.Pod{
		Meta: snapshot.Meta{Labels: row.PodLabels, Provenance: row.Provenance}, Owner: snapshot.OwnerRef{Kind: row.Kind, Name: row.Name},
	})
	one := w.add(Client{row.Namespace, source.Name}, row.PodLabels)
	if row.Owner.Kind == "CronJob" || row.Owner.Kind == "Deployment" { // the owner has the template
		one.application = w.add(Client{row.Namespace, row.Owner.Name}, row.PodLabels).application
		return
	}
	one.templated = true
	if row.Template != nil {
		one.account = row.Template.ServiceAccount
	}
	if row.Mentions != nil {
		isEarlierRevision := row.Kind == "ReplicaSet" && row.Replicas == 0 && row.Owner.Kind != ""
		one.specs = append(one.specs, podSpec{row.Mentions, source, isEarlierRevision})
	}
}

func (w *workloads) addPod(pod *snapshot.Pod) {
	one := w.add(ClientOf(pod), pod.Labels)
	one.account = cmp.Or(one.account, pod.ServiceAccount)
	if pod.Mentions != nil {
		one.specs = append(one.specs, podSpec{pod.Mentions, pod.Ref(), one.templated})
	}
}

// applicationOf also accepts a client that no longer exists, such as web-v1. It belongs to the application whose name it extends.
func (w *workloads) applicationOf(c Client) Client {
	if known := w.byClient[c]; known != nil {
		return known.application
	}
	for end := len(c.Name); end > 0; end = strings.LastIndexByte(c.Name[:end], '-') {
		if application := (Client{c.Namespace, c.Name[:end]}); w.applications[application] {
			return application
		}
	}
	return c
}

// PodLabels returns the labels of a workload's pods, and whether the input has that workload.
func (x *Index) PodLabels(c Client) (map[string]string, bool) {
	if w := x.workloads().byClient[c]; w != nil {
		return w.labels, true
	}
	return nil, false
}
