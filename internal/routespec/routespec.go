// Package routespec reads fields that the HTTP, TLS and TCP routes of a VirtualService have in common.
package routespec

import networking "istio.io/api/networking/v1alpha3"

// SourceLabels returns the selectors with which the matches of a VirtualService choose clients.
func SourceLabels(spec *networking.VirtualService) (all []map[string]string) {
	for _, route := range spec.GetHttp() {
		all = appendSourceLabels(all, route.GetMatch())
	}
	for _, route := range spec.GetTcp() {
		all = appendSourceLabels(all, route.GetMatch())
	}
	for _, route := range spec.GetTls() {
		all = appendSourceLabels(all, route.GetMatch())
	}
	return all
}

func appendSourceLabels[M interface{ GetSourceLabels() map[string]string }](all []map[string]string, matches []M) []map[string]string {
	for _, match := range matches {
		if labels := match.GetSourceLabels(); len(labels) > 0 {
			all = append(all, labels)
		}
	}
	return all
}
