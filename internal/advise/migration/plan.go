package migration

import (
	"slices"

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
	// Set if pods that should be in ambient mode are outside the mesh. No workload moves until that is repaired.
	Stopped string `json:"stopped,omitempty"`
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
	// If the namespace is the root of a chain of refusals, the namespaces that wait for it, directly or through others.
	HoldsBack []string `json:"holdsBack,omitempty"`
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
	// The namespaces whose clients keep their sidecars, if the reason ends when they move.
	WaitsFor []string `json:"waitsFor,omitempty"`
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

// The kinds of steps.
const (
	Install StepKind = "install" // installs components, or restarts sidecars to use them
	Prepare StepKind = "prepare"
	Switch  StepKind = "switch"
	CleanUp StepKind = "cleanUp"
)

// Step is one commit. Its changes can be applied in any order, and the migration can pause after it.
type Step struct {
	Kind  StepKind `json:"kind"`
	Title string   `json:"title"`
	// A digest of the step's changes, for the names of files.
	ID string `json:"id,omitempty"`
	// True for an installation that the cluster may already have. Later runs on the same input repeat this step.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// Conditions that the input cannot confirm. Check them before the step.
	Requires []string `json:"requires,omitempty"`
	// Conditions to wait for before the next step.
	Ready []string `json:"ready,omitempty"`
	// The Argo CD Applications, Flux resources and Helm releases whose sources must change.
	ManagedBy []string `json:"managedBy,omitempty"`
	// For a cluster, a file name for a snapshot before the step. Planning from that snapshot prints the step and its undo again.
	Snapshot string `json:"snapshot,omitempty"`
	// For a step that updates copies of policies, the requests whose outcome changes.
	Effects []string `json:"effects,omitempty"`
	// The workloads whose pods restart, as "namespace/name".
	Restarts []string `json:"restarts,omitempty"`
	// The workloads that lose their sidecars, as "namespace/name".
	Workloads []string `json:"workloads,omitempty"`
	// Complete resources to create or replace.
	Apply  []map[string]any `json:"apply"`
	Patch  []Patch          `json:"patch"`
	Delete []Target         `json:"delete"`
	// Shell commands that perform the patches and deletions, and wait. For a managed resource, a comment says what to change in its source.
	Commands []string `json:"commands"`
	// Shell commands that revert the step.
	Undo []string `json:"undo"`

	// inCommit replaces Commands and Undo if a reconciler manages any resource of the step.
	inCommit       struct{ commands, undo []string }
	fluxReleases   []string // the Flux HelmReleases among ManagedBy
	changesCluster bool     // a resource has neither a file nor a reconciler

	origins           []Origin // of all changes
	manualEdits       []string // the instructions for resources that the plan cannot patch
	manualRestarts    []string // the instructions for pods that a commit does not replace
	restartCommands   []string // for the workloads whose pod templates do not change
	assumedNamespaces []string // see draft.assumesSidecars

	copies map[Resource]copyOrigin // of the resources in Apply

	moved     []*workload
	edited    []*workload // whose pod templates change
	fullParts []Step      // see makeRoom
	isPartial bool        // the next step continues its changes, so one comparison covers both
	repeats   bool        // later runs on the same kind of input plan it again
	isAssumed bool        // the simulation starts after it
}

// Resource identifies a resource that a step changes.
type Resource struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace"` // empty for a Namespace
	Name       string `json:"name"`
}

// Origin is where a resource is changed.
type Origin struct {
	// The resource's manifest, or the kustomization that needs a patch.
	Source result.Source `json:"source,omitzero"`
	// The resource's manifest, if source is a kustomization.
	DefinedIn result.Source `json:"definedIn,omitzero"`
	// The other environments or reconcilers that deploy the manifest. An edit of that file would affect them too.
	SharedWith string `json:"sharedWith,omitempty"`
	// The Argo CD Application, Flux resource or Helm release that deploys the resource, and would revert other changes.
	ManagedBy string `json:"managedBy,omitempty"`

	isFluxRelease bool
	hasNoSource   bool   // a Namespace that no manifest defines
	writtenFile   string // the file that --update would write; empty if there is none
	field         string // see delivery.Place.Field
	noPruning     string // see delivery.Place
	listedIn      string // the kustomization that must list a new file
}

// Target is a resource to delete.
type Target struct {
	Resource
	Origin
}

// Patch changes some fields of an existing resource.
type Patch struct {
	Resource
	Origin
	// A JSON merge patch (RFC 7386).
	MergePatch map[string]any `json:"mergePatch"`
	// If set, apply this strategic merge patch instead. It also removes the istio-proxy container, which a merge patch cannot do.
	StrategicMergePatch map[string]any `json:"strategicMergePatch,omitempty"`

	previousSpec any // set if the patch replaces a list of the spec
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

// Waits reports whether a namespace is refused only because other namespaces keep their sidecars.
func (n *Namespace) Waits() bool {
	isOwn := func(r Reason) bool { return len(r.WaitsFor) == 0 }
	return !n.Planned && len(n.Reasons) > 0 && !slices.ContainsFunc(n.Reasons, isOwn)
}

// WaitsFor returns the namespaces that a namespace's reasons wait for.
func (n *Namespace) WaitsFor() (names []string) {
	for _, reason := range n.Reasons {
		names = append(names, reason.WaitsFor...)
	}
	return distinct(names)
}

// markRoots lists, for each namespace with a reason of its own, the namespaces that it holds back.
func (p *Plan) markRoots() {
	waiting := map[string][]string{} // by the namespace that they wait for
	for i := range p.Namespaces {
		if ns := &p.Namespaces[i]; !ns.Planned {
			for _, name := range ns.WaitsFor() {
				waiting[name] = append(waiting[name], ns.Name)
			}
		}
	}
	for i := range p.Namespaces {
		root := &p.Namespaces[i]
		if root.Planned || root.Waits() {
			continue
		}
		chain := []string{root.Name}
		for next := 0; next < len(chain); next++ {
			chain = append(chain, filter(waiting[chain[next]], func(name string) bool { return !slices.Contains(chain, name) })...)
		}
		root.HoldsBack = distinct(chain[1:])
	}
}

// Withhold removes the steps, for an input that is too incomplete to act on.
func (p *Plan) Withhold() {
	p.Steps = []Step{}
	p.OmittedSteps = 0
	p.Risks = nil
}
