package scope

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	networking "istio.io/api/networking/v1alpha3"
)

type portPolicy = networking.TrafficPolicy_PortTrafficPolicy

// underlaid is a user's traffic policy with what a BackendTLSPolicy says where the user
// says nothing, also of single ports (GWA-51; Istio mergeBackendPolicyTrafficPolicy).
func underlaid(user, backend *networking.TrafficPolicy) *networking.TrafficPolicy {
	switch {
	case user == nil:
		return backend
	case backend == nil:
		return user
	}
	out := overlaid(backend, user)
	out.PortLevelSettings = slices.Clone(user.PortLevelSettings)
	for _, below := range backend.PortLevelSettings {
		i := slices.IndexFunc(out.PortLevelSettings, func(p *portPolicy) bool { return p.GetPort().GetNumber() == below.GetPort().GetNumber() })
		if i < 0 {
			out.PortLevelSettings = append(out.PortLevelSettings, below)
		} else {
			out.PortLevelSettings[i] = overlaid(below, out.PortLevelSettings[i])
		}
	}
	return out
}

// overlaid is a message with the fields that another one has in place of its own.
func overlaid[M proto.Message](below, above M) M {
	out := proto.CloneOf(below)
	above.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		out.ProtoReflect().Set(field, value)
		return true
	})
	return out
}
