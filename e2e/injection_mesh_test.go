package e2e

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// The options are YAML. Each inner list has the alternatives for one field.
var (
	proxyVariableOptions = [][]string{
		{`ISTIO_META_DNS_CAPTURE: "true"`, `ISTIO_META_DNS_CAPTURE: "false"`},
		{`ISTIO_META_IDLE_TIMEOUT: 30m`, `ISTIO_META_IDLE_TIMEOUT: ""`},
		{`ISTIO_META_HTTP10: "1"`},
		{`EXIT_ON_ZERO_ACTIVE_CONNECTIONS: "true"`},
		{`SECRET_TTL: 12h`},
	}
	proxySettingOptions = [][]string{
		{"terminationDrainDuration: 1m", "terminationDrainDuration: 5s", "termination_drain_duration: 1500ms"},
		{"drainDuration: 1m30s", "drainDuration: 45s"},
		{"concurrency: 0", "concurrency: 4"},
		{"holdApplicationUntilProxyStarts: true", "holdApplicationUntilProxyStarts: false"},
		{"interceptionMode: TPROXY", "interceptionMode: REDIRECT"},
		{"extraStatTags: [team]", "extraStatTags: []"},
		{"runtimeValues: {a: b}", "runtimeValues: {c: d}", "runtimeValues: {}"},
		{"proxyHeaders: {server: {disabled: true}}", "proxyHeaders: {metadataExchangeHeaders: {mode: IN_MESH}}", "proxyHeaders: {}"},
		{"proxyStatsMatcher: {inclusionPrefixes: [cluster]}", "proxyStatsMatcher: {inclusionSuffixes: [timeout], futureField: 1}"},
		{"tracing: {sampling: 10}", "tracing: {}", "tracing: null"},
		{"gatewayTopology: {numTrustedProxies: 1}"},
		{"image: {imageType: distroless}"},
		{"meshId: shop"},
		{"futureField: {enabled: true}"},
	}
	proxyResourceOptions = [][]string{{"concurrency: 0", "concurrency: 3"}, {"image: {imageType: debug}"}}
	sidecarOptions       = [][]string{
		{`sidecar.istio.io/nativeSidecar: "true"`, `sidecar.istio.io/nativeSidecar: "false"`},
		{`sidecar.istio.io/proxyMemoryLimit: 0.5Gi`, `sidecar.istio.io/proxyImage: "example.com/proxyv2:1.30.3"`},
		{`sidecar.istio.io/interceptionMode: REDIRECT`, `sidecar.istio.io/logLevel: debug`},
	}
	containerOptions = [][]string{
		{"readinessProbe: {grpc: {port: 8080}}", "readinessProbe: {httpGet: {port: http}, timeoutSeconds: 10}"},
		{"livenessProbe: {grpc: {port: 8080, service: live}}", "livenessProbe: {tcpSocket: {port: 8080}}"},
		{"startupProbe: {exec: {command: [check]}, failureThreshold: 30}"},
		{"lifecycle: {preStop: {httpGet: {port: 8080}}}", "lifecycle: {preStop: {sleep: {seconds: 5}}}"},
		{"resources: {limits: {cpu: 0.5, memory: 1024Mi}}", "resources: {requests: {cpu: 1000m, memory: 0.1Gi}}"},
		{
			"env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]",
			"env: [{name: CPUS, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}]",
		},
	}
	volumeOptions = [][]string{
		{"{name: scratch}", "{name: scratch, emptyDir: {sizeLimit: 0.5Gi}}", "{name: scratch, hostPath: {path: /scratch}}"},
		{"{name: config, configMap: {name: app}}", "{name: config, secret: {secretName: app}}"},
		{
			"{name: info, downwardAPI: {items: [{path: labels, fieldRef: {fieldPath: metadata.labels}}]}}",
			"{name: info, projected: {sources: [{serviceAccountToken: {path: token}}]}}",
		},
		{
			"{name: data, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1.1Gi}}}}}}",
			`{name: data, iscsi: {targetPortal: "192.0.2.1:3260", iqn: "iqn.2001-04.com.example:data", lun: 0}}`,
			`{name: data, azureDisk: {diskName: data, diskURI: "https://disks.example/data.vhd"}}`,
		},
	}
	podOptions = [][]string{
		{"initContainers: [{name: logs, image: example.com/logs, restartPolicy: Always, startupProbe: {grpc: {port: 9000}}}]"},
		{"terminationGracePeriodSeconds: 300", "securityContext: {runAsNonRoot: true}"},
	}
	proxyOverrideOptions = [][]string{{
		`{name: istio-proxy, image: auto, env: [{name: ISTIO_META_DNS_CAPTURE, value: "true"}]}`,
		`{name: istio-proxy, image: auto, resources: {limits: {memory: 2Gi}}}`,
	}}
)

// injectionMesh generates workloads, and the sources of their proxies' settings.
type injectionMesh struct{ *rand.Rand }

// some returns about a third of some fields, followed by the required ones.
func (m injectionMesh) some(options [][]string, required ...string) string {
	var fields []string
	for _, alternatives := range options {
		if m.IntN(3) == 0 {
			fields = append(fields, m.oneOf(alternatives...))
		}
	}
	return strings.Join(append(fields, required...), ", ")
}

func (m injectionMesh) oneOf(alternatives ...string) string {
	return alternatives[m.IntN(len(alternatives))]
}

func (m injectionMesh) settings(variables ...string) string {
	return "{" + m.some(proxySettingOptions, "proxyMetadata: {"+m.some(proxyVariableOptions, variables...)+"}") + "}"
}

func (m injectionMesh) proxyConfig(namespace, name, labels string, variables ...string) string {
	spec := m.some(proxyResourceOptions, "environmentVariables: {"+m.some(proxyVariableOptions, variables...)+"}")
	if labels != "" {
		spec += ", selector: {matchLabels: {" + labels + "}}"
	}
	return fmt.Sprintf("---\n{apiVersion: networking.istio.io/v1beta1, kind: ProxyConfig, metadata: {name: %s, namespace: %s}, spec: {%s}}\n",
		name, namespace, spec)
}

// workload returns a sidecar workload or an injected gateway with its Service, and the ProxyConfig that selects it, if any.
func (m injectionMesh) workload(namespace, name string) (manifests, proxyConfig string) {
	// Only annotations repeat a variable of the template, because istiod cannot deploy a Gateway with such a duplicate.
	settings := m.oneOf(m.settings(), m.settings("ISTIO_META_MESH_ID: other"))
	config := m.oneOf("team: shop", "proxy.istio.io/config: '"+settings+"'")
	annotations := m.some(sidecarOptions, config)
	app := m.some(containerOptions, "name: app", "image: example.com/app:1", "ports: [{name: http, containerPort: 8080}]")
	containers := m.some(proxyOverrideOptions, "{"+app+"}")
	if m.IntN(6) == 0 {
		annotations = "inject.istio.io/templates: gateway, " + config
		containers = "{name: istio-proxy, image: auto}, {name: app, image: example.com/app:1}"
	}
	kind, replicas := m.oneOf("Deployment", "Deployment", "Deployment", "StatefulSet", "DaemonSet"), "replicas: 1, "
	if kind == "DaemonSet" {
		replicas = ""
	}
	account := m.oneOf("serviceAccountName: app", "serviceAccount: app") // the test cluster assigns no default account
	pod := m.some(podOptions, account, "containers: ["+containers+"]", "volumes: ["+m.some(volumeOptions)+"]")
	manifests = fmt.Sprintf(`---
{apiVersion: v1, kind: Service, metadata: {name: %[1]s, namespace: %[2]s},
  spec: {selector: {app: %[1]s}, ports: [{name: http, port: 8080}]}}
---
{apiVersion: apps/v1, kind: %[3]s, metadata: {name: %[1]s, namespace: %[2]s}, spec: {%[4]sselector: {matchLabels: {app: %[1]s}},
  template: {metadata: {labels: {app: %[1]s}, annotations: {%[5]s}},
    spec: {%[6]s}}}}
`, name, namespace, kind, replicas, annotations, pod)
	// A pod gets its canonical name only from the injector.
	label := m.oneOf("app: ", "app: ", "service.istio.io/canonical-name: ") + name
	return manifests, m.oneOf("", m.proxyConfig(m.oneOf(namespace, namespace, "istio-system"), name, label))
}

// gateway returns a Gateway that istiod deploys, and a ProxyConfig for its pods.
func (m injectionMesh) gateway(namespace string) (manifest, proxyConfig string) {
	manifest = fmt.Sprintf(`---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: %s}, spec: {gatewayClassName: istio,
  listeners: [{name: http, port: 80, protocol: HTTP}], infrastructure: {labels: {tier: edge}, annotations: {proxy.istio.io/config: '%s'}}}}
`, namespace, m.settings())
	return manifest, m.proxyConfig(namespace, "edge", m.oneOf("tier: edge", "gateway.networking.k8s.io/gateway-name: edge"))
}
