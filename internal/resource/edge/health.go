package edge

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// Providers name their annotations alike, so this pattern also matches those that have no row.
var healthCheckPort = regexp.MustCompile(`(load-?balancer|kubernetes\.io/port_).*health.*[-_]port$`)

// proxyStatusPorts answer health checks in every pod that has a proxy.
var proxyStatusPorts = []string{"15020", "15021"}

// UnservedHealthPort returns a health check port in a Service's annotations that the Service does not provide, or "".
func UnservedHealthPort(annotations map[string]string, spec *corev1.ServiceSpec) string {
	toPods := awsTargetsPods(&Port{Service: annotations, Class: ptr.Deref(spec.LoadBalancerClass, ""), prefix: aws})
	for _, name := range slices.Sorted(maps.Keys(annotations)) {
		if !healthCheckPort.MatchString(name) {
			continue
		}
		served := []string{"", "traffic-port", "10256", strconv.Itoa(int(spec.HealthCheckNodePort))} // 10256 is kube-proxy's
		for _, port := range spec.Ports {
			served = append(served, port.Name, strconv.Itoa(int(port.NodePort)))
			if toPods || !strings.HasPrefix(name, aws) { // AWS does not translate a number to its node port
				served = append(served, strconv.Itoa(int(port.Port)), port.TargetPort.String())
			}
		}
		if value := annotations[name]; !slices.Contains(served, value) && (!toPods || !slices.Contains(proxyStatusPorts, value)) {
			return value
		}
	}
	return ""
}
