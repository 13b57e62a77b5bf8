package result

// Measure is a size that a --fail-on condition can limit. Acceptance files store these values.
type Measure string

// The measures.
const (
	MeasureProxy    Measure = "proxy"    // the configuration of a proxy that exists before and after the change
	MeasureNewProxy Measure = "newProxy" // the configuration of a new workload's proxy
	MeasureTotal    Measure = "total"    // the configuration of all proxies
	MeasureMemory   Measure = "memory"   // the start-up memory of a proxy
)

// Overrun is growth that exceeds a size limit of --fail-on.
type Overrun struct {
	Condition string  `json:"condition"`
	Measure   Measure `json:"measure"`            // proxy, newProxy, total or memory
	Workload  string  `json:"workload,omitempty"` // as "namespace/name"; not set for the total
	Group     string  `json:"group,omitempty"`    // ID of the entry in "groups", if the configuration of existing proxies is measured
	// Set for a sidecar that represents workloads missing from the input, such as those of "namespace billing".
	AssumedFor string `json:"assumedFor,omitempty"`
	// True for a gateway that is assumed because the input lacks its pods.
	AssumedGateway bool   `json:"assumedGateway,omitempty"`
	Bytes          Growth `json:"bytes"`
	// BytesByInput has the inferred part of the growth that each input causes.
	BytesByInput map[string]int64 `json:"-"`
	// AcceptedBytes is the part of the growth that an acceptance file covers.
	AcceptedBytes int64 `json:"-"`
	// Set if the growth is accepted, or if the part that is not accepted meets the limit.
	Accepted *Acceptance `json:"accepted,omitempty"`
}
