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

// ProxyMemory has the highest memory of each proxy in the last hour.
type ProxyMemory struct {
	// Server is the Name of the client that read it.
	Server string
	pods   map[podKey]int64
}

// ProxyMemory reads the memory of all proxies that have metrics.
func (c *Client) ProxyMemory(ctx context.Context) (*ProxyMemory, error) {
	pods, err := c.byPod(ctx, c.selector, func(s Selector) string {
		return "max_over_time(" + ProxyMemoryMetrics.selectors(s)[0] + "[1h])"
	})
	if err != nil {
		return nil, err
	}
	if len(pods) == 0 {
		return nil, c.missing(ProxyMemoryMetrics)
	}
	return &ProxyMemory{Server: c.Name, pods: pods}, nil
}

// Assign sets the measured memory of the proxies that have metrics, and counts them.
// A pod that was synthesized from a manifest gets the highest value of its workload.
func (m *ProxyMemory) Assign(proxies []result.Proxy) (measured int) {
	workloads := map[podKey]int64{}
	for pod, bytes := range m.pods {
		for kind, pattern := range podNames {
			if match := pattern.FindStringSubmatch(pod.name); match != nil {
				key := podKey{pod.namespace, kind + "/" + match[1]}
				workloads[key] = max(workloads[key], bytes)
			}
		}
	}
	for i := range proxies {
		p := &proxies[i]
		p.Memory.MeasuredBytes = m.pods[podKey{p.Namespace, p.Name}]
		if p.Memory.MeasuredBytes == 0 && p.Assumed {
			p.Memory.MeasuredBytes = workloads[podKey{p.Namespace, p.Workload}]
		}
		if p.Memory.MeasuredBytes > 0 {
			measured++
		}
	}
	return measured
}

// IstiodPod has the metrics of an istiod pod.
type IstiodPod struct {
	Namespace    string // empty if the metrics do not show it
	Name         string // or the scraped address, if the metrics do not name the pod
	Connections  int
	Bytes        int64 // resident memory
	HighestBytes int64 // in the last 7 days
	Replaced     bool  // it no longer runs, so only HighestBytes is set
}

const residentMemory = "process_resident_memory_bytes"

// Istiods returns the istiod pods of all revisions that ran in the last 7 days, sorted by name. At least one still runs.
func (c *Client) Istiods(ctx context.Context) ([]IstiodPod, error) {
	running := "(" + strings.Join(IstiodMetrics.selectors(c.selector), " or ") + ")"
	targets, err := c.queryNow(ctx, "group by (cluster, instance) "+running)
	if err != nil {
		return nil, err
	}
	if len(targets) == 0 {
		return nil, c.missing(IstiodMetrics)
	}
	cluster := targets[0].Metric["cluster"]
	for _, target := range targets {
		if other := target.Metric["cluster"]; other != cluster {
			return nil, fmt.Errorf("%s has the istiod pods of several clusters, such as %q and %q. "+
				"Choose one with --prometheus-selector cluster=NAME", c.Name, cluster, other)
		}
	}
	connections, err := c.byPod(ctx, c.selector, func(s Selector) string {
		return fmt.Sprintf("sum without (version) (pilot_xds%s) or 0 * pilot_info%[1]s", s)
	})
	if err != nil {
		return nil, err
	}
	current, err := c.byPod(ctx, c.selector.withInstancesOf(targets), func(s Selector) string {
		return residentMemory + s.String() + " and on (" + podLabels + ") " + running
	})
	if err != nil {
		return nil, err
	}
	highest, err := c.highestIstiodMemory(ctx, cluster)
	if err != nil {
		return nil, err
	}
	all := maps.Clone(highest)
	maps.Copy(all, connections)
	var pods []IstiodPod
	byName := func(a, b podKey) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.namespace, b.namespace))
	}
	for _, key := range slices.SortedFunc(maps.Keys(all), byName) {
		count, isRunning := connections[key]
		pods = append(pods, IstiodPod{key.namespace, key.name, int(count), current[key], highest[key], !isRunning})
	}
	return pods, nil
}

// highestIstiodMemory returns the 7-day high of each istiod pod of a cluster, including the pods that have been replaced.
func (c *Client) highestIstiodMemory(ctx context.Context, cluster model.LabelValue) (map[podKey]int64, error) {
	const week = 7 * day
	ofCluster := c.selector.with("cluster", "=", string(cluster))
	recent := "(" + IstiodMetrics.present(ofCluster, week) + ")"
	targets, err := c.queryNow(ctx, "group by (instance) "+recent)
	if err != nil {
		return nil, err
	}
	return c.byPod(ctx, c.selector.withInstancesOf(targets), func(s Selector) string {
		return fmt.Sprintf("max_over_time(%s%s[%s]) and on (%s) %s", residentMemory, s, model.Duration(week), podLabels, recent)
	})
}

// withInstancesOf limits a selector to some scrape targets. Every Go program reports its resident memory,
// so a week of that metric would otherwise be expensive.
func (s Selector) withInstancesOf(targets model.Vector) Selector {
	var instances []string
	for _, target := range targets {
		instances = append(instances, regexp.QuoteMeta(string(target.Metric["instance"])))
	}
	return s.with("instance", "=~", strings.Join(instances, "|"))
}
