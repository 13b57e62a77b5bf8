package change

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// recordIngresses notes the Services in the mesh that get their first Ingress. The comparison has no requests for those rules.
func (r *risks) recordIngresses(ctx context.Context) {
	base, head := r.networks[reach.Base], r.networks[reach.Head]
	if base.Mesh.Snapshot.EdgeAnnotationsUnread { // it lists no rules
		return
	}
	hadIngress, lostBackend := sets.New[string](), sets.New[[2]string]()
	for _, rule := range base.IngressRules() {
		hadIngress.Insert(rule.Object.Namespace + "/" + rule.Backend)
		if svc := rule.Service(); svc != nil && head.Service(svc.Namespace, svc.Name) == nil {
			lostBackend.Insert([2]string{rule.Host, rule.Path})
		}
	}
	isReported := func(pod *dataplane.Pod) bool { return pod.InMesh() && (r.selected == nil || r.selected.has(pod)) }
	for _, rule := range head.IngressRules() {
		svc := rule.Service()
		isFirst := !hadIngress.Has(rule.Object.Namespace+"/"+rule.Backend) && !lostBackend.Has([2]string{rule.Host, rule.Path})
		if isFirst && svc != nil && !rule.FrontsGateway && slices.ContainsFunc(head.Backends(svc), isReported) {
			r.recordIngressRule(ctx, rule)
		}
	}
}

// recordIngressRule traces a rule's requests from its controller on. The controller's own authentication is unknown.
func (r *risks) recordIngressRule(ctx context.Context, rule *dataplane.IngressRule) {
	head, svc := r.networks[reach.Head], rule.Service()
	isBackend := func(p corev1.ServicePort) bool { return strconv.Itoa(int(p.Port)) == rule.Port || p.Name == rule.Port }
	i := slices.IndexFunc(svc.Spec.Ports, isBackend)
	if i < 0 {
		return
	}
	port := &svc.Spec.Ports[i]
	request := dataplane.Request{
		Source: dataplane.Source{External: true, Address: calls.Caller}, Entry: dataplane.Entry{Namespace: svc.Namespace, Service: svc.Name},
		Scheme: dataplane.HTTP, Host: strings.Replace(rule.Host, "*", calls.Anything, 1), Port: int(port.Port), Path: cmp.Or(rule.Path, "/"),
	}
	forwarded, _ := head.UpstreamRequest(rule, request)     // unchanged if the controller is not in the input
	traces, _ := reach.Plausible(ctx, head, forwarded, nil) // those that it found are enough
	for _, t := range traces {
		isOfRule := t.Request.Path == forwarded.Path || rule.Matches(request.Host, rule.ClientPath(t.Request.Path))
		for i := range t.Paths[0] {
			p := &t.Paths[0][i]
			if !isOfRule || !arrivesAtKnownPod(p) {
				continue
			}
			found := r.publicationOf(svc, func() result.Source { return rule.Object.Source })
			found.hasIngress = true
			if rule.Host != "*" {
				found.hosts.Insert(rule.Host)
			}
			server := p.Last().Flow.At
			found.servers.Insert(appPortOf(server, dataplane.TargetPort(port, server)))
			found.addGuard(&t.Request, cmp.Or(guardOf(&t.Request, p, nil), guardUnknownIngress))
		}
	}
}
