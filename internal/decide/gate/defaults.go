package gate

import "slices"

// DefaultConditions apply to a CI job that selects none.
const DefaultConditions = "lost,unreachable"

// Effective returns the conditions that decide a check. Every list includes "lost", unless it has "never".
//
// If "lost" is only implied, it can fail a check, but never makes one incomplete. A size check therefore still passes
// against a saved report, whose requests cannot be traced.
func Effective(listed []Condition) []Condition {
	settlesLost := func(c Condition) bool { return c.text == "lost" || c.text == "any" || c.text == "never" }
	if len(listed) == 0 || slices.ContainsFunc(listed, settlesLost) {
		return listed
	}
	lost, _ := Parse("lost") // a named condition is valid
	lost.implied = true
	return append(slices.Clip(listed), lost)
}

// Listed reverses Effective. Use it where a match would make the check incomplete.
func Listed(conditions []Condition) []Condition {
	return slices.DeleteFunc(slices.Clone(conditions), func(c Condition) bool { return c.implied })
}
