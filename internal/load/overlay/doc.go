// Package overlay applies manifests to a copy of a mesh, as kubectl apply would.
//
// A manifest is merged with the resource of the same kind, namespace and name: only the fields of the previous apply are removed.
// New resources are newer than all existing ones. The resources that controllers created stay unless their owner changes
// or is deleted. The pods of a changed workload, and the endpoints of the Services that select them, are synthesized again.
//
// Apply needs a mesh that has pods. Merge joins two sets of manifests instead, so that they are completed together.
//
// The original mesh is not modified. Unchanged resources are shared with it.
//
// The head shows pods after their restart. Moved is the only rule for restarts: it gives a pod the proxy of its replacement if the
// change alters that proxy. The new pods of an overlay use the same reinjection, and package proxyconfig merges the settings for
// both the injection and the model. Package revisions decides which revision each pod would get, and whether manifests that omit an
// istiod delete it. The restarted pods are not inputs, so intermediate meshes apply Moved again.
package overlay
