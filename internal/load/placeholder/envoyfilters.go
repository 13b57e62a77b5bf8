package placeholder

import (
	"encoding/json"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// filterPatch is the value of an EnvoyFilter patch.
type filterPatch struct {
	from  result.Ref
	value map[string]any
}

// indexEnvoyFilter records the clusters that an EnvoyFilter adds, and the names of those that its ext_authz filters use.
func (x *index) indexEnvoyFilter(from result.Ref, filter *networking.EnvoyFilter) {
	for _, patch := range filter.GetConfigPatches() {
		value := patch.GetPatch().GetValue().AsMap()
		if patch.GetApplyTo() == networking.EnvoyFilter_CLUSTER {
			x.addedClusters = append(x.addedClusters, filterPatch{from, value})
		} else if text, err := json.Marshal(value); err == nil && strings.Contains(string(text), ".ExtAuthz") {
			x.authorizerClusters = append(x.authorizerClusters, nestedFields[string](value, "cluster", "cluster_name", "clusterName")...)
		}
	}
}

// indexAuthorizerClusters treats the Service behind each added authorizer cluster as a backend.
func (x *index) indexAuthorizerClusters() {
	for _, cluster := range x.addedClusters {
		if name, _ := cluster.value["name"].(string); !slices.Contains(x.authorizerClusters, name) {
			continue
		}
		for _, socket := range nestedFields[map[string]any](cluster.value, "socket_address", "socketAddress") {
			address, _ := socket["address"].(string)
			for _, port := range nestedFields[float64](socket, "port_value", "portValue") {
				if host := x.qualifiedHost(cluster.from.Namespace, address); host != "" {
					x.addHost(cluster.from, protocolHTTP, host, uint32(port), "")
				}
			}
		}
	}
}

// qualifiedHost applies the DNS search path of a pod in a namespace. It returns "" if the name is not that of a Service.
func (x *index) qualifiedHost(namespace, name string) string {
	short, qualified := strings.CutSuffix(strings.TrimSuffix(strings.TrimSuffix(name, "."), "."+x.control.domain), ".svc")
	service, other, hasNamespace := strings.Cut(short, ".")
	if hasNamespace {
		namespace = other
	}
	known := x.namespaces[namespace] != nil || len(x.services[namespace]) > 0
	if service == "" || service == "localhost" || strings.Contains(service, ":") || strings.Contains(namespace, ".") || !qualified && !known {
		return ""
	}
	return service + "." + namespace + ".svc." + x.control.domain
}

// nestedFields returns the values of type T that have one of the keys, at any depth of a JSON value.
func nestedFields[T any](value any, keys ...string) (out []T) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			out = append(out, nestedFields[T](item, keys...)...)
		}
	case map[string]any:
		for key, field := range value {
			if found, ok := field.(T); ok && slices.Contains(keys, key) {
				out = append(out, found)
			} else {
				out = append(out, nestedFields[T](field, keys...)...)
			}
		}
	}
	return out
}
