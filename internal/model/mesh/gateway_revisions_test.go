package mesh_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// The versions are the release tags at which pilot/pkg/config/kube/gateway calls IsMine before it converts a Gateway.
func TestOwnGatewaysOnly(t *testing.T) {
	for text, want := range map[string]bool{
		"1.24.2": false, "1.24.3": true, "1.25.0": true, "1.28.10": true, "1.29.4": true, "1.29.5": false,
		"1.30.0": true, "1.30.1": true, "1.30.2": false, "1.31.0": false,
	} {
		version, _ := mesh.ParseVersion(text)
		if got := mesh.BehavioursOf(version).OwnGatewaysOnly; got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}

// The expected owners follow IsMine in Istio's pkg/revisions/tag_watcher.go.
func TestGatewaysOfOtherRevisions(t *testing.T) {
	const istiod = `---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: istiod-%[1]s, namespace: istio-system, labels: {app: istiod}},
 spec: {selector: {matchLabels: {app: istiod}}, template: {metadata: {labels: {app: istiod}}, spec: {containers: [
  {name: discovery, image: "istio/pilot:%[2]s", args: [discovery], env: [{name: REVISION, value: %[1]s}]}]}}}}
`
	const webhook = `---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration,
 metadata: {name: istio-revision-tag-%[1]s, labels: {istio.io/rev: blue, istio.io/tag: %[1]s}}}
`
	const gateway = `---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {name: public, namespace: shop, labels: {%s}},
 spec: {gatewayClassName: istio, allowedListeners: {namespaces: {from: All}}, listeners: [{name: http, port: 80, protocol: HTTP}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: web, namespace: shop},
 spec: {parentRefs: [{name: public}], rules: [{backendRefs: [{name: web, port: 80}]}]}}
`
	namespace := func(name, labels string) string {
		return fmt.Sprintf("---\n{apiVersion: v1, kind: Namespace, metadata: {name: %s, labels: {%s}}}\n", name, labels)
	}
	tag := func(name string) string { return fmt.Sprintf(webhook, name) }
	listenerSet := namespace("team", "istio.io/rev: blue") + `---
{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: more, namespace: team},
 spec: {parentRef: {name: public, namespace: shop}, listeners: [{name: alt, port: 81, protocol: HTTP}]}}
`
	for _, c := range []struct {
		name, version, label, others string
		want                         string // each revision's listeners and routes
	}{
		{"own label", "1.28.6", "istio.io/rev: blue", namespace("shop", "istio.io/rev: default"), "blue 1 1, default 0 0"},
		{"fixed release", "1.29.5", "istio.io/rev: blue", "", "blue 1 1, default 1 1"},
		{"namespace with a tag", "1.28.6", "", namespace("shop", "istio.io/rev: stable") + tag("stable"), "blue 1 1, default 0 0"},
		{"no label", "1.28.6", "", namespace("shop", ""), "blue 0 0, default 1 1"},
		{"default tag", "1.28.6", "", namespace("shop", "") + tag("default"), "blue 1 1, default 1 1"},
		{"unknown namespace", "1.28.6", "", "", "blue 1 1, default 1 1"},
		{"unknown tag", "1.28.6", "istio.io/rev: stable", "", "blue 1 1, default 1 1"},
		{"ListenerSet of the same revision", "1.30.1", "istio.io/rev: blue", listenerSet, "blue 2 1, default 0 0"},
		{"ListenerSet of another revision", "1.30.1", "istio.io/rev: default", listenerSet, "blue 0 0, default 1 1"},
	} {
		manifests := fmt.Sprintf(istiod, "blue", c.version) + fmt.Sprintf(istiod, "default", c.version) + fmt.Sprintf(gateway, c.label)
		var got []string
		for _, v := range mesh.New(read(t, manifests+c.others)).Views {
			got = append(got, fmt.Sprint(v.Revision, " ", len(v.Gateways), len(v.VirtualServices)))
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %s", c.name, got, c.want)
		}
	}
}
