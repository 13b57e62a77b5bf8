package result

// ReasonKind classifies a DiffReason.
type ReasonKind string

// The kinds of reasons. A failure, a condition or a difference can fail a check. The others can only make it incomplete.
const (
	ReasonFailure        ReasonKind = "failure"         // requests are proven to fail, or Envoy rejects the configuration
	ReasonCondition      ReasonKind = "condition"       // a --fail-on condition matches
	ReasonUnread         ReasonKind = "unread"          // an input could not be read
	ReasonGap            ReasonKind = "gap"             // part of the change could not be analyzed
	ReasonUnknownEffect  ReasonKind = "unknown-effect"  // changed resources use features that are not modeled
	ReasonUnknownOutcome ReasonKind = "unknown-outcome" // the outcome of some requests cannot be predicted
	ReasonNoProxies      ReasonKind = "no-proxies"      // neither mesh has a proxy
	ReasonNeedsWorkloads ReasonKind = "needs-workloads" // a condition depends on workloads that the input lacks
	ReasonDifference     ReasonKind = "difference"      // the meshes differ, and the check has no condition
)

// DiffReason is a failure, a matching condition, an unknown or a difference that is not accepted.
type DiffReason struct {
	// failure, condition, unread, gap, unknown-effect, unknown-outcome, no-proxies, needs-workloads or difference
	Kind ReasonKind `json:"kind"`
	// The resource or file that could not be read or analyzed, if there is one.
	Object Ref `json:"object,omitzero"`
	// "base" or "head" if the reason applies only before or only after the change
	Side string `json:"side,omitempty"`
	Text string `json:"text"`
	// Identifies the cause independently of the text, such as "failed-download". Not every reason has a code.
	Code GapCode `json:"code,omitempty"`
	// The --fail-on condition that matches, or whose input is missing.
	Condition string `json:"condition,omitempty"`
	// For an unknown without a condition, the checks that it keeps from passing: "access", "requests" or "all".
	Blocks Blocking `json:"blocks,omitempty"`
	// True if the reason fails a condition, or leaves one undecided. Without conditions, true if it determines the result.
	Decides bool `json:"decides"`
	// True if --accept can cover the reason.
	Acceptable bool `json:"acceptable"`
	// Message has the parts of Text, if the reason is a Gap that has them.
	Message GapMessage `json:"-"`
}
