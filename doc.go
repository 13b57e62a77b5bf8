// Package meshaudit is the root of the mesh-audit library, which predicts the configuration that istiod sends to each proxy.
//
// Only these packages are meant for other programs:
//
//   - [github.com/mesh-audit/mesh-audit/audit/input] reads a mesh from manifests, a Git revision or a snapshot.
//   - [github.com/mesh-audit/mesh-audit/audit] predicts each proxy's configuration, and compares two predictions.
//   - [github.com/mesh-audit/mesh-audit/audit/lint] finds problems in a mesh.
//   - [github.com/mesh-audit/mesh-audit/audit/fates] finds the requests that a change breaks.
//   - [github.com/mesh-audit/mesh-audit/audit/result] defines the reports, and [github.com/mesh-audit/mesh-audit/report] prints them.
//
// The other exported packages stay compatible, but mainly serve the plugin.
//
// audit.Compare lists differences, but gives no verdict. For the verdict and exit code of the diff command, call
// [github.com/mesh-audit/mesh-audit/plugin.Main].
package meshaudit
