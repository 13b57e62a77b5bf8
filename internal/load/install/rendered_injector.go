package install

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// watchRenderedInjectors records the settings of each injector's ConfigMap whose edit has an unknown effect.
func watchRenderedInjectors(r *load.Result) {
	for _, o := range r.Objects {
		istiod, isDeployment := o.Obj.(*appsv1.Deployment)
		if !isDeployment || snapshot.DiscoveryContainer(istiod) == nil || r.Rendering == nil {
			continue
		}
		name, tag := injectorName(o), imageref.Tag(snapshot.DiscoveryContainer(istiod).Image)
		for _, other := range r.Objects {
			if cm, ok := other.Obj.(*corev1.ConfigMap); ok && cm.Name == name && cm.Namespace == istiod.Namespace {
				r.Rendering.Unanalyzed = slices.Concat(r.Rendering.Unanalyzed, injectorParts(cm, other.Source, tag))
			}
		}
	}
}

// injectorParts returns the templates and the proxy's minor version.
func injectorParts(cm *corev1.ConfigMap, at result.Source, istiodTag string) (parts []render.Unanalyzed) {
	var config, values tree
	_ = yaml.Unmarshal([]byte(cm.Data["config"]), &config) // invalid settings have no templates
	_ = yaml.Unmarshal([]byte(cm.Data["values"]), &values)
	templates := subtree(config, "templates")
	if len(templates) == 0 { // as in the ConfigMap that is derived from Helm values
		return nil
	}
	object := result.Ref{Kind: "ConfigMap", Namespace: cm.Namespace, Name: cm.Name, Source: at}
	owner := source.Digest(cm.Namespace, cm.Name)
	for _, name := range slices.Sorted(maps.Keys(templates)) {
		parts = append(parts, render.Unanalyzed{
			Object: object, Digest: source.Digest(source.Significant(fmt.Sprint(templates[name]))),
			// An upgrade brings its own templates, so only those of one version are compared.
			Owner:  source.Digest(owner, name, istiodTag, cm.Labels["helm.sh/chart"]),
			Reason: effect.Problem("the injection template %s changed, and its effect is not modeled.", name).Next(tryInjection),
		})
	}
	proxyTag := cmp.Or(imageref.Tag(text(values, "global.proxy.image")), text(values, "global.tag"))
	proxy, istiod, unknown := minorRelease(proxyTag), minorRelease(istiodTag), minorRelease("")
	// The digest omits istiod's version, because istiod can be upgraded before the proxies.
	image := render.Unanalyzed{Object: object, Owner: owner, Digest: source.Digest(proxy), OnlyNew: true}
	if proxy != unknown && istiod != unknown && proxy != istiod {
		image.Reason = effect.Problem("new pods get a proxy of Istio %s, but istiod has version %s.", proxyTag, istiodTag).Next(tryInjection)
	}
	return append(parts, image)
}

const tryInjection = "Restart one workload in a test cluster, and check its requests."
