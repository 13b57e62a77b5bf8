package change

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// leadsFromInternet reports whether a public Ingress rule leads to a Service without a gateway.
func leadsFromInternet(n *dataplane.Network, rule *dataplane.IngressRule) bool {
	return (rule.Service() != nil || hasUnknownBackend(n, rule)) && !rule.FrontsGateway && n.IsPublicRule(rule)
}

// hasUnknownBackend reports whether the input lacks the Service or the pods behind a rule, and another source might deploy them.
func hasUnknownBackend(n *dataplane.Network, rule *dataplane.IngressRule) bool {
	namespace := rule.Object.Namespace
	svc := rule.Service()
	if svc == nil {
		key := snapshot.Key{Kind: "Service", Namespace: namespace, Name: rule.Backend}
		return rule.Status == 0 && n.Inventory().Object(key).Presence == inventory.Unknown
	}
	hasPods := slices.ContainsFunc(n.Backends(svc), func(pod *dataplane.Pod) bool { return !pod.Placeholder() })
	return !hasPods && len(svc.Spec.Selector) > 0 && n.Inventory().Workloads(namespace).Presence == inventory.Unknown
}

// hostsOfNewIngresses returns the hosts of the public rules that the base lacks. The comparison has no requests for those rules.
func (r *risks) hostsOfNewIngresses() sets.Set[outsideHost] {
	base, head, hosts := r.networks[reach.Base], r.networks[reach.Head], sets.New[outsideHost]()
	if base.Mesh.Snapshot.EdgeAnnotationsUnread { // it lists no rules
		return hosts
	}
	keyOf := func(rule *dataplane.IngressRule) [4]string {
		return [4]string{rule.Host, rule.Path, rule.Object.Namespace, rule.Backend}
	}
	known := sets.New[[4]string]()
	for _, rule := range base.IngressRules() {
		if base.IsPublicRule(rule) {
			known.Insert(keyOf(rule))
		}
	}
	for _, rule := range head.IngressRules() {
		if !known.Has(keyOf(rule)) && leadsFromInternet(head, rule) {
			hosts.Insert(outsideHost{name: rule.Host})
		}
	}
	return hosts
}

// traceIngresses adds the requests of a host's Ingress rules. For the head, it covers only the Services that can be in the mesh.
func (r *risks) traceIngresses(ctx context.Context, host string, sides [2]publications) {
	base, head := r.networks[reach.Base], r.networks[reach.Head]
	if host == "" || base.Mesh.Snapshot.EdgeAnnotationsUnread {
		return
	}
	for _, rule := range base.IngressRules() {
		if !hostname.Within(host, rule.Host) || !leadsFromInternet(base, rule) {
			continue
		}
		if hasUnknownBackend(base, rule) {
			assumeIngressRule(base, rule, sides[reach.Base])
			continue
		}
		// The real controller can have an identity with which the requests arrive.
		if p := traceIngressRule(ctx, base, rule, sides[reach.Base]); len(p.arrivals) == 0 {
			p.arrivals = []arrival{{path: cmp.Or(rule.Path, rootPath)}}
		}
	}
	isReported := func(pod *dataplane.Pod) bool { return pod.InMesh() && (r.selected == nil || r.selected.has(pod)) }
	for _, rule := range head.IngressRules() {
		switch {
		case rule.Host != host || !leadsFromInternet(head, rule):
		case hasUnknownBackend(head, rule):
			if r.selected == nil && mayBeInMesh(head, rule.Object.Namespace) {
				assumeIngressRule(head, rule, sides[reach.Head])
			}
		case slices.ContainsFunc(head.Backends(rule.Service()), isReported):
			traceIngressRule(ctx, head, rule, sides[reach.Head])
		}
	}
}

// assumeIngressRule adds a rule whose requests cannot be traced, because its backend is unknown.
func assumeIngressRule(n *dataplane.Network, rule *dataplane.IngressRule, list publications) {
	meta := snapshot.Meta{Kind: "Service", Namespace: rule.Object.Namespace, Name: rule.Backend}
	p := list.of(n, &dataplane.Service{Config: &snapshot.Config[*corev1.ServiceSpec]{Meta: meta, Spec: &corev1.ServiceSpec{}}})
	p.arrivals = append(p.arrivals, arrival{path: cmp.Or(rule.Path, rootPath)})
	p.unknowns = lists.AppendNew(p.unknowns, unknownPods)
	p.isAssumed = rule.Service() == nil || rule.Service().Placeholder()
	p.addIngress(rule)
}

// traceIngressRule traces a rule's requests from its controller on. The controller's own authentication is unknown.
func traceIngressRule(ctx context.Context, n *dataplane.Network, rule *dataplane.IngressRule, list publications) *publication {
	svc := rule.Service()
	p := list.of(n, svc)
	isBackend := func(port corev1.ServicePort) bool {
		return strconv.Itoa(int(port.Port)) == rule.Port || port.Name == rule.Port
	}
	i := slices.IndexFunc(svc.Spec.Ports, isBackend)
	if i < 0 {
		return p
	}
	request := dataplane.Request{
		Source: dataplane.Source{External: true, Address: calls.Caller}, Entry: dataplane.Entry{Namespace: svc.Namespace, Service: svc.Name},
		Scheme: dataplane.HTTP, Host: strings.Replace(rule.Host, "*", calls.Anything, 1), Port: int(svc.Spec.Ports[i].Port),
		Path: cmp.Or(rule.Path, rootPath),
	}
	forwarded, _ := n.UpstreamRequest(rule, request)     // unchanged if the controller is not in the input
	traces, _ := reach.Plausible(ctx, n, forwarded, nil) // those that it found are enough
	for _, t := range traces {
		sent := t.Request
		sent.Header = sent.Header.Clone()
		for name := range forwarded.Header { // the client does not send those
			sent.Header.Del(name)
		}
		sent.Path = rule.ClientPath(sent.Path)
		if t.Request.Path == forwarded.Path {
			sent.Path = request.Path
		} else if !rule.Matches(request.Host, sent.Path) {
			continue
		}
		for i := range t.Paths[0] {
			if p.add(n, &sent, &t.Paths[0][i], request.Port) {
				p.addIngress(rule)
			}
		}
	}
	return p
}

func (p *publication) addIngress(rule *dataplane.IngressRule) {
	p.unknowns = lists.AppendNew(p.unknowns, unknownIngress)
	p.routePaths = lists.AppendNew(p.routePaths, rule.Path)
	if p.address != "" {
		return
	}
	p.address, p.callHost, p.source = rule.Host, rule.Host, rule.Object.Source
	if rule.Host == "*" {
		p.address = "the address of its Ingress"
	}
}
