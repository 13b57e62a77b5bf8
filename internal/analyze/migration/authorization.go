package migration

import (
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/analyze/reach"
	"github.com/mesh-audit/mesh-audit/internal/predict/wds"
)

// addPolicies makes a Service's waypoint enforce all the policies of its pods, and makes the pods accept the waypoint.
// Without the copies of L4 and default-deny policies, any client could reach the pods with the waypoint's identity.
func (d *draft) addPolicies(step *Step, svc *service) {
	isBound := svc.waypoint() != nil
	if !slices.ContainsFunc(svc.backends, isMeshed) || isBound && !slices.ContainsFunc(svc.backends, d.moves) {
		return
	}
	backend := svc.backends[0] // all have the same policies
	for _, p := range backend.policies {
		d.copyPolicy(step, p, svc)
	}
	waypoint := d.waypointIdentity(svc)
	if slices.ContainsFunc(backend.policies, (*policy).allows) {
		rule := sourceRule(&security.Source{Principals: []string{waypoint.principal()}})
		spec := object{"selector": object{"matchLabels": svc.podLabels()}, "action": "ALLOW", "rules": []*security.Rule{rule}}
		d.create(step, d.newMeta("AuthorizationPolicy", svc.Namespace, svc.Name+"-allow-waypoint"), spec)
	}
	for _, w := range svc.backends {
		for _, p := range filter(w.policies, (*policy).denies) {
			d.exemptWaypoint(p, waypoint)
		}
	}
	if d.enforcesAtWaypoint(svc) {
		d.addBypassGuard(step, svc.Name, svc.podLabels(), svc.backends, waypoint)
	}
}

func sourceRule(source *security.Source) *security.Rule {
	return &security.Rule{From: []*security.Rule_From{{Source: source}}}
}

func targetRefs(svc *service) []object {
	return []object{{"group": "", "kind": "Service", "name": svc.Name}}
}

func (d *draft) copyPolicy(step *Step, p *policy, svc *service) {
	message := proto.Clone(p.spec)
	if authorization, ok := message.(*security.AuthorizationPolicy); ok {
		for i := 0; p.denies() && i < len(authorization.Rules); i++ {
			authorization.Rules[i].When = slices.DeleteFunc(authorization.Rules[i].When, d.exemptsWaypoint)
		}
		ports := svc.tcpPorts(svc.backends[0])
		authorization.Rules = filter(authorization.Rules, func(r *security.Rule) bool { return useServicePorts(r, ports) })
		if len(authorization.Rules) == 0 && authorization.GetAction() != security.AuthorizationPolicy_ALLOW {
			return
		}
	}
	spec := toObject(message)
	delete(spec, "selector")
	spec["targetRefs"] = targetRefs(svc)
	name := p.Name + "-at-" + svc.Name
	if p.Namespace != svc.Namespace {
		name = "mesh-" + name
	}
	meta := d.newMeta(p.Kind, svc.Namespace, name)
	meta.Annotations["mesh-audit/copy-of"] = p.Namespace + "/" + p.Name
	if p.isDryRun() {
		meta.Annotations[dryRunAnnotation] = "true"
	}
	// A later step removes the HTTP rules from the original. From then on, only the copy has them.
	existing, _ := d.snap.SpecOf(meta.Key()).(*security.AuthorizationPolicy)
	if p.needsEnvoy || !hasHTTPRules(existing) {
		d.create(step, meta, spec)
	}
}

// useServicePorts replaces the target ports in a rule, because a waypoint sees the port that the client connects to.
// It returns false if the rule applies to no port of the Service.
func useServicePorts(rule *security.Rule, ports []portMapping) bool {
	translate := func(values, notValues *[]string) (canMatch bool) {
		isRestricted := len(*values) > 0
		*values = servicePorts(*values, ports)
		*notValues = servicePorts(*notValues, ports)
		return !isRestricted || len(*values) > 0
	}
	operations := len(rule.To)
	rule.To = filter(rule.To, func(to *security.Rule_To) bool {
		return to.Operation == nil || translate(&to.Operation.Ports, &to.Operation.NotPorts)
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
	rule.When = filter(rule.When, func(c *security.Condition) bool { return len(c.Values)+len(c.NotValues) > 0 })
	return true
}

func servicePorts(targets []string, ports []portMapping) (numbers []string) {
	for _, port := range ports {
		if slices.Contains(targets, strconv.Itoa(port.target)) {
			numbers = append(numbers, strconv.Itoa(port.service))
		}
	}
	return numbers
}

// rulesOf returns the rules of a policy after the first step.
func (d *draft) rulesOf(p *policy) []*security.Rule {
	if rules, isEdited := d.denyRules[p]; isEdited {
		return rules
	}
	return p.authorization.GetRules()
}

// exemptWaypoint keeps a DENY policy from rejecting the requests that the waypoint has already checked against its copy.
// That happens if a rule mistakes the waypoint for a client, or if ztunnel applies a rule without its HTTP fields.
func (d *draft) exemptWaypoint(p *policy, waypoint identity) {
	isExemption := func(c *security.Condition) bool {
		return c.Key == "source.principal" && slices.Contains(c.NotValues, waypoint.principal())
	}
	isShared := p.meshWide || slices.ContainsFunc(p.workloads, func(w *workload) bool { return w.group != p.workloads[0].group })
	reachesZtunnel := isShared && slices.ContainsFunc(p.workloads, d.moves)
	rules := slices.Clone(d.rulesOf(p))
	for i, rule := range rules {
		testsClient := len(rule.From) > 0 || slices.ContainsFunc(rule.When, describesClient)
		isWidened := reachesZtunnel && !wds.CanEnforce(rule)
		if (testsClient || isWidened) && waypoint.mayMatch(rule) && !slices.ContainsFunc(rule.When, isExemption) {
			rules[i] = proto.CloneOf(rule)
			rules[i].When = append(rules[i].When, &security.Condition{Key: "source.principal", NotValues: []string{waypoint.principal()}})
			d.denyRules[p] = rules
		}
	}
}

// describesClient reports whether a condition tests something that a waypoint replaces or removes.
func describesClient(c *security.Condition) bool {
	return matchesAny([]string{"source.*", "remote.*", "connection.*", "request.auth.*"}, c.Key) ||
		strings.EqualFold(c.Key, "request.headers[authorization]")
}

// exemptsWaypoint recognizes the conditions that exemptWaypoint added in an earlier run.
func (s *survey) exemptsWaypoint(c *security.Condition) bool {
	if c.Key != "source.principal" || len(c.Values) > 0 || len(c.NotValues) != 1 {
		return false
	}
	namespace, account := reach.ParsePrincipal(c.NotValues[0])
	found := snapshot.Find(s.snap.Routing, snapshot.Key{Kind: snapshot.GatewayKind, Namespace: namespace, Name: account})
	return found != nil && found.IsWaypoint()
}

// addBypassGuard denies the connections that would avoid a policy by not passing the waypoint, unless no ALLOW rule admits them anyway.
// The guard starts as a dry run, because clients with a sidecar always connect directly.
func (d *draft) addBypassGuard(step *Step, name string, selector map[string]string, workloads []*workload, waypoint identity) {
	policies := workloads[0].policies
	allowing := filter(policies, (*policy).allows)
	hasL4Rule := func(p *policy) bool { return slices.ContainsFunc(p.authorization.GetRules(), wds.CanEnforce) }
	acceptsDirectClients := len(allowing) == 0 || slices.ContainsFunc(allowing, hasL4Rule)
	if !acceptsDirectClients || !slices.ContainsFunc(policies, (*policy).failsOpen) {
		return
	}
	meta := d.newMeta("AuthorizationPolicy", workloads[0].Namespace, name+"-require-waypoint")
	existing := snapshot.Find(d.snap.AuthorizationPolicies, meta.Key())
	if existing != nil && existing.Annotations[dryRunAnnotation] == "" {
		return
	}
	meta.Annotations[dryRunAnnotation] = "true"
	rule := sourceRule(&security.Source{NotPrincipals: []string{waypoint.principal()}})
	d.create(step, meta, object{"selector": object{"matchLabels": selector}, "action": "DENY", "rules": []*security.Rule{rule}})
	first := filter(workloads, d.moves)[0]
	d.guards[first] = append(d.guards[first], meta.Key())
}

// guardWorkloadsWithoutService closes the pods that no waypoint can protect, because they are reachable only by address.
func (d *draft) guardWorkloadsWithoutService(step *Step) {
	for _, w := range filter(d.workloads, d.moves) {
		if len(w.services) > 0 || !slices.ContainsFunc(w.policies, (*policy).appliesToTCP) {
			continue
		}
		waypoint := w.identity()
		waypoint.account = d.waypointName(w.Namespace)
		d.addBypassGuard(step, w.Name+"-pods", w.ownLabels(), []*workload{w}, waypoint)
	}
}

// isRetired reports whether the plan removes the last Envoy that enforces the HTTP rules of a policy.
func (d *draft) isRetired(p *policy) bool {
	keepsEnvoy := func(w *workload) bool { return w.role != ambient && !d.moves(w) }
	return p.needsEnvoy && !p.meshWide && slices.ContainsFunc(p.workloads, d.moves) && !slices.ContainsFunc(p.workloads, keepsEnvoy)
}

// retire removes what ztunnel cannot enforce from a policy. Its L4 rules stay for the clients that do not use the waypoint.
func (d *draft) retire(step *Step, p *policy) {
	var remaining []*security.Rule
	if p.allows() || p.denies() {
		remaining = filter(d.rulesOf(p), wds.CanEnforce)
	}
	lacksWaypoint := func(w *workload) bool { return !slices.ContainsFunc(w.services, d.enforcesAtWaypoint) }
	deniesByDefault := p.allows() && (len(p.selector) == 0 || slices.ContainsFunc(p.workloads, lacksWaypoint))
	if len(remaining) > 0 || deniesByDefault {
		step.patch(p.Key(), rulesPatch(remaining), rulesPatch(d.rulesOf(p)))
	} else {
		step.delete(p.Key())
	}
}

func rulesPatch(rules []*security.Rule) object { return object{"spec": object{"rules": rules}} }
