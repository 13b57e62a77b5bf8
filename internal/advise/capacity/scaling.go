package capacity

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// attach finds what scales the Deployment, and what guards its pods.
func (e *istiod) attach(snap *snapshot.Snapshot) {
	if e.found == nil {
		return
	}
	for i := range snap.Scalers {
		s := &snap.Scalers[i]
		if e.calledIstiods(&s.Meta) && s.Target.Kind == "Deployment" && !slices.ContainsFunc(snap.Workloads, func(w snapshot.Workload) bool {
			return w.Kind == "Deployment" && w.Namespace == s.Namespace && w.Name == s.Target.Name
		}) {
			e.stray = &s.Meta
		}
		if s.Made || s.Namespace != e.found.Namespace || s.Target != (snapshot.OwnerRef{Kind: "Deployment", Name: e.found.Name}) {
			continue
		}
		if s.Kind == snapshot.Resizer {
			e.resizer = &s.Meta
			continue
		}
		if e.scaler == nil || e.byChart(e.scaler) && !e.byChart(s) {
			e.scaler, s = s, e.scaler
		}
		if s != nil {
			e.rivals = append(e.rivals, s)
		}
	}
	if s := e.scaler; s != nil {
		if pods, by := s.Paused(e.found.Replicas); by != "" {
			held := *s
			held.Least, held.Most = pods, pods
			e.scaler, e.resumes = &held, s
		}
	}
	for i := range snap.Budgets {
		b := &snap.Budgets[i]
		selector, err := metav1.LabelSelectorAsSelector(b.Selector)
		if err == nil && b.Namespace == e.found.Namespace && selector.Matches(labels.Set(e.found.PodLabels)) {
			e.budgets = append(e.budgets, b)
		} else if err == nil && e.calledIstiods(&b.Meta) && !slices.ContainsFunc(snap.Workloads, func(w snapshot.Workload) bool {
			return w.Namespace == b.Namespace && selector.Matches(labels.Set(w.PodLabels))
		}) {
			e.stray = &b.Meta
		}
	}
}

// calledIstiods reports an object in istiod's namespace with the label that the chart gives all of its own.
func (e *istiod) calledIstiods(m *snapshot.Meta) bool {
	return m.Namespace == e.found.Namespace && m.Labels["app"] == "istiod"
}

// forNothing: the object that should scale or guard istiod's pods names others.
func forNothing(e *istiod) (*snapshot.Meta, problem, string) {
	if e.stray == nil {
		return nil, problem{}, ""
	}
	return e.stray, problem{e.stray.Kind + " matches no workload",
		fmt.Sprintf("Change the autoscaler's target reference, or the PodDisruptionBudget's selector, to match istiod Deployment %s.",
			e.found.Name)}, ""
}

// byChart reports the autoscaler that Istio's chart makes: it has the Deployment's name.
func (e *istiod) byChart(s *snapshot.Scaler) bool {
	return s.Kind == "HorizontalPodAutoscaler" && s.Name == e.found.Name
}

// scales reports whether the Deployment has an autoscaler that may change its pods.
func (e *istiod) scales() bool { return e.scaler != nil && e.scaler.Least < e.scaler.Most }

// scalesBy reports whether it goes by one thing alone.
func (e *istiod) scalesBy(measure string) bool {
	return e.scales() && len(e.scaler.On) > 0 && !slices.ContainsFunc(e.scaler.On, func(m snapshot.Measure) bool { return m.Of != measure })
}

// either is for the chart's autoscaler, or for a ScaledObject.
func either(s *snapshot.Scaler, chart, keda string) string {
	if s.Kind == "ScaledObject" {
		return keda
	}
	return chart
}

// bounds are the values that give the autoscaler other bounds. Those of a ScaledObject count once its
// pause ends, and may do already.
func (e *istiod) bounds(chart, keda string, do func(*snapshot.Scaler) bool) string {
	if e.resumes == nil {
		return either(e.scaler, chart, keda)
	}
	_, by := e.resumes.Paused(0)
	values := fmt.Sprintf("metadata:\n  annotations:\n    %s: null # ends the pause\n", by)
	if do(e.resumes) {
		return values
	}
	return values + keda
}

func byCPUAlone(e *istiod) (*snapshot.Meta, problem, string) {
	if !e.scalesBy(snapshot.MeasuresCPU) {
		return nil, problem{}, ""
	}
	return &e.scaler.Meta, problem{"autoscaler scales istiod only on CPU usage and ignores memory usage",
			"Each proxy connection uses istiod memory but little CPU between pushes, so memory can run out while CPU usage is low."},
		either(e.scaler, "memory:\n  targetAverageUtilization: 80\n",
			"spec:\n  triggers: # keep the existing triggers\n  - type: memory\n    metricType: Utilization\n    metadata: {value: \"80\"}\n")
}

func leavesOnePod(e *istiod) (*snapshot.Meta, problem, string) {
	s := e.scaler
	if s == nil || s.Least > 1 {
		return nil, problem{}, ""
	}
	return &s.Meta, problem{
		"autoscaler can scale istiod down to " + counted(s.Least, "pod"),
		fmt.Sprintf("If the only remaining istiod pod stops, all proxies (%d) wait for a replacement pod and then reconnect simultaneously.",
			e.Load.Connections),
	}, e.morePods()
}

// morePods are the values with which there are two pods at least.
func (e *istiod) morePods() string {
	if e.scaler == nil {
		return "replicaCount: 2\n"
	}
	return e.bounds("autoscaleMin: 2\n", "spec:\n  minReplicaCount: 2\n", func(s *snapshot.Scaler) bool { return s.Least > 1 })
}

// byConnectionsAlone: how many connections fit depends on what each is sent.
func byConnectionsAlone(e *istiod) (*snapshot.Meta, problem, string) {
	if !e.scalesBy(snapshot.MeasuresConnections) {
		return nil, problem{}, ""
	}
	s := e.scaler
	fit, threshold := e.Reach.Connections85, e.threshold()
	if set, err := strconv.Atoi(s.On[0].Target); err == nil { // a lower one leaves more room
		threshold = min(set, threshold)
	}
	return &s.Meta, problem{
			fmt.Sprintf("autoscaler uses only the connection count to scale istiod (threshold per pod: %s)", cmp.Or(s.On[0].Target, "none")),
			fmt.Sprintf("An istiod pod has enough memory for %d connections today, "+
				"but each connection needs more memory as the mesh grows.", fit),
		},
		fmt.Sprintf("spec:\n  triggers:\n  - type: prometheus # keep the other fields\n    metadata: {threshold: \"%d\"}\n  - type: "+
			"memory\n    metricType: Utilization\n    metadata: {value: \"80\"}\n", threshold)
}

// tolerance is by how much the average has to pass the threshold until Kubernetes adds a pod.
const tolerance = 1.1

// threshold is the number of connections for each pod with which the autoscaler has as many
// pods as bear a restart, and one that is lost.
func (e *istiod) threshold() int {
	pods := max(e.Enough.Pods, e.scaler.Least, 2)
	most := max(restart(pods, e.Settings.MaxSurge, e.Settings.MaxUnavailable), float64(pods)/float64(pods-1))
	fewer := float64(e.Load.Connections) / float64(pods-1) // with which it would have one pod less
	return max(int(min(float64(e.Reach.Connections85)/most, fewer)/tolerance), 1)
}

// defaultSettling is what Kubernetes waits unless told, in seconds.
const defaultSettling = 300

// longestSettling is the most that the API takes, in seconds.
const longestSettling = 3600

// withoutBehaviour: pushes need much CPU for seconds (istio/istio#42634).
func withoutBehaviour(e *istiod) (*snapshot.Meta, problem, string) {
	s := e.scaler
	if !e.scales() || s.Settles > defaultSettling {
		return nil, problem{}, ""
	}
	says := "autoscaler has no scale-down stabilization window configured"
	if s.Settles >= 0 {
		says = fmt.Sprintf("autoscaler has a scale-down stabilization window of only %d s", s.Settles)
	}
	wait := min(cmp.Or(e.Settings.ConnectionAge.Value, chartAge), longestSettling)
	behaviour := "scaleDown:\n  stabilizationWindowSeconds: %d\n  policies: [{type: Pods, value: 1, periodSeconds: 300}]\n"
	return &s.Meta, problem{
			says,
			fmt.Sprintf("After a short CPU spike, the autoscaler adds istiod pods and then removes them within 5 minutes. The added pods receive "+
				"little load, because proxies stay connected to their current pods %s.",
				stay(e.Settings.ConnectionAge)),
		},
		either(s, "autoscaleBehavior:\n"+indented(fmt.Sprintf(behaviour, wait), 1), "spec:\n  advanced:\n    horizontalPodAutoscalerConfig:\n      behavior:\n"+indented(fmt.Sprintf(behaviour, wait), 4))
}

func endlessConnections(e *istiod) (*snapshot.Meta, problem, string) {
	if !e.scales() || e.Settings.ConnectionAge.Value > 0 {
		return nil, problem{}, ""
	}
	return &e.scaler.Meta, problem{
		"existing connections never move to pods that the autoscaler adds",
		fmt.Sprintf("Proxy connections to istiod do not expire because %s.", endless(e.Settings.ConnectionAge)),
	}, "keepaliveMaxServerConnectionAge: 30m\n"
}

// twoScalers: the other rules judge the one that stays (k8s.io/kubernetes
// pkg/controller/podautoscaler/horizontal.go, AmbiguousSelector).
func twoScalers(e *istiod) (*snapshot.Meta, problem, string) {
	if len(e.rivals) == 0 {
		return nil, problem{}, ""
	}
	s, values := e.rivals[0], ""
	if e.byChart(s) {
		values = "autoscaleEnabled: false\n"
	}
	return &s.Meta, problem{
		"two autoscalers target istiod, so neither works",
		fmt.Sprintf("%s %s already scales the istiod pods. Remove the second autoscaler, %s %s.", e.scaler.Kind, e.scaler.Name, s.Kind, s.Name),
	}, values
}

func stopsBeforeEvent(e *istiod) (*snapshot.Meta, problem, string) {
	wanted := e.whatIf.Replicas.of(int(e.Settings.Replicas.Value))
	s := e.scaler
	if s == nil || s.Most >= wanted {
		return nil, problem{}, ""
	}
	return &s.Meta, problem{"autoscaler allows at most " + counted(s.Most, "pod"), fmt.Sprintf("The what-if scenario needs %d istiod pods.",
			wanted)},
		e.bounds(fmt.Sprintf("autoscaleMax: %d\n", wanted), fmt.Sprintf("spec:\n  maxReplicaCount: %d\n", wanted), func(s *snapshot.Scaler) bool { return s.Most >= wanted })
}

// neverRests: an autoscaler by memory adds pods as long as they use more than its part of
// the request, and each uses some without any connection.
func neverRests(e *istiod) (*snapshot.Meta, problem, string) {
	if !e.scales() {
		return nil, problem{}, ""
	}
	asked := e.pod.asked.Memory().Value()
	empty := e.loadOf(&e.Load, 0, &e.Settings)
	for _, m := range e.scaler.On {
		text, ofRequest := strings.CutSuffix(m.Target, "%")
		percent, err := strconv.Atoi(text)
		if m.Of != snapshot.MeasuresMemory || !ofRequest || err != nil || percent <= 0 || percent > 1000 || asked == 0 || empty.quiet() <= float64(asked)*float64(percent)/100 {
			continue
		}
		return &e.scaler.Meta, problem{
				"autoscaler will stay at its maximum of " + counted(e.scaler.Most, "pod"),
				fmt.Sprintf("The autoscaler's memory target is %d%% of the %d MiB request, but an idle istiod pod already uses %.0f MiB.",
					percent, asked/mebi, empty.quiet()/mebi),
			},
			fmt.Sprintf("resources:\n  requests:\n    memory: %dMi\n", e.Enough.Request/mebi)
	}
	return nil, problem{}, ""
}

// withoutRequest: Kubernetes cannot tell the part of a request that is not there, and then takes no pods
// away, nor adds any for it (k8s.io/kubernetes pkg/controller/podautoscaler/replica_calculator.go).
func withoutRequest(e *istiod) (*snapshot.Meta, problem, string) {
	if !e.scales() {
		return nil, problem{}, ""
	}
	for _, m := range e.scaler.On {
		request, known := map[string]string{snapshot.MeasuresCPU: "500m", snapshot.MeasuresMemory: fmt.Sprintf("%dMi", e.Enough.Request/mebi)}[m.Of]
		if asked := e.pod.asked[corev1.ResourceName(m.Of)]; known && strings.HasSuffix(m.Target, "%") && asked.IsZero() {
			return &e.scaler.Meta, problem{
					fmt.Sprintf("autoscaler depends on requests.%s, which is not set", m.Of),
					"Kubernetes cannot compute utilization without a resource request. " +
						"The autoscaler cannot use this metric to add pods, and it never removes pods.",
				},
				fmt.Sprintf("resources:\n  requests:\n    %s: %s\n", m.Of, request)
		}
	}
	return nil, problem{}, ""
}
