package complete_test

import "testing"

// TestProxyConfigs: injection writes what ProxyConfigs say of a pod, too, the
// strongest last: without selector, the annotation, of the root namespace and of
// its own with a selector (Istio pilot/pkg/model/proxy_config.go).
func TestProxyConfigs(t *testing.T) {
	out := completed(t, web+`
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: istio, namespace: istio-system}, data: {mesh: "defaultConfig: {concurrency: 3, proxyMetadata: {A: mesh, B: mesh, C: mesh, D: mesh}}"}}
---
{apiVersion: networking.istio.io/v1beta1, kind: ProxyConfig, metadata: {name: all, namespace: shop}, spec: {environmentVariables: {B: all, C: all, D: all}}}
---
{apiVersion: networking.istio.io/v1beta1, kind: ProxyConfig, metadata: {name: root, namespace: istio-system}, spec: {selector: {matchLabels: {app: web}}, environmentVariables: {C: root, D: root}}}
---
{apiVersion: networking.istio.io/v1beta1, kind: ProxyConfig, metadata: {name: own, namespace: shop}, spec: {selector: {matchLabels: {app: web}}, concurrency: 1, environmentVariables: {D: own}}}
`)
	has(t, out, `value: '{"concurrency":1,"proxyMetadata":{"A":"mesh","B":"all","C":"root","D":"own"}}'`)
}

// For a gateway that it deploys, istiod reads the namespace's ProxyConfig, but neither the pod's other labels nor its annotation.
func TestProxyConfigsOfDeployedGateway(t *testing.T) {
	out := completed(t, `
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: edge, namespace: shop}, spec: {gatewayClassName: istio,
  listeners: [{name: http, port: 80, protocol: HTTP}],
  infrastructure: {labels: {tier: edge}, annotations: {proxy.istio.io/config: "concurrency: 2"}}}}
---
{apiVersion: networking.istio.io/v1beta1, kind: ProxyConfig, metadata: {name: all, namespace: shop}, spec: {concurrency: 1}}
---
{apiVersion: networking.istio.io/v1beta1, kind: ProxyConfig, metadata: {name: tier, namespace: shop},
  spec: {selector: {matchLabels: {tier: edge}}, concurrency: 3}}
`)
	has(t, out, `value: '{"concurrency":1}'`)
}
