package install

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// injectorDefaults are the values that change sidecar injection in ways that the model does not predict.
var injectorDefaults = map[string]string{
	"sidecarInjectorWebhook.neverInjectSelector": "", "sidecarInjectorWebhook.alwaysInjectSelector": "",
	"sidecarInjectorWebhook.rewriteAppHTTPProbe": "true",
	"sidecarInjectorWebhook.injectedAnnotations": "", "sidecarInjectorWebhook.defaultTemplates": "",
}

// chartTemplates are the injection templates of the istiod chart. A template of the same name replaces one.
var chartTemplates = []string{"sidecar", "gateway", "grpc-simple", "grpc-agent", "waypoint", "kube-gateway"}

// readInjector records the injector's values whose effect the model does not predict. The chart's version can be empty.
func (in *installation) readInjector(values tree, version string) {
	in.unmodeled = tree{}
	for path, standard := range injectorDefaults {
		// An empty value turns off what a default of "true" turns on.
		if (truthy(values, path) || standard != "" && get(values, path) != nil) && text(values, path) != standard {
			in.unmodeled[path] = get(values, path)
		}
	}
	for _, setting := range snapshot.CaptureDefaults {
		path := "global.proxy." + setting.Value
		if value := text(values, path); injector.Rejects(setting.Annotation, value) {
			in.watched = append(in.watched, watchedSetting{path, value, release.Removal,
				"The value of " + path + " is not a valid list of ports or CIDR ranges."})
		}
	}
	in.watchTemplates(subtree(values, "sidecarInjectorWebhook.templates"))
	in.watchProxyImage(values, version)
}

func (in *installation) watchTemplates(templates tree) {
	for _, name := range slices.Sorted(maps.Keys(templates)) {
		path := "sidecarInjectorWebhook.templates." + name
		if slices.Contains(chartTemplates, name) {
			in.unmodeled[path] = templates[name]
			continue
		}
		// No running pod can use a template that did not exist.
		in.watched = append(in.watched, watchedSetting{path, fmt.Sprint(templates[name]), release.Addition,
			"The injection template " + path + " is not modeled."})
	}
}

// watchProxyImage compares only the minor versions, so that an image from a mirror is not an edit.
func (in *installation) watchProxyImage(values tree, version string) {
	const path = "global.proxy.image"
	istiodTag := cmp.Or(imageref.Tag(text(values, "pilot.image")), text(values, "pilot.tag"), text(values, "global.tag"), version)
	proxy, istiod := minorRelease(imageref.Tag(text(values, path))), minorRelease(istiodTag)
	if proxy != "" && istiod != "" && proxy != istiod {
		in.watched = append(in.watched, watchedSetting{path, proxy + " " + istiod, release.Removal,
			fmt.Sprintf("%s is a proxy of Istio %s, but istiod has version %s.", path, proxy, istiod)})
	}
}

// minorRelease returns "" unless a tag is an Istio version.
func minorRelease(tag string) string {
	version, err := semver.NewVersion(tag)
	if err != nil || version.Major() != 1 || !strings.Contains(tag, ".") {
		return ""
	}
	return fmt.Sprintf("1.%d", version.Minor())
}

// recordCaptureDefaults copies the mesh-wide capture settings from each injector's ConfigMap to its istiod.
func recordCaptureDefaults(objects []load.Object) {
	for _, o := range objects {
		istiod, isDeployment := o.Obj.(*appsv1.Deployment)
		if !isDeployment || snapshot.DiscoveryContainer(istiod) == nil {
			continue
		}
		name := strings.TrimSuffix("istio-sidecar-injector-"+istiodRevisions([]load.Object{o})[0], "-"+defaultRevision)
		var values tree
		_ = yaml.Unmarshal([]byte(configMapsIn(objects, istiod.Namespace)[name]["values"]), &values) // invalid values set nothing
		for _, setting := range snapshot.CaptureDefaults {
			path := "global.proxy." + setting.Value
			value := text(values, path)
			if get(values, path) != nil && value != setting.Standard && !injector.Rejects(setting.Annotation, value) {
				metav1.SetMetaDataAnnotation(&istiod.ObjectMeta, setting.OnIstiod(), value)
			}
		}
	}
}
