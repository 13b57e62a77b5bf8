// Package release describes what a repository deploys from a Helm chart or from a source outside the repository.
// The rendering stage produces these descriptions. Later stages use them to discover Istio's control plane
// and to account for resources that could not be rendered.
package release

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Kinds of the keys that a release adds to snapshot.Snapshot.Elsewhere.
const (
	// ChartRoute is the kind of a key whose name is a host that the values of an unrendered release attach to a gateway.
	ChartRoute = "ChartRoute"
	// UnrenderedSource is the kind of a key without a name. It shows that a chart or source can add resources of any kind.
	// A key with a name is a Helm release whose pods are missing.
	UnrenderedSource = "UnrenderedSource"
)

// Release is a Helm release, rendered or not, or another source of manifests that could not be read:
// a path in a different Git repository, or a remote Kustomize resource. Only Helm releases have a Chart.
type Release struct {
	// Object declares the release: a HelmRelease, Application, kustomization or settings file entry.
	// If the release was not rendered, the input has a gap with the same Object.
	Object    result.Ref
	Name      string
	Namespace string // the target namespace; empty if unknown

	Chart string // the chart name without a path, for example "istiod"
	// Repository is the URL of the chart repository or remote source. If the input does not define the
	// Flux source, it is the source's name. It is empty for a chart in this repository.
	Repository string
	Version    string // as declared, so possibly a range such as "1.27.x"

	// Values are the user's values, merged in order of precedence, without the chart's defaults.
	// They have the types of encoding/json. They can contain credentials and must never be printed.
	Values map[string]any
	// ValuesFiles are the files and ConfigMaps that contributed to Values, lowest precedence first.
	ValuesFiles []result.Source

	// Digest changes when the chart, version, values, patches, name or namespace change.
	Digest string
	// TrafficDigest is set only for a values file of istiod. It is like Digest, but only for the values that can affect traffic,
	// and points to an empty string if there are none. Acceptance files depend on Digest.
	TrafficDigest *string
	// Patches is a digest of the post-renderers or Kustomize patches that may apply to the release. It is empty if there are none.
	Patches string
	// Rendered reports whether the release's resources are in the input.
	Rendered bool
	// InGitRepository reports that the chart is a path in another Git repository, which is never downloaded.
	InGitRepository bool
	// DownloadFailed reports that downloads were allowed, but that the chart or remote resource could not be downloaded.
	DownloadFailed bool
	// Invalid reports that the release's chart or values could not be read. Values are then those of the base revision, if it has any.
	Invalid bool
	// IsSubchart reports that Chart is a missing dependency of the release's own chart. Snapshots do not store it.
	IsSubchart bool
	// Partial reports that the whole chart is available, and that only some of its templates failed.
	Partial bool
	// OmitsRoutes and OmitsBackends report that the templates that were not rendered define routes or policies,
	// and Services or workloads. They are false if the chart is not available.
	OmitsRoutes, OmitsBackends bool
	// LacksServices reports that the templates of a chart that was not rendered show that it creates no Service.
	LacksServices bool
	// InvalidTemplates are the files of a partly rendered chart that fail with any values.
	InvalidTemplates []string
	// InvalidResources are the files that make a Kustomize build fail.
	InvalidResources []string
	// BuildInputs are the directories that only this failed build reads, or else the file that declares it, from the repository's root.
	BuildInputs []string
	// OwnInputs and SharedInputs are the files and chart directories that a failed build or release reads, from the repository's root.
	// The shared ones are also read by a build or release that works.
	OwnInputs, SharedInputs []string
	// MayDeployMore reports that a rendered release has no Service, but might have one with the values that the input lacks.
	MayDeployMore bool
	// ControlPlane marks Istio installation settings that could not be translated. They can affect every proxy.
	ControlPlane bool
	// Harmless has the changes of such a setting that cannot break a request.
	Harmless Changes
	// Gap is the gap that reports a release that was not rendered.
	Gap result.Gap
}

// Changes is a set of the ways in which a release can change.
type Changes uint8

// The members of Changes. Edit is a change to this version from any other.
const (
	Addition Changes = 1 << iota
	Removal
	Edit
	// Uncompared is any value, if the base is a cluster or snapshot. Those do not show the earlier value.
	Uncompared
)

// ChangesHarmlessly reports whether the difference between two revisions is one of a release's Harmless changes.
func (r *Release) ChangesHarmlessly(base, head []Release) bool {
	if r.Harmless == 0 {
		return false
	}
	isSame := func(other Release) bool { return other.Name == r.Name && other.Object.Namespace == r.Object.Namespace }
	after := slices.IndexFunc(head, isSame)
	switch {
	case after < 0:
		return r.Harmless&Removal != 0
	case !slices.ContainsFunc(base, isSame):
		return r.Harmless&Addition != 0
	}
	return head[after].Harmless&Edit != 0
}

// IsReportedBy reports whether a gap of the input is the release's Gap. The Object is not enough, because it can declare several releases.
func (r *Release) IsReportedBy(gap result.Gap) bool {
	return gap.Object == r.Gap.Object && gap.Text == r.Gap.Text
}

// RepairedBuilds returns the kustomizations, and the Flux and Argo CD resources, that cannot be built in base but do not fail in head.
func RepairedBuilds(base, head []Release) []Release {
	fails := func(r Release) bool { return r.Gap.Kind == result.Unread && len(r.BuildInputs) > 0 }
	return slices.DeleteFunc(slices.Clone(base), func(r Release) bool {
		return !fails(r) || slices.ContainsFunc(head, func(other Release) bool {
			return fails(other) && other.Object.Kind == r.Object.Kind && other.Object.Namespace == r.Object.Namespace && other.Name == r.Name
		})
	})
}
