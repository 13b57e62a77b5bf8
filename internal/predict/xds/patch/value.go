package patch

import (
	"maps"
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/structpb"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Value is the Envoy object that a patch holds, decoded once; nil for a
// patch without one, or one that istiod cannot decode and so ignores. It must
// not be changed: clone or merge it.
func (b *Patcher) Value(p *Patch) proto.Message {
	known, ok := b.patchValues[p]
	if !ok {
		known.message, known.gaps = decodePatch(p)
		if b.patchValues == nil {
			b.patchValues = map[*Patch]patchValue{}
		}
		b.patchValues[p] = known
	}
	for _, gap := range known.gaps { // a caller can collect the gaps of one resource
		b.AddGap(gap)
	}
	return known.message
}

type patchValue struct {
	message proto.Message
	gaps    []result.Gap
}

func decodePatch(p *Patch) (_ proto.Message, gaps []result.Gap) {
	out := patchTarget(p.ApplyTo)
	if out == nil || p.Patch.GetValue() == nil {
		return nil, gaps
	}
	value := proto.CloneOf(p.Patch.GetValue())
	if types := replaceUnknown(value); len(types) > 0 {
		gaps = append(gaps, result.Gap{
			Kind: result.Unmodelled, Object: p.Filter.Ref(), All: true,
			Text: p.Field() + ": predicted configuration sizes exclude " + types[0] + ", because mesh-audit does not have the protobuf " +
				"definition of this type",
		})
	}
	text, err := protojson.Marshal(value)
	if err != nil {
		return nil, gaps
	}
	if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(text, out); err != nil {
		gaps = append(gaps, result.Gap{
			Kind: result.Unmodelled, Object: p.Filter.Ref(), All: true,
			Text: p.Field() + ": the value is not a valid " + string(out.ProtoReflect().Descriptor().FullName()) +
				", so the patch is assumed to have no effect",
		})
		return nil, gaps
	}
	return out, gaps
}

// patchTarget is an empty object of the kind that patches apply to; nil for a
// kind that is not sent by istiod's generators.
func patchTarget(kind networking.EnvoyFilter_ApplyTo) proto.Message {
	switch kind {
	case networking.EnvoyFilter_CLUSTER:
		return &clusterv3.Cluster{}
	case networking.EnvoyFilter_LISTENER:
		return &listenerv3.Listener{}
	case networking.EnvoyFilter_FILTER_CHAIN:
		return &listenerv3.FilterChain{}
	case networking.EnvoyFilter_LISTENER_FILTER:
		return &listenerv3.ListenerFilter{}
	case networking.EnvoyFilter_NETWORK_FILTER:
		return &listenerv3.Filter{}
	case networking.EnvoyFilter_HTTP_FILTER:
		return &hcmv3.HttpFilter{}
	case networking.EnvoyFilter_ROUTE_CONFIGURATION:
		return &routev3.RouteConfiguration{}
	case networking.EnvoyFilter_VIRTUAL_HOST:
		return &routev3.VirtualHost{}
	case networking.EnvoyFilter_HTTP_ROUTE:
		return &routev3.Route{}
	case networking.EnvoyFilter_EXTENSION_CONFIG:
		return &corev3.TypedExtensionConfig{}
	}
	return nil
}

// replaceUnknown empties each Any of a type that is not linked in, so that the
// rest decodes, and returns those types.
func replaceUnknown(s *structpb.Struct) []string {
	var types []string
	if url := s.GetFields()["@type"].GetStringValue(); url != "" {
		if _, err := protoregistry.GlobalTypes.FindMessageByURL(url); err != nil {
			types = append(types, url)
			s.Fields = map[string]*structpb.Value{"@type": structpb.NewStringValue("type.googleapis.com/google.protobuf.Struct"),
				"value": structpb.NewStructValue(&structpb.Struct{})}
			return types
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.GetFields())) {
		types = append(types, replaceUnknownIn(s.Fields[key])...)
	}
	return types
}

func replaceUnknownIn(v *structpb.Value) []string {
	if s := v.GetStructValue(); s != nil {
		return replaceUnknown(s)
	}
	var types []string
	for _, item := range v.GetListValue().GetValues() {
		types = append(types, replaceUnknownIn(item)...)
	}
	return types
}

// merges reports the operations that merge the value.
func (p *Patch) merges() bool {
	return p.Operation == networking.EnvoyFilter_Patch_MERGE || p.Operation == networking.EnvoyFilter_Patch_MERGE_AND_REPLACE_LIST
}

// replacesInnerLists reports that a patch replaces lists also in what is packed in
// a typed_config (EF-1).
func (b *Patcher) replacesInnerLists(p *Patch) bool {
	return p.Operation == networking.EnvoyFilter_Patch_MERGE_AND_REPLACE_LIST && b.View.Behaviours.PatchedInnerLists
}

// mergesFilter reports the operations that merge a filter: of the two, both from
// 1.32 on.
func (b *Patcher) mergesFilter(p *Patch) bool {
	return p.Operation == networking.EnvoyFilter_Patch_MERGE || b.replacesInnerLists(p)
}

// mergePatch merges a patch's value into an object as istiod does: as protobuf
// merges, but durations replace, and lists too with MERGE_AND_REPLACE_LIST
// (Istio pkg/proto/merge).
func (b *Patcher) mergePatch(into proto.Message, p *Patch) {
	value := b.Value(p)
	if value == nil || value.ProtoReflect().Descriptor() != into.ProtoReflect().Descriptor() {
		return
	}
	clearReplaced(into.ProtoReflect(), value.ProtoReflect(), p.Operation == networking.EnvoyFilter_Patch_MERGE_AND_REPLACE_LIST)
	proto.Merge(into, value)
}

const durationName = protoreflect.FullName("google.protobuf.Duration")

// clearReplaced clears in dst what src replaces and would otherwise merge with.
func clearReplaced(dst, src protoreflect.Message, lists bool) {
	src.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case !dst.Has(field) || field.IsMap():
		case field.IsList():
			if lists {
				dst.Clear(field)
			}
		case field.Message() != nil && field.Message().FullName() == durationName:
			dst.Clear(field)
		case field.Message() != nil:
			clearReplaced(dst.Mutable(field).Message(), v.Message(), lists)
		}
		return true
	})
}

// insertAt is s with v before position i.
func insertAt[E any](s []E, i int, v E) []E { return slices.Insert(slices.Clone(s), i, v) }
