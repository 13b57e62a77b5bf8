package diff

import (
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// comparedKinds are the kinds whose updates istiod compares with the previous version before it pushes.
var comparedKinds = []string{
	"VirtualService", "DestinationRule", "Gateway", "Sidecar", "EnvoyFilter",
	"AuthorizationPolicy", "RequestAuthentication", "PeerAuthentication", "Telemetry",
}

// pushFields are the fields of an Istio resource that decide which push an update causes.
type pushFields struct {
	Labels, Annotations map[string]string
	Spec                struct{ Host, Resolution string }
}

func (s *side) pushFields(o object) (fields pushFields, known bool) {
	stored := s.object(o)
	if stored == nil {
		return fields, false
	}
	err := json.Unmarshal(stored.Content, &fields)
	return fields, err == nil
}

// editsOnly reports whether a resource changes, and only in the fields below a path.
func editsOnly(in *result.Input, prefix string) bool {
	isElsewhere := func(f result.FieldChange) bool { return !strings.HasPrefix(f.Path, prefix) }
	return len(in.Fields) > 0 && !slices.ContainsFunc(in.Fields, isElsewhere)
}

// skipsPush reports an update of only the metadata of an Istio resource, which istiod ignores unless either version has
// a label or annotation of Istio (Istio pilot/pkg/model config_compare.go, NeedsPush).
func (c *comparer) skipsPush(in *result.Input) bool {
	o := objectOf(in.Ref())
	if !slices.Contains(comparedKinds, o.kind) || !editsOnly(in, "metadata.") {
		return false
	}
	for _, s := range []*side{c.base, c.head} {
		fields, known := s.pushFields(o)
		keys := slices.AppendSeq(slices.Collect(maps.Keys(fields.Labels)), maps.Keys(fields.Annotations))
		hasIstioKey := slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(key, "istio.io") })
		// istiod expands the short host in its stored DestinationRule, which then differs from every update.
		if !known || hasIstioKey || isShortHost(fields.Spec.Host) {
			return false
		}
	}
	return true
}

func isShortHost(host string) bool {
	_, notAddress := netip.ParseAddr(host)
	return host != "" && host != "*" && notAddress != nil && !strings.Contains(host, ".")
}

// editsStaticEndpoints reports an update of only the endpoints of a STATIC ServiceEntry. Those of a DNS ServiceEntry are part
// of its clusters (Istio pilot/pkg/serviceregistry/serviceentry controller.go, pushServiceUpdates).
func (c *comparer) editsStaticEndpoints(in *result.Input) bool {
	if in.Ref().Kind != "ServiceEntry" || !editsOnly(in, "spec.endpoints") {
		return false
	}
	fields, _ := c.head.pushFields(objectOf(in.Ref()))
	return fields.Spec.Resolution == "STATIC"
}
