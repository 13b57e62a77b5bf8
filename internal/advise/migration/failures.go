package migration

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/analyze/policycopy"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/generated"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// failure is a result of a comparison that keeps a namespace from moving.
type failure struct {
	Reason
	namespace string
	request   requestKey // zero for a finding or a limitation
	server    *workload  // of the request; can be nil
	// A changed request is first presumed to be its server's fault. If it also changes while the server stays, it is its client's.
	isPresumed, ofClient bool
}

type requestKey struct {
	host string
	port int
	fate result.CallFate
}

// failuresIn returns what would keep diff --fail-on lost,admitted,rerouted from passing, and the requests that change their subset.
func (v *verifier) failuresIn(compared *result.Diff, d *draft, isFinal bool) (found []failure) {
	groups := compared.ClientsByGroup()
	for i := range compared.Calls {
		c := &compared.Calls[i]
		if !v.isHarmful(c) {
			continue
		}
		reason := d.reasonFor(c)
		if !isFinal {
			reason.Text = "During the migration: " + reason.Text
		}
		found = append(found, v.attribute(d, c, reason, groups[c.ClientGroup].Clients)...)
	}
	add := func(cause result.Ref, text, remedy string) {
		reason := Reason{State: NeedsDecision, Object: cause, Text: textui.Sentence(text), Remedy: remedy}
		if cause.Source.File == generatedFile {
			reason.Object.Source = result.Source{}
		}
		for _, namespace := range d.movingOrAll(cmp.Or(cause.Namespace, cause.Name)) {
			found = append(found, failure{Reason: reason, namespace: namespace})
		}
	}
	for i := range compared.Findings.New {
		if f := &compared.Findings.New[i]; f.Severity != result.SeverityInfo {
			add(f.Object, textui.Sentence(f.Message)+" "+f.Cause, "For details, run kubectl mesh-audit lint "+f.Rule+".")
		}
	}
	for _, gap := range compared.Gaps {
		if gap.Code == effect.EgressUnrestricted { // the survey already asks for this decision
			continue
		}
		isSame := func(g result.Gap) bool { return g.Blocking() && g.Object == gap.Object && g.Text == gap.Text }
		if gap.Blocking() && !slices.ContainsFunc(v.current.Audit.Gaps, isSame) { // those make the whole report incomplete
			add(gap.Object, "The migration cannot be verified. "+textui.Sentence(gap.Text), "")
		}
	}
	for i := range compared.Inputs {
		if in := &compared.Inputs[i]; in.Unknown {
			add(in.Ref(), "The migration cannot be verified, because this resource uses a feature that is not modeled.", "")
		}
	}
	return found
}

func (s *survey) isHarmful(c *result.CallChange) bool {
	svc := s.serviceOf(c)
	if c.Admitted() {
		// A server that an earlier step closed denies all sidecars. A client that moves regains what the copied policies allow.
		isGuarded := func(w *workload) bool { return hasGuard(w, s.earlierGuards) }
		isRestored := svc != nil && (svc.isClosed() || slices.ContainsFunc(svc.backends, isGuarded)) && c.From.Ambient && c.LostProtection == ""
		return !isRestored
	}
	hasOneWorkload := svc != nil && len(svc.backends) == 1
	changesSubset := c.Fate == result.CallElsewhere && !hasOneWorkload && (s.Traffic == nil || s.Traffic.Expired() || c.Seen)
	return effect.IsLost(c) || c.Fate == result.CallUnjudged || c.Rerouted() || changesSubset
}

// movingOrAll returns a namespace if it moves. Otherwise, any of the moving namespaces can be the cause.
func (d *draft) movingOrAll(namespace string) []string {
	switching := d.switching()
	switch {
	case slices.Contains(switching, namespace):
		return []string{namespace}
	case len(switching) > 0:
		return switching
	}
	return sortedKeys(d.moving)
}

func (v *verifier) attribute(d *draft, c *result.CallChange, reason Reason, clients []string) (found []failure) {
	f := failure{Reason: reason, request: requestKey{cmp.Or(c.Host, c.Call.Host), c.Call.Port, c.Fate}}
	f.server = d.scrapedBy(c)
	if svc := d.serviceOf(c); svc != nil && f.server == nil {
		f.server = cmp.Or(svc.backends...)
	}
	var namespaces []string
	for _, client := range clients {
		namespace, name, _ := strings.Cut(client, "/")
		if w := d.byClient[dependency.Client{Namespace: namespace, Name: name}]; w != nil && d.moves(w) {
			namespaces = append(namespaces, namespace)
		}
	}
	server := d.serverNamespace(c)
	serverMoves := slices.ContainsFunc(d.inNamespace[server], d.moves)
	f.isPresumed = serverMoves && len(namespaces) > 0 && !v.clientFaults[f.request]
	f.ofClient = !f.isPresumed && len(namespaces) > 0
	if !f.ofClient {
		namespaces = d.movingOrAll(server)
	}
	for _, f.namespace = range distinct(namespaces) {
		found = append(found, f)
	}
	return found
}

// serviceOf returns the Service that a request is for or is routed to, or nil.
func (s *survey) serviceOf(c *result.CallChange) *service {
	_, withoutPod, _ := strings.Cut(c.Host, ".")
	svc := cmp.Or(s.byHost[c.Host], s.byHost[c.Call.Host], s.byHost[withoutPod])
	for _, answer := range slices.Concat(c.Before.AnsweredBy, c.After.AnsweredBy) {
		if svc == nil || !slices.ContainsFunc(svc.backends, isMeshed) {
			svc = cmp.Or(s.byHost[answer.Service], svc)
		}
	}
	return svc
}

// serverNamespace returns "" for an external host.
func (s *survey) serverNamespace(c *result.CallChange) string {
	if svc := s.serviceOf(c); svc != nil {
		return svc.Namespace
	}
	if w := s.scrapedBy(c); w != nil {
		return w.Namespace
	}
	return cmp.Or(c.Why...).Object.Namespace
}

// scrapedBy returns the workload of a request to WORKLOAD.NAMESPACE.pod, or nil.
func (s *survey) scrapedBy(c *result.CallChange) *workload {
	name, isPod := strings.CutSuffix(c.Call.Host, ".pod")
	dot := strings.LastIndexByte(name, '.')
	if !isPod || dot < 0 {
		return nil
	}
	return s.byClient[dependency.Client{Namespace: name[dot+1:], Name: name[:dot]}]
}

const adaptPolicy = "Make the policies of the requested Service also cover the request as the client sends it. " +
	"A waypoint checks them before a route changes the path, headers or destination."

// reasonFor describes a changed request. A loss that an operator can reasonably accept needs a decision. A policy or route that
// a waypoint applies differently blocks the namespace.
func (d *draft) reasonFor(c *result.CallChange) Reason {
	svc := d.serviceOf(c)
	r := Reason{State: NeedsDecision, Object: d.causeOf(c, svc), Text: describeChange(c)}
	hasWaypoint := svc != nil && d.needsWaypoint(svc)
	hasMoved := svc != nil && svc.waypoint() != nil && !slices.ContainsFunc(svc.backends, hasSidecar)
	isExposed := hasWaypoint && (svc.Spec.Type == corev1.ServiceTypeLoadBalancer || svc.Spec.Type == corev1.ServiceTypeNodePort)
	client := d.byClient[dependency.Client{Namespace: c.From.Namespace, Name: c.From.Workload}]
	isOutsideMesh := client == nil || client.role == outsideMesh
	switch {
	case c.Fate == result.CallUnjudged && svc != nil:
		r.Remedy = "Add the missing information to the input, or test this request."
	case c.Before.Reason == dataplane.BlockedByNetworkPolicy:
		r.Remedy = "NetworkPolicies see only port 15008 and the waypoint. " +
			"Give the clients their own service accounts, and restrict the port with an AuthorizationPolicy."
	case c.Admitted() && c.Before.Reason == result.DeniedByPolicy && client != nil && d.hides(client, svc):
		r.Remedy = "The policy allows this client, which only its Sidecar resource or exportTo keeps from using mutual TLS. Narrow the policy."
	case c.Admitted() && hasMoved:
		r.Remedy = "The client starts to use the Service's waypoint. Check that the waypoint's policies are meant to allow it."
	case c.Admitted():
		r.State = Blocked
		r.Remedy = adaptPolicy
	case d.scrapedBy(c) != nil:
		r.Remedy = "Without a sidecar, the pod's policies apply to its metrics port. Open that port, or add Prometheus to the mesh."
	case svc == nil && c.From.Ambient:
		r.Remedy = "ztunnel applies every ServiceEntry, regardless of exportTo, but no routes or TLS settings. " + addEgressWaypoint
	case c.Fate == result.CallElsewhere && c.From.Kind == result.Router:
		r.Remedy = "The gateway must use the waypoint, which then selects the pods. Give the gateway and the mesh the same routes."
	case c.Fate == result.CallElsewhere:
		r.Remedy = "A waypoint applies the routes of its Service's namespace to all clients. Give all clients the same routes."
	case svc != nil && excludesPort(svc, c.Call.Port):
		r.Text += " The port bypasses the sidecar today, but ztunnel ignores " + excludedPortsAnnotation + "."
		r.Remedy = "Open the port in an AuthorizationPolicy, and in the PeerAuthentication if it is STRICT."
	case isExposed && c.From.Namespace == "":
		r.Text += " The external clients of a " + svc.Type + " Service cannot use its waypoint."
		r.Remedy = "Expose the Service through an ingress gateway, or allow its port in a rule without HTTP conditions."
	case isOutsideMesh && c.From.Kind != result.Router && hasWaypoint && slices.ContainsFunc(svc.backends, d.isGuarded):
		r.Text += " The plan denies direct connections, because they would avoid this policy."
		r.Remedy = "Add the client to ambient mode." + d.trafficAdvice()
	case isOutsideMesh && c.From.Kind != result.Router:
		r.Remedy = "Add the client to ambient mode, or allow it in a rule without HTTP conditions." + d.trafficAdvice()
	case svc != nil && c.From.Kind == result.Sidecar && !c.From.Ambient:
		r.Text += " The client still has its sidecar. Sidecars bypass waypoints, and send plaintext to headless Services in ambient mode."
		r.Remedy = "Move the client first." + d.trafficAdvice()
		if client.keepsSidecar {
			r.Remedy = "The Job's pod template is immutable. Delete the Job if it has finished, or replace it with one that requests no sidecar."
		} else if client.group != nil && slices.Contains(svc.backends, client) {
			r.Remedy = "Give the server its own service account." + d.trafficAdvice()
		} else if d.moves(client) {
			r.Remedy = "The policies let these workloads call each other, so no order is safe. Name the real clients in the policies." +
				d.trafficAdvice()
		} else if client.Namespace != svc.Namespace {
			r.WaitsFor = []string{client.Namespace}
		}
	case hasWaypoint && c.After.Reason == result.DeniedByPolicy:
		r.State = Blocked
		r.Remedy = adaptPolicy
	default:
		r.Remedy = "Change this resource, or accept the loss." + d.trafficAdvice()
	}
	return r
}

const excludedPortsAnnotation = "traffic.sidecar.istio.io/excludeInboundPorts"

func excludesPort(svc *service, port int) bool {
	return slices.ContainsFunc(svc.backends, func(w *workload) bool {
		excluded := strings.Fields(strings.ReplaceAll(w.proxy.CaptureAnnotations()[excludedPortsAnnotation], ",", " "))
		return slices.Contains(policycopy.ServicePorts(excluded, svc.tcpPorts(w)), strconv.Itoa(port))
	})
}

// hides reports whether a client's sidecar has no configuration for a Service.
func (s *survey) hides(client *workload, svc *service) bool {
	return svc != nil && client.role == sidecar && s.finders[client.proxy.View].Scope(client.proxy).Service(svc.Host) == nil
}

func (s *survey) trafficAdvice() string {
	if s.Traffic != nil && !s.Traffic.Expired() {
		return ""
	}
	return " If no client sends this request, show that with --prometheus or --traffic."
}

// causeOf returns the user's resource that is most likely to decide a request.
func (d *draft) causeOf(c *result.CallChange, svc *service) result.Ref {
	if svc != nil && d.network != nil && c.Before.Reason == dataplane.BlockedByNetworkPolicy {
		if policies := d.isolating(ingress, svc.backends...); len(policies) > 0 {
			return policies[0].Ref()
		}
	}
	if svc != nil && d.enforcesAtWaypoint(svc) && c.After.Reason == result.DeniedByPolicy {
		return d.needs[svc].Object
	}
	for _, why := range c.Why {
		if meta := generated.FindMeta(d.snap, inventory.KeyOf(why.Object)); meta != nil && !policycopy.IsGenerated(meta) {
			return why.Object
		}
	}
	if entry := cmp.Or(d.current.Mesh().Views[0].ServicesByHost(c.Call.Host)...); svc == nil && entry != nil {
		return entry.Ref
	}
	if svc == nil {
		return cmp.Or(d.scrapedBy(c), &workload{}).ref
	}
	return cmp.Or(d.needs[svc].Object, svc.Ref)
}

// describeFailure completes "The request would ...".
func describeFailure(o *result.Outcome) string {
	switch code := explain.LookUp(o.Flag); {
	case o.Reason == result.DeniedByPolicy:
		return "be denied by an AuthorizationPolicy"
	case o.Reason == dataplane.BlockedByNetworkPolicy:
		return "be blocked by a NetworkPolicy"
	case o.Reason == dataplane.AuthorizerFailed:
		return "be denied, because the proxy cannot get an answer from the external authorization service"
	case code != nil && o.Status != 0:
		return fmt.Sprintf("fail with status %d (%s)", o.Status, code.Title)
	}
	return "fail: " + o.Text
}

func describeChange(c *result.CallChange) string {
	client := strings.Trim(c.From.Namespace+"/"+cmp.Or(c.From.Workload, c.From.Name), "/")
	request := fmt.Sprintf("%s %s:%d%s from %s", cmp.Or(c.Call.Method, "Connections to"), c.Call.Host, c.Call.Port, c.Call.Path,
		cmp.Or(client, "a client without a proxy"))
	switch {
	case c.BypassedGateway != "":
		return request + " would bypass the egress gateway " + c.BypassedGateway + "."
	case c.LostProtection != "":
		return request + " would be allowed: " + c.LostProtection + "."
	case c.Admitted():
		return request + " would no longer be denied."
	case c.Fate == result.CallFails:
		return request + " would " + describeFailure(&c.After) + "."
	case c.Fate == result.CallUnjudged:
		return request + " cannot be verified. Its outcome would be: " + c.After.Text + "."
	}
	return request + " would change. Before: " + c.Before.Text + ". After: " + c.After.Text + "."
}
