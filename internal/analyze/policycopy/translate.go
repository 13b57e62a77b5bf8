// Package policycopy translates the policies of pods for a waypoint, and finds the copies that disagree with their originals.
//
// Behind a waypoint, pods see only the waypoint's identity, so the copy decides for clients in ambient mode.
// The migration plan creates and updates the copies, and lint reports the differences.
package policycopy

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

const (
	// GeneratedLabel marks the resources of a plan. It is a label, so that kubectl can select them and snapshots keep it.
	GeneratedLabel = "mesh-audit/ambient-migration"
	// ReplacesOriginalLabel marks a copy whose original a plan deletes. That deletion is not meant to revoke a client.
	ReplacesOriginalLabel = "mesh-audit/replaces-original"
)

// IsGenerated reports whether a plan created a resource.
func IsGenerated(meta *snapshot.Meta) bool { return meta.Labels[GeneratedLabel] != "" }

// Spec is that of an AuthorizationPolicy, RequestAuthentication or WasmPlugin.
type Spec interface {
	proto.Message
	scope.Policy
}

// Policy is a resource with a Spec.
type Policy struct {
	*snapshot.Meta
	Spec Spec
}

// All returns the policies of the kinds that can be copied.
func All(snap *snapshot.Snapshot) []*Policy {
	return slices.Concat(policiesOf(snap.AuthorizationPolicies), policiesOf(snap.RequestAuthentications), policiesOf(snap.WasmPlugins))
}

func policiesOf[S Spec](table []snapshot.Config[S]) (policies []*Policy) {
	for i := range table {
		policies = append(policies, &Policy{&table[i].Meta, table[i].Spec})
	}
	return policies
}

// Name returns the preferred name of a policy's copy for a Service.
func Name(original *snapshot.Meta, namespace, service string) string {
	name := original.Name + "-at-" + service
	if original.Namespace != namespace {
		name = "mesh-" + name
	}
	return Shorten(name)
}

// Shorten leaves room for a number within Kubernetes' limit of 253 characters for a name.
func Shorten(name string) string {
	const maxLength = 240
	return strings.TrimRight(name[:min(len(name), maxLength)], "-.")
}

// Port maps a port of a Service to that of its pods.
type Port struct{ Service, Target int }

// TCPPorts returns the TCP ports of a Service for one of its pods.
func TCPPorts(spec *corev1.ServiceSpec, pod *snapshot.Pod) (ports []Port) {
	for i := range spec.Ports {
		if port := &spec.Ports[i]; cmp.Or(port.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP {
			ports = append(ports, Port{int(port.Port), dataplane.TargetPort(port, &dataplane.Pod{Pod: pod})})
		}
	}
	return ports
}

// ServicePorts returns the Service ports that lead to some target ports.
func ServicePorts(targets []string, ports []Port) (numbers []string) {
	for _, port := range ports {
		if slices.Contains(targets, strconv.Itoa(port.Target)) {
			numbers = append(numbers, strconv.Itoa(port.Service))
		}
	}
	return numbers
}

// Translate returns the spec of a copy, without its targetRefs.
func Translate(snap *snapshot.Snapshot, original Spec, ports []Port) Spec {
	spec := withoutTarget(original)
	authorization, isAuthorization := spec.(*security.AuthorizationPolicy)
	if !isAuthorization {
		return spec
	}
	if authorization.GetAction() == security.AuthorizationPolicy_DENY {
		for _, rule := range authorization.Rules {
			rule.When = slices.DeleteFunc(rule.When, func(c *security.Condition) bool { return exemptsWaypoint(snap, c) })
		}
	}
	authorization.Rules = slices.DeleteFunc(authorization.Rules, func(r *security.Rule) bool { return !useServicePorts(r, ports) })
	return spec
}

// HasEffect is false for an AuthorizationPolicy without rules, unless it denies by default.
func HasEffect(spec Spec) bool {
	authorization, isAuthorization := spec.(*security.AuthorizationPolicy)
	return !isAuthorization || len(authorization.GetRules()) > 0 || authorization.GetAction() == security.AuthorizationPolicy_ALLOW
}

func withoutTarget(spec Spec) Spec {
	clone := proto.CloneOf(spec)
	message := clone.ProtoReflect()
	for _, name := range []string{"selector", "targetRef", "targetRefs"} {
		message.Clear(message.Descriptor().Fields().ByJSONName(name))
	}
	return clone
}

// exemptsWaypoint recognizes the condition that keeps a DENY rule from rejecting a waypoint at the pods.
func exemptsWaypoint(snap *snapshot.Snapshot, c *security.Condition) bool {
	return c.Key == "source.principal" && len(c.Values) == 0 && len(c.NotValues) == 1 && isWaypoint(snap, c.NotValues[0])
}

func isWaypoint(snap *snapshot.Snapshot, principal string) bool {
	namespace, account := reach.ParsePrincipal(principal)
	found := snapshot.Find(snap.Routing, snapshot.Key{Kind: snapshot.GatewayKind, Namespace: namespace, Name: account})
	return found != nil && found.IsWaypoint()
}

// useServicePorts replaces the target ports in a rule, because a waypoint sees the port that the client connects to.
// It returns false if the rule applies to no port of the Service.
func useServicePorts(rule *security.Rule, ports []Port) bool {
	translate := func(values, notValues *[]string) (canMatch bool) {
		isRestricted := len(*values) > 0
		*values = ServicePorts(*values, ports)
		*notValues = ServicePorts(*notValues, ports)
		return !isRestricted || len(*values) > 0
	}
	operations := len(rule.To)
	rule.To = slices.DeleteFunc(rule.To, func(to *security.Rule_To) bool {
		return to.Operation != nil && !translate(&to.Operation.Ports, &to.Operation.NotPorts)
	})
	if operations > 0 && len(rule.To) == 0 {
		return false
	}
	for _, c := range rule.When {
		if c.Key == "destination.port" && !translate(&c.Values, &c.NotValues) {
			return false
		}
	}
	// What excluded only other ports now matches everything, and istiod rejects empty operations and conditions.
	if slices.ContainsFunc(rule.To, func(to *security.Rule_To) bool { return proto.Size(to.Operation) == 0 }) {
		rule.To = nil
	}
	rule.When = slices.DeleteFunc(rule.When, func(c *security.Condition) bool { return len(c.Values)+len(c.NotValues) == 0 })
	return true
}
