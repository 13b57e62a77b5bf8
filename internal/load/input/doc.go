// Package input resolves the input flags to one or two meshes and reads them from files, a cluster, a Git revision
// or a saved report, optionally as an overlay on another mesh. Its errors refer to command-line flags.
//
// What only a later release reads is no edit. Every release stores the same digest of a pod template, in Workload.Written and in the
// names of pods. If istiod's is unchanged, a snapshot file or a saved report takes the variables of the other side.
// Manifests that are compared with such a file resolve their version ranges as the file did, so they derive the same templates.
// If both sides are stored files, install.AdoptPatches edits the derived resources of one instead.
//
// Unknown workloads are assumed last: placeholder.AddWorkloads adds idle pods and their servers to the finished snapshots, so
// overlays get them too. Package reach never groups an assumed sidecar with real clients, and package change turns the findings that
// only assumed workloads show into gaps. Package verdict takes the sizes of real proxies from a second prediction without those
// servers, and lint runs both with and without assumed workloads.
package input
