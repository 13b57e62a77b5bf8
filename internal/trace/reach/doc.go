// Package reach finds the requests whose outcome differs between two meshes.
//
// It derives requests from the meshes themselves and never looks at what was edited, so it needs
// no code for particular kinds of edits:
//
//  1. List the clients (clients.go) and the destinations (destinations.go, ingress.go) of both meshes.
//  2. For each destination, group the clients that no hop distinguishes, and skip the groups whose
//     fingerprint is the same in both meshes (groups.go). This step is only an optimization.
//  3. For one client of each group, trace a default request in both meshes. Derive further requests
//     from the routes and policies that it reaches, until nothing new appears (explore.go).
//
// The caller can then add the exact addresses that a client names (named.go), and the connections that proxies open
// themselves (providers.go).
//
// A survey (survey.go) runs the same search to list what gets through, in one mesh or in both.
//
// The search is thorough, but it is not a proof: regular expressions are sampled, and header
// conditions are combined only when each step changes a routing or policy decision. Whether a
// difference matters is for package change to decide.
package reach
