package result

// MoveStart is the time at which proxies start to use another istiod revision.
type MoveStart string

// The values of MoveStart.
const (
	MoveOnRestart MoveStart = "restart" // when the pods are next restarted
	MoveOnApply   MoveStart = "apply"   // applying the change replaces the pods
)

// RevisionMove describes the proxies that move from one istiod revision to another. The rest of the report shows them after the move.
type RevisionMove struct {
	From        string    `json:"from"`
	To          string    `json:"to"`
	FromVersion string    `json:"fromVersion"` // the Istio version of the previous revision
	ToVersion   string    `json:"toVersion"`   // the Istio version of the new revision
	Starts      MoveStart `json:"starts"`      // "restart" if the pods must be restarted, or "apply" if the change replaces them
	Proxies     int       `json:"proxies"`
	// Number of workloads that move and have no running pods.
	Idle int `json:"idle,omitempty"`
	// Number of assumed sidecars that move. They represent workloads missing from the input.
	AssumedSidecars int      `json:"assumedSidecars,omitempty"`
	Namespaces      []string `json:"namespaces"`
	// The total configuration size of the running proxies that move.
	Bytes Growth `json:"bytes"`
	// The mesh configuration fields and istiod feature flags that differ between the revisions.
	Settings []string `json:"settings,omitempty"`
}
