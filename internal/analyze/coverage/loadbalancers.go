package coverage

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// editedServices includes the Services that istiod generates for the edited Gateways.
func (c *Comparison) editedServices() (refs []result.Ref) {
	for i := range c.edits {
		if ref := c.edits[i].Head; ref.Kind == "Service" && !slices.Contains(refs, ref) {
			refs = append(refs, ref)
		} else if strings.HasPrefix(ref.Kind, "Gateway") {
			for _, svc := range c.Head.In(ref.Cluster).Services() {
				if svc.Namespace == ref.Namespace && svc.Labels[scope.GatewayNameLabel] == ref.Name && !slices.Contains(refs, svc.Ref()) {
					refs = append(refs, svc.Ref())
				}
			}
		}
	}
	return refs
}

// checkBalancerAnnotations reports the edits of a Service's load balancer that no trace shows.
// Another application can serve ports and protocols that the input does not show, so those edits block only for a gateway.
func (c *Comparison) checkBalancerAnnotations(before, after *dataplane.Service) {
	if c.Base.Mesh.Snapshot.In(after.Cluster).EdgeAnnotationsUnread || c.Head.Mesh.Snapshot.In(after.Cluster).EdgeAnnotationsUnread {
		return
	}
	isGateway := slices.ContainsFunc(c.Head.In(after.Cluster).Backends(after), (*dataplane.Pod).IsGateway)
	report := func(code result.GapCode, message effect.Message) {
		if isGateway {
			c.gaps.Block(code, after.Ref(), message)
		} else {
			c.warn(after.Ref(), textui.Sentence(message.String()))
		}
	}
	if port := edge.UnservedHealthPort(after.Annotations, after.Spec); port != "" &&
		port != edge.UnservedHealthPort(before.Annotations, before.Spec) {
		report("health-check-port", effect.Problem("the load balancer's health check uses port %s, which its targets might not serve.", port).
			Next("If the targets are nodes, use one of the Service's node ports."))
	}
	for i := 0; !isGateway && i < len(after.Spec.Ports); i++ {
		switch old, now := before.Listener(&after.Spec.Ports[i]), after.Listener(&after.Spec.Ports[i]); {
		case old.Scheme == edge.InternetFacing && now.Scheme == edge.Internal:
			c.gaps.Block("balancer-internal", after.Ref(),
				effect.Problem("the load balancer becomes internal.").
					Next("Check that no client connects from the internet."))
			return
		case old.ProxyProtocol != now.ProxyProtocol || old.TerminatesTLS != now.TerminatesTLS:
			report("balancer-protocol",
				effect.Problem("the load balancer's TLS or PROXY protocol setting changed.").
					Next("Check that the application accepts the new protocol."))
			return
		}
	}
}

// checkGatewayServices visits every gateway's load balancer, because the diff's inputs omit most provider annotations.
func (c *Comparison) checkGatewayServices() {
	for cluster, head := range c.Head.Mesh.Snapshot.Clusters() {
		if head.EdgeAnnotationsUnread || c.Base.Mesh.Snapshot.In(cluster).EdgeAnnotationsUnread {
			continue
		}
		network := c.Head.In(cluster)
		for _, after := range network.Services() {
			if after.Spec.Type != corev1.ServiceTypeLoadBalancer || !slices.ContainsFunc(network.Backends(after), (*dataplane.Pod).IsGateway) {
				continue
			}
			if before := c.Base.In(cluster).Service(after.Namespace, after.Name); before != nil && !before.Placeholder() &&
				!after.Placeholder() && before.Spec.Type == after.Spec.Type {
				c.checkProviderAnnotations(&before.Meta, &after.Meta, true)
			}
		}
	}
}

// checkProviderAnnotations compares two versions of a Service or Ingress in front of a gateway.
func (c *Comparison) checkProviderAnnotations(before, after *snapshot.Meta, isTraced bool) {
	old, now := before.Annotations, after.Annotations
	if before.ProviderAnnotations != nil && after.ProviderAnnotations != nil {
		old, now = labels.Merge(old, before.ProviderAnnotations), labels.Merge(now, after.ProviderAnnotations)
	}
	unmodeled, unverifiable := edge.UntracedEdits(old, now, isTraced)
	for _, name := range unmodeled {
		gap := effect.Unknown("provider-annotation", after.Ref(),
			effect.Problem("Annotation %s changed, but mesh-audit does not model it.", name).
				Next("Check that clients can still reach the gateway."))
		gap.Field = fmt.Sprintf("metadata.annotations[%q]", name)
		gap.Digest = fmt.Sprintf("%.4x", sha256.Sum256([]byte(now[name])))
		if first := edge.FirstListenerEdit(old, now); first != "" && edge.Reads(name) {
			gap.Facts = []string{first}
		}
		c.gaps.Add(gap)
	}
	for _, name := range unverifiable {
		c.warn(after.Ref(), "Annotation "+name+" changed. Check that DNS records and clients match the new setting.")
	}
}
