package result

import (
	"maps"
	"strings"
)

// CallFate classifies a change in a request's outcome.
type CallFate string

// The fates of calls that end otherwise, worst first.
const (
	CallFails     CallFate = "fails"     // it was answered or passed on, and is refused or not reached now
	CallUnjudged  CallFate = "notJudged" // what it ends in now depends on what is not modelled
	CallPassedOn  CallFate = "passedOn"  // it was answered, and leaves the mesh to the address that was called now
	CallUncalled  CallFate = "uncalled"  // it would fail now, but nobody is known who makes it
	CallElsewhere CallFate = "elsewhere" // others answer it, or as many do in other shares
	CallWorks     CallFate = "works"     // it failed, and does not any more

	// CallUnreachable means that the change declares a route or dependency for the request, and that it does not work.
	CallUnreachable CallFate = "unreachable"
)

// CallFates are all of them, in their order.
var CallFates = []CallFate{CallFails, CallUnjudged, CallPassedOn, CallUncalled, CallElsewhere, CallWorks, CallUnreachable}

// Rerouted reports whether a different set of services receives the request, or whether it bypasses its egress gateway.
// A host that was passthrough traffic and now has its own service is not rerouted.
func (c *CallChange) Rerouted() bool {
	if c.BypassedGateway != "" {
		return true
	}
	if to := c.After.AnsweredBy; c.Before.Fate == "passed on" && len(c.Before.AnsweredBy) == 0 && len(to) == 1 {
		suffix, isWildcard := strings.CutPrefix(to[0].Service, "*")
		if to[0].Service == c.Call.Host || isWildcard && strings.HasSuffix(c.Call.Host, suffix) {
			return false
		}
	}
	services := func(o *Outcome) map[string]bool {
		out := map[string]bool{}
		for _, a := range o.AnsweredBy {
			out[a.Service] = true
		}
		return out
	}
	return c.Fate == CallElsewhere && !maps.Equal(services(&c.Before), services(&c.After))
}

// Admitted tells whether policies refused the call, and do no longer.
func (c *CallChange) Admitted() bool {
	return c.LostProtection != "" ||
		c.Fate == CallWorks && !c.GainedMutualTLS && (c.Before.Status == 401 || c.Before.Status == 403 || c.Before.Reason == DeniedByPolicy)
}

// CallChange is a request whose outcome differs between base and head.
type CallChange struct {
	Fate CallFate `json:"fate"`
	// An example client: a sidecar, a gateway or a pod without a proxy. A hypothetical client has no name.
	From    Caller `json:"from"`
	Callers int    `json:"callers"` // number of client or gateway pods with this outcome
	Call    Call   `json:"call"`
	Alike   int    `json:"alike"` // number of similar requests to the same host
	// Number of workloads without running pods that have this outcome. "callers" omits them.
	IdleCallers int `json:"idleCallers,omitempty"`
	// True if the request appears in the --traffic data.
	Seen bool `json:"seen,omitempty"`
	// True if a client counts as a sender although no traffic data has its request: it names the host, or the data does not cover it.
	Presumed bool    `json:"presumed,omitempty"`
	Before   Outcome `json:"before"`
	After    Outcome `json:"after"`
	// IDs of the changed resources or settings (see "inputs") that cause the new outcome. Unless "unconfirmed" is set,
	// reverting them restores the earlier outcome for every client.
	Causes []string `json:"causes,omitempty"`
	// The causes of a new failure, as the explain command reports them. A gap reports any failures that were skipped.
	Why []Cause `json:"why,omitempty"`
	// LostProtection describes a security check that applied to the request before the change and no longer does.
	LostProtection string `json:"lostProtection,omitempty"`
	// The egress gateway or waypoint, as "namespace/name", that forwarded the request before the change and no longer does.
	BypassedGateway string `json:"bypassedGateway,omitempty"`
	// The host of the Service that denies the request, if the change sends the request there and edits no security policy that causes this.
	NewDestination string `json:"newDestination,omitempty"`
	// True if ztunnel rejected the client's plaintext, and the client now uses mutual TLS. That does not count as admitted.
	GainedMutualTLS bool `json:"gainedMutualTLS,omitempty"`
	// True if the request only gains a route to a Service that the input lacks, so it is unknown whether it succeeds.
	ToAssumedService bool `json:"toAssumedService,omitempty"`
	// SparesSomePaths is true if the client's request for "/" fails, but one for another path of the host works.
	SparesSomePaths bool `json:"-"`
	// SecondFault is the reason why the request would still fail if the reported failure were repaired.
	SecondFault OutcomeReason `json:"secondFault,omitempty"`
	// True if the outcome changes only when all resources listed in "causes" are applied together.
	Together bool `json:"together,omitempty"`
	// True if different clients have different causes. "causes" lists those of all clients.
	PerClient bool `json:"perClient,omitempty"`
	// True if "causes" lists only possible causes, because they could not be tested. The list can also be incomplete.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// Suspects are the IDs of the inputs that can affect the request, including its causes. Acceptance files store their digest.
	Suspects []string `json:"-"`

	// The full name of the requested host. The example in "call" can use a short name.
	Host string `json:"host,omitempty"`
	// ID of the entry in "clientGroups" that lists every client with this outcome.
	ClientGroup string `json:"clientGroup,omitempty"`
	// Every simulated request with this outcome, including the example.
	Requests []AffectedRequest `json:"requests,omitempty"`
	// True if the --traffic data has the example's method and path.
	SeenRequest bool `json:"seenRequest,omitempty"`
	// The steps of the example request before the change. "pathAfter" has those after the change.
	PathBefore []string `json:"pathBefore,omitempty"`
	PathAfter  []string `json:"pathAfter,omitempty"`
	// The route or dependency that declares the request, if the request matches --fail-on unreachable.
	Declaration *Declaration `json:"declaration,omitempty"`
	// For a failure inside the mesh, the affected clients that are known to need the host.
	KnownClients []KnownClient `json:"knownClients,omitempty"`
	// FormerClients are the affected clients whose address for the host the change removes, with the evidence in the base.
	FormerClients []KnownClient `json:"-"`
	// HasGuessedNamespace is true if the client or the destination is in namespace default only because its manifest names none.
	HasGuessedNamespace bool `json:"-"`
	// If an edited Sidecar is a cause, the egress hosts that the Sidecars of the known clients lack for this request.
	MissingImports []Fix `json:"missingImports,omitempty"`
	// IsRepaired is true if the request no longer fails with Diff.Repair. Otherwise, RepairNote can say why that omits the request.
	IsRepaired bool   `json:"-"`
	RepairNote string `json:"-"`
	// ExcludedBySidecar is true if an egress host that starts with "~" excludes the host, so that no import can fix the request.
	ExcludedBySidecar bool `json:"-"`
	// For a potential failure, the proxies or files that would have recorded the request, if a client had sent it.
	Witnesses []string `json:"witnesses,omitempty"`
	// Set if the traffic data cannot show whether the clients send the request.
	MissingData []MissingData `json:"missingData,omitempty"`
	// Set if the change is accepted.
	Accepted *Acceptance `json:"accepted,omitempty"`
}

// DeclarationKind classifies a Declaration.
type DeclarationKind string

// The kinds of declarations.
const (
	NewRoute      DeclarationKind = "newRoute"      // a route that the change adds
	HiddenRoute   DeclarationKind = "hiddenRoute"   // a route whose requests all match another route first
	NewDependency DeclarationKind = "newDependency" // a host that a workload names only after the change
)

// Declaration is the part of a manifest which shows that a request is meant to work.
type Declaration struct {
	Kind   DeclarationKind `json:"kind"`
	Object Ref             `json:"object"`
	Field  string          `json:"field,omitempty"` // such as "spec.http[1]"
	// True if only one of several reported requests has to work, and a shared ConfigMap does not show which.
	Ambiguous bool `json:"ambiguous,omitempty"`
}

// KnownClient is a workload that is known to need a host.
type KnownClient struct {
	Client string `json:"client"` // as "namespace/name"
	// The evidence, as a phrase that follows the client's name, such as "names cart.shop in its env".
	Evidence string `json:"evidence"`
	Object   Ref    `json:"object,omitzero"` // the resource that contains the evidence; not set for observed traffic
	// True if the evidence is only that the client's proxy sends its traces or access logs to the host.
	Telemetry bool `json:"telemetry,omitempty"`
	// IsScaledToZero is true if the client has 0 replicas after the change, and nothing starts it on demand.
	IsScaledToZero bool `json:"-"`
}
