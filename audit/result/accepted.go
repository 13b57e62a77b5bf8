package result

import "slices"

// Acceptance marks a result as intended, so that it does not fail the check.
type Acceptance struct {
	Reason string `json:"reason"`
	Source Source `json:"source"` // the entry in the AcceptedChange file
}

// Unaccepted returns a copy of the report without its accepted results. Checks and verdicts are based on that copy.
func (d *Diff) Unaccepted() *Diff {
	open := *d
	open.Access = nil // it refers to the requests by position
	open.Calls = slices.DeleteFunc(slices.Clone(d.Calls), func(c CallChange) bool { return c.Accepted != nil })
	open.Gaps = slices.DeleteFunc(slices.Clone(d.Gaps), func(g Gap) bool { return g.Accepted != nil })
	open.Diagnostics = slices.DeleteFunc(slices.Clone(d.Diagnostics), func(x Diagnostic) bool { return x.Accepted != nil })
	open.Inputs = slices.Clone(d.Inputs)
	for i := range open.Inputs {
		if in := &open.Inputs[i]; in.Unknown && in.Accepted != nil {
			in.Unknown = false
			open.Summary.Unknown--
		}
	}
	workloads := map[string]bool{}
	for i := range d.Gone {
		if gone := &d.Gone[i]; gone.Accepted != nil {
			workloads[gone.WorkloadName()] = true
		}
	}
	for _, w := range d.Unenrolled {
		if w.Accepted != nil {
			open.Summary.WithoutProxy--
		}
	}
	open.Summary.WithoutProxy -= len(workloads)
	return &open
}
