package migration

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

type copyKey struct {
	original *policy
	service  *service
}

// copyPolicies makes a Service's waypoint enforce all the policies of its pods. Without the copies of L4 and default-deny policies,
// any client could reach the pods with the waypoint's identity. updateSteps has already corrected the existing copies.
func (d *draft) copyPolicies(step *Step, svc *service) {
	backend := svc.backends[0] // all have the same policies
	for _, p := range backend.policies {
		wanted := policycopy.Translate(d.snap, p.Spec, svc.tcpPorts(backend))
		if policycopy.HasEffect(wanted) && policycopy.CopyOf(p.Meta, svc.Service, d.generated) == nil {
			d.copied[copyKey{p, svc}] = d.createCopy(step, policycopy.Difference{Service: svc.Service, Original: p.Policy, Wanted: wanted})
		}
	}
}

func (d *draft) createCopy(step *Step, c policycopy.Difference) *snapshot.Meta {
	var meta *snapshot.Meta
	if c.Copy != nil {
		meta = generatedMeta(c.Copy.Key())
	} else {
		meta = d.newMeta(c.Original.Kind, c.Service.Namespace, policycopy.Name(c.Original.Meta, c.Service.Namespace, c.Service.Name))
	}
	meta.Annotations["mesh-audit/copy-of"] = c.Original.Namespace + "/" + c.Original.Name
	if c.Original.IsDryRun() {
		meta.Annotations[snapshot.DryRunAnnotation] = "true"
	}
	spec := toObject(c.Wanted)
	spec["targetRefs"] = targetRefs(c.Service.Name)
	step.recordCopy(meta.Key(), originOfCopy(meta.Name, c))
	d.create(step, meta, spec)
	return meta
}

// acceptWaypoint makes the policies of a Service's pods admit its waypoint. Call patchDenyRules afterward.
func (d *draft) acceptWaypoint(step *Step, svc *service) {
	waypoint := d.waypointIdentity(svc)
	if slices.ContainsFunc(svc.backends[0].policies, (*policy).allows) {
		rule := sourceRule(&security.Source{Principals: []string{waypoint.Principal()}})
		spec := object{"selector": object{"matchLabels": svc.podLabels()}, "action": "ALLOW", "rules": []*security.Rule{rule}}
		d.create(step, d.newMeta("AuthorizationPolicy", svc.Namespace, svc.Name+"-allow-waypoint"), spec)
	}
	for _, w := range svc.backends {
		for _, p := range filter(w.policies, (*policy).denies) {
			d.exemptWaypoint(p, waypoint)
		}
	}
}

// patchDenyRules adds the exemptions that no earlier step has.
func (d *draft) patchDenyRules(step *Step) {
	for _, p := range d.policies {
		if previous, isEdited := d.unpatchedRules[p]; isEdited {
			d.patch(step, p.Key(), rulesPatch(d.denyRules[p]), rulesPatch(previous))
		}
	}
	clear(d.unpatchedRules)
}

func sourceRule(source *security.Source) *security.Rule {
	return &security.Rule{From: []*security.Rule_From{{Source: source}}}
}

func targetRefs(service string) []object {
	return []object{{"group": "", "kind": "Service", "name": service}}
}

// rulesOf returns the rules of a policy after the steps so far.
func (d *draft) rulesOf(p *policy) []*security.Rule {
	if rules, isEdited := d.denyRules[p]; isEdited {
		return rules
	}
	return p.authorization.GetRules()
}

// exemptWaypoint keeps a DENY policy from rejecting the requests that the waypoint has already checked against its copy.
// That happens if a rule mistakes the waypoint for a client, or if ztunnel applies a rule without its HTTP fields.
func (d *draft) exemptWaypoint(p *policy, waypoint authz.Client) {
	isExemption := func(c *security.Condition) bool {
		return c.Key == "source.principal" && slices.Contains(c.NotValues, waypoint.Principal())
	}
	reachesZtunnel := slices.ContainsFunc(p.workloads, d.endsAmbient)
	previous := d.rulesOf(p)
	rules := slices.Clone(previous)
	for i, rule := range rules {
		testsClient := len(rule.From) > 0 || slices.ContainsFunc(rule.When, describesClient)
		isWidened := reachesZtunnel && !p.ztunnelEnforces(rule)
		if (testsClient || isWidened) && waypoint.FitsRule(rule, p.Namespace) && !slices.ContainsFunc(rule.When, isExemption) {
			rules[i] = proto.CloneOf(rule)
			rules[i].When = append(rules[i].When, &security.Condition{Key: "source.principal", NotValues: []string{waypoint.Principal()}})
			if d.unpatchedRules[p] == nil {
				d.unpatchedRules[p] = previous
			}
			d.denyRules[p] = rules
		}
	}
}

// describesClient reports whether a condition tests something that a waypoint replaces or removes.
func describesClient(c *security.Condition) bool {
	return matchesAny([]string{"source.*", "remote.*", "connection.*", "request.auth.*"}, c.Key) ||
		strings.EqualFold(c.Key, "request.headers[authorization]")
}
