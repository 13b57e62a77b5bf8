// Package meshaudit is the root of the mesh-audit library, which predicts the configuration that istiod sends to each proxy.
//
// Only these packages are meant for other programs:
//
//   - [github.com/mesh-audit/mesh-audit/audit/input] reads a mesh from manifests, a Git revision or a snapshot.
//   - [github.com/mesh-audit/mesh-audit/audit/load] and [github.com/mesh-audit/mesh-audit/audit/complete] are its two steps for manifests.
//     Both ways produce the type of [github.com/mesh-audit/mesh-audit/audit/snapshot].
//   - [github.com/mesh-audit/mesh-audit/audit] predicts each proxy's configuration, and compares two predictions.
//   - [github.com/mesh-audit/mesh-audit/audit/lint] finds problems in a mesh.
//   - [github.com/mesh-audit/mesh-audit/audit/fates] finds the requests that a change breaks.
//   - [github.com/mesh-audit/mesh-audit/audit/result] defines the reports, and [github.com/mesh-audit/mesh-audit/report] prints them.
//
// The comment of each type names its supported members. The supported functions of report are Scope, Diff, Lint, JSON and
// DocumentJSON, with their options. Every other exported name serves the plugin, and can change.
//
// audit.Compare lists differences, but gives no verdict. For the verdict and exit code of the diff command, call
// [github.com/mesh-audit/mesh-audit/plugin.Main].
//
// # Rendering starts your program again
//
// Helm charts, kustomizations and other templates are rendered in child processes, which limit their time and memory.
// Each child is your own executable ([os.Executable]), with MESH_AUDIT_RENDER_TASK in its environment.
// An init function of this library takes over the child, so your main function does not run there and needs no setup.
//
// Any package that Go initializes before that function runs its init functions and variable initializers again in each child.
// These must not read standard input or write to standard output, which carry the rendering requests and results.
// Move other side effects, such as listening on a port or locking a file, to main.
// The same applies on Linux to the process that supervises the command of --render.
package meshaudit
