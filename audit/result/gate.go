package result

import "slices"

// Blocking names the checks that cannot pass while a gap exists. The zero value blocks none.
type Blocking string

// The checks that a gap can block.
const (
	BlocksAccess   Blocking = "access"   // diff --fail-on admitted or any
	BlocksRequests Blocking = "requests" // test, and diff --fail-on lost, rerouted, admitted, unsafe-order or any
	BlocksAll      Blocking = "all"
)

// Blocking reports whether the gap makes the analysis incomplete. Unread input always does.
func (g *Gap) Blocking() bool { return g.Kind == Unread || g.Blocks != "" }

// Affects reports whether the gap can affect the configuration of a proxy.
func (g *Gap) Affects(p *Proxy) bool {
	return g.All || g.Kind == Unread && len(g.Proxies) == 0 || slices.Contains(g.Proxies, p.Namespace+"/"+p.Name)
}

// Blocking reports whether a document was skipped and could affect the result.
func (d *Diagnostic) Blocking() bool { return !d.Kept && !d.Unrelated }

// GateResult is the outcome of a check.
type GateResult string

// The outcomes of a check.
const (
	GatePassed     GateResult = "passed"     // exit code 0
	GateFailed     GateResult = "failed"     // exit code 1
	GateIncomplete GateResult = "incomplete" // exit code 3; the blocking gaps and diagnostics give the reasons
)

// Gate is the outcome of one --fail-on condition.
type Gate struct {
	Condition string     `json:"condition"`
	Result    GateResult `json:"result"`
	Reason    string     `json:"reason,omitempty"` // why the check did not pass; empty if it passed
}

// Warning is something that a reviewer should see, and that does not affect the exit code.
type Warning struct {
	Source Source `json:"source,omitzero"`
	Text   string `json:"text"`
	// True if the warning is about input that could not be read, and that the change does not edit.
	Unchanged bool `json:"unchanged,omitempty"`
	// True if the warning is about assumed workloads, and "calls" has the same hosts and cause for real workloads.
	Redundant bool `json:"redundant,omitempty"`
	// Message has the parts of Text. It is not stored in any file, and most warnings omit it.
	Message GapMessage `json:"-"`
	// Code is set for a risk that a passing check states. It is not stored in any file.
	Code WarningCode `json:"-"`
	// At lists the hosts that Text names after Message.Problem, if they can differ between environments. A path can follow each host.
	// It is not stored in any file.
	At string `json:"-"`
	// Hosts has the hosts of At, separated by commas. It is not stored in any file.
	Hosts string `json:"-"`
}

// WarningCode identifies a kind of Warning.
type WarningCode string

// The risks of a change with which no known request fails.
const (
	WarnFirstOutsideRoute WarningCode = "first-outside-route" // a public host gains a Service, or its guard gets weaker
	WarnDeniedImport      WarningCode = "denied-import"       // a workload's Sidecar gains a host that denies the workload
	WarnMovedTargetPort   WarningCode = "moved-target-port"   // the old pods do not listen on a Service's new targetPort
	WarnInTrial           WarningCode = "in-trial"            // with other plausible input, access is opened or requests take another way
	WarnCapturedPort      WarningCode = "captured-port"       // a ServiceEntry receives every connection to a port
)

// Proven returns the part of a comparison that does not result from unread input. A resource that could not be read looks
// deleted, but the requests that depend on it are not proven to fail. The exit code and the headline both use this part.
func (d *Diff) Proven() *Diff {
	isProven := d.ProvenCalls()
	if isProven == nil {
		return d
	}
	proven := &Diff{}
	for i := range d.Calls {
		if isProven(&d.Calls[i]) {
			proven.Calls = append(proven.Calls, d.Calls[i])
		}
	}
	return proven
}

// ProvenCalls returns the test with which Proven selects requests. It is nil if no changed resource might only be unread.
func (d *Diff) ProvenCalls() func(*CallChange) bool {
	// The comparison attributes unread files and documents to resources. Any other source, such as a
	// kustomization that fails to build, might contain every resource that its side lacks.
	failedSource, unread := map[string]bool{}, LeftOut(d.Diagnostics)
	for i := range d.Gaps {
		if g := &d.Gaps[i]; g.Kind == Unread {
			unread, failedSource[g.Side] = true, failedSource[g.Side] || g.Object.Kind != "File"
		}
	}
	doubtful := map[string]bool{}
	for i := range d.Inputs {
		in := &d.Inputs[i]
		if in.Change == InputUnread || in.Head.IsZero() && failedSource["head"] || in.Base.IsZero() && failedSource["base"] {
			doubtful[in.ID] = true
		}
	}
	if !unread || len(doubtful) == 0 {
		return nil
	}
	return func(c *CallChange) bool {
		return len(c.Causes) > 0 && !slices.ContainsFunc(c.Causes, func(id string) bool { return doubtful[id] })
	}
}
