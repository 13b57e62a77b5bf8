package complete

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/gatewayapi"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/meshsetting"
	"github.com/mesh-audit/mesh-audit/internal/model/proxyconfig"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// meshFacts are the few facts of the mesh that completion needs.
type meshFacts struct {
	version      string            // of the first istiod, or given
	versions     map[string]string // by revision, where several istiods tell them
	root         string
	trustDomain  string
	discovered   map[string]string // labels with which a namespace matches meshConfig.discoverySelectors
	cluster      string            // of istiod, which injection writes into its proxies
	autoAllocate bool
	defaults     *meshconfig.ProxyConfig // meshConfig.defaultConfig
	tags         map[string]string       // tag → revision
	proxyConfigs []*proxyconfig.Resource
	namespace    string // istiod's
	gateways     gatewayapi.Flags
	deploys      gatewayapi.DeployOptions

	ambient      bool   // PILOT_ENABLE_AMBIENT
	multiNetwork bool   // AMBIENT_ENABLE_MULTI_NETWORK
	domain       string // DNS suffix of Services
	cni          cniSettings

	injectByDefault bool                           // sidecarInjectorWebhook.enableNamespacesByDefault
	injectOnRequest bool                           // see injectsOnlyOnRequest
	proxyLimits     map[string]corev1.ResourceList // see injectorLimits

	revisions      map[string]*meshFacts // has a key for each installed revision; see of
	nativeSidecars string                // ENABLE_NATIVE_SIDECARS of one revision, if it is "true" or "false"

	settings map[settingsKey]*proxySettings // see settingsFor
}

// findMesh reads them from the istiod Deployments, the mesh ConfigMaps and the
// webhooks. With several revisions the first by name decides what is shared.
func findMesh(r *load.Result, o snapshot.Overrides) meshFacts {
	f := meshFacts{version: o.IstioVersion, versions: map[string]string{}, tags: map[string]string{}}
	f.proxyConfigs = proxyConfigsIn(r)
	f.settings = map[settingsKey]*proxySettings{}
	var istiod *appsv1.Deployment
	var config *corev1.ConfigMap
	istiods := map[string]*appsv1.Deployment{} // by revision
	for _, obj := range r.Objects {
		switch d := obj.Obj.(type) {
		case *appsv1.Deployment:
			pilot := snapshot.DiscoveryContainer(d)
			if pilot == nil {
				continue
			}
			rev := cmp.Or(environment(pilot)["REVISION"], d.Spec.Template.Labels[labelRevision], d.Labels[labelRevision], "default")
			istiods[rev] = d
			if version := pilotVersion(pilot); o.IstioVersion == "" && version != "" {
				f.versions[rev] = version
			}
			if istiod == nil || d.Name < istiod.Name {
				istiod = d
			}
		case *corev1.ConfigMap:
			if (d.Name == "istio" || strings.HasPrefix(d.Name, "istio-")) && d.Data["mesh"] != "" && (config == nil || d.Name < config.Name) {
				config = d
			}
		case *admissionv1.MutatingWebhookConfiguration:
			for i := range d.Webhooks {
				f.injectByDefault = f.injectByDefault || d.Webhooks[i].Name == "auto.sidecar-injector.istio.io"
			}
			if tag, rev := d.Labels["istio.io/tag"], d.Labels[labelRevision]; tag != "" && rev != "" {
				f.tags[tag] = rev
			}
		}
	}
	env := map[string]string{}
	if istiod != nil {
		pilot := snapshot.DiscoveryContainer(istiod)
		env = environment(pilot)
		f.version = cmp.Or(f.version, pilotVersion(pilot))
	}
	for k, v := range o.Env {
		env[k] = v
	}
	f.version = cmp.Or(f.version, o.DefaultVersion, snapshot.DefaultVersion)
	f.cluster = cmp.Or(env["CLUSTER_ID"], "Kubernetes")
	f.injectOnRequest, f.proxyLimits = injectsOnlyOnRequest(r), injectorLimits(r)
	f.readGateways(env)
	f.readAmbient(r, o)
	f.namespace = "istio-system"
	if istiod != nil {
		f.namespace = istiod.Namespace
	}
	f.autoAllocate = autoAllocates(f.version, env["PILOT_ENABLE_IP_AUTOALLOCATE"])
	text := o.MeshConfigYAML
	if config != nil && text == "" {
		text = config.Data["mesh"]
	}
	if istiod != nil {
		f.readConfig(sharedConfig(r, istiod.Namespace, env["SHARED_MESH_CONFIG"]))
	}
	f.readConfig(meshsetting.Apply(text, o.MeshSettings))
	f.root = cmp.Or(f.root, "istio-system")
	f.trustDomain = cmp.Or(f.trustDomain, "cluster.local")
	f.readRevisions(r, istiods, o)
	return f
}

// sharedConfig is the mesh config that an istiod of the namespace shares with
// others, in a ConfigMap of that name; empty: none.
func sharedConfig(r *load.Result, namespace, name string) string {
	text := ""
	for _, obj := range r.Objects {
		if cm, ok := obj.Obj.(*corev1.ConfigMap); ok && name != "" && cm.Namespace == namespace && cm.Name == name {
			text = cm.Data["mesh"]
		}
	}
	return text
}

// environment is what a container's variables are set to.
func environment(k *corev1.Container) map[string]string {
	env := map[string]string{}
	for _, e := range k.Env {
		env[e.Name] = e.Value
	}
	return env
}

// pilotVersion is the version that the tag of an istiod's image tells; empty if none.
func pilotVersion(pilot *corev1.Container) string {
	tag := imageref.Tag(pilot.Image)
	return strings.TrimSuffix(strings.TrimSuffix(tag, "-distroless"), "-debug")
}

// versionOf is the version of the revision's istiod.
func (f *meshFacts) versionOf(revision string) string {
	return cmp.Or(f.versions[revision], f.version)
}

// readGateways takes from istiod's environment what decides which Gateways of the
// Gateway API it deploys, and how (GWA-18, GWA-29).
func (f *meshFacts) readGateways(env map[string]string) {
	f.gateways = gatewayapi.Flags{
		Enabled:      env["PILOT_ENABLE_GATEWAY_API"] != "false" && env["PILOT_ENABLE_GATEWAY_API_DEPLOYMENT_CONTROLLER"] != "false",
		Manual:       env["ENABLE_GATEWAY_API_MANUAL_DEPLOYMENT"] != "false",
		Controller:   cmp.Or(env["PILOT_GATEWAY_API_CONTROLLER_NAME"], "istio.io/gateway-controller"),
		DefaultClass: cmp.Or(env["PILOT_GATEWAY_API_DEFAULT_GATEWAYCLASS_NAME"], "istio"),
	}
	f.deploys.Copies = env["PILOT_ENABLE_GATEWAY_API_COPY_LABELS_ANNOTATIONS"] != "false"
	f.deploys.ClassLabel = !slices.ContainsFunc([]string{"1.24", "1.25", "1.26", "1.27"}, func(line string) bool {
		return f.version == line || strings.HasPrefix(f.version, line+".")
	})
	version, _ := mesh.ParseVersion(f.version) // zero for a custom tag
	f.deploys.SortsSets = mesh.BehavioursOf(version).GatewayAPI.SortedListenerSets
}

// autoAllocates: the allocating controller is on by default from 1.25 (FLAG-7).
func autoAllocates(version, flag string) bool {
	switch flag {
	case "true":
		return true
	case "false":
		return false
	}
	return !strings.HasPrefix(version, "1.24.") && version != "1.24"
}

// readConfig takes what it needs of a mesh config, over those read before. What
// is wrong with the text is told where the model reads it.
func (f *meshFacts) readConfig(text string) {
	var config struct {
		RootNamespace string         `json:"rootNamespace"`
		TrustDomain   string         `json:"trustDomain"`
		DefaultConfig map[string]any `json:"defaultConfig"`

		DiscoverySelectors []metav1.LabelSelector `json:"discoverySelectors"`
	}
	_ = yaml.Unmarshal([]byte(text), &config)
	if len(config.DiscoverySelectors) > 0 {
		f.discovered = matchingLabels(&config.DiscoverySelectors[0])
	}
	f.root = cmp.Or(config.RootNamespace, f.root)
	f.trustDomain = cmp.Or(config.TrustDomain, f.trustDomain)
	f.defaults = cmp.Or(f.defaults, &meshconfig.ProxyConfig{})
	proxyconfig.Merge(config.DefaultConfig, f.defaults, "")
}

// resolve turns a tag into its revision.
func (f *meshFacts) resolve(revision string) string {
	return cmp.Or(f.tags[revision], revision)
}

// matchingLabels returns the labels that a selector requires, except for a namespace's name.
func matchingLabels(selector *metav1.LabelSelector) map[string]string {
	out := map[string]string{}
	maps.Copy(out, selector.MatchLabels)
	for _, e := range selector.MatchExpressions {
		if e.Operator == metav1.LabelSelectorOpIn || e.Operator == metav1.LabelSelectorOpExists {
			out[e.Key] = cmp.Or(e.Values...)
		}
	}
	delete(out, corev1.LabelMetadataName)
	return out
}
