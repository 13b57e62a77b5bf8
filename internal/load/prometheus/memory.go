package prometheus

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// podLabels identify a pod. Older example configurations of Prometheus use the kubernetes_ names,
// and Istio's own scrape job for istiod sets only instance.
const podLabels = "namespace, pod, kubernetes_namespace, kubernetes_pod_name, instance"

type podKey struct{ namespace, name string }

// byPod returns the highest value for each pod, so that two scrape jobs do not count a pod twice.
func (c *Client) byPod(ctx context.Context, selector Selector, expression func(Selector) string) (map[podKey]int64, error) {
	query := func(s Selector) string { return "max by (" + podLabels + ") (" + expression(s) + ")" }
	var series model.Vector
	for _, part := range selector.divide(func(s Selector) bool { return !isTooLong(query(s)) }) {
		more, err := c.queryNow(ctx, query(part))
		if err != nil {
			return nil, err
		}
		series = append(series, more...)
	}
	named := map[model.LabelValue]podKey{} // by instance
	keyOf := func(m model.Metric) podKey {
		return podKey{string(cmp.Or(m["namespace"], m["kubernetes_namespace"])), string(cmp.Or(m["pod"], m["kubernetes_pod_name"]))}
	}
	for _, sample := range series {
		if key := keyOf(sample.Metric); key.name != "" {
			named[sample.Metric["instance"]] = key
		}
	}
	values := map[podKey]int64{}
	for _, sample := range series {
		key, instance := keyOf(sample.Metric), sample.Metric["instance"]
		if key.name == "" {
			key = cmp.Or(named[instance], podKey{name: string(instance)})
		}
		const petabyte = 1e15
		if !(sample.Value >= 0 && sample.Value < petabyte) {
			return nil, fmt.Errorf("%s returned the invalid value %s for pod %s", c.Name, sample.Value, key.name)
		}
		values[key] = max(values[key], int64(sample.Value))
	}
	return values, nil
}

// Kubernetes generates name suffixes from these characters (k8s.io/apimachinery/pkg/util/rand).
const generated = `[bcdfghjklmnpqrstvwxz2456789]`

var replicaName = regexp.MustCompile(`^(.+)-` + generated + `{1,10}-` + generated + `{5}$`)

// podNames extract the name of a workload from the names of its pods, by kind.
var podNames = map[string]*regexp.Regexp{
	"deployment":  replicaName,
	"rollout":     replicaName,
	"statefulset": regexp.MustCompile(`^(.+)-\d+$`),
	"daemonset":   regexp.MustCompile(`^(.+)-` + generated + `{5}$`),
	"cronjob":     regexp.MustCompile(`^(.+)-\d+-` + generated + `{5}$`),
}

// MeasureProxies sets the measured memory of the proxies that have metrics.
// A pod that was synthesized from a manifest gets the highest value of its workload.
func (c *Client) MeasureProxies(ctx context.Context, proxies []result.Proxy) (measured int, err error) {
	pods, err := c.byPod(ctx, c.selector, func(s Selector) string {
		return "max_over_time(" + ProxyMemoryMetrics.selectors(s)[0] + "[1h])"
	})
	if err != nil {
		return 0, err
	}
	if len(pods) == 0 {
		return 0, c.missing(ProxyMemoryMetrics)
	}
	workloads := map[podKey]int64{}
	for pod, bytes := range pods {
		for kind, pattern := range podNames {
			if match := pattern.FindStringSubmatch(pod.name); match != nil {
				key := podKey{pod.namespace, kind + "/" + match[1]}
				workloads[key] = max(workloads[key], bytes)
			}
		}
	}
	for i := range proxies {
		p := &proxies[i]
		p.Memory.MeasuredBytes = pods[podKey{p.Namespace, p.Name}]
		if p.Memory.MeasuredBytes == 0 && p.Assumed {
			p.Memory.MeasuredBytes = workloads[podKey{p.Namespace, p.Workload}]
		}
		if p.Memory.MeasuredBytes > 0 {
			measured++
		}
	}
	return measured, nil
}

// IstiodPod has the metrics of a running istiod pod.
type IstiodPod struct {
	Namespace    string // empty if the metrics do not show it
	Name         string // or the scraped address, if the metrics do not name the pod
	Connections  int
	Bytes        int64 // resident memory
	HighestBytes int64 // in the last 7 days
}

// Istiods returns the running istiod pods of all revisions, sorted by name.
func (c *Client) Istiods(ctx context.Context) ([]IstiodPod, error) {
	running := "(" + strings.Join(IstiodMetrics.selectors(c.selector), " or ") + ")"
	targets, err := c.queryNow(ctx, "group by (cluster, instance) "+running)
	if err != nil {
		return nil, err
	}
	if len(targets) == 0 {
		return nil, c.missing(IstiodMetrics)
	}
	var instances []string
	for _, target := range targets {
		if first, other := targets[0].Metric["cluster"], target.Metric["cluster"]; first != other {
			return nil, fmt.Errorf("%s has the istiod pods of several clusters, such as %q and %q. "+
				"Choose one with --prometheus-selector cluster=NAME", c.Name, first, other)
		}
		instances = append(instances, regexp.QuoteMeta(string(target.Metric["instance"])))
	}
	// Every Go program has this metric, so a week of it would be expensive without the instance matcher.
	ofInstances := c.selector.with("instance", "=~", strings.Join(instances, "|"))
	resident := func(format string) (map[podKey]int64, error) {
		return c.byPod(ctx, ofInstances, func(s Selector) string {
			return fmt.Sprintf(format, "process_resident_memory_bytes"+s.String()) + " and on (" + podLabels + ") " + running
		})
	}
	connections, err := c.byPod(ctx, c.selector, func(s Selector) string {
		return fmt.Sprintf("sum without (version) (pilot_xds%s) or 0 * pilot_info%[1]s", s)
	})
	if err != nil {
		return nil, err
	}
	current, err := resident("%s")
	if err != nil {
		return nil, err
	}
	highest, err := resident("max_over_time(%s[7d])")
	if err != nil {
		return nil, err
	}
	var pods []IstiodPod
	byName := func(a, b podKey) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.namespace, b.namespace))
	}
	for _, key := range slices.SortedFunc(maps.Keys(connections), byName) {
		pods = append(pods, IstiodPod{key.namespace, key.name, int(connections[key]), current[key], highest[key]})
	}
	return pods, nil
}
