package render

import (
	"maps"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/download"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Summary describes how the input was read.
type Summary struct {
	Files, Kustomizations, FluxKustomizations, Applications int

	Notes        []string
	Deprecations []string
	Installers   []Installer
	// SourceAssumptions say which GitOps sources are assumed to be this repository.
	SourceAssumptions []string
	// Generated are the Applications whose mesh resources come from a tool that mesh-audit does not run.
	Generated []string
	// Destinations and HelmfileEnvironments are the alternatives that the corresponding settings select from.
	Destinations, HelmfileEnvironments []string

	// A comparison uses the following fields. Loading adds the facts that need decoded resources.
	Unanalyzed []Unanalyzed
	Legacy     []Unanalyzed // see legacy.go
	// ProviderResources configure load balancers. Unanalyzed has only those that a Service or Ingress in the input names.
	ProviderResources []Unanalyzed
	// NewerFields are the unknown fields of Istio resources. They are unanalyzed if Istio is newer than the supported versions.
	NewerFields []Unanalyzed
	Adopted     []Adopted
	Unset       []string // the variables that have placeholders, in the order of their first use
	Removed     []Edit   // of Helm values, in no particular order
	Patched     []Edit   // of kustomizations and patches, in no particular order
	Definitions map[source.ID][]Definition
	References  []string // the submodules, symbolic links and Git LFS pointers that were found in directories
	// HookJobs are the hooks' Jobs and Pods whose requests can depend on a transient hook. A generated name ends with "*".
	HookJobs []string
	// EarlyJobs are the hooks' Jobs and Pods that run before some ordinary resources that the change edits. Only a head has them.
	EarlyJobs []EarlyJob
	// IgnoredFields are all unknown fields, including the misplaced ones.
	IgnoredFields []IgnoredField
	// UndeployedTemplates is true for each Diagnostic.Document that only undeployed templates contain.
	UndeployedTemplates map[string]bool

	store          *helm.Store
	contacted      *download.Hosts             // by the builds that may download from any host
	ignored        []*source.IgnoredManifest   // those that would be deployed
	legacyFlags    map[string][]helm.Parameter // by release
	skippedInvalid *sync.Map                   // file names, by invalidPart
	declaredCharts []string                    // see OnlyGainsRelease
	subdirectories []subdirectory
	roots          []*entry // only if the base of the comparison has subdirectories
	changedFiles   func() ([]string, error)
	served         map[string]bool
	sync           *syncState
	deployedSets   []deployedSet
	output         []byte // of Settings.Generator
	hasUndefined   bool
	deployed       map[source.ID]bool
	entries        map[string]bool // by entry.key; true if it was read directly
	referenced     claims
	empty          []*entry // see entry.isEmpty
	unconfirmed    []string // see collectUnconfirmed
	overlays       []string // those of unconfirmed that modify a kustomization that might be deployed on its own
	newOverlays    []string // those of overlays that the base lacks
	hasDestination bool
	downloaded     map[result.Ref]bool // by step.key
	builds         map[string]*builtKustomization
	charts         map[string]*renderedChart
	values         map[string]map[string]any        // of each release, by step.chartKey
	outputs        map[result.Ref][]source.Document // by step.key

	releaseSteps     []*step             // those with a Helm release or with unused files of a helmfile
	templateOutput   map[string][][]byte // of all steps
	invalidTemplates map[string]bool     // by file name
	// Relocate, if not nil, was applied to the sources in the summary. It also applies to the gaps that a comparison derives from it.
	Relocate func(*result.Source)

	helmfiles       map[string]helmfileChoice // by source.Path.Key
	chartNamespaces map[string]string         // of unreferenced charts, by entry.key
	scripted        map[string]bool           // the charts that an Installer installs, by source.Path.Key
	unusedValues    map[string]*step          // the unreferenced charts that were rendered with their defaults, by name
	placeholders    map[string]bool           // the texts that stand in for secret or missing values
}

// Include adds the facts about other manifests that are needed to complete both inputs as one.
func (s *Summary) Include(other *Summary) {
	union := func(below, own map[string]bool) map[string]bool {
		all := map[string]bool{}
		maps.Copy(all, below)
		maps.Copy(all, own)
		return all
	}
	s.placeholders = union(other.placeholders, s.placeholders)
	s.UndeployedTemplates = union(other.UndeployedTemplates, s.UndeployedTemplates)
	s.Applications += other.Applications
	s.FluxKustomizations += other.FluxKustomizations
}
