package dataplane

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// SystemClient is a client that resources configure, and that need not be a workload in the input.
type SystemClient string

// The system clients, as users name them.
const (
	APIServer  SystemClient = "kube-apiserver"
	Prometheus SystemClient = "prometheus"
	Flagger    SystemClient = "flagger"
	Istiod     SystemClient = "istiod"
)

// Known reports whether c is one of the system clients.
func (c SystemClient) Known() bool {
	return c == APIServer || c == Prometheus || c == Flagger || c == Istiod
}

// SystemRequest is a request that a resource makes a system client send.
type SystemRequest struct {
	Request
	Object result.Ref
	Field  string
	// Target is the scraped workload, as namespace/name. It is empty for a webhook.
	Target string
	// Filtered is true if a monitor's relabelings might drop the target, or change its path.
	Filtered bool
	// Unannotated is true for a Filtered target that the relabelings drop because of its annotations. It stays in the list,
	// because a manifest that is overlaid on a cluster lacks the annotations that others have set.
	Unannotated bool
	// UnknownClass is true if the monitor names a scrape class that the input lacks. It might have the mesh's certificate.
	UnknownClass bool
	// ClassHasCertificate is true if the monitor's scrape class adds a client certificate, which the Request omits.
	ClassHasCertificate bool
	// FailurePolicy is like that of snapshot.CallerTarget.
	FailurePolicy admissionv1.FailurePolicyType
}

// PassesWithCertificate reports whether a traced path fails only for lack of the certificate that the real scrape presents.
// The rest of that path depends on the certificate's identity, which is unknown.
func (r *SystemRequest) PassesWithCertificate(p *Path) bool {
	return r.ClassHasCertificate && p.Last().Outcome.Details == calls.NoClientCertificate
}

// podDomain ends the host NAME.NAMESPACE.pod, which stands for the pod addresses of a workload.
const podDomain = ".pod"

// SystemRequests returns the requests of the local cluster's API server, Flagger and Prometheus, and the KeyFetches.
func (n *Network) SystemRequests() (list []SystemRequest) {
	if len(n.Mesh.Views) == 0 {
		return nil
	}
	scraper, flagger := n.SystemSource(Prometheus), sync.OnceValue(func() Source { return n.SystemSource(Flagger) })
	for i := range n.Mesh.Snapshot.Callers {
		c := &n.Mesh.Snapshot.Callers[i]
		if c.Kind == "Canary" {
			list = append(list, n.canaryRequests(flagger(), c)...)
			continue
		}
		if c.FromAPIServer() {
			list = append(list, n.webhookRequests(c)...)
			continue
		}
		for _, t := range c.Targets {
			list = append(list, n.monitorRequests(scraper, c, &t)...)
		}
	}
	for _, view := range n.Mesh.Views { // its injection and validation webhooks
		if istiod := view.Istiod; istiod != nil && istiod.Cluster == "" && n.Service(istiod.Namespace, istiod.Name) != nil {
			const webhookPort = 443
			list = append(list, SystemRequest{Object: istiod.Ref(), Request: Request{
				Source: n.SystemSource(APIServer), Scheme: HTTPS, Host: view.KubernetesHost(istiod.Name, istiod.Namespace), Port: webhookPort,
			}})
		}
	}
	list = slices.Grow(list, len(n.firstReplicas()))
	for _, pod := range n.firstReplicas() {
		if probe := annotatedScrape(pod); probe.Port != 0 {
			object, field := pod.Definition("metadata.annotations[prometheus.io/scrape]")
			list = append(list, scrape(scraper, pod, probe, object, field))
		}
	}
	if scraper.Namespace == "" && n.prometheusMayBeAmbient() { // its identity is unknown
		list = slices.DeleteFunc(list, func(r SystemRequest) bool { return r.Target != "" })
	}
	return append(list, n.KeyFetches()...)
}

// APIServerRequests returns those SystemRequests that webhook configurations, CRDs and APIServices cause.
func (n *Network) APIServerRequests() (list []SystemRequest) {
	for i := range n.Mesh.Snapshot.Callers {
		if c := &n.Mesh.Snapshot.Callers[i]; c.FromAPIServer() && len(n.Mesh.Views) > 0 {
			list = append(list, n.webhookRequests(c)...)
		}
	}
	return list
}

func (n *Network) webhookRequests(c *snapshot.Caller) (list []SystemRequest) {
	if n.validatesMissingRevision(c) {
		return nil
	}
	for _, t := range c.Targets {
		list = append(list, SystemRequest{Object: c.Ref(), Field: t.Field, FailurePolicy: t.FailurePolicy, Request: Request{
			Source: n.SystemSource(APIServer), Scheme: HTTPS, Host: n.Mesh.Views[0].KubernetesHost(t.Service, t.Namespace), Port: t.Port,
		}})
	}
	return list
}

// validatesMissingRevision recognizes the webhook that is installed and uninstalled with an istiod. Unlike the default validator,
// it receives only the resources with that revision's label (validatingwebhookconfiguration.yaml in Istio's istiod chart).
func (n *Network) validatesMissingRevision(c *snapshot.Caller) bool {
	revision := c.Labels["istio.io/rev"]
	if c.Kind != "ValidatingWebhookConfiguration" || revision == "" || !strings.HasPrefix(c.Name, "istio-validator-") {
		return false
	}
	return !slices.ContainsFunc(n.Mesh.Views, func(v *mesh.View) bool { return v.Revision == revision && v.Istiod != nil })
}

// SystemSource returns the source of a system client's requests. That is its pod if the input has one.
func (n *Network) SystemSource(client SystemClient) (source Source) {
	if client == Istiod && len(n.Mesh.Views) > 0 {
		return n.istiodSource(n.Mesh.Views[0])
	}
	if runs := systemPods[client]; runs != nil {
		if i := slices.IndexFunc(n.firstReplicas(), runs); i >= 0 {
			source = n.firstReplicas()[i].Source()
		}
	}
	source.System = client
	return source
}

// canaryRequests returns Flagger's requests to the webhooks of a Canary.
func (n *Network) canaryRequests(from Source, c *snapshot.Caller) (list []SystemRequest) {
	view := n.Mesh.Views[0]
	for _, t := range c.Targets {
		if namespace := cmp.Or(t.Namespace, from.Namespace); view.Namespaces[namespace] != nil {
			list = append(list, SystemRequest{Object: c.Ref(), Field: t.Field, Request: Request{
				Source: from, Scheme: Scheme(t.Scheme), Method: "POST", Host: view.KubernetesHost(t.Service, namespace), Port: t.Port, Path: t.Path,
			}})
		}
	}
	return list
}

var systemPods = map[SystemClient]func(*Pod) bool{Prometheus: runsPrometheus, Flagger: runsFlagger}

func runsFlagger(pod *Pod) bool {
	return cmp.Or(pod.Labels["app.kubernetes.io/name"], pod.Labels["app"]) == "flagger"
}

// runsPrometheus recognizes the labels of the Prometheus Operator, the community chart and Istio's sample.
func runsPrometheus(pod *Pod) bool {
	component := cmp.Or(pod.Labels["app.kubernetes.io/component"], pod.Labels["component"], "server")
	return cmp.Or(pod.Labels["app.kubernetes.io/name"], pod.Labels["app"]) == "prometheus" &&
		(component == "server" || component == "prometheus") && !pod.IsGateway()
}

// prometheusMayBeAmbient reports whether the input suggests that a Prometheus without pods in the input uses ztunnel.
func (n *Network) prometheusMayBeAmbient() bool {
	snap := n.Mesh.Snapshot
	homes := []string{"monitoring", "observability", "prometheus"}
	if i := slices.IndexFunc(snap.Callers, func(c snapshot.Caller) bool { return c.Kind == "Prometheus" }); i >= 0 {
		homes = []string{snap.Callers[i].Namespace}
	}
	return slices.ContainsFunc(snap.Namespaces, func(ns snapshot.Namespace) bool {
		return slices.Contains(homes, ns.Name) && snapshot.RequestsAmbient(ns.Labels, nil)
	})
}

// annotatedScrape returns the scrape that a pod's annotations request. Its port is 0 if there is none.
// Injection points the annotations at the proxy's agent, which merges the metrics.
func annotatedScrape(pod *Pod) snapshot.Probe {
	const agentPort = 15020
	if pod.Checks == nil || pod.Checks.Scrape == nil {
		return snapshot.Probe{}
	}
	setting := pod.view.Config.GetEnablePrometheusMerge()
	merged := pod.booleanAnnotation("prometheus.istio.io/merge-metrics", setting == nil || setting.GetValue())
	if merged && pod.hasSidecar() && !pod.ObservedReady() {
		return snapshot.Probe{Scheme: string(HTTP), Port: agentPort, Path: "/stats/prometheus"}
	}
	probe := *pod.Checks.Scrape
	if probe.Port == 0 && len(pod.Ports) > 0 {
		probe.Port = pod.Ports[0].Port
	}
	return probe
}

func scrape(from Source, pod *Pod, probe snapshot.Probe, object result.Ref, field string) SystemRequest {
	return SystemRequest{Object: object, Field: field, Target: pod.Namespace + "/" + pod.Workload(), Request: Request{
		Source: from, Scheme: Scheme(probe.Scheme), Host: pod.PodHost(), Port: probe.Port, Path: probe.Path,
	}}
}

// monitorRequests returns the scrapes of one endpoint of a PodMonitor or ServiceMonitor. Prometheus connects to pod addresses.
func (n *Network) monitorRequests(from Source, c *snapshot.Caller, t *snapshot.CallerTarget) (list []SystemRequest) {
	selector, err := metav1.LabelSelectorAsSelector(c.Selector)
	if err != nil {
		return nil
	}
	selects := func(m *snapshot.Meta) bool {
		return (slices.Contains(c.Namespaces, m.Namespace) || slices.Contains(c.Namespaces, "*")) && selector.Matches(labels.Set(m.Labels))
	}
	hasCertificate, isClassKnown := n.classCertificate(c.ScrapeClass)
	usesTLS := Scheme(t.Scheme).IsTLS()
	filter := newTargetFilter(t)
	add := func(pod *Pod, svc *Service, port int) {
		probe := t.Probe
		probe.Port = cmp.Or(port, t.Port, namedPort(pod, t.ContainerPort))
		if probe.Port == 0 || pod.Placeholder() {
			return
		}
		if fate := filter.apply(pod, svc); fate != targetDropped {
			r := scrape(from, pod, probe, c.Ref(), t.Field)
			r.Filtered = fate != targetKept
			r.Unannotated = fate == targetUnannotated
			r.UnknownClass = usesTLS && !isClassKnown
			r.ClassHasCertificate = usesTLS && hasCertificate
			list = append(list, r)
		}
	}
	if c.Kind == "PodMonitor" {
		for _, pod := range n.firstReplicas() {
			if selects(&pod.Meta) {
				add(pod, nil, 0)
			}
		}
		return list
	}
	for _, svc := range n.services().all {
		if !selects(&svc.Meta) {
			continue
		}
		i := slices.IndexFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == t.ServicePort })
		for _, pod := range n.Backends(svc) {
			if t.ServicePort == "" {
				add(pod, svc, 0)
			} else if i >= 0 {
				add(pod, svc, TargetPort(&svc.Spec.Ports[i], pod))
			}
		}
	}
	return list
}

// namedPort returns the number of a container port, or 0. Injection adds the port of Envoy's metrics.
func namedPort(pod *Pod, name string) int {
	if i := slices.IndexFunc(pod.Ports, func(p snapshot.ContainerPort) bool { return p.Name == name }); i >= 0 && name != "" {
		return pod.Ports[i].Port
	}
	if name == snapshot.EnvoyMetricsPortName && pod.HasProxy() {
		return snapshot.EnvoyMetricsPort
	}
	return 0
}

// firstReplicas returns one pod of each workload.
func (n *Network) firstReplicas() []*Pod {
	x := n.pods()
	if x.firstReplicas == nil {
		for _, pod := range n.ownPods() {
			if n.Pod(Source{Namespace: pod.Namespace, Workload: pod.Workload(), Cluster: n.cluster}) == pod {
				x.firstReplicas = append(x.firstReplicas, pod)
			}
		}
	}
	return x.firstReplicas
}

// lookupWorkload resolves a host in podDomain.
func (n *Network) lookupWorkload(host string) (Answer, bool) {
	name, inDomain := strings.CutSuffix(host, podDomain)
	workload, namespace := cutLastLabel(name)
	if !inDomain || workload == "" {
		return Answer{}, false
	}
	pod := n.Pod(Source{Namespace: namespace, Workload: workload, Cluster: n.cluster})
	if pod == nil {
		return Answer{Failure: NoSuchHost}, true
	}
	return Answer{Records: recordFor(pod.Address), Object: pod.Ref()}, true
}

// admitsSystemClient evaluates NetworkPolicies for a system client without a pod. Its place in the network is unknown,
// so only a connection that is denied from every plausible place counts as denied.
func (n *Network) admitsSystemClient(client SystemClient, c netpol.Connection) netpol.Decision {
	if client == Istiod { // its namespace is known
		c.From = n.istiod(n.pods().anonymous.view)
		if d := n.policies().Evaluate(c); d.Verdict == netpol.Denied {
			return d
		}
		return netpol.Decision{Verdict: netpol.Allowed}
	}
	c.From = netpol.Peer{}
	d := n.policies().Evaluate(c)
	c.From = netpol.AssumedPod("kube-system", "konnectivity-agent", nil) // relays for the API server of many managed clusters
	if d.Verdict != netpol.Denied || n.policies().Evaluate(c).Verdict != netpol.Denied ||
		client != APIServer && n.policies().AdmitsOtherPods(c.To.Pod, c.Port) {
		return netpol.Decision{Verdict: netpol.Allowed}
	}
	return d
}
