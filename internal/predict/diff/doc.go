// Package diff compares two predictions. It reports which xDS resources change for which proxies,
// the inputs that cause each change, a safe apply order and the push cost.
//
// It compares scopes and groups instead of individual proxies. It uses only the data in
// audit/result, so either side can be a saved report.
//
// A changed Sidecar is one change. The package numbers the resources that Sidecars remove or add, and keeps a bit set for each
// Sidecar (result.FoldedChanges). Code that needs every change must read Diff.Changes through xdslist.Expand or xdslist.WithCatalog.
//
// The inputs of a diff are the manifests that the user edited. Each generated resource names its manifest in Meta.Provenance. This
// package lists that manifest, and overlay.Take reverts everything that it produced. Checks that depend on the kind or fields of an
// edit read effect.Edits, which replaces a Canary with its routes and Services. To find the template of a Rollout, use
// Snapshot.FindWorkload.
package diff
