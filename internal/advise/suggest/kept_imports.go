package suggest

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyless"
)

// KeptImports describes the workloads of a namespace whose imports are not narrowed, for one reason.
type KeptImports struct {
	Namespace string     `json:"namespace"`
	Reason    KeptReason `json:"reason"`
	Workloads []string   `json:"workloads"` // as "kind/name"
	// Bytes is the configuration that their proxies receive now.
	Bytes int64 `json:"bytes"`
}

// KeptReason is why a workload keeps its imports.
type KeptReason string

// The reasons. --force overrides those from KeptNotReported to KeptProxyless.
const (
	KeptNotReported   KeptReason = "notReported"       // the traffic data lacks its proxy
	KeptServersOnly   KeptReason = "serversOnly"       // the metrics have no client-side series
	KeptDisabled      KeptReason = "telemetryDisabled" // a Telemetry resource disables its metrics or logs
	KeptExpired       KeptReason = "dataExpired"       // the saved traffic data is too old
	KeptShortPeriod   KeptReason = "shortPeriod"       // the data lacks a day of the week for it
	KeptBatch         KeptReason = "batchPods"         // its pods end before they have a week of data
	KeptJobNotRun     KeptReason = "jobNotRun"         // it is a CronJob that has not run in the period of the data
	KeptIdle          KeptReason = "idle"              // it has no running pod that could supply the missing data
	KeptProxyless     KeptReason = "proxyless"         // it uses proxyless gRPC, so no Envoy reports its requests
	KeptForwarder     KeptReason = "forwarder"         // it gets new backends without being redeployed
	KeptPinned        KeptReason = "pinned"            // its Sidecar has the annotation mesh-audit/keep-imports
	KeptOwned         KeptReason = "ownedSidecar"      // a controller owns its Sidecar
	KeptSharedSidecar KeptReason = "sharedSidecar"     // the namespace's Sidecar would not apply to exactly the verified proxies
	KeptMissingInput  KeptReason = "missingInput"      // the input lacks pods, an istiod or the mesh configuration
	KeptUnsafe        KeptReason = "unsafe"            // its Sidecar failed verification
	KeptNotWritable   KeptReason = "notWritable"       // --update cannot write its Sidecar; only in a plan
)

// batchKinds own pods that run once, like a Job.
var batchKinds = []string{"pod", "sparkapplication", "workflow", "taskrun"}

// runsOnce includes pods without a controller, which is how Airflow and Spark run their tasks.
func (c *client) runsOnce() bool { return c.isBatch() || slices.Contains(batchKinds, c.kind) }

func (c *client) isProxyless() bool { return proxyless.Is(c.samples[0].Pod) }

// ownKeptReason is the counterpart of keepsImports. It returns "" if the client's imports can be narrowed.
func (ev *evidence) ownKeptReason(t *target, c *client) KeptReason {
	switch {
	case c.keepsImports == "":
		return ""
	case c.forwarder != "":
		return KeptForwarder
	case t.pinnedReason() != "":
		return KeptPinned
	}
	return ev.missingEvidence(c)
}

func (ev *evidence) missingEvidence(c *client) KeptReason {
	status := c.coverage.Status
	isNamespaceCovered := status <= traffic.Silent
	switch {
	case c.isProxyless():
		return KeptProxyless
	case ev.traffic.Expired():
		return KeptExpired
	case c.awaitsRun():
		return KeptJobNotRun
	case status == traffic.Disabled:
		return KeptDisabled
	case status == traffic.ServersOnly:
		return KeptServersOnly
	case isNamespaceCovered && c.runsOnce():
		return KeptBatch
	case isNamespaceCovered && len(c.proxies) == 0 && c.kind != "vm":
		return KeptIdle
	}
	return missingDays(c)
}

// missingDays is the reason for a client that only needs more data.
func missingDays(c *client) KeptReason {
	if c.coverage.Status <= traffic.Observed {
		return KeptShortPeriod
	}
	return KeptNotReported
}

// needsForce reports whether more traffic data would not help.
func (r KeptReason) needsForce() bool { return r == KeptBatch || r == KeptIdle }

// holdBack records why no Sidecar narrows the imports of some clients.
func (dr *drafter) holdBack(clients []*client, reason KeptReason) {
	for _, c := range clients {
		dr.heldBy[c] = cmp.Or(dr.heldBy[c], reason)
	}
}

// holdBackNeighbors records the clients that keep their imports only because they share a Sidecar with one that must.
func (dr *drafter) holdBackNeighbors(t *target, clients []*client) {
	for _, c := range slices.Concat(clients, t.canaryClients()) {
		if reason := dr.ownKeptReason(t, c); reason != "" {
			dr.holdBack(slices.DeleteFunc(slices.Clone(clients), func(other *client) bool { return other.keepsImports != "" }), reason)
			return
		}
	}
}

// listKeptImports reports the workloads whose imports stay, by namespace and reason, largest first.
func (p *proposer) listKeptImports() {
	if p.Canary != "" {
		return
	}
	type key struct {
		namespace string
		reason    KeptReason
	}
	groups := map[key][]*client{}
	awaitsData := p.namespacesAwaitingData()
	for _, t := range p.targets {
		for _, c := range t.clients {
			reason := cmp.Or(p.heldBy[c], p.ownKeptReason(t, c))
			if reason.needsForce() && awaitsData[c.namespace] {
				reason = missingDays(c)
			}
			if reason != "" {
				groups[key{c.namespace, reason}] = append(groups[key{c.namespace, reason}], c)
			}
		}
	}
	current := sizesOf(p.current.Audit)
	for k, clients := range groups {
		kept := KeptImports{Namespace: k.namespace, Reason: k.reason, Bytes: current.of(clients).bytes()}
		for _, c := range clients {
			kept.Workloads = append(kept.Workloads, c.workload())
		}
		slices.Sort(kept.Workloads)
		p.report.KeptImports = append(p.report.KeptImports, kept)
	}
	slices.SortFunc(p.report.KeptImports, func(a, b KeptImports) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Reason, b.Reason))
	})
}

// namespacesAwaitingData returns the namespaces in which --force would also narrow a workload that only needs more data.
func (p *proposer) namespacesAwaitingData() map[string]bool {
	namespaces := map[string]bool{}
	for _, c := range p.sidecarClients() {
		if c.lacksEvidence && c.forwarder == "" && !p.missingEvidence(c).needsForce() {
			namespaces[c.namespace] = true
		}
	}
	return namespaces
}
