package dependency

import (
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// Forwarder is a type of workload whose destinations change without a change to the workload, so no list of them stays complete.
type Forwarder string

// The forwarders. Each value completes the sentence "The workload is ...".
const (
	IngressController Forwarder = "an ingress controller, which gets a new backend with each new route"
	Activator         Forwarder = "part of a serverless platform, which gets a new backend with each new revision or subscriber"
	Scraper           Forwarder = "a metrics scraper, which discovers new targets by itself"
	RolloutController Forwarder = "a progressive delivery tool, which calls each new canary and its webhooks"
)

// forwarders match the name of a workload, or of the application in its labels. Helm prefixes names with the release.
var forwarders = []struct {
	kind  Forwarder
	names *regexp.Regexp
}{
	{IngressController, productNames(`ingress|ingress-nginx|kong|traefik|contour|ambassador|edge-stack|apisix|gloo|gateway-proxy|skipper|` +
		`pomerium|tyk-gateway|envoy-gateway|nginx-gateway(-fabric)?|kourier-gateway`)},
	{Activator, productNames(`activator|knative-serving|knative-eventing|(imc|broker|channel|source)-dispatcher|broker-filter|` +
		`keda-.*interceptor|http-add-on|openfaas|fission`)},
	{Scraper, productNames(`prometheus|vmagent(-.*)?|victoria-metrics-agent|grafana-agent|alloy|blackbox-exporter|` +
		`keda-operator|datadog|metricbeat|telegraf`)},
	{RolloutController, productNames(`flagger|loadtester|argo-rollouts`)},
}

func productNames(alternatives string) *regexp.Regexp {
	return regexp.MustCompile(`(^|-)(` + alternatives + `)(-(controller|server|agent|proxy|gateway|k8s|internal|external|public|private))*$`)
}

// Forwarder returns the type of a workload that connects to changing backends, or "".
func (x *Index) Forwarder(c Client) Forwarder {
	labels, _ := x.PodLabels(c)
	if c.Namespace == "knative-serving" || c.Namespace == "knative-eventing" {
		return Activator
	}
	for _, name := range slices.Compact([]string{c.Name, labels["app"], labels["app.kubernetes.io/name"], labels["k8s-app"]}) {
		if x.classes()[name] {
			return IngressController
		}
		for _, f := range forwarders {
			if f.names.MatchString(name) {
				return f.kind
			}
		}
	}
	return ""
}

// IsGenerated reports whether a Service has a name that changes with each release or run: that of a Knative revision or a Spark driver.
func IsGenerated(svc *mesh.Service) bool {
	return svc.Labels["serving.knative.dev/revision"] != "" || svc.Selector["spark-app-selector"] != ""
}
