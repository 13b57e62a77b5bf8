package migration

import (
	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Plan shows which namespaces can move from sidecars to ambient mode, and how.
type Plan struct {
	// True with --ambient. Otherwise, the states come from the resources alone, and there are no steps.
	Simulated  bool        `json:"simulated"`
	Namespaces []Namespace `json:"namespaces"`
	Memory     Memory      `json:"memory"`
	// The remaining steps, in order. The state after each one was compared with the current mesh.
	Steps []Step `json:"steps"`
	// The number of later steps that are omitted, because a large mesh is planned a few steps at a time.
	OmittedSteps int `json:"omittedSteps,omitempty"`
	// Effects of the steps that the simulation cannot rule out or does not show.
	Risks []string `json:"risks,omitempty"`
}

// State is what a namespace needs before it can move to ambient mode.
type State string

// The states of a namespace.
const (
	Ready         State = "ready"
	NeedsWaypoint State = "needsWaypoint"
	NeedsDecision State = "needsDecision" // the move loses something, which --force accepts
	Blocked       State = "blocked"
)

// States lists all states, from the easiest to the hardest.
var States = []State{Ready, NeedsWaypoint, NeedsDecision, Blocked}

// Namespace is the result for a namespace that has sidecars or is in ambient mode.
type Namespace struct {
	Name  string `json:"name"`
	State State  `json:"state"`
	// The reasons for the state, the deciding one first. For a planned namespace that needs a decision, these are the accepted losses.
	Reasons []Reason `json:"reasons,omitempty"`
	// True if the plan moves the namespace.
	Planned bool `json:"planned"`
	// True if no workload of the namespace has a sidecar anymore.
	Migrated bool `json:"migrated,omitempty"`
	// Namespaces with clients that must move first.
	After []string `json:"after,omitempty"`
	// Idle memory of the namespace's sidecars today.
	SidecarMemory int64 `json:"sidecarMemoryBytes"`
	// Memory that Sidecar resources would save instead. It is set only with --ambient.
	SavedBySidecars int64 `json:"savedBySidecarsBytes,omitempty"`
	// Memory that ambient mode would save, after the cost of one waypoint replica and before that of ztunnel.
	SavedByAmbient int64 `json:"savedByAmbientBytes,omitempty"`
}

// Reason is a fact that determines the state of a namespace.
type Reason struct {
	State  State      `json:"state"`
	Object result.Ref `json:"object,omitzero"`
	Text   string     `json:"text"`
	Remedy string     `json:"remedy,omitempty"`
}

// Memory is the estimated effect of moving the planned namespaces on the memory of idle proxies.
type Memory struct {
	Sidecars  int64 `json:"removedSidecarsBytes"`
	Waypoints int64 `json:"addedWaypointsBytes"` // with one replica each
	// The added memory of ztunnel on one node.
	PerNode int64 `json:"ztunnelPerNodeBytes"`
	// The number of nodes; omitted if the input has no Nodes.
	Nodes int `json:"nodes,omitempty"`
	// The net saving. If the input has no Nodes, the cost of ztunnel is not subtracted.
	Saved int64 `json:"savedBytes"`
	// If the input has no Nodes, the number of nodes at which ztunnel uses up the saving.
	BreakEvenNodes int64 `json:"breakEvenNodes,omitempty"`
}

// StepKind is the purpose of a step.
type StepKind string

// The kinds of steps, in their order.
const (
	Install StepKind = "install" // has only commands, which depend on how Istio was installed
	Prepare StepKind = "prepare"
	Switch  StepKind = "switch"
	CleanUp StepKind = "cleanUp"
)

// Step is a set of changes after which the migration can pause.
type Step struct {
	Kind  StepKind `json:"kind"`
	Title string   `json:"title"`
	// The workloads that lose their sidecars, as "namespace/name".
	Workloads []string `json:"workloads,omitempty"`
	// Complete resources, to apply first.
	Apply  []map[string]any `json:"apply"`
	Patch  []Patch          `json:"patch"`
	Delete []Target         `json:"delete"`
	// Shell commands that perform the patches, deletions and restarts in a safe order, after the resources are applied.
	Commands []string `json:"commands"`
	// Shell commands that revert the step.
	Undo []string `json:"undo"`

	moved []*workload
}

// Target identifies a resource to patch or delete.
type Target struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace"` // empty for a Namespace
	Name       string `json:"name"`
}

// Patch changes some fields of an existing resource.
type Patch struct {
	Target
	// A JSON merge patch (RFC 7386).
	MergePatch map[string]any `json:"mergePatch"`
}

// Count returns the number of namespaces in a state that still have sidecars.
func (p *Plan) Count(state State) (n int) {
	for i := range p.Namespaces {
		if p.Namespaces[i].State == state && !p.Namespaces[i].Migrated {
			n++
		}
	}
	return n
}

// Withhold removes the steps, for an input that is too incomplete to act on.
func (p *Plan) Withhold() {
	p.Steps = []Step{}
	p.OmittedSteps = 0
	p.Risks = nil
}
