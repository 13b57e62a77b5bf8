package envoycheck

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
)

// MayBeUndecodable reports whether an EnvoyFilter patch can make a valid cluster or listener violate a constraint of the API
// outside its extensions. The constraints apply to single fields, so merging two valid messages gives a valid one.
func (c *Checker) MayBeUndecodable(p *networking.EnvoyFilter_EnvoyConfigObjectPatch) bool {
	may, known := c.patches[p]
	if !known {
		may = isInvalidAlone(p)
		if c.patches == nil {
			c.patches = map[*networking.EnvoyFilter_EnvoyConfigObjectPatch]bool{}
		}
		c.patches[p] = may
	}
	return may
}

func isInvalidAlone(p *networking.EnvoyFilter_EnvoyConfigObjectPatch) bool {
	var value proto.Message
	switch p.GetApplyTo() {
	case networking.EnvoyFilter_CLUSTER:
		value = &clusterv3.Cluster{}
	case networking.EnvoyFilter_LISTENER:
		value = &listenerv3.Listener{}
	case networking.EnvoyFilter_FILTER_CHAIN:
		value = &listenerv3.FilterChain{}
	default:
		return false
	}
	operation := p.GetPatch().GetOperation()
	if operation == networking.EnvoyFilter_Patch_REMOVE {
		return false
	}
	text, err := protojson.Marshal(p.GetPatch().GetValue())
	if err != nil || (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(text, value) != nil {
		return true
	}
	if cluster, ok := value.(*clusterv3.Cluster); ok && operation == networking.EnvoyFilter_Patch_MERGE {
		cluster.Name = "patched" // the only required field, which the patched cluster has
	}
	return violation(value) != nil
}
