package prometheus

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// product describes how the charts and operators of a metrics store expose its query API.
type product struct {
	name  *regexp.Regexp // matches one of a Service's names
	ports []int32        // the default ports of its container
	path  string         // precedes /api/v1
	// sharesData is true if all pods query the same storage. Otherwise, each replica has its own gaps.
	sharesData bool
}

// products is ordered: a Thanos Service can have "prometheus" in the name of its Helm release.
var products = []product{
	{regexp.MustCompile(`thanos.*-quer(y|ier)(-frontend)?(-http)?$`), []int32{10902, 9090, 9091}, "", true},
	{regexp.MustCompile(`vmselect`), []int32{8481}, "/select/0/prometheus", true},
	{regexp.MustCompile(`vmsingle|victoria-?metrics(-single)?(-server)?$`), []int32{8428, 8429}, "", false},
	{regexp.MustCompile(`mimir(.*-(query-frontend|gateway|nginx))?$`), []int32{8080, 9009}, "/prometheus", true},
	{regexp.MustCompile(`prometheus(-server|-operated|-k8s)?$`), []int32{9090, 9091}, "", false},
}

// otherComponents are installed with a metrics store and can share its labels, but have no query API.
var otherComponents = regexp.MustCompile(`(exporter|alertmanager|pushgateway|operator|adapter|agent|state-metrics|grafana|` +
	`ingester|distributor|compactor|store-gateway|ruler|scheduler|gossip-ring|cache|grpc|thanos-discovery)(-headless)?$`)

// productOf recognizes a Service by its name or its standard labels.
func productOf(s *corev1.Service) (product, bool) {
	application := cmp.Or(s.Labels["app.kubernetes.io/name"], s.Labels["app"],
		s.Spec.Selector["app.kubernetes.io/name"], s.Spec.Selector["app"])
	component := cmp.Or(s.Labels["app.kubernetes.io/component"], s.Labels["component"])
	names := []string{s.Name, strings.Trim(application+"-"+component, "-")}
	if slices.ContainsFunc(names, otherComponents.MatchString) {
		return product{}, false
	}
	for _, p := range products {
		if slices.ContainsFunc(names, p.name.MatchString) {
			return p, true
		}
	}
	renamed := product{ports: []int32{9090}} // such as prometheus-istio
	return renamed, strings.Contains(s.Name+" "+application, "prometheus") && slices.ContainsFunc(s.Spec.Ports, renamed.listensOn)
}

func (p product) listensOn(port corev1.ServicePort) bool {
	return slices.Contains(p.ports, port.Port) || slices.Contains(p.ports, port.TargetPort.IntVal)
}

// endpoint is a Service port that might have the query API.
type endpoint struct {
	service *corev1.Service
	port    corev1.ServicePort
	product

	pods    []corev1.Pod // the ready ones, oldest first
	podsErr error        // the Service proxy works without them
}

func (e *endpoint) String() string {
	return fmt.Sprintf("%s/%s:%d", e.service.Namespace, e.service.Name, e.port.Port)
}

var httpPortName = regexp.MustCompile(`^(https?|web|http-web|http-metrics)$`)

// endpointOf chooses the port with the wanted name or number. If that is empty, it chooses the port of the query API.
func endpointOf(s *corev1.Service, wanted string) (*endpoint, error) {
	p, _ := productOf(s)
	preferences := []func(corev1.ServicePort) bool{
		p.listensOn,
		func(port corev1.ServicePort) bool { return httpPortName.MatchString(port.Name) },
		func(corev1.ServicePort) bool { return len(s.Spec.Ports) == 1 },
	}
	if wanted != "" {
		preferences = []func(corev1.ServicePort) bool{
			func(port corev1.ServicePort) bool {
				return port.Name == wanted || strconv.Itoa(int(port.Port)) == wanted
			},
		}
	}
	for _, preferred := range preferences {
		if i := slices.IndexFunc(s.Spec.Ports, preferred); i >= 0 {
			return &endpoint{service: s, port: s.Spec.Ports[i], product: p}, nil
		}
	}
	var ports []string
	for _, port := range s.Spec.Ports {
		ports = append(ports, strconv.Itoa(int(port.Port)))
	}
	return nil, fmt.Errorf("specify %s/%s:PORT with one of the Service's ports (%s)",
		s.Namespace, s.Name, cmp.Or(strings.Join(ports, ", "), "none"))
}

// proxyName is the name under which the API server proxies the port, and authorizes that.
func (e *endpoint) proxyName() string {
	return fmt.Sprintf("%s:%s:%d", e.scheme(), e.service.Name, e.port.Port)
}

// podProxyName is like proxyName, for one pod.
func (e *endpoint) podProxyName(pod *corev1.Pod) string {
	return fmt.Sprintf("%s:%s:%d", e.scheme(), pod.Name, e.containerPort(pod))
}

// maxReplicas bounds the load of reading every replica.
const maxReplicas = 3

// replicas returns the pods that together have all of the data.
func (e *endpoint) replicas() []corev1.Pod {
	if e.sharesData {
		return e.pods[:min(len(e.pods), 1)]
	}
	return e.pods[:min(len(e.pods), maxReplicas)]
}

// hasOpenShiftCertificate recognizes OpenShift's monitoring Services, which use TLS on a port named web.
func (e *endpoint) hasOpenShiftCertificate() bool {
	return e.service.Namespace == "openshift-monitoring" || e.service.Namespace == "openshift-user-workload-monitoring"
}

func (e *endpoint) scheme() string {
	declared := e.port.AppProtocol != nil && *e.port.AppProtocol == "https"
	if declared || e.port.Port == 443 || strings.HasPrefix(e.port.Name, "https") || e.hasOpenShiftCertificate() {
		return "https"
	}
	return "http"
}

// prefix returns the path that precedes /api/v1. Prometheus and Thanos can be configured with one.
func (e *endpoint) prefix() string {
	for i := range e.pods {
		for _, container := range e.pods[i].Spec.Containers {
			for _, arg := range container.Args {
				if prefix, ok := strings.CutPrefix(arg, "--web.route-prefix="); ok && routePrefix.MatchString(prefix) {
					return prefix
				}
			}
		}
	}
	return e.path
}

// routePrefix excludes dots and escapes, with which a pod's argument could select another path of the API server.
var routePrefix = regexp.MustCompile(`^[\w/-]+$`)

// containerPort resolves the target port for a pod.
func (e *endpoint) containerPort(pod *corev1.Pod) int32 {
	spec := &pod.Spec
	for _, container := range slices.Concat(spec.Containers, spec.InitContainers) {
		for _, port := range container.Ports {
			if port.Name != "" && port.Name == e.port.TargetPort.StrVal {
				return port.ContainerPort
			}
		}
	}
	return cmp.Or(e.port.TargetPort.IntVal, e.port.Port)
}

// mixesData reports whether the Prometheus Operator gives the pods different targets. Each response would then silently lack series.
func (e *endpoint) mixesData() bool {
	shards := map[[2]string]bool{}
	for i := range e.pods {
		labels := e.pods[i].Labels
		shards[[2]string{labels["operator.prometheus.io/name"], labels["operator.prometheus.io/shard"]}] = true
	}
	return len(shards) > 1
}
