package diff

import (
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/portprotocol"
	"github.com/mesh-audit/mesh-audit/internal/resource/trafficextension"
)

// comparedKinds are the kinds whose updates istiod compares with the previous version before it pushes.
var comparedKinds = []string{
	"VirtualService", "DestinationRule", "Gateway", "Sidecar", "EnvoyFilter",
	"AuthorizationPolicy", "RequestAuthentication", "PeerAuthentication", "Telemetry",
}

// otherIstioKinds are the remaining kinds of Istio that cause pushes.
var otherIstioKinds = []string{"ServiceEntry", "WorkloadEntry", "WasmPlugin", trafficextension.Kind}

// alwaysPushKey is the label or annotation that makes istiod push every update of a resource.
const alwaysPushKey = "internal.istio.io/always-push"

// pushFields are the fields of a resource that decide which push an update causes.
type pushFields struct {
	Labels, Annotations map[string]string
	Spec                struct {
		Host, Resolution string
		Hosts            []string
	}
}

func (s *side) pushFields(o object) (fields pushFields, known bool) {
	known = s.decode(o, &fields)
	return fields, known
}

// decode reads an object's content, and reports whether the side has it.
func (s *side) decode(o object, content any) bool {
	stored := s.object(o)
	return stored != nil && json.Unmarshal(stored.Content, content) == nil
}

// editsOnly reports whether a resource changes, and only in the fields below a path.
func editsOnly(in *result.Input, prefix string) bool {
	isElsewhere := func(f result.FieldChange) bool { return !strings.HasPrefix(f.Path, prefix) }
	return len(in.Fields) > 0 && !slices.ContainsFunc(in.Fields, isElsewhere)
}

// skipsPush reports an update that istiod ignores.
func (c *comparer) skipsPush(in *result.Input) bool {
	o := objectOf(in.Ref())
	switch o.kind {
	case "Service":
		return c.keepsProtocols(in) || c.isHidden(o)
	case "EndpointSlice", "Endpoints":
		return c.isHidden(c.sliceOf(in))
	default:
		isAlwaysPushed := o.kind == "VirtualService" && c.everyIstiod(func(rules pushRules) bool { return rules.PushesRouteMetadata })
		return !isAlwaysPushed && slices.Contains(comparedKinds, o.kind) && editsOnly(in, "metadata.") && c.ignoresMetadata(in)
	}
}

// readingRevisions returns the revisions that an Istio resource is labeled with, before and after the change.
// It returns nil if every revision reads the resource (Istio pkg/config model.go, ObjectInRevision).
func (c *comparer) readingRevisions(in *result.Input) (revisions []string) {
	o := objectOf(in.Ref())
	if !slices.Contains(comparedKinds, o.kind) && !slices.Contains(otherIstioKinds, o.kind) {
		return nil
	}
	for _, s := range []*side{c.base, c.head} {
		if s.object(o) == nil {
			continue
		}
		fields, _ := s.pushFields(o)
		revision, isLabeled := fields.Labels["istio.io/rev"]
		if !isLabeled {
			return nil
		}
		revisions = append(revisions, revision)
	}
	isUnclaimed := c.everyIstiod(func(rules pushRules) bool { return !slices.Contains(revisions, rules.plane.Revision) })
	if isUnclaimed && c.causesAny(in.ID) { // an istiod without a revision ignores the label
		return nil
	}
	return revisions
}

// isHidden reports a Service that is exported to no namespace, before and after the change. istiod pushes neither
// such a Service nor its endpoints (Istio pilot/pkg/serviceregistry/kube/controller, serviceNeedsPush).
func (c *comparer) isHidden(service object) (isHidden bool) {
	for _, s := range []*side{c.base, c.head} {
		fields, known := s.pushFields(service)
		if !known {
			continue
		}
		namespaces := strings.Split(fields.Annotations["networking.istio.io/exportTo"], ",")
		isHidden = slices.ContainsFunc(namespaces, func(name string) bool { return strings.TrimSpace(name) == "~" })
		if !isHidden {
			return false
		}
	}
	return isHidden && c.everyIstiod(func(rules pushRules) bool { return rules.skipsHiddenServices })
}

// ignoresMetadata reports whether istiod ignores an update of only the metadata of an Istio resource
// (Istio pilot/pkg/model config_compare.go, NeedsPush).
func (c *comparer) ignoresMetadata(in *result.Input) bool {
	isIstioKey := func(key string) bool { return strings.Contains(key, "istio.io") }
	if slices.ContainsFunc(in.Fields, func(f result.FieldChange) bool { return isIstioKey(f.Path) }) {
		return false
	}
	comparesValues := c.everyIstiod(func(rules pushRules) bool { return rules.ComparesIstioMetadata })
	for _, s := range []*side{c.base, c.head} {
		fields, known := s.pushFields(objectOf(in.Ref()))
		keys := slices.AppendSeq(slices.Collect(maps.Keys(fields.Labels)), maps.Keys(fields.Annotations))
		forcesPush := slices.Contains(keys, alwaysPushKey) || !comparesValues && slices.ContainsFunc(keys, isIstioKey)
		// istiod expands the short host in its stored DestinationRule, which then differs from every update.
		if !known || forcesPush || isShortHost(fields.Spec.Host) {
			return false
		}
	}
	return true
}

// keepsProtocols reports an update of only a Service's appProtocol fields, after which istiod selects the same protocols
// (Istio pilot/pkg/serviceregistry/kube/controller controller.go, serviceUpdateNeedsPush).
func (c *comparer) keepsProtocols(in *result.Input) bool {
	isOtherField := func(f result.FieldChange) bool { return !strings.HasSuffix(f.Path, ".appProtocol") }
	if len(in.Fields) == 0 || slices.ContainsFunc(in.Fields, isOtherField) {
		return false
	}
	var before, after struct{ Spec corev1.ServiceSpec }
	service := objectOf(in.Ref())
	if !c.base.decode(service, &before) || !c.head.decode(service, &after) {
		return false
	}
	return slices.EqualFunc(before.Spec.Ports, after.Spec.Ports, func(was, is corev1.ServicePort) bool {
		return portprotocol.Of(&was, mesh.ParseProtocol) == portprotocol.Of(&is, mesh.ParseProtocol)
	})
}

// isShadowed reports a namespace-wide PeerAuthentication that istiod ignores, because the namespace has an older one.
// Reports lack creation times, so this function takes the policy for the newer one if its edit changes nothing.
func (c *comparer) isShadowed(in *result.Input) bool {
	edited := objectOf(in.Ref())
	for _, s := range []*side{c.base, c.head} {
		policies := s.namespaceWidePeers(edited)
		isEffective := len(policies) == 1 || !slices.Contains(policies, edited)
		if s.object(edited) != nil && isEffective {
			return false
		}
	}
	return !c.causesAny(in.ID)
}

// namespaceWidePeers returns the PeerAuthentications without a selector that share a policy's namespace and cluster.
func (s *side) namespaceWidePeers(policy object) (policies []object) {
	first, _ := s.search(object{kind: policy.kind, namespace: policy.namespace})
	for i := first; i < len(s.Objects); i++ {
		o := objectOf(s.Objects[i].Ref)
		if o.kind != policy.kind || o.namespace != policy.namespace {
			break
		}
		var content struct {
			Spec struct {
				Selector struct{ MatchLabels map[string]string }
			}
		}
		if o.cluster == policy.cluster && s.decode(o, &content) && len(content.Spec.Selector.MatchLabels) == 0 {
			policies = append(policies, o)
		}
	}
	return policies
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
