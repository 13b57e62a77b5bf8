package placeholder

import (
	"encoding/json"
	"slices"
	"strings"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// filterPatch is the value of an EnvoyFilter patch.
type filterPatch struct {
	from  result.Ref
	value map[string]any
}

// indexPatch records the cluster that a patch adds, or those that its ext_authz filters use.
// The services of other filters need no placeholder, because dataplane.Network.MayBeSupplied covers them.
func (x *index) indexPatch(r *resource, patch *networking.EnvoyFilter_EnvoyConfigObjectPatch) {
	value := patch.GetPatch().GetValue().AsMap()
	if patch.GetApplyTo() == networking.EnvoyFilter_CLUSTER {
		x.addedClusters = append(x.addedClusters, filterPatch{r.ref, value})
	} else if text, err := json.Marshal(value); err == nil && strings.Contains(string(text), ".ExtAuthz") {
		for _, name := range slices.Sorted(slices.Values(nestedFields[string](value, "cluster", "cluster_name", "clusterName"))) {
			x.authorizerClusters = append(x.authorizerClusters, name)
			to := reference{from: r.ref, protocol: protocolHTTP, use: calloutUse}
			if len(nestedFields[map[string]any](value, "envoy_grpc", "envoyGrpc")) > 0 {
				to.protocol = protocolGRPC
			}
			if cluster := envoy.ParseClusterName(name); strings.Contains(cluster.Host, ".") {
				to.port = int32(cluster.Port)
				to.subset = cluster.Subset
				x.addHost(cluster.Host, to)
			}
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
					x.addHost(host, reference{from: cluster.from, port: int32(port), protocol: protocolHTTP, use: calloutUse})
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
