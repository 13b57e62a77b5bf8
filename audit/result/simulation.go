package result

// KindSimulationReport is the kind of the saved form of a Simulation.
const KindSimulationReport = "SimulationReport"

// Simulation describes how connections rebalance across the pods of each istiod revision after an event.
type Simulation struct {
	APIVersion string      `json:"apiVersion"`
	Kind       string      `json:"kind"`
	Event      string      `json:"event"` // the simulated event as specified on the command line, such as "scale=34"
	Istiods    []Simulated `json:"istiods"`
	Gaps       []Gap       `json:"gaps"`
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// Simulated is the simulation of one revision. Times are in seconds since the event.
type Simulated struct {
	Revision      string `json:"revision"`
	Pods          int    `json:"podsBefore"`
	After         int    `json:"podsAfter"`
	Connections   int    `json:"connections"`          // number of proxy connections after the simulated event
	ConnectionAge Figure `json:"connectionAgeSeconds"` // maximum connection age; 0 for no limit
	// Number of proxy connections before the simulated event.
	ConnectionsBefore int `json:"connectionsBefore,omitempty"`
	// Assumptions behind the results.
	Assumed []string `json:"assumed"`
	// Reconnections per second in the steady state.
	Reconnects float64 `json:"reconnectsPerSecond"`
	// Coefficient of variation of a random distribution: sqrt(pods / connections).
	Floor float64 `json:"variationFloor"`

	// Time during which no pod accepted connections, in the median run; unbounded if no pods remain.
	Outage int `json:"outageSeconds"`
	// Time until 99% of proxies were connected, in the median run; omitted if never.
	Connected *int `json:"connectedSeconds,omitempty"`

	Runs  int   `json:"runs"`           // number of simulation runs
	Even  *Even `json:"even,omitempty"` // time until connections were balanced; omitted if the median simulation run never balanced
	Never int   `json:"runsNeverEven"`

	Hottest int `json:"hottestConnections"` // peak connections on any pod, in the median run
	// highest ratio of the busiest pod's connections to the average, in the median simulation run
	Skew    float64 `json:"hottestOverMean"`
	Refused int     `json:"refused"` // connection attempts rejected by istiod's rate limit, in the median run

	// Number of connections that fit in a pod's memory.
	Bears int `json:"connectionsThatFit"`
	// Number of connections that fit in 85% of a pod's memory.
	Comfortable int `json:"connectionsAt85Percent"`
	// Time that the busiest pod spent over capacity, in the median run.
	Outgrown int `json:"outgrownSeconds"`

	// Recommended scaling before a surge, if needed.
	Early *Early `json:"early,omitempty"`

	Curve []Moment `json:"curve"` // timeline of the median run
}

// Even is the time until connections are balanced, meaning within 25% of the variation that random assignment produces.
// Typical runs take at most 1.5 times the
// median.
type Even struct {
	First  int `json:"firstSeconds"`
	Median int `json:"medianSeconds"`
	Last   int `json:"lastSeconds"` // longest time to balance among typical simulation runs
	Usual  int `json:"usualRuns"`
	Latest int `json:"latestSeconds"` // longest time to balance among all simulation runs that became balanced
}

// Early is the number of istiod pods that a load increase needs, and how long in advance to start them.
type Early struct {
	Pods    int `json:"pods"`
	Seconds int `json:"seconds"` // how long in advance to start the pods; 0 if connections never rebalance
}

// Moment is one point in time in the simulation.
type Moment struct {
	Seconds     int     `json:"seconds"`
	Pods        int     `json:"pods"`        // pods that accept connections
	Connections int     `json:"connections"` // established connections
	Variation   float64 `json:"variation"`   // standard deviation of the connections per pod, divided by the mean
	Hottest     int     `json:"hottest"`     // connections on the busiest pod
	Refused     int     `json:"refused"`     // connection attempts rejected since the previous point in time
}
