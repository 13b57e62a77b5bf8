package install

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const istiodDefaults = `
{autoscaleEnabled: true, autoscaleMin: 1, autoscaleMax: 5, replicaCount: 1, cpu: {targetAverageUtilization: 80},
 rollingMaxSurge: 100%, rollingMaxUnavailable: 25%, resources: {requests: {cpu: 500m, memory: 2048Mi}},
 image: pilot, traceSampling: 1, keepaliveMaxServerConnectionAge: 30m, configMap: true, pdb: {minAvailable: 1},
 meshConfig: {enablePrometheusMerge: true}, telemetry: {enabled: true, v2: {enabled: true, prometheus: {enabled: true}}},
 global: {istioNamespace: istio-system, defaultPodDisruptionBudget: {enabled: true},
  proxy: {clusterDomain: cluster.local, resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {cpu: 2000m, memory: 1024Mi}}}}}
`

const istiodPorts = `
ports:
- {name: grpc-xds, port: 15010}
- {name: https-dns, port: 15012}
- {name: https-webhook, port: 443, targetPort: 15017}
- {name: http-monitoring, port: 15014}
`

// istiod translates a release of the istiod chart (Istio manifests/charts/istio-control/istio-discovery).
func (c *chart) istiod() ([]tree, error) {
	v, err := c.effectiveValues(istiodDefaults)
	if err != nil {
		return nil, err
	}
	v = merge(v, subtree(v, "pilot"))
	if truthy(v, "istiodRemote.enabled") { // the control plane runs in another cluster
		return []tree{remoteWebhook(v)}, nil
	}
	name, revision := revisioned("istiod", v), revisionOf(v)
	labels := merge(c.commonLabels("istiod"), tree{"app": "istiod", "istio": "pilot", revisionLabel: revision})
	selector, podLabels := tree{"app": "istiod", "istio": "pilot"}, merge(labels, tree{injectLabel: "false"})
	if truthy(v, "revision") {
		selector, podLabels["istio"] = tree{"app": "istiod", revisionLabel: revision}, "istiod"
	}
	podLabels = merge(podLabels, quoted(subtree(v, "podLabels")), tree{"istio.io/dataplane-mode": "none"})
	pod := tree{"serviceAccountName": name, "containers": []any{c.discoveryContainer(v)}}
	copyTruthy(pod, v, "nodeSelector", "affinity", "tolerations")
	deployment := c.manifest("apps/v1", "Deployment", name, labels, workloadSpec(selector, podLabels, subtree(v, "podAnnotations"), pod))
	annotations := merge(primaryMembership(v))
	if truthy(v, "cni.enabled") || truthy(v, "istio_cni.enabled") ||
		strings.Contains(text(v, "profile")+text(v, "platform")+text(v, "global.platform"), "openshift") {
		annotations[snapshot.SidecarCNIAnnotation] = "true"
	}
	set(deployment, "metadata.annotations", annotations)
	set(deployment, "spec.strategy.rollingUpdate", tree{"maxSurge": v["rollingMaxSurge"], "maxUnavailable": v["rollingMaxUnavailable"]})

	spec := merge(mustParse(istiodPorts), tree{"selector": selector})
	copyTruthy(spec, v, "ipFamilyPolicy", "ipFamilies", "trafficDistribution")
	service := tree{"spec": spec, "metadata": tree{"annotations": quoted(subtree(v, "serviceAnnotations"))}}
	out := append(c.scale(deployment, v), c.manifest("v1", "Service", name, labels, service))
	for _, tag := range list(v, "revisionTags") {
		out = append(out, tagWebhook(fmt.Sprint(tag), revision))
		if minorOf(c.version) >= 28 {
			out = append(out, c.manifest("v1", "Service", fmt.Sprint("istiod-revision-tag-", tag), labels, service))
		}
	}
	if truthy(v, "sidecarInjectorWebhook.enableNamespacesByDefault") {
		out = append(out, webhook(revisioned("istio-sidecar-injector", v), "auto.sidecar-injector.istio.io", tree{revisionLabel: revision}))
	}
	ports := tcpPorts(15017, 15010, 15011, 15012, 8080, 15014)
	out = append(out, c.networkPolicy("istiod", v, tree{"app": "istiod", revisionLabel: revision}, ports)...)
	return slices.Concat(out, c.disruptionBudget(v, selector), c.configMaps(v)), nil
}

func (c *chart) discoveryContainer(v tree) tree {
	limit := func(name, resource string) tree {
		return tree{"name": name, "valueFrom": tree{"resourceFieldRef": tree{"resource": resource, "divisor": "1"}}}
	}
	// The order is the chart's. It matters because the last definition of a variable wins.
	ztunnel := cmp.Or(text(v, "trustedZtunnelNamespace"), c.namespace) + "/" + cmp.Or(text(v, "trustedZtunnelName"), "ztunnel")
	env := slices.Concat(envList(tree{"REVISION": revisionOf(v), "CA_TRUSTED_NODE_ACCOUNTS": ztunnel}),
		envList(subtree(v, "env")), list(v, "envVarFrom"))
	if truthy(v, "traceSampling") {
		env = append(env, envList(tree{"PILOT_TRACE_SAMPLING": v["traceSampling"]})...)
	}
	env = append(env, tree{"name": "CLUSTER_ID", "value": clusterName(v)}, limit("GOMAXPROCS", "limits.cpu"))
	if minorOf(c.version) < 29 {
		env = append(env, limit("GOMEMLIMIT", "limits.memory"))
	}
	args := []any{
		"discovery", "--domain", text(v, "global.proxy.clusterDomain"),
		"--keepaliveMaxServerConnectionAge", text(v, "keepaliveMaxServerConnectionAge"),
	}
	return tree{
		"name": "discovery", "image": c.image(cmp.Or(text(v, "image"), "pilot"), text(v, "tag"), v),
		"args": append(args, list(v, "extraContainerArgs")...), "env": env, "resources": v["resources"],
	}
}

func clusterName(v tree) string {
	return cmp.Or(text(v, "global.multiCluster.clusterName"), "Kubernetes")
}

func (c *chart) disruptionBudget(v, selector tree) []tree {
	replicas := text(v, "replicaCount")
	if truthy(v, "autoscaleEnabled") {
		replicas = text(v, "autoscaleMin")
	}
	if !truthy(v, "global.defaultPodDisruptionBudget.enabled") || replicas == "1" {
		return nil
	}
	limit := "minAvailable"
	if get(v, "pdb.maxUnavailable") != nil {
		limit = "maxUnavailable"
	}
	spec := tree{"selector": tree{"matchLabels": selector}, limit: get(v, "pdb."+limit)}
	return []tree{c.manifest("policy/v1", "PodDisruptionBudget", revisioned("istiod", v), nil, tree{"spec": spec})}
}

// configMaps returns the mesh configuration and the defaults of each GatewayClass.
func (c *chart) configMaps(v tree) []tree {
	var out []tree
	if truthy(v, "configMap") {
		data := tree{"mesh": toYAML(c.meshConfig(v)), "meshNetworks": toYAML(tree{"networks": merge(subtree(v, "global.meshNetworks"))})}
		name := "istio"
		if revisionOf(v) != defaultRevision {
			name = revisioned(name, v)
		}
		out = append(out, c.manifest("v1", "ConfigMap", name, tree{revisionLabel: revisionOf(v)}, tree{"data": data}))
	}
	proxy := tree{"resources": subtree(v, "global.proxy.resources")}
	for _, setting := range snapshot.CaptureDefaults {
		set(proxy, setting.Value, get(v, "global.proxy."+setting.Value))
	}
	injector := tree{
		"config": toYAML(tree{"policy": cmp.Or(text(v, "global.proxy.autoInject"), "enabled")}),
		"values": toYAML(tree{"global": tree{"proxy": proxy}}),
	}
	out = append(out, c.manifest("v1", "ConfigMap", revisioned("istio-sidecar-injector", v), nil, tree{"data": injector}))
	classes := subtree(v, "gatewayClasses")
	for _, class := range slices.Sorted(maps.Keys(classes)) {
		data := tree{}
		overlays, _ := classes[class].(tree)
		for kind, overlay := range overlays {
			data[kind] = toYAML(overlay)
		}
		labels := tree{"gateway.istio.io/defaults-for-class": class}
		out = append(out, c.manifest("v1", "ConfigMap", "istio-"+revisionOf(v)+"-gatewayclass-"+class, labels, tree{"data": data}))
	}
	return out
}

func (c *chart) meshConfig(v tree) tree {
	root := text(v, "global.istioNamespace")
	proxy := tree{"discoveryAddress": revisioned("istiod", v) + "." + c.namespace + ".svc:15012"}
	if id := text(v, "global.meshID"); id != "" {
		proxy["meshId"] = id
	}
	if variant := cmp.Or(text(v, "global.proxy.variant"), text(v, "global.variant")); variant != "" {
		set(proxy, "image.imageType", variant)
	}
	tracer := text(v, "global.proxy.tracer")
	addresses := map[string]string{"zipkin": "zipkin." + root + ":9411", "datadog": "$(HOST_IP):8126"}
	if address := cmp.Or(text(v, "global.tracer."+tracer+".address"), addresses[tracer]); address != "" {
		set(proxy, "tracing."+tracer+".address", address)
	}
	mesh := tree{"trustDomain": "cluster.local", "rootNamespace": root, "defaultConfig": proxy}
	if !truthy(v, "meshConfig.defaultProviders") && truthy(v, "telemetry.enabled") && truthy(v, "telemetry.v2.enabled") {
		for _, provider := range []string{"prometheus", "stackdriver"} {
			if truthy(v, "telemetry.v2."+provider+".enabled") {
				set(mesh, "defaultProviders.metrics", append(list(mesh, "defaultProviders.metrics"), provider))
			}
		}
		if truthy(v, "telemetry.v2.stackdriver.enabled") {
			set(mesh, "defaultProviders.accessLogging", []any{"stackdriver"})
		}
	}
	return merge(mesh, subtree(v, "meshConfig"))
}

func tagWebhook(tag, revision string) tree {
	return webhook("istio-revision-tag-"+tag, "rev.namespace.sidecar-injector.istio.io", tree{"istio.io/tag": tag, revisionLabel: revision})
}

// webhook returns an injection webhook without rules. The model reads only its name and labels.
func webhook(name, hook string, labels tree) tree {
	return tree{
		"apiVersion": "admissionregistration.k8s.io/v1", "kind": "MutatingWebhookConfiguration",
		"metadata": tree{"name": name, "labels": labels}, "webhooks": []any{tree{"name": hook}},
	}
}
