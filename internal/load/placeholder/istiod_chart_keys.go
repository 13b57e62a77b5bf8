package placeholder

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// These are the keys that Istio's chart manifests/charts/istio-control/istio-discovery reads, at the top level or under pilot.
// They omit those that comparedValues removes for every chart, such as resources.
var (
	istiodTrafficKeys = sets.New(
		"base", "cni", "compatibilityVersion", "configMap", "deploymentLabels", "enabled", "env", "envVarFrom", "experimental",
		"extraContainerArgs", "gatewayClasses", "gateways", "global", "image", "ipFamilies", "ipFamilyPolicy", "istio_cni", "istiodRemote",
		"jwksResolverExtraRootCA", "meshConfig", "pilot", "platform", "podLabels", "profile", "replicaCount", "revision", "revisionTags",
		"sidecarInjectorWebhook", "tag", "taint", "telemetry", "traceSampling", "trustedZtunnelName", "trustedZtunnelNamespace",
	)
	istiodInertKeys = sets.New(
		"autoscaleBehavior", "autoscaleEnabled", "autoscaleMax", "autoscaleMin", "cpu", "crlConfigMapName", "deploymentAnnotations", "hub",
		"initContainers", "keepaliveMaxServerConnectionAge", "memory", "ownerName", "pdb", "podAnnotations", "rollingMaxSurge",
		"rollingMaxUnavailable", "seccompProfile", "serviceAccountAnnotations", "serviceAnnotations", "sidecarInjectorWebhookAnnotations",
		"terminationMessagePolicy", "trafficDistribution", "variant", "volumeMounts", "volumes",
	)
	istiodInertGlobals = []string{"defaultPodDisruptionBudget", "defaultResources", "hub", "logAsJson", "logging", "variant"}
)

// otherKeys says what to do with the keys that istiod's chart does not read.
type otherKeys bool

const (
	keepOtherKeys otherKeys = true // the file configures Istio, so its other charts might read them
	dropOtherKeys otherKeys = false
)

// nestsIstiodValues reports a key under which the chart, a parent chart or an installer has more values of istiod.
func nestsIstiodValues(key string) bool {
	return strings.Contains(key, "istio") && !istiodTrafficKeys.Has(key) ||
		slices.Contains([]string{"pilot", "defaults", "_internal_defaults_do_not_set", "spec", "values"}, key)
}

// mayBeIstiodValues is false if a file is valid YAML without any key of istiod's chart.
func mayBeIstiodValues(content []byte) bool {
	var parsed any
	err := yaml.Unmarshal(content, &parsed)
	return err != nil || hasIstiodKey(parsed)
}

func hasIstiodKey(values any) bool {
	fields, _ := values.(map[string]any)
	for key, value := range fields {
		isOwn := istiodTrafficKeys.Has(key) || istiodInertKeys.Has(key) || key == "resources"
		if isOwn || nestsIstiodValues(key) && hasIstiodKey(value) {
			return true
		}
	}
	return false
}

func (x *index) istiodRelease(content []byte, others otherKeys) release.Release {
	compared := comparedValues(content, true)
	if values, isParsed := compared.(map[string]any); isParsed {
		traffic := trafficValues(values, others, x.control.views[0].Version)
		if len(traffic) == 0 {
			return release.Release{Name: "istiod", ControlPlane: true, TrafficDigest: new("")}
		}
		compared = traffic
	}
	return release.Release{Name: "istiod", ControlPlane: true, TrafficDigest: new(fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, compared))))}
}

// trafficValues returns a copy of istiod's values with only those that can affect traffic.
func trafficValues(values map[string]any, others otherKeys, version mesh.Version) map[string]any {
	traffic := map[string]any{}
	for key, value := range values {
		fields, isMap := value.(map[string]any)
		fields = maps.Clone(fields)
		switch {
		case isMap && nestsIstiodValues(key):
			fields = trafficValues(fields, others, version)
		case istiodInertKeys.Has(key), !istiodTrafficKeys.Has(key) && others == dropOtherKeys:
			continue
		case key == "env":
			maps.DeleteFunc(fields, func(name string, _ any) bool { return !mayAffectTraffic(version, name) })
		case key == "global":
			maps.DeleteFunc(fields, func(name string, _ any) bool { return slices.Contains(istiodInertGlobals, name) })
		}
		if !isMap {
			traffic[key] = value
		} else if len(fields) > 0 {
			traffic[key] = fields
		}
	}
	return traffic
}

// trafficDigests returns the sorted digests of the values files of istiod that can affect traffic.
func trafficDigests(releases []release.Release) (digests []string) {
	for i := range releases {
		if digest := releases[i].TrafficDigest; digest != nil && *digest != "" {
			digests = append(digests, *digest)
		}
	}
	slices.Sort(digests)
	return digests
}
