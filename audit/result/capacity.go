package result

import "slices"

// KindCapacityReport is the kind of the saved form of a Capacity.
const KindCapacityReport = "CapacityReport"

// Capacity reports whether each istiod revision has enough memory, with recommendations.
type Capacity struct {
	APIVersion string   `json:"apiVersion"`
	Kind       string   `json:"kind"`
	Istiods    []Istiod `json:"istiods"` // one entry for each istiod revision
	Gaps       []Gap    `json:"gaps"`
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// Origin says where a figure comes from.
type Origin string

// The origins of figures.
const (
	Given     Origin = "given"     // the user's own: written in an object or on the command line
	Predicted Origin = "predicted" // by the model of what istiod sends
	Measured  Origin = "measured"  // of a real istiod, by this project (conformance/measurements.md)
	Published Origin = "published" // by Istio: a default of its binary or chart, or a rule of its source
	Presumed  Origin = "assumed"
)

// Figure is an input value of the capacity estimate, and where that value came from.
type Figure struct {
	Value int64  `json:"value"`
	From  Origin `json:"from"`
	Text  string `json:"text,omitempty"` // the manifest field, environment variable or default that supplies the value
}

// Istiod is one revision's control plane.
type Istiod struct {
	Revision string `json:"revision"`
	Version  string `json:"version"`
	Ref      Ref    `json:"ref,omitzero"` // the istiod Deployment, if the input has one
	// The cluster ID, if the mesh has several clusters.
	Cluster string `json:"cluster,omitempty"`

	// The worst result of the what-if scenarios if there are any, otherwise of all scenarios.
	Verdict Verdict `json:"verdict"`
	// The reason that the istiod pods cannot start, if any.
	Never []string `json:"neverStarts"`
	// Describes pods that cannot be scheduled, if any.
	Pending string `json:"pending,omitempty"`

	// Assumptions behind the results.
	Assumed []string `json:"assumed"`

	Load     Load     `json:"load"` // load summed over all istiod pods
	Settings Settings `json:"settings"`

	// The effect of the manifests that are applied with --on. All other fields describe the changed mesh.
	Change *CapacityChange `json:"change,omitempty"`

	// Measurements from --prometheus or --metrics, if specified.
	Scraped *Scraped `json:"scraped,omitempty"`

	Cases  []Case `json:"cases"`  // scenarios, starting with the current state
	Enough Enough `json:"enough"` // resources that are sufficient for every scenario
	Knobs  []Knob `json:"knobs"`  // recommendations, sorted by memory saved
	// Conflicts are settings that work against each other.
	Conflicts []Conflict `json:"conflicts"`
	Reach     Reach      `json:"reach"`
	Push      FullPush   `json:"push"`

	// Current bytes per pod according to the published formula 240 MB + 400 B × connections × endpoints.
	PublishedMemory int64 `json:"publishedMemoryBytes"`

	// The calibration used, if any.
	Calibration *Calibration `json:"calibration,omitempty"`

	// True if istiod runs outside the cluster. There is then no verdict, and the figures assume the Helm chart's defaults.
	External bool `json:"external,omitempty"`
}

// CapacityChange compares one istiod revision before ("base") and after ("head") a change.
type CapacityChange struct {
	Peak  Growth `json:"peakBytes"` // the busiest pod's highest peak in the scenarios that decide the verdict
	Bytes Growth `json:"bytes"`     // configuration size, summed over all connections
}

// Load is the work that the mesh creates for istiod.
type Load struct {
	Services    int   `json:"services"`
	Endpoints   int   `json:"endpoints"`
	Connections int   `json:"connections"`
	Names       int64 `json:"clusterNames"`  // number of Envoy clusters, summed over all proxies
	Bytes       int64 `json:"bytes"`         // configuration size, summed over all connections
	Assignments int64 `json:"endpointBytes"` // size of the endpoint configuration (EDS), included in "bytes"
	// Size of the other configuration that each pod adds to, such as the listeners of headless Services; included in "bytes".
	PodBytes int64 `json:"podBytes,omitempty"`
	// Number of pods that discoverySelectors exclude. istiod still keeps them in memory.
	UndiscoveredPods int `json:"undiscoveredPods,omitempty"`
	// Size of each proxy's largest endpoint (EDS) resource, summed over all connections.
	LargestAssignments int64 `json:"largestEndpointBytes,omitempty"`
	// Number of pods with an Istio proxy that istiod watches, including those of other revisions.
	InjectedPods int `json:"injectedPods,omitempty"`
	// Number of pods without an Istio proxy that istiod watches.
	PlainPods int `json:"plainPods,omitempty"`
}

// Settings determine the capacity of an istiod pod. Memory is in bytes.
type Settings struct {
	Replicas      Figure `json:"replicas"`
	Memory        Figure `json:"memoryBytes"`          // memory available to a pod
	MemoryGoal    Figure `json:"goMemoryBytes"`        // GOMEMLIMIT; 0 if unset
	GC            Figure `json:"goGC"`                 // GOGC, in percent
	CPU           Figure `json:"cpuMillis"`            // millicores available to a pod; 0 if unknown
	Processors    Figure `json:"goMaxProcs"`           // istiod's GOMAXPROCS value
	PushThrottle  Figure `json:"pushThrottle"`         // maximum concurrent pushes
	RequestsLimit Figure `json:"requestsPerSecond"`    // new xDS streams that an istiod pod accepts per second
	ConnectionAge Figure `json:"connectionAgeSeconds"` // maximum connection age; 0 for no limit
	// The maxSurge of istiod's rolling update strategy, as a number of pods or a percentage.
	MaxSurge       string `json:"maxSurge"`
	MaxUnavailable string `json:"maxUnavailable"`
}

// Scraped contains the metrics of running istiod pods, as supplied with --prometheus or --metrics.
// A variation near the floor means that connections are balanced.
type Scraped struct {
	Pods []ScrapedPod `json:"pods"`
	Evenness

	// Highest ratio of measured to predicted peak memory, by which all estimates are multiplied; 0 if the prediction is accurate enough.
	Times float64 `json:"timesPredicted,omitempty"`
}

// ScrapedPod compares one pod's measurements with the prediction. Memory is in bytes.
type ScrapedPod struct {
	Name        string `json:"name"`
	Connections int    `json:"connections"`
	Resident    int64  `json:"residentBytes"`
	Quiet       int64  `json:"predictedQuietBytes"` // predicted memory between pushes
	Peak        int64  `json:"predictedPeakBytes"`  // predicted memory during a full push
	// With --prometheus, the highest resident memory in the last 7 days.
	Highest int64 `json:"highestResidentBytes,omitempty"`
}

// Verdict is the result of a scenario.
type Verdict string

// The verdicts, the best first.
const (
	Fits       Verdict = "fits"
	Tight      Verdict = "tight" // over 68% of the memory, or over 85% with measurements
	WillNotFit Verdict = "will not fit"

	// Of an istiod alone, not of a case:
	NeverStarts    Verdict = "does not start"
	NothingToJudge Verdict = "nothing to judge" // nothing connects to it
)

// Verdicts are those of cases and of istiods, the best first.
var Verdicts = []Verdict{NothingToJudge, Fits, Tight, WillNotFit, NeverStarts}

// Worse reports whether it is worse than another.
func (v Verdict) Worse(than Verdict) bool {
	return slices.Index(Verdicts, v) > slices.Index(Verdicts, than)
}

// Case describes the busiest istiod pod in one scenario, such as a rolling restart.
type Case struct {
	Name        string  `json:"name"`
	Event       bool    `json:"event,omitempty"` // true for a --what-if scenario
	Verdict     Verdict `json:"verdict"`
	Pods        int     `json:"pods"`
	Connections int     `json:"connections"` // connections on the busiest pod
	Live        int64   `json:"liveBytes"`   // heap that is in use after a garbage collection
	Quiet       int64   `json:"quietBytes"`  // resident memory between pushes
	Peak        int64   `json:"peakBytes"`   // resident memory during a full push, or a higher 7-day high
	Memory      int64   `json:"memoryBytes"` // memory available to the pod
	Text        string  `json:"text,omitempty"`
	// True if the load exceeds the measured range of connections per pod, endpoints or Service size.
	Beyond bool `json:"beyondMeasured,omitempty"`
	// Resident memory of a new pod that starts without streaming lists; omitted if no pod starts in this scenario.
	// It is included in "peakBytes" if istiod is known not to use streaming lists.
	Startup int64 `json:"startupBytes,omitempty"`
}

// Enough is the container memory in bytes, or the number of pods, that is sufficient for every scenario.
type Enough struct {
	Limit   int64 `json:"memoryLimitBytes"`
	Request int64 `json:"memoryRequestBytes"` // memory request; with an autoscaler, sized for 80% utilization
	// The reason that the cluster cannot give istiod pods the recommended memory, if any.
	Hindered string `json:"hindered,omitempty"`
	// Replicas needed at the current memory size; 0 if no schedulable number is enough.
	Pods int `json:"pods"`
	// The reason that the recommendation cannot be lower than istiod's current memory, if any.
	NotLowered string `json:"notLowered,omitempty"`
	// True if the recommendation is to keep the current memory settings.
	Unchanged bool `json:"unchanged,omitempty"`
}

// Knob is a recommendation and its effect on the busiest pod in the worst scenario.
type Knob struct {
	Text   string  `json:"text"`
	Memory int64   `json:"memoryBytes"`         // peak memory saved
	CPU    float64 `json:"cpuSeconds"`          // CPU time saved per full push
	Bytes  int64   `json:"bytes"`               // configuration saved over all connections
	Needs  string  `json:"condition,omitempty"` // prerequisites and side effects of the recommendation
}

// Conflict is an istiod or autoscaling setting that conflicts with another.
type Conflict struct {
	Rule    string `json:"rule"` // rule ID, such as "MA5001"
	Name    string `json:"name"` // rule name, such as "autoscaler-by-cpu-alone"
	Object  Ref    `json:"object"`
	Message string `json:"message"`
	Cause   string `json:"cause,omitempty"` // explanation of the conflict, in full sentences
	// The fix as YAML: Helm values for the istiod chart, or fields of a ScaledObject.
	Values string `json:"values"`
}

// Reach is the number of connections or endpoints at which one istiod pod runs short of memory.
// A value is 0 if the pod is already past that point.
type Reach struct {
	Connections85  int `json:"connectionsAt85Percent"`
	Connections100 int `json:"connectionsAt100Percent"`
	// number of endpoints at which an istiod pod uses 85% of its memory, with its current connections
	Endpoints85  int `json:"endpointsAt85Percent"`
	Endpoints100 int `json:"endpointsAt100Percent"`
}

// FullPush is the current cost of a full push to all connections of one pod.
type FullPush struct {
	CPU     [2]float64 `json:"cpuSeconds"` // lower and upper estimate of the CPU time
	Seconds [2]float64 `json:"seconds"`    // lower and upper estimate of the duration on the pod's CPUs
}
