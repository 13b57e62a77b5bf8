package history

// What series may be of, each by pod.
const (
	Connections = "connections"
	Memory      = "memory"       // bytes
	CPU         = "cpu"          // processors in use
	Throttled   = "throttled"    // part of periods
	CPULimit    = "cpu-limit"    // processors
	MemoryLimit = "memory-limit" // bytes
	Restarts    = "restarts"     // of the container, up to then
	OOMKilled   = "oom-killed"   // 1: the container was ended last for its memory

	// ThrottledPercent is Throttled for files with percentages.
	ThrottledPercent = "throttled-percent"

	// Of raw counters, from which Throttled is made.
	periods          = "periods"
	throttledPeriods = "throttled periods"
)

// Names are what a file may be said to have series of.
var Names = []string{Connections, Memory, CPU, Throttled, ThrottledPercent, CPULimit, MemoryLimit, Restarts, OOMKilled}

// known are the metrics that tell it themselves.
var known = map[string]struct {
	what    string
	counter bool
	rank    int // of several metrics for the same the one with the lowest counts
}{
	"pilot_xds":                                 {what: Connections},
	"container_memory_working_set_bytes":        {what: Memory},
	"container_memory_rss":                      {what: Memory, rank: 1},
	"process_resident_memory_bytes":             {what: Memory, rank: 2},
	"container_cpu_usage_seconds_total":         {what: CPU, counter: true},
	"process_cpu_seconds_total":                 {what: CPU, counter: true, rank: 1},
	"container_cpu_cfs_periods_total":           {what: periods, counter: true},
	"container_cpu_cfs_throttled_periods_total": {what: throttledPeriods, counter: true},
	"kube_pod_container_status_restarts_total":  {what: Restarts},
	started: {what: Restarts, rank: 1},
	ending:  {what: OOMKilled},
}

// started is when a process began, which changes as it begins anew.
const started = "process_start_time_seconds"

// ending is the metric with a label that says why a container ended last.
const ending = "kube_pod_container_status_last_terminated_reason"

// limits is the metric of kube-state-metrics with a label that says what is limited.
const limits = "kube_pod_container_resource_limits"

// container is istiod's in its pods.
const container = "discovery"
