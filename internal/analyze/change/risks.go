package change

import (
	"context"
	"maps"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// namedInWarning limits the names in a list of a warning.
const namedInWarning = 3

// risks finds what a reviewer should know about a change with which no known request fails. It affects no result.
// Its sentences have no counts of pods, so that they are equal in all environments.
type risks struct {
	*Analysis
	changedHosts sets.Set[outsideHost] // with a changed request that now arrives
	captured     map[capturedPort]result.Source
}

// capturedPort is a port on which a ServiceEntry receives the connections to other hosts.
type capturedPort struct {
	entry string // as NAMESPACE/NAME
	host  string
	port  int
}

func newRisks(a *Analysis) *risks {
	return &risks{Analysis: a, changedHosts: sets.New[outsideHost](), captured: map[capturedPort]result.Source{}}
}

// record takes a difference between the base and the head, before any rule dismisses it.
func (r *risks) record(d *reach.Difference) {
	switch d.Client.Kind {
	case reach.GatewayClient, reach.ExternalClient:
		if !d.After.AlwaysFails() {
			r.changedHosts.Insert(outsideHostOf(d.Destination))
		}
	case reach.Workload:
		r.recordCapture(d)
	default:
	}
}

// warnings needs the requests of the report, because it omits what they already state. The receiver can be nil.
// Unread input can have the route, the import or the entry, so it leaves only the warnings for edited routes from outside.
func (r *risks) warnings(ctx context.Context, d *result.Diff) []result.Warning {
	switch {
	case r == nil || r.comparison == nil || isUnreadOnlyInBase(d):
		return nil
	case !r.canCheckDeclarations():
		return r.outsideRoutes(ctx, d)
	}
	return slices.Concat(r.outsideRoutes(ctx, d), r.deniedImports(ctx, d), r.movedTargetPorts(), r.capturedPorts(d))
}

// isUnreadOnlyInBase reports a change that repairs some input. Each resource of that input then looks new.
func isUnreadOnlyInBase(d *result.Diff) bool {
	isDocument := func(document result.Diagnostic) bool { return document.Blocking() && document.Side == "base" }
	isSource := func(g result.Gap) bool { return g.Kind == result.Unread && g.Side == "base" }
	return slices.ContainsFunc(d.Diagnostics, isDocument) || slices.ContainsFunc(d.Gaps, isSource)
}

func riskWarning(code result.WarningCode, source result.Source, message effect.Message) result.Warning {
	w := message.Warning(source)
	w.Code = code
	return w
}

// recordCapture notes a ServiceEntry that takes over the connections of another namespace to undeclared hosts.
func (r *risks) recordCapture(d *reach.Difference) {
	isCaptured := d.Destination.Pattern == "*" && d.After.Worst.Outcome.Reason == dataplane.CapturedByOtherHost
	if !isCaptured || d.Before.Failed() > 0 || d.Before.Worst.Backend().Host == d.After.Worst.Backend().Host {
		return
	}
	svc := d.After.Worst.BackendService()
	if svc == nil || svc.Entry == nil || svc.Entry.Placeholder() {
		return
	}
	for id := range d.Clients.All {
		pod := r.comparison.Clients[id].Pods[reach.Head]
		if pod != nil && pod.Namespace != svc.Namespace && (r.selected == nil || r.selected.has(pod)) {
			r.captured[capturedPort{svc.Ref.Namespace + "/" + svc.Ref.Name, svc.Host, d.Request.Port}] = svc.Ref.Source
			return
		}
	}
}

func (r *risks) capturedPorts(d *result.Diff) (warnings []result.Warning) {
	byPort := func(a, b capturedPort) int {
		if a.port != b.port {
			return a.port - b.port
		}
		return slices.Compare([]string{a.entry, a.host}, []string{b.entry, b.host})
	}
	var firstPorts []capturedPort // of each entry
	ports := map[string][]string{}
	for _, c := range slices.SortedFunc(maps.Keys(r.captured), byPort) {
		isReported := slices.ContainsFunc(d.Calls, func(call result.CallChange) bool {
			isFailure := call.Fate == broken || call.Fate == result.CallUnreachable
			return isFailure && call.After.Reason == dataplane.CapturedByOtherHost && call.Call.Port == c.port
		})
		if isReported {
			continue
		}
		if ports[c.entry] == nil {
			firstPorts = append(firstPorts, c)
		}
		ports[c.entry] = lists.AppendNew(ports[c.entry], strconv.Itoa(c.port))
	}
	for _, c := range firstPorts {
		where := "port " + ports[c.entry][0]
		if len(ports[c.entry]) > 1 {
			where = "ports " + textui.Examples(ports[c.entry], namedInWarning)
		}
		message := effect.Problem("ServiceEntry %s captures every connection to an undeclared host on %s, also in other namespaces.",
			c.entry, effect.Wording(where)).Next("List the IP addresses of %s in spec.addresses.", c.host)
		warnings = append(warnings, riskWarning(result.WarnCapturedPort, r.captured[c], message))
	}
	return warnings
}

// movedTargetPorts warns of each numeric targetPort that only the new pods listen on. A Service applies it to all pods at once.
func (r *risks) movedTargetPorts() (warnings []result.Warning) {
	base, head := r.networks[reach.Base], r.networks[reach.Head]
	for _, svc := range head.Services() {
		old := base.In(svc.Cluster).Service(svc.Namespace, svc.Name)
		if old == nil || svc.Headless() {
			continue
		}
		for i := range svc.Spec.Ports {
			port := &svc.Spec.Ports[i]
			earlier := old.Port(int(port.Port))
			if earlier == nil || earlier.TargetPort == port.TargetPort || port.TargetPort.Type != intstr.Int {
				continue
			}
			message, isMoved := r.describeMove([2]*dataplane.Service{old, svc}, [2]*corev1.ServicePort{earlier, port})
			if isMoved {
				warnings = append(warnings, riskWarning(result.WarnMovedTargetPort, svc.Ref().Source, message))
			}
		}
	}
	return warnings
}

// describeMove takes a Service and its port in both meshes.
func (r *risks) describeMove(svc [2]*dataplane.Service, port [2]*corev1.ServicePort) (message effect.Message, isMoved bool) {
	replacements := r.networks[reach.Head].Backends(svc[reach.Head])
	for _, pod := range r.networks[reach.Base].Backends(svc[reach.Base]) {
		from, to := dataplane.TargetPort(port[reach.Base], pod), dataplane.TargetPort(port[reach.Head], pod)
		before, listened := containerPort(pod, from)
		_, alreadyListens := containerPort(pod, to)
		staysSelected := snapshot.Selects(svc[reach.Head].Spec.Selector, pod.Labels)
		isListener := pod.Proxy().Kind != mesh.RouterProxy && !pod.Placeholder() // a gateway's listeners follow its Service
		if !listened || alreadyListens || !staysSelected || !isListener || r.selected != nil && !r.selected.has(pod) {
			continue
		}
		for _, replacement := range replacements {
			after, listens := containerPort(replacement, to)
			if !listens {
				continue
			}
			message = effect.Problem("The old pods of %s/%s refuse requests during the rollout, because targetPort moves from %d to %d.",
				svc[reach.Head].Namespace, svc[reach.Head].Name, from, to)
			if before.Name != "" && before.Name == after.Name {
				return message.Next("Set targetPort to the port's name, %s.", before.Name), true
			}
			return message.Next("Deploy a named container port first, and use that name as targetPort."), true
		}
	}
	return message, false
}

func containerPort(pod *dataplane.Pod, number int) (port snapshot.ContainerPort, isDeclared bool) {
	i := slices.IndexFunc(pod.Ports, func(p snapshot.ContainerPort) bool { return p.Port == number })
	if i < 0 {
		return port, false
	}
	return pod.Ports[i], true
}
