package cause

import (
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// Named reads the object that istiod writes into metadata:
// /apis/networking.istio.io/v1/namespaces/NS/virtual-service/NAME.
func Named(view *mesh.View, metadata *corev3.Metadata) result.Ref {
	parts := strings.Split(metadata.GetFilterMetadata()["istio"].GetFields()["config"].GetStringValue(), "/")
	if len(parts) < 3 {
		return result.Ref{}
	}
	namespace, kind, name := parts[len(parts)-3], parts[len(parts)-2], parts[len(parts)-1]
	switch kind {
	case "virtual-service":
		for _, vs := range view.VirtualServices {
			if vs.Namespace == namespace && vs.Name == name {
				return vs.Ref()
			}
		}
	case "destination-rule":
		for _, rule := range view.DestinationRules {
			if rule.Namespace == namespace && rule.Name == name {
				return rule.Ref()
			}
		}
	}
	return result.Ref{}
}

// Covers tells whether a host of a VirtualService stands for a name.
func Covers(host, name string) bool {
	return hostname.Within(name, strings.ToLower(host))
}
