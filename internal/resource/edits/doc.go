// Package edits lists the resources that differ between two revisions of a mesh, so that a comparison can skip what they cannot affect.
//
// KeptBy lists what an edit of each kind cannot affect. If that is unknown, diff computes everything again. With several clusters,
// it reuses results only if nothing but routes changed (List.OnlyRoutes). Similarly, the focus of package lint skips the checks that
// a change cannot affect.
package edits
