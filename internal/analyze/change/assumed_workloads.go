package change

import (
	"maps"
	"slices"

	networking "istio.io/api/networking/v1alpha3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/injection"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// isAssumedServer reports whether nothing in a mesh shows that a host has pods; see unseen.ServerLabel.
func isAssumedServer(network *dataplane.Network, host string) bool {
	key, isAssumed := inventory.AssumedBackend(network.Mesh.Snapshot, host)
	key.Kind = "WorkloadEntry"
	return isAssumed && snapshot.Find(network.Mesh.Snapshot.WorkloadEntries, key).Labels[unseen.ServerLabel] != ""
}

// isAssumed reports whether only an assumed sidecar or server shows a verdict.
func (c *classifier) isAssumed(v *verdict) bool {
	if v.Client.IsAssumed() || v.ofAssumedPrincipals {
		return true
	}
	isInMesh := !v.Request.Source.External && v.Request.Callout == nil
	return isInMesh && !v.observed && isAssumedServer(c.Networks[reach.Base], dependency.ServiceHost(v.Destination.Name()))
}

// keepAssumedPrincipals narrows a verdict to the principals whose own namespace has an assumed sidecar and no observed clients.
// The workloads that this sidecar represents can have any service account. It changes nothing if there is no such principal.
func (c *classifier) keepAssumedPrincipals(v *verdict) (found bool) {
	var assumed reach.Set
	for id := range v.Clients.All {
		namespace, _ := reach.ParsePrincipal(c.Clients[id].Sources[reach.Head].Principal)
		isObserved := c.absent != nil && c.absent.observedIn[namespace]
		if !isObserved && hasAssumedSidecar(c.Networks[reach.Head].Mesh.Snapshot, namespace) {
			assumed.Add(id)
		}
	}
	if assumed.Empty() {
		return false
	}
	v.Clients = assumed
	v.ofAssumedPrincipals = true
	return true
}

func hasAssumedSidecar(snap *snapshot.Snapshot, namespace string) bool {
	return unseen.IsSidecar(snapshot.Find(snap.Pods, snapshot.Key{Kind: "Pod", Namespace: namespace, Name: unseen.SidecarName}))
}

// skipObservedNamespaces removes the assumed sidecars of the namespaces whose real clients are in the traffic data. Their stand-ins decide.
func (c *classifier) skipObservedNamespaces(v *verdict) {
	if !v.Client.IsAssumed() || c.absent == nil || len(c.absent.observedIn) == 0 {
		return
	}
	var unobserved reach.Set
	for id := range v.Clients.All {
		if !c.absent.observedIn[c.Clients[id].Pods[reach.Head].Namespace] {
			unobserved.Add(id)
		}
	}
	v.Clients = unobserved
}

// weighAssumedWorkloads corrects the outcomes that result from what an assumed workload lacks: an identity, a proxy or its real ports.
func (c *classifier) weighAssumedWorkloads(v *verdict) {
	base, head := c.Networks[reach.Base], c.Networks[reach.Head]
	if v.Request.Port == unseen.AnyPort && v.Destination.Ports == [2]*mesh.Port{} {
		v.category = ignored
		return
	}
	if !c.isAssumed(v) {
		return
	}
	before, after := v.Before.Worst, v.After.Worst
	isRealClientToAnyService := !v.Client.IsAssumed() && v.Destination.Service == unseen.AnyService
	switch {
	case isRealClientToAnyService && v.Destination.Namespace == unseen.PeerNamespace:
		v.category = ignored
	case c.losesPlaceholder(v), isRealClientToAnyService && isForEntries(base, v.Destination.Namespace):
		v.category = ignored
	case v.Request.Port == unseen.AnyPort && after.Outcome.Reason == dataplane.BlockedByNetworkPolicy:
		v.category = ignored
	case v.Before.AlwaysFails() && isDenied(before):
		if base.Doubt(before).Identity && v.After.AlwaysFails() && stopsEarlier(before, after) {
			v.category = broken
		}
	case v.category == passthrough && expectsMutualTLS(head, dependency.ServiceHost(v.Destination.Name())):
		outcome := describeOutcome(&v.After)
		outcome.Works = false
		outcome.Text = lostMutualTLS
		v.category = broken
		v.after = &outcome
	}
}

// losesPlaceholder reports a request to a placeholder whose release is removed, or whose guessed port is replaced with a named one.
func (c *classifier) losesPlaceholder(v *verdict) bool {
	before := c.Networks[reach.Base].Service(v.Destination.Namespace, v.Destination.Service)
	if before == nil || !before.Placeholder() {
		return false
	}
	after := c.Networks[reach.Head].Service(before.Namespace, before.Name)
	if after == nil {
		return true
	}
	losesPort := before.Port(v.Request.Port) != nil && after.Port(v.Request.Port) == nil
	return after.Placeholder() && losesPort
}

// isForEntries reports whether a namespace has ServiceEntries but no Sidecar. Those entries are then the likely reason to import it.
func isForEntries(network *dataplane.Network, namespace string) bool {
	snap := network.Mesh.Snapshot
	return slices.ContainsFunc(snap.ServiceEntries, func(e snapshot.ServiceEntry) bool { return e.Namespace == namespace }) &&
		!slices.ContainsFunc(snap.Sidecars, func(s snapshot.Config[*networking.Sidecar]) bool { return s.Namespace == namespace })
}

const lostMutualTLS = "the client no longer uses mutual TLS, which a policy of the server can require"

// expectsMutualTLS reports whether STRICT mode or an AuthorizationPolicy can apply to the unknown pods of a host.
func expectsMutualTLS(network *dataplane.Network, host string) bool {
	snap := network.Mesh.Snapshot
	key, isAssumed := inventory.AssumedBackend(snap, host)
	svc := network.Service(key.Namespace, key.Name)
	if !isAssumed || svc == nil || !mayBeInMesh(network, key.Namespace) {
		return false
	}
	view := network.Mesh.Views[0]
	mightApply := func(namespace string, selector map[string]string) bool {
		for label, value := range selector {
			if own, isKnown := svc.Spec.Selector[label]; isKnown && own != value {
				return false
			}
		}
		return namespace == key.Namespace || namespace == view.RootNamespace && len(selector) == 0
	}
	for i := range snap.AuthorizationPolicies {
		p := &snap.AuthorizationPolicies[i]
		if len(scope.TargetRefs(p.Spec)) == 0 && mightApply(p.Namespace, p.Spec.GetSelector().GetMatchLabels()) {
			return true
		}
	}
	for i := range snap.PeerAuthentications {
		p := &snap.PeerAuthentications[i]
		selector := p.Spec.GetSelector().GetMatchLabels()
		if !mightApply(p.Namespace, selector) {
			continue
		}
		podLabels := mesh.LabelsOf(labels.Merge(svc.Spec.Selector, selector))
		for _, port := range append(slices.Collect(maps.Keys(p.Spec.GetPortLevelMtls())), 0) {
			if view.MTLSMode(key.Namespace, podLabels, int(port)) == mesh.MTLSStrict {
				return true
			}
		}
	}
	return false
}

// mayBeInMesh reports whether the unknown pods of a namespace can have a proxy.
func mayBeInMesh(network *dataplane.Network, namespace string) bool {
	snap := network.Mesh.Snapshot
	if !network.Inventory().Declares(namespace) {
		return namespace != network.Mesh.Views[0].RootNamespace && namespace != metav1.NamespaceSystem
	}
	ns := snapshot.Find(snap.Namespaces, snapshot.Key{Kind: "Namespace", Name: namespace})
	isLabeled := ns != nil && (injection.Requested(ns.Labels) || snapshot.RequestsAmbient(ns.Labels, nil))
	return hasAssumedSidecar(snap, namespace) || isLabeled
}

// transportProblem describes a change to a cluster's TLS mode that the unknown pods of its Service might reject.
// No trace shows that, because a placeholder has no proxy. It returns "" for any other change.
func transportProblem(head *dataplane.Network, c *result.Change) string {
	if c.Type != "cds" || len(c.After) != 1 {
		return ""
	}
	isNewSubset := c.Kind == result.Gained && envoy.ParseClusterName(c.Resource).Subset != ""
	// For a Service that becomes headless, the mode follows from its real pods.
	changesMode := len(c.Before) == 1 && c.Before[0].TLS != c.After[0].TLS && c.Before[0].Type == c.After[0].Type
	if !isNewSubset && !changesMode {
		return ""
	}
	key, isAssumed := inventory.AssumedBackend(head.Mesh.Snapshot, c.Service)
	if !isAssumed {
		return ""
	}
	switch c.After[0].TLS {
	case "plaintext", "tls":
		if expectsMutualTLS(head, c.Service) {
			return lostMutualTLS
		}
	case "mutual":
		isDisabled := head.Mesh.Views[0].MTLSMode(key.Namespace, mesh.LabelsOf(nil), 0) == mesh.MTLSDisable
		if isDisabled || head.Inventory().Declares(key.Namespace) && !mayBeInMesh(head, key.Namespace) {
			return "the client starts to use mutual TLS, which the server's namespace does not enable"
		}
	}
	return ""
}
