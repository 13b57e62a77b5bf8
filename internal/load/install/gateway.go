package install

import (
	"cmp"
	"slices"
	"strings"
)

const gatewayDefaults = `
kind: Deployment
serviceAccount: {create: true}
resources: {limits: {cpu: 2000m, memory: 1024Mi}}
autoscaling: {enabled: true, minReplicas: 1, maxReplicas: 5}
labels: {istio.io/dataplane-mode: none}
podAnnotations: {inject.istio.io/templates: gateway, sidecar.istio.io/inject: "true"}
service:
  type: LoadBalancer
  ports: [{name: status-port, port: 15021}, {name: http2, port: 80}, {name: https, port: 443}]
networkGatewayPorts:
  status-port: {port: 15021, targetPort: 15021}
  tls: {port: 15443, targetPort: 15443}
  tls-istiod: {port: 15012, targetPort: 15012}
  tls-webhook: {port: 15017, targetPort: 15017}
`

// gateway translates a release of the gateway chart (Istio manifests/charts/gateway).
func (c *chart) gateway() ([]tree, error) {
	flattened := *c
	flattened.values = merge(subtree(c.values, "global"), c.values)
	v, err := flattened.effectiveValues(gatewayDefaults)
	if err != nil {
		return nil, err
	}
	name := cmp.Or(text(v, "name"), c.release)
	selector := tree{"app": cmp.Or(text(v, "labels.app"), name), "istio": cmp.Or(text(v, "labels.istio"), strings.TrimPrefix(name, "istio-"))}
	labels := merge(c.commonLabels(name), quoted(subtree(v, "labels")), selector)
	env, ports := subtree(v, "env"), list(v, "service.ports")
	if network := text(v, "networkGateway"); network != "" {
		labels["topology.istio.io/network"] = network
		env, ports = merge(tree{"ISTIO_META_REQUESTED_NETWORK_VIEW": network}, env), nil
		for _, port := range []string{"status-port", "tls", "tls-istiod", "tls-webhook"} {
			ports = append(ports, merge(subtree(v, "networkGatewayPorts."+port), tree{"name": port}))
		}
	}
	injection := tree{injectLabel: "true"}
	if truthy(v, "revision") {
		injection[revisionLabel] = revisionOf(v)
	}
	account := "default"
	if truthy(v, "serviceAccount.create") {
		account = name
	}
	proxy := tree{"name": "istio-proxy", "image": "auto", "ports": []any{metricsPort()}, "env": append(envList(env), list(v, "envVarFrom")...)}
	copyTruthy(proxy, v, "resources")
	pod := tree{
		"serviceAccountName": cmp.Or(text(v, "serviceAccount.name"), account),
		"containers":         append([]any{proxy}, list(v, "additionalContainers")...),
	}
	kind := cmp.Or(text(v, "kind"), "Deployment")
	workload := c.manifest("apps/v1", kind, name, labels, workloadSpec(selector, merge(injection, labels), subtree(v, "podAnnotations"), pod))
	out := append([]tree{workload}, c.networkPolicy(name, v, selector, gatewayPolicyPorts(list(v, "service.ports")))...)
	switch {
	case kind != "Deployment":
	case truthy(v, "autoscaling.enabled"):
		limits := tree{"minReplicas": get(v, "autoscaling.minReplicas"), "maxReplicas": get(v, "autoscaling.maxReplicas")}
		out = append(out, c.autoscaler(name, limits))
	default:
		set(workload, "spec.replicas", v["replicaCount"])
	}
	if text(v, "service.type") == "None" {
		return out, nil
	}
	spec := tree{"ports": ports, "selector": merge(selector, subtree(v, "service.selectorLabels"))}
	annotations := merge(subtree(v, "annotations"), subtree(v, "service.annotations"))
	return append(out, c.gatewayService(name, labels, annotations, spec, subtree(v, "service"))), nil
}

func (c *chart) gatewayService(name string, labels, annotations, spec, options tree) tree {
	copyTruthy(spec, options,
		"type", "clusterIP", "externalIPs", "externalTrafficPolicy", "internalTrafficPolicy", "ipFamilyPolicy", "ipFamilies",
		"loadBalancerSourceRanges")
	return c.manifest("v1", "Service", name, labels, tree{"spec": spec, "metadata": tree{"annotations": quoted(annotations)}})
}

func metricsPort() tree { return tree{"name": "http-envoy-prom", "containerPort": 15090} }

const (
	ingressGateway = "istio-ingressgateway"
	egressGateway  = "istio-egressgateway"
)

const operatorGatewayDefaults = `
global: {proxy: {image: proxyv2, clusterDomain: cluster.local}}
meshConfig: {trustDomain: cluster.local}
gateways:
  istio-ingressgateway:
    {autoscaleEnabled: true, autoscaleMin: 1, autoscaleMax: 5, type: LoadBalancer, resources: {limits: {cpu: 2000m, memory: 1024Mi}},
     labels: {app: istio-ingressgateway, istio: ingressgateway},
     ports: [{name: status-port, port: 15021}, {name: http2, port: 80, targetPort: 8080}, {name: https, port: 443, targetPort: 8443}]}
  istio-egressgateway:
    {autoscaleEnabled: true, autoscaleMin: 1, autoscaleMax: 5, type: ClusterIP, resources: {limits: {cpu: 2000m, memory: 1024Mi}},
     labels: {app: istio-egressgateway, istio: egressgateway},
     ports: [{name: http2, port: 80, targetPort: 8080}, {name: https, port: 443, targetPort: 8443}]}
`

// operatorGateway translates the charts that istioctl uses for gateways (Istio manifests/charts/gateways).
// The role is ingressGateway or egressGateway.
func (c *chart) operatorGateway(role string) ([]tree, error) {
	v, err := c.effectiveValues(operatorGatewayDefaults)
	if err != nil {
		return nil, err
	}
	g := subtree(v, "gateways."+role)
	name, selector := cmp.Or(text(g, "name"), role), quoted(subtree(g, "labels"))
	labels := merge(selector, c.commonLabels(role), tree{revisionLabel: revisionOf(v)})
	ports := []any{metricsPort()}
	for _, item := range list(g, "ports") {
		port, _ := item.(tree)
		number := port["targetPort"]
		if _, named := number.(string); named || !truthy(port, "targetPort") {
			number = port["port"]
		}
		ports = append(ports, tree{"containerPort": number, "protocol": port["protocol"]})
	}
	proxy, env := tree{"name": "istio-proxy", "image": "auto", "ports": ports}, merge(subtree(g, "env"))
	if !truthy(g, "runAsRoot") {
		env = merge(tree{"ISTIO_META_UNPRIVILEGED_POD": "true"}, env)
	}
	podLabels, annotations := merge(labels, tree{injectLabel: "true"}), merge(subtree(g, "podAnnotations"))
	podLabels["service.istio.io/canonical-name"] = name
	podLabels["service.istio.io/canonical-revision"] = cmp.Or(text(selector, "version"), text(v, "revision"), "latest")
	if template := text(g, "injectionTemplate"); template != "" {
		annotations["inject.istio.io/templates"] = template
	} else {
		podLabels[injectLabel], podLabels["istio.io/dataplane-mode"] = "false", "none"
		proxy["args"] = []any{"proxy", "router", "--domain", "$(POD_NAMESPACE).svc." + text(v, "global.proxy.clusterDomain")}
		if image := c.image(text(v, "global.proxy.image"), text(g, "tag"), v); strings.Contains(image, ":") {
			proxy["image"] = image
		}
		env = merge(proxyIdentity(name, v), env, subtree(v, "meshConfig.defaultConfig.proxyMetadata"))
	}
	proxy["env"] = envList(env)
	copyTruthy(proxy, g, "resources")
	pod := tree{"serviceAccountName": name + "-service-account", "containers": []any{proxy}}
	out := c.scale(c.manifest("apps/v1", "Deployment", name, labels, workloadSpec(selector, podLabels, annotations, pod)), g)
	out = append(out, c.networkPolicy(name, v, selector, gatewayPolicyPorts(list(g, "ports")))...)
	if truthy(g, "customService") {
		return out, nil
	}
	spec := tree{"selector": selector, "ports": slices.Concat(list(g, "ports"), list(g, "ingressPorts"))}
	return append(out, c.gatewayService(name, labels, subtree(g, "serviceAnnotations"), spec, g)), nil
}

// proxyIdentity returns the variables that the chart sets on a gateway that is not injected.
func proxyIdentity(workload string, v tree) tree {
	env := tree{"ISTIO_META_WORKLOAD_NAME": workload, "ISTIO_META_CLUSTER_ID": clusterName(v)}
	trustDomain := text(v, "meshConfig.trustDomain")
	for name, value := range map[string]string{
		"ISTIO_META_MESH_ID": cmp.Or(text(v, "global.meshID"), trustDomain),
		"ISTIO_META_NETWORK": text(v, "global.network"),
		"TRUST_DOMAIN":       trustDomain,
	} {
		if value != "" {
			env[name] = value
		}
	}
	return env
}
