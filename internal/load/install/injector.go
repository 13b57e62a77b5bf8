package install

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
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

// readInjector records the injector's values whose effect the model does not predict.
func (in *installation) readInjector(values tree) {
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
}

// watchInjection records the settings of the istiod chart that decide what is injected. The chart's version can be empty.
func (in *installation) watchInjection(values tree, version string) {
	in.watchTemplates(subtree(values, "sidecarInjectorWebhook.templates"))
	in.watchProxyImage(values, version)
}

func (in *installation) watchTemplates(templates tree) {
	for _, name := range slices.Sorted(maps.Keys(templates)) {
		path, harmless := "sidecarInjectorWebhook.templates."+name, release.Uncompared
		if !slices.Contains(chartTemplates, name) { // no running pod can use a template that did not exist
			harmless |= release.Addition
		}
		in.watched = append(in.watched, watchedSetting{path, fmt.Sprint(templates[name]), harmless,
			"The injection template " + path + " is not modeled."})
	}
}

// watchProxyImage compares only the minor versions, so that an image from a mirror is not an edit.
// Istio supports a proxy that is one version behind, so istiod can be upgraded before a pinned image.
func (in *installation) watchProxyImage(values tree, version string) {
	pilot := merge(values, subtree(values, "pilot"))
	istiod := minorRelease(cmp.Or(imageref.Tag(text(pilot, "image")), text(pilot, "tag"), text(values, "global.tag"), version))
	path, tag := "global.proxy.image", imageref.Tag(text(values, "global.proxy.image"))
	isPinned := tag != ""
	if !isPinned {
		path, tag = "global.tag", text(values, "global.tag")
	}
	proxy := minorRelease(tag)
	if proxy == 0 || istiod == 0 {
		return
	}
	setting := watchedSetting{path, strconv.Itoa(proxy), release.Removal,
		fmt.Sprintf("%s selects a proxy of Istio 1.%d, but istiod has version 1.%d.", path, proxy, istiod)}
	switch lag := istiod - proxy; {
	case lag < 0 || lag > 1:
		setting.value += " " + strconv.Itoa(istiod)
	case !isPinned:
		return
	case lag == 0:
		setting.harmless |= release.Addition | release.Edit
	default:
		setting.harmless |= release.Uncompared
	}
	in.watched = append(in.watched, setting)
}

// minorRelease returns 0 unless a tag is the version of an Istio that has istiod.
func minorRelease(tag string) int {
	const firstWithIstiod = 5
	version, err := semver.NewVersion(tag)
	if err != nil || version.Major() != 1 || version.Minor() < firstWithIstiod {
		return 0
	}
	return int(version.Minor()) //nolint:gosec // an overflow only makes the versions differ
}

// injectorName returns the name of the ConfigMap with the injection settings of an istiod.
func injectorName(istiod load.Object) string {
	return strings.TrimSuffix("istio-sidecar-injector-"+istiodRevisions([]load.Object{istiod})[0], "-"+defaultRevision)
}

// recordCaptureDefaults copies the mesh-wide capture settings from each injector's ConfigMap to its istiod.
func recordCaptureDefaults(objects []load.Object) {
	for _, o := range objects {
		istiod, isDeployment := o.Obj.(*appsv1.Deployment)
		if !isDeployment || snapshot.DiscoveryContainer(istiod) == nil {
			continue
		}
		var values tree
		_ = yaml.Unmarshal([]byte(configMapsIn(objects, istiod.Namespace)[injectorName(o)]["values"]), &values) // invalid values set nothing
		for _, setting := range snapshot.CaptureDefaults {
			path := "global.proxy." + setting.Value
			value := text(values, path)
			if get(values, path) != nil && value != setting.Standard && !injector.Rejects(setting.Annotation, value) {
				metav1.SetMetaDataAnnotation(&istiod.ObjectMeta, setting.OnIstiod(), value)
			}
		}
	}
}
