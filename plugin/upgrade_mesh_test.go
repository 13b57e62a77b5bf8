package plugin_test

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"
)

var (
	//go:embed testdata/upgrade/tag-stable.yaml
	stableTag string
	//go:embed testdata/upgrade/tag-default.yaml
	defaultTag string
)

// generatedTag returns what istioctl tag generate prints.
func generatedTag(tag, revision string) string {
	text := map[string]string{"stable": stableTag, "default": defaultTag}[tag]
	return strings.ReplaceAll(text, "REVISION", revision)
}

var revisionVersions = map[string]string{"old": "1.30.3", "new": "1.31.0"}

// upgradeMesh describes a mesh with the revisions "old" and "new". In namespace shop, web calls cart and an external host.
type upgradeMesh struct {
	installed      []string
	tags           map[string]string
	namespaceLabel string // of shop, in YAML
	templateLabel  string // the revision or tag of the workloads of shop, or of its gateway
	gateway        string // "", "injected", "istio" or "istio-waypoint"; with a gateway, shop has no sidecars
	running        string // the revision of the pods in a cluster
	hasPool        bool   // the route of the gateway "istio" leads to an InferencePool

	// What only the revision "new" has.
	meshConfig, proxyMetadata, flag, resources string
}

func (m upgradeMesh) with(edit func(*upgradeMesh)) upgradeMesh {
	edit(&m)
	return m
}

func (m upgradeMesh) ofNew(revision, text string) string {
	if revision == "new" {
		return text
	}
	return ""
}

func (m upgradeMesh) proxyConfig(revision string) string {
	return fmt.Sprintf(`{"discoveryAddress": "istiod-%s.istio-system.svc:15012", "proxyMetadata": {%s}}`,
		revision, m.ofNew(revision, m.proxyMetadata))
}

// manifests returns the documents that a repository has.
func (m upgradeMesh) manifests() []string {
	docs := []string{
		"{apiVersion: v1, kind: Namespace, metadata: {name: istio-system}}",
		"{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: shop, " + m.namespaceLabel + "}}}",
		`{apiVersion: v1, kind: Service, metadata: {name: cart, namespace: shop},
  spec: {clusterIP: 10.96.0.10, selector: {app: cart}, ports: [{name: http, port: 80, targetPort: 8080}]}}`,
	}
	for _, revision := range m.installed {
		docs = append(docs, m.installation(revision)...)
	}
	for _, tag := range []string{"default", "stable"} {
		if m.tags[tag] != "" {
			docs = append(docs, strings.Split(generatedTag(tag, m.tags[tag]), "\n---\n")...)
		}
	}
	for _, w := range m.workloads() {
		if !w.isGenerated {
			docs = append(docs, w.deployment())
		}
	}
	return append(docs, m.gatewayResources()...)
}

func (m upgradeMesh) installation(revision string) []string {
	ambient := `{name: PILOT_ENABLE_AMBIENT, value: "` + fmt.Sprint(m.gateway == "istio-waypoint") + `"}`
	if m.hasPool {
		ambient += `, {name: ENABLE_GATEWAY_API_INFERENCE_EXTENSION, value: "true"}`
	}
	docs := []string{
		fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: istiod-%[1]s, namespace: istio-system},
  spec: {selector: {matchLabels: {app: istiod, istio.io/rev: %[1]s}}, template: {
    metadata: {labels: {app: istiod, istio.io/rev: %[1]s, sidecar.istio.io/inject: "false"}},
    spec: {containers: [{name: discovery, image: "istio/pilot:%s", args: [discovery],
      env: [{name: REVISION, value: %[1]s}, %[3]s, %s]}]}}}}`,
			revision, revisionVersions[revision], ambient, m.ofNew(revision, m.flag)),
		fmt.Sprintf(`{apiVersion: v1, kind: ConfigMap, metadata: {name: istio-%s, namespace: istio-system},
  data: {mesh: '{defaultConfig: %s, %s}'}}`, revision, m.proxyConfig(revision), m.ofNew(revision, m.meshConfig)),
	}
	if revision == "new" && m.resources != "" {
		docs = append(docs, m.resources)
	}
	return docs
}

func (m upgradeMesh) revisionLabel() string {
	if m.templateLabel == "" {
		return ""
	}
	return "istio.io/rev: " + m.templateLabel
}

func (m upgradeMesh) gatewayResources() []string {
	gateway := `{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop, labels: {%s}},
  spec: {gatewayClassName: ` + m.gateway + `, listeners: [%s]}}`
	switch m.gateway {
	case "injected":
		return []string{
			`{apiVersion: v1, kind: Service, metadata: {name: edge, namespace: shop},
  spec: {clusterIP: 10.96.0.20, selector: {app: edge}, ports: [{name: http, port: 80}]}}`,
			`{apiVersion: networking.istio.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop},
  spec: {selector: {app: edge}, servers: [{port: {number: 80, name: http, protocol: HTTP}, hosts: [shop.example.com]}]}}`,
			`{apiVersion: networking.istio.io/v1, kind: VirtualService, metadata: {name: edge, namespace: shop},
  spec: {hosts: [shop.example.com], gateways: [edge], http: [{route: [{destination: {host: cart}}]}]}}`,
		}
	case "istio":
		backend := "{name: cart, port: 80}"
		if m.hasPool {
			backend = "{group: inference.networking.k8s.io, kind: InferencePool, name: chat}"
		}
		return []string{
			fmt.Sprintf(gateway, m.revisionLabel(), "{name: http, port: 80, protocol: HTTP}"),
			`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: edge, namespace: shop},
  spec: {parentRefs: [{name: edge}], hostnames: [shop.example.com], rules: [{backendRefs: [` + backend + `]}]}}`,
		}
	case "istio-waypoint":
		return []string{fmt.Sprintf(gateway, m.revisionLabel(), "{name: mesh, port: 15008, protocol: HBONE}")}
	}
	return nil
}

type upgradeWorkload struct {
	name, labels, annotations string
	role                      string // of its proxy; empty without one
	isGenerated               bool   // by istiod
}

func (m upgradeMesh) workloads() []upgradeWorkload {
	list := []upgradeWorkload{{name: "cart", labels: "app: cart"}, {name: "web", labels: "app: web"}}
	const generated = `gateway.networking.k8s.io/gateway-name: edge, sidecar.istio.io/inject: "false", gateway.istio.io/managed: `
	switch m.gateway {
	case "":
		for i := range list {
			list[i].role = "sidecar"
			list[i].labels += ", " + cmp.Or(m.revisionLabel(), "tier: backend")
		}
	case "injected":
		list = append(list, upgradeWorkload{"edge", "app: edge, " + m.revisionLabel(), "inject.istio.io/templates: gateway", "router", false})
	case "istio":
		list = append(list, upgradeWorkload{"edge-istio", generated + "istio.io-gateway-controller", "", "router", true})
	case "istio-waypoint":
		list = append(list, upgradeWorkload{"edge", generated + "istio.io-mesh-controller", "", "waypoint", true})
	}
	return list
}

const upgradeApplication = `{name: app, image: app, ports: [{containerPort: 8080}], env: [{name: URL, value: "http://api.example.com"}]}`

func (w upgradeWorkload) deployment() string {
	container := upgradeApplication
	if w.role != "" && w.role != "sidecar" {
		container = "{name: istio-proxy, image: auto}"
	}
	metadata := ""
	if w.isGenerated {
		metadata = "labels: {" + w.labels + "}, ownerReferences: [" + upgradeGatewayOwner + "]"
	}
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s, namespace: shop, %s},
  spec: {selector: {matchLabels: {%s}}, template: {metadata: {labels: {%s}, annotations: {%s}}, spec: {containers: [%s]}}}}`,
		w.name, metadata, strings.Split(w.labels, ",")[0], w.labels, w.annotations, container)
}

const upgradeGatewayOwner = "{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, name: edge, uid: a, controller: true}"

// cluster adds what istiod and the controllers create, with the proxies of the revision m.running.
func (m upgradeMesh) cluster() []string {
	docs := m.manifests()
	if m.gateway == "istio-waypoint" {
		last := &docs[len(docs)-1]
		*last = strings.TrimSuffix(*last, "}") + ", status: {addresses: [{type: IPAddress, value: 10.96.0.20}]}}"
	}
	for i, w := range m.workloads() {
		docs = append(docs, m.pod(w, fmt.Sprint("10.1.0.", i+1)))
		if w.isGenerated {
			port := map[string]string{"router": "{name: http, port: 80}", "waypoint": "{name: mesh, port: 15008}"}[w.role]
			docs = append(docs, w.deployment(), fmt.Sprintf(`{apiVersion: v1, kind: Service,
  metadata: {name: %s, namespace: shop, labels: {%s}, ownerReferences: [%s]},
  spec: {clusterIP: 10.96.0.20, selector: {gateway.networking.k8s.io/gateway-name: edge}, ports: [%s]}}`,
				w.name, w.labels, upgradeGatewayOwner, port))
		}
	}
	return docs
}

// pod follows Istio's injection templates.
func (m upgradeMesh) pod(w upgradeWorkload, address string) string {
	labels, annotations := []string{w.labels, "pod-template-hash: abc"}, []string{w.annotations}
	var containers []string
	if w.role == "" || w.role == "sidecar" {
		containers = append(containers, upgradeApplication)
	}
	if w.role == "sidecar" {
		labels = append(labels, "security.istio.io/tlsMode: istio")
	}
	if w.role == "" && m.gateway == "istio-waypoint" {
		annotations = append(annotations, "ambient.istio.io/redirection: enabled")
	}
	if w.role != "" {
		labels = append(labels, "service.istio.io/canonical-name: "+w.name, "service.istio.io/canonical-revision: latest")
		annotations = append(annotations, "istio.io/rev: "+m.running)
		env := "{name: ISTIO_META_CLUSTER_ID, value: Kubernetes}, {name: PROXY_CONFIG, value: '" + m.proxyConfig(m.running) + "'}"
		for variable := range strings.SplitSeq(m.ofNew(m.running, m.proxyMetadata), ",") {
			if name, value, found := strings.Cut(variable, ":"); found {
				env += ", {name: " + name + ", value: " + value + "}"
			}
		}
		containers = append(containers, fmt.Sprintf(`{name: istio-proxy, image: "istio/proxyv2:%s", args: [proxy, %s], env: [%s]}`,
			revisionVersions[m.running], w.role, env))
	}
	annotations = slices.DeleteFunc(annotations, func(text string) bool { return text == "" })
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %[1]s-abc-1, generateName: %[1]s-abc-, namespace: shop,
    labels: {%s}, annotations: {%s},
    ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: %[1]s-abc, uid: b, controller: true}]},
  spec: {containers: [%[4]s]}, status: {phase: Running, podIP: %s, conditions: [{type: Ready, status: "True"}]}}`,
		w.name, strings.Join(labels, ", "), strings.Join(annotations, ", "), strings.Join(containers, ", "), address)
}
