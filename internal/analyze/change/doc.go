// Package change turns the differences between two meshes into the findings of a diff report.
//
// Package reach finds every request whose outcome differs. This package decides which of them
// matter (classify.go), merges similar ones (findings.go), identifies the changed objects that
// cause them (suspects.go, causes.go) and finds a safe order for applying those objects (order.go).
//
// One trial gives every Service its endpoints, because a workload at zero replicas or a wrong selector can hide a new failure.
// tryWithEndpoints again traces the requests that can reach such a Service, if the change can affect them. It keeps the
// predictions, and replaces only the clusters and endpoints of those hosts. Package verdict passes meshes in which all pods are ready.
//
// addOtherPhase traces the state before pods restart, unless it equals the base or the head. addPendingRestarts compares both
// meshes after the restarts that they already await. MeasureCauses runs after all checks, so no verdict depends on its measurement.
package change
