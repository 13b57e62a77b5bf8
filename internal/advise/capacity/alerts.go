package capacity

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// AlertLabels describes how Prometheus labels istiod's metrics. The zero value matches the Prometheus Operator.
type AlertLabels struct {
	Selector map[string]string // selects istiod's series; by default, its namespace and pod names
	Pod      string            // the label that identifies a pod; by default, "pod"
}

// matchers returns the PromQL selector. PromQL strings use Go's escape sequences.
func (l AlertLabels) matchers(i *result.Istiod) string {
	if len(l.Selector) == 0 {
		pods := regexp.QuoteMeta(cmp.Or(i.Ref.Name, chartName)) + "-[a-z0-9]+-[a-z0-9]{5}"
		return fmt.Sprintf(`{namespace=%q,%s=~%q}`, cmp.Or(i.Ref.Namespace, chartNamespace), cmp.Or(l.Pod, "pod"), pods)
	}
	var matchers []string
	for _, name := range slices.Sorted(maps.Keys(l.Selector)) {
		matchers = append(matchers, fmt.Sprintf("%s=%q", name, l.Selector[name]))
	}
	return "{" + strings.Join(matchers, ",") + "}"
}

// Alerts is AlertsWith for the default labels.
func Alerts(c *result.Capacity) *result.PrometheusRule { return AlertsWith(c, AlertLabels{}) }

// AlertsWith returns a group of Prometheus rules for each istiod, with thresholds from the estimate.
// The rules use only istiod's own metrics.
func AlertsWith(c *result.Capacity, labels AlertLabels) *result.PrometheusRule {
	out := &result.PrometheusRule{APIVersion: "monitoring.coreos.com/v1", Kind: "PrometheusRule", Metadata: result.RuleMetadata{Name: "istiod-capacity"}}
	var assumed []string
	for n := range c.Istiods {
		i := &c.Istiods[n]
		out.Metadata.Namespace = cmp.Or(out.Metadata.Namespace, i.Ref.Namespace, chartNamespace)
		name, subject := "istiod-capacity-"+i.Revision, "revision "+i.Revision
		if i.Cluster != "" { // Prometheus requires unique group names.
			name, subject = name+"-"+i.Cluster, subject+" in cluster "+i.Cluster
		}
		out.Spec.Groups = append(out.Spec.Groups, result.AlertGroup{Name: name, Rules: alertsOf(i, labels)})
		for _, text := range i.Assumed {
			assumed = append(assumed, subject+": "+text)
		}
	}
	annotations := map[string]string{
		"mesh-audit/assumed": strings.Join(assumed, "\n"), "mesh-audit/simulated": strings.Join(c.Simulated, " "),
	}
	maps.DeleteFunc(annotations, func(_, text string) bool { return text == "" })
	if len(annotations) > 0 {
		out.Metadata.Annotations = annotations
	}
	return out
}

// chartNamespace and chartName are those of the Deployment that Istio's documentation has.
const (
	chartNamespace = "istio-system"
	chartName      = "istiod"
)

// convergence are bounds of pilot_proxy_convergence_time's histogram, in seconds, less those
// that pass soon and the last, beyond which no quantile goes (Istio
// pilot/pkg/xds/monitoring.go).
var convergence = []float64{5, 10, 20}

func alertsOf(i *result.Istiod, labels AlertLabels) []result.Alert {
	of, pod := labels.matchers(i), cmp.Or(labels.Pod, "pod")
	podName := "{{ $labels." + pod + " }}"
	s := &i.Settings
	perPod := fmt.Sprintf("sum by (%[1]s) (max by (%[1]s, version) (pilot_xds%[2]s))", pod, of) // two jobs may scrape a pod
	mean := float64(i.Load.Connections) / float64(s.Replicas.Value)
	skew := math.Ceil(10*(1+4/math.Sqrt(max(mean, 1)))) / 10 // four standard deviations of chance
	age := cmp.Or(s.ConnectionAge.Value, 1800)
	slow := convergence[len(convergence)-1]
	for _, bound := range convergence {
		if bound >= 2*i.Push.Seconds[1] {
			slow = bound
			break
		}
	}
	alert := func(name, severity, wait, summary, description, expr string, args ...any) result.Alert {
		return result.Alert{Alert: name, Expr: fmt.Sprintf(expr, args...), For: wait, Labels: map[string]string{"severity": severity},
			Annotations: map[string]string{"summary": summary, "description": description}}
	}
	list := []result.Alert{
		alert("IstiodDown", "critical", "5m", "No istiod pod of revision "+i.Revision+" is reporting metrics",
			"While istiod is down, running proxies keep their last configuration and new proxies cannot start.", "absent(pilot_info%s)", of),
		alert("IstiodRestarts", "critical", "", "istiod pods of revision "+i.Revision+" are restarting repeatedly",
			"Each restart moves connections to the other pods and can overload them. Check for OOMKilled containers.",
			"sum(max by (%s) (changes(process_start_time_seconds%s[20m]))) > 2", pod, of),
		alert("IstiodMemoryNearlyUsed", "warning", "5m", podName+" uses over 85% of its available memory",
			fmt.Sprintf("The istiod pod has %d MiB of memory available (%s: %s). Adding pods helps only after proxy connections move to them.",
				s.Memory.Value/mebi, s.Memory.From, s.Memory.Text),
			"process_resident_memory_bytes%s > %d", of, s.Memory.Value/100*85),
		alert("IstiodConnectionsUneven", "warning",
			fmt.Sprintf("%dm", (2*age+59)/60), "An istiod pod has {{ $value | humanize }} times the average number of connections",
			"Proxies move to new istiod pods only when their connections expire (--keepaliveMaxServerConnectionAge).",
			"max(%[1]s) / avg(%[1]s) > %[2]g", perPod, skew),
		alert("IstiodPushesSlow", "warning", "10m", "The 99th percentile of proxy convergence time is {{ $value | humanize }} s",
			fmt.Sprintf("A full push is expected to take at most %.2g s.", i.Push.Seconds[1]),
			"histogram_quantile(0.99, sum by (le) (rate(pilot_proxy_convergence_time_bucket%s[5m]))) > %g", of, slow),
	}
	if i.Reach.Connections85 > 0 {
		rests := ""
		if p := s.Processors; p.From == result.Presumed {
			rests = fmt.Sprintf(" This estimate assumes that the istiod pod has %s (%s: %s). With more CPUs, istiod runs more pushes concurrently "+
				"and runs out of memory with fewer connections.",
				counted(int(p.Value), "CPU"), p.From, p.Text)
		}
		list = append(list, alert("IstiodConnectionsNearMemory", "warning", "5m", podName+" has {{ $value }} connections",
			fmt.Sprintf("A full push is estimated to use 85%% of the pod's memory at %d connections, and 100%% at %d.",
				i.Reach.Connections85, i.Reach.Connections100)+rests,
			"%s > %d", perPod, i.Reach.Connections85))
	}
	if s.CPU.Value > 0 {
		list = append(list, alert("IstiodProcessorsNearlyUsed", "warning", "10m", podName+" uses over 85% of its available CPU",
			fmt.Sprintf("The istiod pod has %g CPUs available (%s: %s). Pushes slow down near this limit.",
				float64(s.CPU.Value)/1000, s.CPU.From, s.CPU.Text),
			"rate(process_cpu_seconds_total%s[5m]) > %g", of, 0.85*float64(s.CPU.Value)/1000))
	}
	return list
}
