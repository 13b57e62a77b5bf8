package change

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// absentClients decides whether a service account that a policy names, and that no pod uses, can belong to a workload
// outside the input. If it cannot, the policy's entry is obsolete and removing it is harmless.
type absentClients struct {
	networks [2]*dataplane.Network
	names    []string // of the clients that only the traffic data contains
	// observedIn has the namespaces of the clients that only the traffic data contains. "" is an unknown namespace.
	observedIn map[string]bool
	reasons    map[[2]string]effect.Message // by namespace and service account
}

func newAbsentClients(networks [2]*dataplane.Network, seen *traffic.Seen) *absentClients {
	a := &absentClients{networks: networks, observedIn: map[string]bool{}, reasons: map[[2]string]effect.Message{}}
	if seen != nil {
		a.names, _ = seen.Strangers(slices.Concat(Workloads(networks[reach.Base]), Workloads(networks[reach.Head])))
	}
	if seen.Expired() { // these clients might have been retired since
		return a
	}
	for _, name := range a.names {
		a.observedIn[name[:max(strings.IndexByte(name, '/'), 0)]] = true
	}
	return a
}

// mayExist requires evidence in both meshes, so that a change can remove a release together with its principal.
func (a *absentClients) mayExist(namespace, account string) bool {
	key := [2]string{namespace, account}
	reason, known := a.reasons[key]
	if !known {
		if a.reason(a.networks[reach.Base], namespace, account).Problem != "" {
			reason = a.reason(a.networks[reach.Head], namespace, account)
		}
		a.reasons[key] = reason
	}
	return reason.Problem != ""
}

// reason explains why one mesh may lack a workload that uses a service account. The result is zero if nothing suggests that.
func (a *absentClients) reason(network *dataplane.Network, namespace, account string) effect.Message {
	observed := a.observedIn[namespace] || a.observedIn[""]
	otherClusters := slices.ContainsFunc(network.Mesh.Views, func(v *mesh.View) bool { return v.MissingClusters != nil })
	answer := network.MeshInventory().Object(snapshot.Key{Kind: "ServiceAccount", Namespace: namespace, Name: account})
	for _, snap := range network.Mesh.Snapshot.Clusters() {
		switch {
		case observed && (otherClusters || !snap.Running()):
			return effect.Problem("the traffic data has clients that are not in the input").
				Next("Add their manifests " + effect.ToInput + ", or their cluster with --remote")
		case answer.Reason != "" && !snap.Running() && (otherClusters || snap.Has(snapshot.Key{Kind: "Namespace", Name: namespace})):
			return answer.Message()
		}
	}
	return effect.Message{}
}

// weighUnconfirmedClient handles a client that may not exist. Only its new failures matter.
// Traffic data shows whether they are real. Without it, they make the analysis incomplete.
func (c *classifier) weighUnconfirmedClient(v *verdict) {
	switch {
	case !v.Client.Unconfirmed:
	case v.category != broken:
		v.category = ignored
	case c.traffic == nil:
		c.blockOnUnconfirmedClient(v)
	}
}

func (c *classifier) blockOnUnconfirmedClient(v *verdict) {
	v.category = unused
	namespace, account := reach.ParsePrincipal(v.Client.Sources[reach.Base].Principal)
	reason := c.absent.reasons[[2]string{namespace, account}]
	nextStep := "To show that the client sends no requests, use --traffic."
	if reason.NextStep != "" {
		nextStep = reason.NextStep + ". " + nextStep
	}
	c.gaps.Block("absent-client", result.Ref{},
		effect.Problem("the change breaks requests from service account %s/%s, which is listed in an AuthorizationPolicy.",
			namespace, account).
			Explain("No pod in the input uses this service account, but %s.", effect.Wording(reason.Problem)).
			Next("%s", effect.Wording(nextStep)))
}
