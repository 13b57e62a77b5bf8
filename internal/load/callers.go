package load

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	kjson "sigs.k8s.io/json"
)

var crdKind = groupKind{Group: "apiextensions.k8s.io", Kind: "CustomResourceDefinition"}

// callerKinds become a snapshot.Caller. The value is true for a cluster-scoped kind. istiod reads none of these objects,
// so a manifest that cannot be decoded is skipped like any other resource of another tool.
var callerKinds = map[groupKind]bool{
	crdKind: true,
	{Group: "admissionregistration.k8s.io", Kind: "ValidatingWebhookConfiguration"}: true,
	{Group: "apiregistration.k8s.io", Kind: "APIService"}:                           true,
	{Group: "monitoring.coreos.com", Kind: "PodMonitor"}:                            false,
	{Group: "monitoring.coreos.com", Kind: "ServiceMonitor"}:                        false,
	{Group: "monitoring.coreos.com", Kind: "Prometheus"}:                            false,
}

func isCaller(gk groupKind) bool {
	_, known := callerKinds[gk]
	return known
}

// mayCall avoids parsing most CRDs, which are large. Only those of the Gateway API and those with a conversion webhook matter.
func mayCall(gk groupKind, text []byte) bool {
	return gk != crdKind && isCaller(gk) ||
		gk == crdKind && (bytes.Contains(text, []byte("conversionReviewVersions")) || bytes.Contains(text, []byte(gatewayAPI+"/bundle-version")))
}

// addCaller decodes an object of one of the callerKinds. These objects are not part of the manifests that are printed.
func (out *parsed) addCaller(it *item, h head) {
	gk := h.groupKind()
	if !isCaller(gk) || out.whole || h.name == "" || strings.ContainsAny(h.name+h.namespace, "{$") {
		return
	}
	raw, p := it.json(nil)
	if p != nil {
		return
	}
	u, err := decodeCaller(gk, raw)
	if err != nil {
		return
	}
	noNamespace := !callerKinds[gk] && h.namespace == ""
	if h.namespace = cmp.Or(h.namespace, out.namespace); callerKinds[gk] {
		h.namespace = ""
	}
	settleMeta(u, h)
	out.objects = append(out.objects, Object{Obj: u, Source: out.source(it.line), NoNamespace: noNamespace})
}

// decodeCaller sets the kind, which the items of a list can lack, and drops the schemas of a CRD.
func decodeCaller(gk groupKind, text []byte) (runtime.Object, error) {
	if nestedTooDeep(text) {
		return nil, fmt.Errorf("the resource is nested more than %d levels deep", maxDepth)
	}
	u := &unstructured.Unstructured{}
	if err := kjson.UnmarshalCaseSensitivePreserveInts(text, &u.Object); err != nil {
		return nil, err
	}
	u.SetGroupVersionKind(gk.WithVersion("v1"))
	versions, _, _ := unstructured.NestedFieldNoCopy(u.Object, "spec", "versions")
	list, _ := versions.([]any)
	for _, version := range list {
		fields, _ := version.(map[string]any)
		delete(fields, "schema")
	}
	return u, nil
}

// callerResources are optional, because existing roles do not grant them. CRDs are too large to list.
var callerResources = []liveKind{
	{groupKind{Group: "admissionregistration.k8s.io", Kind: "ValidatingWebhookConfiguration"}, "validatingwebhookconfigurations", v1,
		"the API server's requests to validating webhooks"},
	{groupKind{Group: "apiregistration.k8s.io", Kind: "APIService"}, "apiservices", v1, "the API server's requests to APIServices"},
	{groupKind{Group: "monitoring.coreos.com", Kind: "PodMonitor"}, "podmonitors", v1, "the scrapes of PodMonitors"},
	{groupKind{Group: "monitoring.coreos.com", Kind: "ServiceMonitor"}, "servicemonitors", v1, "the scrapes of ServiceMonitors"},
}

// definition returns how a kind is scoped and decoded.
func (k *liveKind) definition() kind {
	if cluster, known := callerKinds[k.groupKind]; known {
		return kind{cluster: cluster, optional: true}
	}
	return kinds[k.groupKind]
}
