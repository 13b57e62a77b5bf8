package dataplane

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Doubt is the missing or assumed input that a failure can result from. It is zero if the input proves the failure.
type Doubt struct {
	Text     string // a clause for users
	NextStep string // can be empty
	// Placeholder reports that the failure rests on a value that mesh-audit made up. Even a new failure is then unproven.
	Placeholder bool
	Identity    bool   // that value is the identity of the denied proxy
	Unknown     Reason // replaces the outcome in explain and test; empty if the traced outcome is the likely one
}

// Message returns the text as a problem with its next step.
func (d Doubt) Message() effect.Message {
	return effect.Problem("%s", effect.Wording(d.Text)).Next("%s", effect.Wording(d.NextStep))
}

// doubts has nil for a failure that the input always proves. A reason without a row depends on the backend.
var doubts = map[Reason]func(*Network, *Path) Doubt{
	FaultInjected: nil, DirectResponse: nil, NoRoute: nil, InvalidToken: nil, RoutingLoop: nil, AuthorizerFailed: nil, CalloutFailed: nil,
	WrongRemoteIdentity: nil, RemotePodOutsideMesh: nil, ZtunnelInOtherNetwork: nil,

	DeniedByPolicy:    (*Network).identityDoubt,
	NoHealthyUpstream: (*Network).podsDoubt,
	NoEndpoints:       (*Network).podsDoubt,
	NoServicePort:     func(n *Network, p *Path) Doubt { return n.Destination(p).missingPortDoubt() },
	ConfigRejected: func(*Network, *Path) Doubt {
		return Doubt{Text: "Envoy would reject the gateway's configuration, " +
			"although a running gateway might still use an earlier, valid configuration"}
	},
	BlockedByNetworkPolicy: func(_ *Network, p *Path) (d Doubt) {
		if from := p.Last().Flow.From; from != nil && from.Labels[placeholder.OtherControllerLabel] != "" {
			d.Text = "a NetworkPolicy blocks the assumed gateway, but the Gateway might belong to another controller that the policy admits"
			d.NextStep = "Add the Gateway " + effect.ToInput
		}
		return d
	},
}

// Doubt reports whether a path that fails might work in the real mesh.
func (n *Network) Doubt(p *Path) Doubt {
	switch row, listed := doubts[p.Outcome.Reason]; {
	case p.Outcome.Reason == AuthorizerFailed && p.Last().Check != nil:
		check := n.Doubt(p.Last().Check)
		return Doubt{Text: check.Text, NextStep: check.NextStep}
	case !listed:
		return cmp.Or(n.Destination(p).PortsDoubt(), p.GuessedSidecarDoubt(), n.hostDoubt(p), n.missingBackend(p))
	case row != nil:
		return cmp.Or(n.Destination(p).PortsDoubt(), row(n, p))
	}
	return Doubt{}
}

// Destination returns the Service that a request is routed or addressed to, or nil.
func (n *Network) Destination(p *Path) *Service {
	ref := p.Steps[0].Object
	if backend := p.BackendService(); backend != nil {
		ref = backend.Ref
	} else if p.Steps[0].Hop == Ingress {
		ref = p.Last().Object
	}
	if ref.Kind != "Service" {
		return nil
	}
	return n.Service(ref.Namespace, ref.Name)
}

// PortsDoubt is not zero if the port numbers of a Service, which can be nil, are placeholders.
func (s *Service) PortsDoubt() Doubt {
	if s == nil || s.Labels[placeholder.UnknownPortsLabel] == "" {
		return Doubt{}
	}
	return Doubt{Placeholder: true, Text: "the port numbers of Service " + s.Namespace + "/" + s.Name +
		" are placeholders for a secret or missing value", NextStep: "Use --on with a cluster snapshot"}
}

// missingPortDoubt covers a request to a port that a Service, which can be nil, lacks. The ports of a placeholder are guesses.
func (s *Service) missingPortDoubt() Doubt {
	if s == nil || !s.Placeholder() {
		return Doubt{}
	}
	text := "Service " + s.Namespace + "/" + s.Name + " is not in the input, and might have this port"
	return Doubt{Placeholder: true, Text: text, NextStep: SupplyBackend}
}

// SupplyBackend is the next step if a placeholder stands in for a Service or its pods.
const SupplyBackend = "Add the missing manifests " + effect.ToInput + ", download their chart with --allow-network, " +
	"or use --on with a cluster snapshot"

// podsDoubt covers a lack of endpoints. A workload with the Service's name shows that the selector is wrong.
func (n *Network) podsDoubt(p *Path) Doubt {
	d, svc, snap := n.missingBackend(p), n.Destination(p), n.Mesh.Snapshot
	if svc == nil {
		return d
	}
	name := svc.Namespace + "/" + svc.Name
	if _, d.Placeholder = inventory.AssumedBackend(snap, n.Host(svc)); d.Placeholder {
		d.Text = "the pods of Service " + name + " are not in the input, and might have these labels"
		d.NextStep = SupplyBackend
	}
	isOwn := func(meta *snapshot.Meta, labels map[string]string) bool {
		isAssumedSidecar := meta.Annotations[unseen.ForAnnotation] != ""
		return meta.Namespace == svc.Namespace && !isAssumedSidecar &&
			(strings.HasPrefix(meta.Name, svc.Name) || snapshot.Selects(svc.Spec.Selector, labels))
	}
	client := p.Steps[0].Flow.At
	lacksBothEnds := client != nil && unseen.IsSidecar(client.Pod) && n.Inventory().Workloads(svc.Namespace).Presence == inventory.Unknown
	if len(svc.Spec.Selector) > 0 && (lacksBothEnds || n.Inventory().Managed(svc.Namespace)) &&
		!slices.ContainsFunc(snap.Workloads, func(w snapshot.Workload) bool { return isOwn(&w.Meta, w.PodLabels) }) &&
		!slices.ContainsFunc(snap.Pods, func(pod snapshot.Pod) bool { return isOwn(&pod.Meta, pod.Labels) }) {
		missing := NotInInput("the workload of Service "+name, n.Inventory().Workloads(svc.Namespace))
		d = Doubt{Text: missing.Text, NextStep: missing.NextStep, Placeholder: d.Placeholder, Unknown: EndpointsNotInInput}
	}
	return d
}

// missingBackend describes the Service, DestinationRule or pods of a destination, if the input can lack them.
func (n *Network) missingBackend(p *Path) Doubt {
	backend, reason, inv := p.Backend(), p.Outcome.Reason, n.Inventory()
	svc := n.Destination(p)
	if backend.Host != "" && p.BackendService() == nil {
		return NotInInput("the Service or ServiceEntry for "+backend.Host, inv.Host(backend.Host))
	} else if backend.Host == "" || svc == nil {
		return Doubt{}
	}
	name := svc.Namespace + "/" + svc.Name
	switch {
	case reason == NoCluster && svc.Port(backend.Port) == nil:
		return svc.missingPortDoubt()
	case svc.Placeholder():
		return NotInInput("Service "+name, inv.Object(svc.Key()))
	case len(n.Backends(svc)) == 0 && slices.ContainsFunc(n.Mesh.Snapshot.Workloads, func(w snapshot.Workload) bool {
		return w.Namespace == svc.Namespace && w.Replicas == 0 && snapshot.Selects(svc.Spec.Selector, w.PodLabels)
	}) && inv.Workloads(svc.Namespace).Reason != "":
		return Doubt{Text: "the workload of Service " + name + " has no replicas in the input, but something else might scale it up",
			NextStep: "Use --on with a cluster snapshot"}
	case len(n.Backends(svc)) == 0:
		return NotInInput("the workload of Service "+name, inv.Workloads(svc.Namespace))
	case reason == NoCluster && backend.Subset != "" && inv.Managed(svc.Namespace):
		return NotInInput("the DestinationRule for subset "+backend.Subset+" of Service "+name, inv.Workloads(svc.Namespace))
	case reason == MTLSWithoutSidecar && !n.pods().usesLabels && !inv.Complete():
		return Doubt{Text: "no Namespace in the input enables sidecar injection, but something else might", NextStep: "Use --inject"}
	case reason == MTLSWithoutSidecar:
		return NotInInput("Namespace "+svc.Namespace+", which may enable sidecar injection,",
			inv.Object(snapshot.Key{Kind: "Namespace", Name: svc.Namespace}))
	}
	return Doubt{}
}

// NotInInput describes a resource that might exist outside the input. It is zero if the input decides the question.
func NotInInput(subject string, answer inventory.Answer) Doubt {
	if answer.Reason == "" {
		return Doubt{}
	}
	return Doubt{Text: subject + " is not in the input, but " + answer.Reason, NextStep: answer.NextStep}
}
