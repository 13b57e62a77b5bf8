package install

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// cniDefaults are the values of the cni chart that affect ambient mode.
const cniDefaults = `
excludeNamespaces: [kube-system]
ambient: {enabled: false, dnsCapture: true}
`

// cni translates the chart of the CNI plugin. It returns the DaemonSet only in ambient mode, where the model depends on it.
func (c *chart) cni() ([]tree, error) {
	const dnsCaptureSince = 25
	defaults := cniDefaults
	if minorOf(cmp.Or(text(c.values, "compatibilityVersion"), c.version)) < dnsCaptureSince {
		defaults = strings.Replace(defaults, "dnsCapture: true", "dnsCapture: false", 1)
	}
	v, err := c.effectiveValues(defaults)
	if err != nil {
		return nil, err
	}
	v = merge(v, subtree(v, "cni"))
	var excluded []string
	for _, name := range list(v, "excludeNamespaces") {
		excluded = append(excluded, fmt.Sprint(name))
	}
	data := tree{
		snapshot.CNIAmbientEnabled: cmp.Or(text(v, "ambient.enabled"), "false"), snapshot.CNIDNSCapture: text(v, "ambient.dnsCapture"),
		snapshot.CNIExcludeNamespaces: strings.Join(excluded, ","),
	}
	if selectors := get(v, "ambient.enablementSelectors"); selectors != nil {
		data[snapshot.CNIEnablementSelector] = toYAML(selectors)
	}
	out := []tree{c.manifest("v1", "ConfigMap", snapshot.CNIConfigMap, nil, tree{"data": merge(data, quoted(subtree(v, "env")))})}
	if !truthy(v, "ambient.enabled") {
		return out, nil
	}
	return append(out, c.nodeAgent(snapshot.CNIDaemonSet, tree{"k8s-app": snapshot.CNIDaemonSet}, nil, tree{
		"serviceAccountName": "istio-cni",
		"containers":         []any{tree{"name": "install-cni", "image": c.image("install-cni", text(v, "tag"), v)}},
	})), nil
}

// ztunnel translates the ztunnel chart.
func (c *chart) ztunnel() ([]tree, error) {
	v, err := c.effectiveValues("istioNamespace: " + systemNamespace)
	if err != nil {
		return nil, err
	}
	v = merge(v, subtree(v, "global"), subtree(v, "ztunnel"))
	istiod := revisioned("istiod", v) + "." + text(v, "istioNamespace") + ".svc:15012"
	env := merge(tree{
		"CA_ADDRESS": cmp.Or(text(v, "caAddress"), istiod), "XDS_ADDRESS": cmp.Or(text(v, "xdsAddress"), istiod),
		"ISTIO_META_CLUSTER_ID": cmp.Or(text(v, "multiCluster.clusterName"), "Kubernetes"),
	}, subtree(v, "env"))
	annotations := tree{}
	if truthy(v, "revision") {
		annotations[revisionLabel] = v["revision"]
	}
	name := cmp.Or(text(v, "resourceName"), "ztunnel")
	proxy := tree{
		"name": snapshot.ProxyContainerName, "image": c.image(cmp.Or(text(v, "image"), "ztunnel"), text(v, "tag"), v),
		"args": []any{"proxy", "ztunnel"}, "env": envList(env),
	}
	copyTruthy(proxy, v, "resources")
	pod := tree{"serviceAccountName": name, "containers": []any{proxy}}
	copyTruthy(pod, v, "nodeSelector", "affinity", "tolerations")
	return []tree{c.nodeAgent(name, tree{"app": "ztunnel"}, annotations, pod)}, nil
}

// nodeAgent returns a DaemonSet whose pods are outside the mesh.
func (c *chart) nodeAgent(name string, selector, annotations, pod tree) tree {
	labels := merge(selector, tree{injectLabel: "false", snapshot.DataplaneModeLabel: "none"})
	pod = merge(tree{"tolerations": []any{tree{"operator": "Exists"}}}, pod)
	return c.manifest("apps/v1", "DaemonSet", name, nil, workloadSpec(selector, labels, annotations, pod))
}

func nodeAgentComponent(spec tree, name string) tree {
	return merge(tree{"enabled": operatorProfiles[text(spec, "profile")].helmProfile == "ambient"}, subtree(spec, "components."+name))
}

// operatorNodeAgents adds the CNI plugin and ztunnel of an IstioOperator, if they are enabled.
func (in *installation) operatorNodeAgents(base chart, spec tree) error {
	profile := text(spec, "profile")
	if strings.HasPrefix(profile, "openshift") {
		base.namespace = "kube-system"
	}
	for _, name := range []string{"cni", "ztunnel"} {
		component := nodeAgentComponent(spec, name)
		if !truthy(component, "enabled") {
			continue
		}
		c := base
		c.namespace = cmp.Or(text(component, "namespace"), base.namespace)
		manifests, err := charts[name](&c)
		if err != nil {
			return err
		}
		in.addComponent(name, manifests, tree{"resources": subtree(component, "k8s.resources")})
	}
	return nil
}

// fromSailNodeAgent translates an IstioCNI or ZTunnel resource of the Sail operator, whose default namespace is the chart's name.
func (in *installation) fromSailNodeAgent(resource tree, chartName string) (err error) {
	profile := text(resource, "spec.profile")
	if profile == "empty" {
		profile = ""
	}
	in.manifests, err = charts[chartName](&chart{
		release: chartName, namespace: cmp.Or(text(resource, "spec.namespace"), chartName), version: in.resolve(text(resource, "spec.version")),
		values: merge(tree{"profile": profile}, subtree(resource, "spec.values")),
	})
	return err
}
