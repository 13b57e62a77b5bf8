package dependency

import (
	"slices"
	"strconv"
	"sync"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// systemRecords returns the requests that resources make ingress controllers, the API server, Flagger and Prometheus send.
func (x *Index) systemRecords() []Record {
	snap := x.mesh.Snapshot
	if len(x.mesh.Views) == 0 || len(snap.Callers)+len(snap.Routing) == 0 {
		return nil
	}
	network := dataplane.New(x.mesh)
	list := x.ingressRecords(network)
	for _, r := range network.SystemRequests() {
		if r.Target == "" && r.Field != "" && r.Source.System != dataplane.Istiod { // envoyNeeds records the JWKS hosts
			list = append(list, Record{
				Client: systemClient(network, r.Source), Host: r.Host, Scheme: string(r.Scheme), Port: r.Port, Path: r.Path,
				Kind: Webhook, Source: r.Object, relation: "webhook of",
			})
		}
	}
	scraper := systemClient(network, network.SystemSource(dataplane.Prometheus))
	for i := range snap.Callers {
		if monitor := &snap.Callers[i]; monitor.Kind == "ServiceMonitor" {
			r := Record{Client: scraper, Kind: Scrape, Source: monitor.Ref(), relation: "target of"}
			list = append(list, forHosts(r, monitoredHosts(x.mesh.Views[0], monitor)...)...)
		}
	}
	return list
}

func systemClient(network *dataplane.Network, source dataplane.Source) Client {
	if source.Namespace == "" {
		return Client{Name: string(source.System)}
	}
	return ClientOf(network.Pod(source).Pod)
}

func monitoredHosts(view *mesh.View, monitor *snapshot.Caller) (hosts []string) {
	selector, err := metav1.LabelSelectorAsSelector(monitor.Selector)
	if err != nil {
		return nil
	}
	for _, svc := range view.Services {
		inNamespace := slices.Contains(monitor.Namespaces, svc.Namespace) || slices.Contains(monitor.Namespaces, "*")
		if svc.Kubernetes && inNamespace && selector.Matches(labels.Set(svc.Labels)) {
			hosts = append(hosts, svc.Host)
		}
	}
	return hosts
}

// ingressRecords gives the backend of each Ingress rule to its controller. If that is unknown, any ingress controller might serve it.
func (x *Index) ingressRecords(network *dataplane.Network) (list []Record) {
	controllers := sync.OnceValue(func() []*workload {
		return slices.DeleteFunc(slices.Clone(x.workloads().all), func(w *workload) bool { return x.Forwarder(w.Client) != IngressController })
	})
	for _, rule := range network.IngressRules() {
		r := Record{Kind: Ingress, Path: rule.Path, Source: rule.Object, relation: "backend of"}
		r.Host = x.mesh.Views[0].KubernetesHost(rule.Backend, rule.Object.Namespace)
		r.Port, _ = strconv.Atoi(rule.Port) // 0 for a port name
		switch {
		case rule.Backend == "", rule.IsBalancer():
		case rule.Pod != nil && !rule.Pod.IsGateway():
			r.Client = ClientOf(rule.Pod.Pod)
			list = append(list, r)
		default:
			for _, w := range controllers() {
				r.Client, r.Weak = w.Client, true
				list = append(list, r)
			}
		}
	}
	return list
}

// ingressClasses returns the class names that the Ingresses of a cluster use.
func ingressClasses(snap *snapshot.Snapshot) map[string]bool {
	classes := map[string]bool{}
	for i := range snap.Routing {
		if spec, ok := snap.Routing[i].Spec.(*networkingv1.IngressSpec); ok {
			classes[ptr.Deref(spec.IngressClassName, snap.Routing[i].Annotations["kubernetes.io/ingress.class"])] = true
		}
	}
	delete(classes, "")
	delete(classes, "nginx") // usually the name of an ordinary web server
	return classes
}
