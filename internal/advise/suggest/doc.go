// Package suggest proposes Sidecars and settings that reduce proxy configuration. It derives
// the hosts that each namespace needs from observed traffic and from the mesh, and proposes
// a change only if the predicted xDS for those hosts is identical before and after, and diff's
// comparison finds the same outcomes for their requests and for the gateways' routes.
//
// The planner (plan.go) repeats that work on the mesh that each earlier step leaves, with the destination that --update will have.
//
// The package works ahead on a second core. It prepares the current Network during its second prediction, and drafts the other level
// while it traces requests (ahead.go). Drafting and the comparison of configuration must therefore not use that Network.
package suggest
