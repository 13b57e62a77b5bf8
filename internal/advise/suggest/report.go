package suggest

import (
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/advise/migration"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// KindReport is the kind of a Report.
const KindReport = "SuggestReport"

// Report lists verified changes that reduce proxy configuration.
type Report struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	// Summary of the --traffic data; omitted if the proposals are based only on the manifests.
	Traffic *TrafficSummary `json:"traffic,omitempty"`
	// Bytes is the current configuration size, summed over all proxies.
	Bytes int64 `json:"bytes"`
	// With --pushes, the traffic that istiod sends now.
	PushBytesPerSecond *int64 `json:"pushBytesPerSecond,omitempty"`
	// Combined savings of the listed proposals. The "available" field also includes the proposals that --top omits.
	Selected  Total `json:"selected"`
	Available Total `json:"available"`

	// True if the input is a cluster, and ConfigMaps that its pods refer to were not read.
	ConfigMapsUnread bool `json:"configMapsUnread,omitempty"`

	// The changes to make, in order. It is omitted without traffic data, for an incomplete input, and with -n, --top or --pushes.
	Plan *SavingsPlan `json:"plan,omitempty"`
	// The large causes that no change removes.
	Overheads []Overhead `json:"overheads,omitempty"`

	// All proposed changes, largest saving first: of push traffic with --pushes, and otherwise of configuration.
	// Each saving is relative to the current mesh, so the savings overlap.
	Ranking []Change `json:"ranking,omitempty"`
	// The alternative of moving to ambient mode.
	Ambient *migration.Plan `json:"ambient,omitempty"`
	// With --check, the namespaces without a Sidecar that receive at least 1% of all configuration, largest first.
	Unscoped []Unscoped `json:"unscoped,omitempty"`
	// Hosts that existing Sidecars list, but that no workload is known to need.
	Unused []UnusedHosts `json:"unused,omitempty"`

	// The workloads whose imports the Sidecars do not narrow, largest configuration first.
	KeptImports []KeptImports `json:"keptImports,omitempty"`

	// The saving and the measured risk of --per namespace and --per workload.
	Levels []LevelSummary `json:"levels,omitempty"`
	// Other signs that an existing Sidecar omits a host; omitted without traffic data.
	Signs *Signs `json:"signs,omitempty"`
	// Settings that log requests to omitted hosts; omitted unless access logs are known to be off.
	AccessLogs []LogSetting `json:"accessLogs,omitempty"`
	// The saving of the listed proposals if those settings are applied too.
	SavingWithAccessLogs *Saving `json:"savingWithAccessLogs,omitempty"`

	Missing   []MissingHost `json:"missing"`
	Proposals []Proposal    `json:"proposals"` // proposed Sidecars, in the recommended rollout order
	Notes     []Note        `json:"notes"`
	Skipped   []Skipped     `json:"skipped"`
	Warnings  []string      `json:"warnings"`
	// PromQL query that reveals requests to hosts that the new Sidecars omit
	WatchQuery  string              `json:"watchQuery,omitempty"`
	Gaps        []result.Gap        `json:"gaps"`
	Diagnostics []result.Diagnostic `json:"diagnostics,omitempty"`

	warningKinds              map[string]WarningKind
	forGateways, onlyGateways bool // see IsForGateways and HasOnlyGateways
	unsafeFilterBytes         result.Growth
	declined                  []string // the namespaces that the destination does not take
	hasUnverified             bool
	unseen                    []string // see UnseenNamespaces
	hasRequestedLogs          bool
	addOnly                   bool
	inManifests               map[snapshot.Key]bool // the Sidecars that were read from files
	routed                    map[string]bool       // see routedHosts
	dependencies              *dependency.Index
	silent                    map[string][]string     // see recordSilence
	revised                   entryRevisions          // see reviseOwnEntries
	origins                   map[snapshot.Key]string // see recordOrigins

	current *audit.Computation
	applied func() (*audit.Computation, error) // the mesh with the listed proposals
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// Change summarizes the proposed Sidecars, or one note.
type Change struct {
	Kind     NoteKind `json:"kind"`
	Name     string   `json:"name"`
	Saving   Saving   `json:"saving"`
	Evidence Evidence `json:"evidence"`
}

// Evidence is what a change was verified against.
type Evidence string

// The kinds of evidence. Every change keeps the configuration of the hosts that the manifests refer to.
const (
	ObservedTraffic  Evidence = "traffic"        // the observed requests also keep their outcomes
	ConfiguredRoutes Evidence = "routes"         // there is no traffic data, but the change hides no service from a sidecar
	ClientsUnknown   Evidence = "clientsUnknown" // the change can break clients that no traffic data covers
)

// UnusedHosts are egress hosts of a Sidecar that have no observed traffic, and that no manifest requires.
type UnusedHosts struct {
	Sidecar result.Ref `json:"sidecar"`
	Hosts   []string   `json:"hosts"`
}

// TrafficSummary counts the distinct client-host pairs in the traffic data.
type TrafficSummary struct {
	Pairs int `json:"pairs"`
	// Matched pairs have both their client and their host in the input.
	Matched int `json:"matchedPairs"`
	// Pairs whose client has no sidecar, for example in ambient mode. Sidecar resources do not affect them.
	WithoutSidecar int   `json:"pairsWithoutSidecar,omitempty"`
	WindowSeconds  int64 `json:"windowSeconds,omitempty"` // longest observed period of a selected client; omitted if unknown
	// Clients that keep their imports, unless --force is specified.
	Uncovered []ClientReason `json:"uncovered,omitempty"`
}

// Saving is the proxy configuration and the memory that a proposed change saves.
// Values are negative if the configuration grows.
type Saving struct {
	Bytes int64 `json:"bytes"` // configuration saved, summed over all proxies
	// ProxyMemory is the estimated reduction of start-up memory, summed over all proxies.
	ProxyMemory int64 `json:"proxyMemoryBytes"`
	// IstiodMemory is the estimated reduction of peak memory on one istiod pod.
	IstiodMemory int64 `json:"istiodMemoryBytes"`
	// With --pushes, the reduction of istiod's traffic. It is set for "selected", "ranking" and "notes".
	PushBytesPerSecond int64 `json:"pushBytesPerSecond,omitempty"`
}

// Total is the combined effect of several proposals.
type Total struct {
	Sidecars int    `json:"sidecars"`
	Saving   Saving `json:"saving"`
}

// Proposal is a Sidecar to create or update.
type Proposal struct {
	Object   result.Ref `json:"object"`
	Update   bool       `json:"update"`             // the Sidecar already exists
	Requires string     `json:"requires,omitempty"` // name of a proposed workload Sidecar to apply first
	// Names of all proposed workload Sidecars to apply first.
	RequiresAll []string `json:"requiresAll,omitempty"`
	Proxies     int      `json:"proxies"`
	// PerProxy is the mean configuration size in bytes before and after.
	PerProxy result.Growth `json:"perProxy"`
	Saving   Saving        `json:"saving"`
	Hosts    []Host        `json:"hosts"`
	// Workloads with no outbound requests in the traffic data, CronJobs first.
	Silent []string `json:"noTrafficFrom,omitempty"`
	Risks  []Risk   `json:"risks,omitempty"`

	// The Argo CD, Flux or Helm resource that deploys the Sidecar or, for a new Sidecar, the workloads.
	ManagedBy string `json:"managedBy,omitempty"`

	moved    bool
	repairs  bool       // see draft
	adds     needs      // the missing hosts
	replaces result.Ref // the Sidecar that omits them
	sidecar  sidecar
	earlier  *replaced      // see rememberReplaced
	silenced []ignore.Entry // see draft
	origins  string         // see draft
	rank     rank
	saved    loads
}

// Moved reports whether --update copies the Sidecar from another file.
func (p *Proposal) Moved() bool { return p.moved }

type sidecar = snapshot.Config[*networking.Sidecar]

// Host is an entry in the hosts list of an egress listener.
type Host struct {
	Listener int    `json:"listener"` // index in spec.egress
	Host     string `json:"host"`     // egress host, as "namespace/dnsName"
	Evidence string `json:"evidence"`
}

// Outcome is what happens to a request for a host that a Sidecar omits.
type Outcome string

// The outcomes of unobserved requests.
const (
	Misrouted   Outcome = "misrouted"   // another service's wildcard listener accepts the connection
	Unresolved  Outcome = "unresolved"  // the DNS proxy no longer answers for the ServiceEntry
	Blocked     Outcome = "blocked"     // REGISTRY_ONLY
	Reset       Outcome = "reset"       // plaintext to a server with STRICT mTLS
	EgressProxy Outcome = "egressProxy" // sent to outboundTrafficPolicy.egressProxy
	Passthrough Outcome = "passthrough" // delivered without mTLS, routes or traffic policy
	Arrives     Outcome = "arrives"     // it loses nothing; only for a step of the plan
)

// Outcomes lists the outcomes of a Risk, most severe first.
var Outcomes = []Outcome{Misrouted, Unresolved, Blocked, Reset, EgressProxy, Passthrough}

// Risk describes what would happen to requests for hosts that a proposed Sidecar no longer imports.
type Risk struct {
	Outcome Outcome `json:"outcome"`
	Hosts   int     `json:"hosts"`
	Example string  `json:"example"`
	// All hosts with this outcome, sorted.
	Names []string `json:"hostNames,omitempty"`

	exposed []string // Names and kept, shared with other proposals
	kept    map[string]bool
}

// Finding identifies the client and the Sidecar that a result of the check is about.
type Finding struct {
	Namespace string     `json:"namespace"` // of the client
	Client    string     `json:"client"`    // the client, as "namespace/workload"
	Sidecar   result.Ref `json:"sidecar"`
	// The Argo CD, Flux or Helm resource that deploys the Sidecar.
	ManagedBy string `json:"managedBy,omitempty"`

	ownerReason string
}

// MissingHost is a host in use that an existing Sidecar does not import.
type MissingHost struct {
	Finding
	Host string `json:"host"`
	// True if the host is in the client's env, args or ConfigMaps, but not in the traffic data.
	Declared bool `json:"declared,omitempty"`
	// Set if the client's proxy itself connects to the host, such as "tracing provider otel".
	Provider string `json:"provider,omitempty"`
	// What happens while the proxy cannot reach it, such as "the check is skipped".
	Consequence string `json:"consequence,omitempty"`
}

// NoteKind identifies the setting that a Note changes.
type NoteKind string

// The kinds of notes.
const (
	GatewayClusterFilter  NoteKind = "gatewayClusterFilter"
	HeadlessListeners     NoteKind = "headlessListeners"
	ExportTo              NoteKind = "exportTo"
	DiscoverySelectors    NoteKind = "discoverySelectors"
	PeerMetadataDiscovery NoteKind = "peerMetadataDiscovery"
	Sidecars              NoteKind = "sidecars" // only in the ranking
)

// Note is a proposed change to an installation setting or a Service that reduces proxy configuration.
// Its saving is relative
// to the current mesh, so it can overlap with the savings of other changes.
type Note struct {
	Kind   NoteKind `json:"kind"`
	Title  string   `json:"title"`
	Steps  []string `json:"steps"`
	Risk   string   `json:"risk"`
	Saving Saving   `json:"saving"`
	// The flags with which diff and scope preview the change; omitted if it also needs an edit of a resource.
	PreviewFlags []string `json:"previewFlags,omitempty"`
	// For the gateway cluster filter, the configuration of all gateways before and after the change.
	GatewayBytes result.Growth `json:"gatewayBytes,omitzero"`
	// Shell commands that perform the steps in a cluster. They omit a Service that must be edited in its repository.
	Commands []string `json:"commands,omitempty"`
	// Shell commands that restore the values that Commands overwrites.
	RestoreCommands []string `json:"restoreCommands,omitempty"`

	name         string   // see Change
	hidesUnused  bool     // see HidesUnused
	commandSteps []string // the steps that Commands performs
	namespaces   []string // of the edited resources; set only for a change that can be a step of the plan
	// The sizes after the change.
	proxies []result.Proxy
	groups  []result.Group
	scopes  capacity.ScopeSizes
}

// Skipped is a change that was considered but is not safe to propose.
type Skipped struct {
	Subject string `json:"subject"`
	Reason  string `json:"reason"`
}
