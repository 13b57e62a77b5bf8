package install

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// operatorProfile describes a profile in Istio's manifests/profiles.
type operatorProfile struct {
	helmProfile            string
	pilot, ingress, egress bool
}

var operatorProfiles = map[string]operatorProfile{
	"default":           {pilot: true, ingress: true},
	"openshift":         {pilot: true, ingress: true},
	"stable":            {pilot: true, ingress: true},
	"preview":           {helmProfile: "preview", pilot: true, ingress: true},
	"demo":              {helmProfile: "demo", pilot: true, ingress: true, egress: true},
	"minimal":           {pilot: true},
	"ambient":           {helmProfile: "ambient", pilot: true},
	"openshift-ambient": {helmProfile: "ambient", pilot: true},
	"remote":            {helmProfile: "remote", pilot: true},
	"external":          {},
	"empty":             {},
}

// fromOperator translates an IstioOperator as "istioctl install" does (Istio operator/pkg/render).
// defaultTag applies if the resource has no tag.
func (in *installation) fromOperator(spec tree, defaultTag string) error {
	if err := requireMaps(spec, "meshConfig", "values", "unvalidatedValues", "components", "components.pilot"); err != nil {
		return err
	}
	profile, known := operatorProfiles[cmp.Or(text(spec, "profile"), "default")]
	if !known {
		return fmt.Errorf("unknown Istio installation profile %q", text(spec, "profile"))
	}
	values := tree{"profile": profile.helmProfile, "meshConfig": subtree(spec, "meshConfig")}
	for from, to := range map[string]string{
		"hub": "global.hub", "tag": "global.tag", "revision": "revision", "compatibilityVersion": "compatibilityVersion",
	} {
		set(values, to, get(spec, from))
	}
	if truthy(nodeAgentComponent(spec, "cni"), "enabled") || strings.HasPrefix(text(spec, "profile"), "openshift") {
		set(values, "pilot.cni.enabled", true) // Istio operator/pkg/render/manifest.go
	}
	values = merge(values, subtree(spec, "values"), subtree(spec, "unvalidatedValues"))
	for from, to := range map[string]string{
		"tag": "pilot.tag", "k8s.replicaCount": "pilot.replicaCount", "k8s.hpaSpec.minReplicas": "pilot.autoscaleMin",
	} {
		set(values, to, get(spec, "components.pilot."+from))
	}
	if revisionOf(values) == defaultRevision {
		delete(values, "revision")
	}
	namespace := cmp.Or(text(values, "global.istioNamespace"), systemNamespace)
	set(values, "global.istioNamespace", namespace)
	version := in.resolve(cmp.Or(text(values, "global.tag"), defaultTag))
	in.defaultRevision = text(values, "defaultRevision")
	base := chart{release: "istio", namespace: namespace, version: version, values: values}

	if pilot := merge(tree{"enabled": profile.pilot}, subtree(spec, "components.pilot")); truthy(pilot, "enabled") {
		c := base
		c.namespace = cmp.Or(text(pilot, "namespace"), namespace)
		c.values = merge(values)
		set(c.values, "global.proxy.resources", get(spec, "values.global.proxy.resources")) // with its nulls, which remove defaults
		manifests, err := c.istiod()
		if err != nil {
			return err
		}
		annotateIstiod(manifests, tree{snapshot.IstioctlAnnotation: "true"})
		in.readInjector(values)
		in.watchInjection(values, version)
		in.addComponent("pilot", manifests, subtree(pilot, "k8s"))
	}
	if err := in.operatorNodeAgents(base, spec); err != nil {
		return err
	}
	if err := in.operatorGateways(base, ingressGateway, get(spec, "components.ingressGateways"), profile.ingress); err != nil {
		return err
	}
	return in.operatorGateways(base, egressGateway, get(spec, "components.egressGateways"), profile.egress)
}

// operatorGateways adds the gateways of one role. A declared list replaces the list of the profile.
func (in *installation) operatorGateways(base chart, role string, declared any, inProfile bool) error {
	gateways, isList := declared.([]any)
	if !isList {
		gateways = []any{tree{"name": role, "enabled": inProfile}}
	}
	for _, item := range gateways {
		gateway, _ := item.(tree)
		if gateway["enabled"] == false && !truthy(base.values, "gateways."+role+".enabled") {
			continue
		}
		own, k8s := tree{}, merge(subtree(gateway, "k8s"))
		for from, to := range map[string]string{"name": "name", "label": "labels", "tag": "tag", "k8s.service.ports": "ports"} {
			if truthy(gateway, from) {
				own[to] = get(gateway, from)
			}
		}
		delete(subtree(k8s, "service"), "ports")
		c := base
		c.namespace, c.values = cmp.Or(text(gateway, "namespace"), base.namespace), merge(base.values, tree{"gateways": tree{role: own}})
		manifests, err := c.operatorGateway(role)
		if err != nil {
			return err
		}
		in.addComponent(text(gateway, "name"), manifests, k8s)
	}
	return nil
}

// k8sFields maps the fields of a component's "k8s" section to the fields that they patch, by kind.
var k8sFields = map[string]map[string]string{
	"Deployment": {
		"replicaCount": "spec.replicas", "strategy": "spec.strategy", "podAnnotations": "spec.template.metadata.annotations",
		"affinity": "spec.template.spec.affinity", "nodeSelector": "spec.template.spec.nodeSelector",
		"tolerations": "spec.template.spec.tolerations",
	},
	"Service":                 {"service": "spec", "serviceAnnotations": "metadata.annotations"},
	"HorizontalPodAutoscaler": {"hpaSpec": "spec"},
	"PodDisruptionBudget":     {"podDisruptionBudget": "spec"},
}

// addComponent applies a component's "k8s" section to its manifests and adds them.
func (in *installation) addComponent(name string, manifests []tree, k8s tree) {
	if truthy(k8s, "overlays") {
		in.unmodeled = merge(in.unmodeled, tree{"k8s.overlays of " + name: k8s["overlays"]})
	}
	for _, manifest := range manifests {
		kind, patch := text(manifest, "kind"), tree{}
		for from, to := range k8sFields[kind] {
			set(patch, to, k8s[from])
		}
		switch kind {
		case "Deployment", "DaemonSet":
			container, _ := list(manifest, "spec.template.spec.containers")[0].(tree)
			container["env"] = mergeByKey("name", list(container, "env"), list(k8s, "env"))
			container["resources"] = merge(subtree(container, "resources"), subtree(k8s, "resources"))
		case "Service":
			set(patch, "spec.ports", mergeByKey("port", list(manifest, "spec.ports"), list(patch, "spec.ports")))
		case "PodDisruptionBudget":
			if get(patch, "spec.maxUnavailable") != nil {
				delete(subtree(manifest, "spec"), "minAvailable")
			}
		}
		in.manifests = append(in.manifests, merge(manifest, patch))
	}
}

// mergeByKey replaces the items that have the key of a patch, and appends the other patches.
func mergeByKey(key string, items, patches []any) []any {
	keyOf := func(item any) string {
		fields, _ := item.(tree)
		return text(fields, key)
	}
	kept := slices.DeleteFunc(slices.Clone(items), func(item any) bool {
		return slices.ContainsFunc(patches, func(patch any) bool { return keyOf(patch) == keyOf(item) })
	})
	return append(kept, patches...)
}
