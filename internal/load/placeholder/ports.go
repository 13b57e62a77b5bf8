package placeholder

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// providerPorts returns the Service ports that the extension providers of the mesh configuration use.
// A placeholder must have them too: Envoy rejects a listener whose tracer has no cluster.
func (x *index) providerPorts() (out []reference) {
	for _, view := range x.control.views {
		for _, defined := range view.Config.GetExtensionProviders() {
			defined.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
				if field.Message() == nil {
					return true
				}
				target, ok := value.Message().Interface().(interface {
					GetService() string
					GetPort() uint32
				})
				if !ok || target.GetPort() == 0 {
					return true
				}
				protocol, host := protocolGRPC, target.GetService()
				if defined.GetZipkin() != nil || defined.GetDatadog() != nil || defined.GetEnvoyExtAuthzHttp() != nil ||
					defined.GetOpentelemetry().GetHttp() != nil {
					protocol = protocolHTTP
				}
				if service, ok := x.serviceOf("", host[strings.Index(host, "/")+1:]); ok {
					out = append(out, reference{service: service, port: int32(target.GetPort()), protocol: protocol})
				}
				return true
			})
		}
	}
	return out
}

// addPorts gives the backends the ports that the references name.
func addPorts(backends []*backend, references []reference) {
	byKey := map[snapshot.Key]*backend{}
	for _, b := range backends {
		byKey[b.key] = b
	}
	for _, r := range references {
		if b := byKey[r.service]; b != nil && r.port != 0 {
			b.ports[r.port] = cmp.Or(b.ports[r.port], r.protocol)
			if r.portName != "" {
				names := map[int32]string{r.port: r.portName}
				maps.Copy(names, b.portNames) // the backend of the other revision shares the old map
				b.portNames = names
			}
		}
	}
}

// withChangedUse returns the backends with the ports and subsets that the change starts to use. The real ones are unknown.
func (x *index) withChangedUse(before *index, backends []*backend) (out []*backend) {
	for _, old := range backends {
		b := *old
		b.ports, out = maps.Clone(old.ports), append(out, &b)
		if b.subsets = x.unknownSubsets(old, slices.Concat(before.references, x.references)); len(before.rulesFor(old)) > 0 {
			b.subsets = nil // the change deletes the DestinationRule
		} else if len(old.subsets) > 0 {
			b.newRules = x.rulesFor(old)
		}
	}
	addPorts(out, slices.Concat(x.references, x.providerPorts()))
	for _, b := range out {
		named := func(r reference) bool { return r.service == b.key && r.port == b.defaultPort }
		if b.defaultPort != 0 && len(b.ports) > 1 && !slices.ContainsFunc(x.references, named) {
			delete(b.ports, b.defaultPort) // a route without a port needs a Service with only one
		}
	}
	return out
}

// droppedPortGaps reports the routes that stop naming the port of an unknown Service. That works only if the Service has a single port,
// or the port on which the request arrived.
func (x *index) droppedPortGaps(before *index, backends []*backend) (gaps []result.Gap) {
	for _, b := range backends {
		omitsPort := func(r reference) bool { return r.service == b.key && r.port == 0 && r.use != mirrorUse }
		for _, r := range x.references {
			sameRoute := func(old reference) bool { return old.service == b.key && compareRefs(old.from, r.from) == 0 }
			if b.service == nil && omitsPort(r) && slices.ContainsFunc(before.references, sameRoute) &&
				!slices.ContainsFunc(before.references, omitsPort) {
				gaps = append(gaps, effect.Unknown("route-port-removed", r.from,
					effect.Problem("the route no longer specifies a port, so requests can fail if Service %s/%s has several ports.",
						b.key.Namespace, b.key.Name).
						Explain("That Service is not in the input.").
						Next("Specify the port in the route, or add the Service "+effect.ToInput+".")))
			}
		}
	}
	return gaps
}

// calloutGaps reports the authorizers and egress proxies that move to a port or Service which is only assumed.
// Working requests depend on them, although they keep their routes. The requests that a new policy checks are traced.
func (x *index) calloutGaps(before *index, backends []*backend) []result.Gap {
	var gaps effect.Gaps
	for _, r := range x.references {
		if r.use != calloutUse || r.from.Kind == "AuthorizationPolicy" && !before.defined[inventory.KeyOf(r.from)] {
			continue
		}
		isAssumed := slices.ContainsFunc(backends, func(b *backend) bool { return b.key == r.service && b.service == nil })
		isSame := func(old reference) bool { return old.service == r.service && old.port == r.port }
		if isAssumed && !slices.ContainsFunc(before.references, isSame) {
			gaps.Block("callout-service-missing", r.from,
				effect.Problem("requests now depend on port %d of Service %s/%s, which is not in the input.",
					r.port, r.service.Namespace, r.service.Name).Next(supplyService))
		}
	}
	return gaps.List
}
