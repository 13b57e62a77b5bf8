// Package injection decides whether the labels of a namespace request sidecars.
//
// It follows the namespace selectors of the webhooks that Istio installs
// (manifests/charts/istio-control/istio-discovery/templates/mutatingwebhook.yaml).
// The labels of a pod can still opt in or out.
package injection

import "istio.io/api/label"

// Label enables injection by the default revision. With any other value, it disables injection by every revision.
// Package istio.io/api/label does not define it.
const Label = "istio-injection"

// Revision returns the revision or tag that injects the pods of a namespace, or "" if its labels request no sidecars.
func Revision(namespaceLabels map[string]string) string {
	value, isSet := namespaceLabels[Label]
	switch {
	case !isSet:
		return namespaceLabels[label.IoIstioRev.Name]
	case value == "enabled":
		return "default"
	}
	return ""
}

// Requested reports whether the labels of a namespace request sidecars.
func Requested(namespaceLabels map[string]string) bool { return Revision(namespaceLabels) != "" }
