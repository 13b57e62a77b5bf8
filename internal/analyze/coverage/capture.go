package coverage

import (
	"maps"
	"slices"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkCaptureDefaults reports an edit of a mesh-wide capture setting that the running pods hide.
// With Istio's CNI plugin, the injector writes the earlier value into each pod's annotations.
func (c *Comparison) checkCaptureDefaults() {
	for before, pod := range c.workloadProxies {
		was, view := before.Proxy().View.CaptureDefaults, pod.Proxy().View
		if pod.Assumed || view.Istiod == nil || maps.Equal(was, view.CaptureDefaults) {
			continue
		}
		for _, setting := range snapshot.CaptureDefaults {
			value := valueOf(setting, view.CaptureDefaults)
			if injected, found := c.injectedAnnotation(pod, setting.Annotation); found && injected != value && valueOf(setting, was) != value {
				c.gaps.Add(effect.Bind(effect.Unknown("capture-default", view.Istiod.Ref(),
					effect.Problem("global.proxy.%s changes, but the running pods have the earlier value in an annotation.", setting.Value).
						Explain("Their requests after a restart are not simulated.").
						Next("Compare the manifests without a cluster or snapshot.")), value))
			}
		}
	}
}

// checkCaptureRanges reports the edits that depend on whether the mesh-wide ranges contain the real addresses of Services.
// Those are an edit that stops capturing a range, and a new requirement for mutual TLS if an exclusion might contain the addresses.
func (c *Comparison) checkCaptureRanges() {
	checked := map[[2]*mesh.View]bool{}
	for before, pod := range c.workloadProxies {
		was, view := before.Proxy().View, pod.Proxy().View
		if len(view.Synthesized) == 0 || pod.Proxy().Kind != mesh.SidecarProxy || checked[[2]*mesh.View{was, view}] {
			continue
		}
		checked[[2]*mesh.View{was, view}] = true
		if !slices.ContainsFunc(view.Services, func(svc *mesh.Service) bool { return view.Synthesized[dataplane.FirstAddress(svc.VIPs)] }) {
			continue
		}
		for _, setting := range snapshot.CaptureDefaults {
			isAssumed := func(svc *mesh.Service) bool {
				return dataplane.IgnoresDefaultRanges(view, setting.Annotation, dataplane.FirstAddress(svc.VIPs))
			}
			value := valueOf(setting, view.CaptureDefaults)
			withValue := map[string]string{}
			maps.Copy(withValue, was.CaptureDefaults)
			withValue[setting.Annotation] = value
			var causes []result.Ref
			if dataplane.MightReleaseServices(was.CaptureDefaults, withValue) {
				causes = []result.Ref{view.Istiod.Ref()}
			} else if isExclusion := setting.Standard == ""; isExclusion && slices.ContainsFunc(view.Services, isAssumed) {
				causes = c.newlyStrictPolicies()
			}
			for _, cause := range causes {
				c.gaps.Add(effect.Bind(effect.Unknown("capture-ranges", cause,
					effect.Problem("global.proxy.%s might make requests to Services bypass the sidecars, and lose mutual TLS.", setting.Value).
						Explain("The manifests do not show whether %s contains the addresses of the Services.", effect.Wording(value)).
						Next("Compare the value with your cluster's Service range, or use --on with a cluster snapshot.")), value))
			}
		}
	}
}

func (c *Comparison) newlyStrictPolicies() (refs []result.Ref) {
	isStrict := func(n *dataplane.Network, ref result.Ref) bool {
		policy := snapshot.Find(n.Mesh.Snapshot.In(ref.Cluster).PeerAuthentications, keyOf(ref))
		return policy != nil && policy.Spec.GetMtls().GetMode() == security.PeerAuthentication_MutualTLS_STRICT
	}
	for i := range c.edits {
		if ref := c.edits[i].Ref(); ref.Kind == "PeerAuthentication" && isStrict(c.Head, ref) && !isStrict(c.Base, ref) {
			refs = append(refs, ref)
		}
	}
	return refs
}

func valueOf(setting snapshot.CaptureDefault, defaults map[string]string) string {
	if value, isSet := defaults[setting.Annotation]; isSet {
		return value
	}
	return setting.Standard
}

// injectedAnnotation returns a capture setting that a pod has, but its template does not. It omits the agent's port.
func (c *Comparison) injectedAnnotation(pod *dataplane.Pod, annotation string) (value string, found bool) {
	kind, name := mesh.OwnerOf(pod.Pod)
	w := c.Head.Mesh.Snapshot.In(pod.Cluster).FindWorkload(snapshot.Key{Kind: kind, Namespace: pod.Namespace, Name: name})
	if w == nil || w.Template == nil {
		return "", false
	}
	_, isWritten := w.Template.Annotations[annotation]
	value, found = pod.Annotations[annotation]
	return strings.TrimSuffix(strings.TrimSuffix(value, "15020"), ","), found && !isWritten
}
