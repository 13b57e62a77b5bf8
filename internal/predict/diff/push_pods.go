package diff

import (
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// redirectionAnnotation is the only annotation of a running pod that istiod watches.
const redirectionAnnotation = "ambient.istio.io/redirection"

// podUpdate is what istiod's pod cache notices of a changed Pod (PUSH-13; Istio pilot/pkg/serviceregistry/kube/controller/pod.go).
type podUpdate struct {
	was, is     *snapshot.Pod // nil if a side is a saved report
	isRelabeled bool
	isReplaced  bool // it has another address or proxy
}

func (c *comparer) podUpdateOf(o object) *podUpdate {
	u := &podUpdate{was: c.base.pod(o), is: c.head.pod(o)}
	if u.was == nil || u.is == nil {
		return &podUpdate{}
	}
	isRedirected := u.was.Annotations[redirectionAnnotation] != u.is.Annotations[redirectionAnnotation]
	u.isRelabeled = isRedirected || !maps.Equal(u.was.Labels, u.is.Labels)
	u.isReplaced = !slices.Equal(u.was.IPs, u.is.IPs) || !reflect.DeepEqual(u.was.Proxy, u.is.Proxy)
	return u
}

// pod returns nil for a saved report.
func (s *side) pod(o object) *snapshot.Pod {
	if s.snapshot == nil {
		return nil
	}
	return snapshot.Find(s.snapshot.In(o.cluster).Pods, snapshot.Key{Kind: "Pod", Namespace: o.namespace, Name: o.name})
}

// tracks reports whether a pod is in istiod's pod cache.
func (r pushRules) tracks(pod *snapshot.Pod) bool {
	isRunning := len(pod.IPs) > 0 && !pod.Terminating && pod.Phase != "Failed" && pod.Phase != "Succeeded"
	return isRunning && (pod.Ready || r.tracksUnreadyPods)
}

// pushesOwnProxy reports whether istiod sends the pod's proxy a full push.
func (u *podUpdate) pushesOwnProxy(rules pushRules) bool {
	return u.was != nil && rules.tracks(u.is) && (u.isReplaced || u.isRelabeled || !rules.tracks(u.was))
}

// resendsEndpoints reports whether istiod pushes the endpoints of all Services that select the pod, even if they are unchanged.
func (u *podUpdate) resendsEndpoints(rules pushRules) bool {
	return u.isRelabeled && rules.tracks(u.was) && rules.tracks(u.is)
}

// podEvent completes the event of a changed Pod, and returns its description.
func (c *comparer) podEvent(e *event, in *result.Input) string {
	e.pod = c.podUpdateOf(e.object)
	if e.pod.was == nil {
		c.markUnknownPush(lacksPods, in.ID)
	}
	words := c.endpointsEvent(e, in)
	if !c.everyIstiod(func(rules pushRules) bool { return !e.pod.resendsEndpoints(rules) }) {
		e.hosts = c.withSelectingServices(e)
	}
	if c.everyIstiod(func(rules pushRules) bool { return !e.pod.pushesOwnProxy(rules) }) {
		return words
	}
	return pushPod
}

// withSelectingServices returns the hosts of an event, with the Services that select its pod after the change.
// A Service that no longer selects the pod is pushed only for a change of its EndpointSlices.
func (c *comparer) withSelectingServices(e *event) []string {
	hosts := sets.New(e.hosts...)
	services := c.head.snapshot.In(e.object.cluster).Services
	for i := range services {
		svc := &services[i]
		service := object{"Service", svc.Namespace, svc.Name, e.object.cluster}
		switch {
		case svc.Namespace != e.object.namespace:
		case snapshot.Selects(svc.Spec.Selector, e.pod.is.Labels):
			hosts.Insert(c.hostsFor(service)...)
		case snapshot.Selects(svc.Spec.Selector, e.pod.was.Labels) && !c.inputs.completed[service]:
			hosts.Delete(c.hostsFor(service)...)
		}
	}
	return sets.List(hosts)
}
