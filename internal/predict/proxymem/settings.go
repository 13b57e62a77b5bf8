package proxymem

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// assumedWorkers follows from the CPU limit that Istio sets by default.
const assumedWorkers = 2

// limitFromRange is the origin of a LimitRange's default limit.
const limitFromRange = "LimitRange"

// Settings are the facts about a proxy, other than its configuration, that its memory depends on.
type Settings struct {
	Workers        int
	WorkersAssumed bool
	Stats          float64 // see Model.Bytes
	Limit          int64   // bytes; 0 if there is none
	limitOrigin    string
}

// LimitAssumed reports that the limit is only Istio's default.
func (s Settings) LimitAssumed() bool { return s.limitOrigin == snapshot.LimitAssumed }

// Applies reports whether the Envoy model covers a proxy.
func Applies(p *mesh.Proxy) bool {
	return (p.Kind == mesh.SidecarProxy || p.Kind == mesh.RouterProxy || p.Kind == mesh.WaypointProxy) && p.Pod.Proxy != nil
}

// Resolver finds the settings of proxies. Its zero value is ready to use, but not concurrently.
type Resolver struct {
	stats    map[statsKey]float64
	clusters map[*snapshot.Snapshot]*clusterFacts
}

type clusterFacts struct {
	nodes    map[string]*snapshot.Node
	smallest *snapshot.Node                 // of those with a known size
	defaults map[string]corev1.ResourceList // of the LimitRanges, by namespace
}

func (r *Resolver) factsOf(snap *snapshot.Snapshot) *clusterFacts {
	if facts := r.clusters[snap]; facts != nil {
		return facts
	}
	facts := &clusterFacts{nodes: map[string]*snapshot.Node{}, defaults: map[string]corev1.ResourceList{}}
	for i := range snap.Nodes {
		if node := &snap.Nodes[i]; node.CPU > 0 {
			if facts.nodes[node.Name] = node; facts.smallest == nil || node.CPU < facts.smallest.CPU {
				facts.smallest = node
			}
		}
	}
	for _, limitRange := range snap.Ranges {
		for _, item := range limitRange.Spec.Limits {
			if item.Type == corev1.LimitTypeContainer && item.Default != nil {
				facts.defaults[limitRange.Namespace] = item.Default
			}
		}
	}
	if r.clusters == nil {
		r.clusters = map[*snapshot.Snapshot]*clusterFacts{}
	}
	r.clusters[snap] = facts
	return facts
}

// Settings follows the agent (Istio pilot/cmd/pilot-agent/config/config.go). The number of workers is the concurrency
// setting, else the CPU limit rounded up, else the node's CPUs. A pod that is not scheduled yet gets the smallest node.
func (r *Resolver) Settings(p *mesh.Proxy) Settings {
	facts, limits := r.factsOf(p.Home.Snapshot), *cmp.Or(p.Pod.ProxyLimits, &snapshot.ProxyLimits{CPUOrigin: snapshot.LimitAssumed})
	if defaults := facts.defaults[p.Namespace]; defaults != nil && p.Pod.Assumed {
		if limits.CPU = cmp.Or(limits.CPU, defaults.Cpu().MilliValue()); limits.Memory == 0 {
			limits.Memory, limits.MemoryOrigin = defaults.Memory().Value(), limitFromRange
		}
	}
	s := Settings{Stats: r.statsShare(p), Limit: limits.Memory, limitOrigin: limits.MemoryOrigin}
	node, concurrency := cmp.Or(facts.nodes[p.Pod.Node], facts.smallest), p.Config.GetConcurrency()
	roundUp := func(millicores int64) int { return int((millicores + 999) / 1000) }
	switch flag := concurrencyFlag(p.Pod.Proxy.Args); {
	case flag > 0:
		s.Workers = flag
	case concurrency.GetValue() > 0:
		s.Workers = int(concurrency.GetValue())
	case concurrency == nil && limits.CPU > 0:
		s.Workers, s.WorkersAssumed = roundUp(limits.CPU), limits.CPUOrigin == snapshot.LimitAssumed
	case node == nil || concurrency == nil && p.Pod.ProxyLimits == nil:
		s.Workers, s.WorkersAssumed = assumedWorkers, true
	case concurrency == nil: // the downward API reports the allocatable CPUs
		s.Workers = roundUp(node.CPU)
	default: // Envoy starts a worker for each CPU of the machine
		s.Workers = max(roundUp(node.CPU), int(node.Processors))
	}
	return s
}

func concurrencyFlag(args []string) (n int) {
	for i, arg := range args {
		if value, ok := strings.CutPrefix(arg, "--concurrency"); ok {
			if value == "" && i+1 < len(args) {
				value = args[i+1]
			}
			n, _ = strconv.Atoi(strings.TrimPrefix(value, "=")) // the agent does not start with another value
		}
	}
	return n
}

type statsKey struct {
	matcher                     *meshconfig.ProxyConfig_ProxyStatsMatcher
	prefixes, suffixes, regexps string
}

// sampleStats represent the statistics that Envoy has for each cluster.
var sampleStats = []string{
	"assignment_stale", "bind_errors", "circuit_breakers.default.cx_open", "lb_healthy_panic", "lb_subsets_active", "lb_zone_no_capacity_left",
	"membership_healthy", "ssl.connection_error", "ssl.handshake", "update_success", "upstream_cx_active", "upstream_cx_connect_fail",
	"upstream_cx_destroy", "upstream_cx_rx_bytes_total", "upstream_cx_total", "upstream_flow_control_drained_total",
	"upstream_rq_pending_overflow", "upstream_rq_retry", "upstream_rq_timeout", "upstream_rq_total",
}

// statsShare returns the share of the statistics that proxyStatsMatcher or the older annotations include.
func (r *Resolver) statsShare(p *mesh.Proxy) float64 {
	const annotation = "sidecar.istio.io/statsInclusion"
	notes := p.Pod.Annotations
	key := statsKey{p.Config.GetProxyStatsMatcher(), notes[annotation+"Prefixes"], notes[annotation+"Suffixes"], notes[annotation+"Regexps"]}
	if share, known := r.stats[key]; known || key == (statsKey{}) {
		return share
	}
	choose := func(annotated string, configured []string) []string {
		if annotated != "" {
			return strings.Split(annotated, ",")
		}
		return configured
	}
	var matchers []func(string) bool
	for _, prefix := range choose(key.prefixes, key.matcher.GetInclusionPrefixes()) {
		matchers = append(matchers, func(name string) bool { return strings.HasPrefix(name, prefix) })
	}
	for _, suffix := range choose(key.suffixes, key.matcher.GetInclusionSuffixes()) {
		matchers = append(matchers, func(name string) bool { return strings.HasSuffix(name, suffix) })
	}
	for _, pattern := range choose(key.regexps, key.matcher.GetInclusionRegexps()) {
		if compiled, err := regexp.Compile("^(?:" + pattern + ")$"); err == nil { // an invalid one includes nothing
			matchers = append(matchers, compiled.MatchString)
		}
	}
	included := 0
	for _, stat := range sampleStats {
		name := "cluster.outbound|80||service.namespace.svc.cluster.local;." + stat
		if slices.ContainsFunc(matchers, func(matches func(string) bool) bool { return matches(name) }) {
			included++
		}
	}
	if r.stats == nil {
		r.stats = map[statsKey]float64{}
	}
	r.stats[key] = float64(included) / float64(len(sampleStats))
	return r.stats[key]
}
