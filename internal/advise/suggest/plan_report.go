package suggest

// SavingsPlan lists the changes to make, least risky first. Each is predicted on the mesh that the earlier ones leave.
type SavingsPlan struct {
	// The mesh before the first step.
	Now   Sizes      `json:"now"`
	Steps []PlanStep `json:"steps"`
	// The workloads that keep their imports, with the configuration that they receive after the last Sidecar step.
	KeptImports []KeptImports `json:"keptImports"`
	// The Sidecars that the plan omits, in addition to the report's skipped proposals.
	Skipped []Skipped `json:"skipped,omitempty"`
}

// Sizes are sums over all proxies.
type Sizes struct {
	Bytes       int64 `json:"bytes"`
	ProxyMemory int64 `json:"proxyMemoryBytes"`
}

// StepKind identifies a step.
type StepKind string

// The steps, in the order of a plan.
const (
	HideServices      StepKind = "hideServices"
	NamespaceSidecars StepKind = "namespaceSidecars"
	WorkloadSidecars  StepKind = "workloadSidecars"
	FilterGateways    StepKind = "gatewayClusterFilter"
)

// PlanStep is one change of a plan.
type PlanStep struct {
	Kind  StepKind `json:"kind"`
	Title string   `json:"title"`
	// The mesh after this step and all earlier ones.
	Left Sizes `json:"left"`
	// The namespaces whose resources the step edits. The gateway cluster filter edits istiod.
	Namespaces []string `json:"namespaces,omitempty"`
	// The namespaces whose Sidecars --update cannot write. The plan's sizes leave them unchanged.
	SkippedNamespaces []string `json:"skippedNamespaces,omitempty"`
	// The worst outcome of a request that the traffic data lacks.
	MissedCall Outcome `json:"missedCall"`
	// True if the known requests were traced with the change. Otherwise, --update traces them before it writes.
	Verified bool `json:"verified"`
	// Shell commands that make and check the change. Run them in order, after the earlier steps are deployed.
	Commands []string `json:"commands,omitempty"`
	// The edits that no command makes, such as the annotation of a Service in a repository.
	Instructions []string `json:"instructions,omitempty"`
	// The flags with which diff and scope preview a setting.
	PreviewFlags []string `json:"previewFlags,omitempty"`

	note     *Note
	sidecars *Report
}

// Note returns nil for a step that writes Sidecars.
func (s *PlanStep) Note() *Note { return s.note }

// Sidecars returns a report with only the proposals and warnings of the step, or nil if it has a Note.
func (s *PlanStep) Sidecars() *Report { return s.sidecars }

// Left returns the mesh after the last step.
func (p *SavingsPlan) Left() Sizes {
	if len(p.Steps) == 0 {
		return p.Now
	}
	return p.Steps[len(p.Steps)-1].Left
}
