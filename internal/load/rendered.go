package load

import (
	"cmp"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/edge"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// renderers are the commands that write out what objects of other tools deploy,
// by the kinds of those objects.
var renderers = map[groupKind]string{
	{Group: "helm.toolkit.fluxcd.io", Kind: "HelmRelease"}:        "helm template NAME CHART -f VALUES",
	{Group: "kustomize.toolkit.fluxcd.io", Kind: "Kustomization"}: "flux build kustomization NAME --path DIR",
	{Group: "argoproj.io", Kind: "Application"}:                   "argocd app manifests NAME",
	{Group: "argoproj.io", Kind: "ApplicationSet"}:                "argocd app manifests NAME",
}

// unrendered is the gap for a Flux or Argo CD resource that the rendering stage did not follow, such as one in a cluster export.
func unrendered(command string, ref result.Ref) result.Gap {
	return result.Gap{
		Kind: result.Unmodelled, Object: ref, All: true,
		Text: "the resources that this manifest deploys were not analyzed. To include them, run: " +
			command + " | kubectl mesh-audit scope -f DIR -f -",
	}
}

// idle are groups, and single kinds, of other tools by which no pods and no Services come to be.
var idle = []string{
	".admissionregistration.k8s.io", ".apiextensions.k8s.io", ".apiregistration.k8s.io", ".authorization.k8s.io", ".autoscaling.k8s.io", ".config.k8s.io", ".networking.k8s.io",
	".node.k8s.io", ".resource.k8s.io", ".scheduling.k8s.io", ".storage.k8s.io",
	".istio.io", ".cert-manager.io", ".external-secrets.io", ".kyverno.io", ".gatekeeper.sh", ".projectcalico.org", ".cilium.io",
	".metallb.io", ".velero.io", ".traefik.io", ".traefik.containo.us", ".projectcontour.io", ".source.toolkit.fluxcd.io", ".notification.toolkit.fluxcd.io",
	".ScaledObject.keda.sh", ".TriggerAuthentication.keda.sh", ".ClusterTriggerAuthentication.keda.sh", ".eventing.keda.sh", ".http.keda.sh",
	".bitnami.com", ".AppProject.argoproj.io", ".AnalysisTemplate.argoproj.io",
	".ServiceMonitor.monitoring.coreos.com", ".PodMonitor.monitoring.coreos.com", ".PrometheusRule.monitoring.coreos.com", ".Probe.monitoring.coreos.com",
	".ScrapeConfig.monitoring.coreos.com", ".AlertmanagerConfig.monitoring.coreos.com",
}

// tells reports a kind of which snapshot.Snapshot.Elsewhere has something.
func tells(gk groupKind) bool {
	if !strings.Contains(gk.Group, ".") {
		return gk == groupKind{Kind: "ServiceAccount"}
	}
	return !slices.ContainsFunc(idle, func(of string) bool { return strings.HasSuffix("."+kindName(gk), of) })
}

// foreignRouteKinds can replace an Ingress. They belong to Traefik, OpenShift, Contour, F5 NGINX, Emissary, APISIX and AWS.
var foreignRouteKinds = []string{"IngressRoute", "Route", "HTTPProxy", "VirtualServer", "Mapping", "ApisixRoute", "TargetGroupBinding"}

func foreignRoutes(settings any) (keys []snapshot.Key) {
	for _, host := range slices.Sorted(slices.Values(edge.Hosts("", settings))) {
		keys = append(keys, snapshot.Key{Kind: edge.ForeignRoute, Name: host})
	}
	return keys
}

// tellOf is tell for an object that is not parsed yet.
func (out *parsed) tellOf(it *item, gk groupKind) {
	if !tells(gk) && !slices.Contains(foreignRouteKinds, gk.Kind) {
		return
	}
	if root, p := it.tree(); p == nil {
		out.tell(gk, root)
	}
}

// tell notes what an object of another tool, or a ServiceAccount, says of workloads.
func (out *parsed) tell(gk groupKind, root *yaml.Node) {
	type place struct{ Namespace string }
	var o struct {
		Metadata struct{ Name, Namespace string }
		Spec     struct {
			TargetNamespace string `yaml:"targetNamespace"` // Flux
			Destination     place  // Argo CD
			Template        struct{ Spec struct{ Destination place } }
			ServiceRef      struct{ Name string } `yaml:"serviceRef"` // TargetGroupBinding
		}
	}
	_ = root.Decode(&o) // fields of other types are of other tools
	k := snapshot.Key{Namespace: cmp.Or(o.Spec.TargetNamespace, o.Spec.Destination.Namespace, o.Spec.Template.Spec.Destination.Namespace, o.Metadata.Namespace, out.namespace)}
	if gk.Kind == "TargetGroupBinding" {
		out.elsewhere = append(out.elsewhere, snapshot.Key{Kind: edge.ForeignRoute, Namespace: k.Namespace, Name: o.Spec.ServiceRef.Name})
	} else if slices.Contains(foreignRouteKinds, gk.Kind) {
		var route struct{ Spec any }
		_ = root.Decode(&route) // an invalid route has no hosts
		out.elsewhere = append(out.elsewhere, foreignRoutes(route.Spec)...)
		for _, name := range slices.Sorted(slices.Values(edge.Backends("", route.Spec))) {
			out.elsewhere = append(out.elsewhere, snapshot.Key{Kind: edge.ForeignBackend, Namespace: k.Namespace, Name: name})
		}
	}
	if !tells(gk) {
		return
	}
	if gk.Kind == "ServiceAccount" && gk.Group == "" {
		k.Kind, k.Name = gk.Kind, o.Metadata.Name
	} else {
		out.customResources = append(out.customResources, snapshot.Key{Kind: gk.Kind, Namespace: k.Namespace, Name: o.Metadata.Name})
		out.addAppConfig(gk, k.Namespace, o.Metadata.Name, root)
	}
	out.elsewhere = append(out.elsewhere, k)
	if renderers[gk] != "" {
		out.elsewhere = append(out.elsewhere, snapshot.Key{Kind: release.UnrenderedSource})
	}
	if kindName(gk) == effect.KnativeService { // always runs pods that receive requests
		out.elsewhere = append(out.elsewhere, snapshot.Key{Kind: effect.KnativeService, Namespace: k.Namespace, Name: o.Metadata.Name})
	}
}

// keysElsewhere returns what a release adds to snapshot.Snapshot.Elsewhere. The values of Istio's charts name other namespaces
// without deploying to them.
func keysElsewhere(r *release.Release) (keys []snapshot.Key) {
	if r.Rendered && !r.MayDeployMore {
		return nil
	}
	if !r.MayBeIstio() {
		keys = append(keys, snapshot.Key{Kind: release.UnrenderedSource})
		if r.HidesPods() {
			keys = append(keys, snapshot.Key{Kind: release.UnrenderedSource, Namespace: r.Namespace, Name: r.Name})
		}
	}
	if r.Rendered || r.MayBeIstio() {
		return append(keys, snapshot.Key{Namespace: r.Namespace})
	}
	for _, namespace := range r.Namespaces() {
		keys = append(keys, snapshot.Key{Namespace: namespace})
	}
	for _, host := range r.RouteHosts() {
		keys = append(keys, snapshot.Key{Kind: release.ChartRoute, Name: host})
	}
	return append(keys, foreignRoutes(r.IngressValues())...)
}

// misspeltController returns the kind of Flux or Argo CD that an unknown kind is a misspelling of, or "".
func misspeltController(gk groupKind) string {
	for known := range renderers {
		if renderers[gk] == "" && known.Group == gk.Group && distance(gk.Kind, known.Kind) < tooFar {
			return known.Kind
		}
	}
	return ""
}
