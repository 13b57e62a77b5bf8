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
	// For a new workload, the removed workload that it replaces. The base size is then that of the removed workload.
	Replaces string `json:"replaces,omitempty"`
	// SmallestPeer is that of OneSided, for a new workload.
	SmallestPeer int64 `json:"-"`
	// BytesByInput has the inferred part of the growth that each input causes.
	BytesByInput map[string]int64 `json:"-"`
	// AcceptedBytes is the part of the growth that acceptance files cover, and Shares has the part of each entry.
	AcceptedBytes int64           `json:"-"`
	Shares        []AcceptedShare `json:"-"`
	// ExcessBytes is what the accepted edits add beyond the accepted amount.
	ExcessBytes int64 `json:"-"`
	// Set if the growth is accepted, or if the part that is not accepted meets the limit.
	Accepted *Acceptance `json:"accepted,omitempty"`
}

// AcceptedShare is the part of an overrun that one entry of an acceptance file covers.
type AcceptedShare struct {
	Acceptance
	Bytes int64
}

// Budget compares the largest proxy with a size> condition.
type Budget struct {
	Condition string `json:"condition"`
	Limit     int64  `json:"limit"` // the condition's amount, in bytes
	// The workload with the largest proxy after the change, as "namespace/name"; not set for an assumed sidecar.
	Workload string `json:"workload,omitempty"`
	Bytes    int64  `json:"bytes"` // the configuration size of that proxy
	// If that proxy is above the limit, the size to which later changes can enlarge it.
	NextStep int64 `json:"nextStep,omitempty"`
	// If most proxies are above the limit, a condition that suits them, such as "size>250kB".
	SuggestedCondition string `json:"suggestedCondition,omitempty"`
	// The limit that the "ceilings" of an acceptance file set instead, in bytes.
	AcceptedLimit int64       `json:"acceptedLimit,omitempty"`
	Accepted      *Acceptance `json:"accepted,omitempty"` // the entry with that limit
}
