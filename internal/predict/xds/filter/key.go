package filter

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// What filters read of policies stands in the keys below: listeners are shared by
// the proxies that have equal ones.

// OutboundKey tells apart the proxies of a scope whose outbound filters differ by
// policies, or by the tracing settings that their versions support.
func (b *Builder) OutboundKey(s *scope.Scope, p *mesh.Proxy) string {
	var k strings.Builder
	applied := b.telemetries(p, nil)
	k.WriteString(tracingVersionKey(b.tracingSpec(applied, Outbound), p.Version))
	for _, t := range applied {
		value, _ := proto.MarshalOptions{Deterministic: true}.Marshal(t)
		k.WriteString(strconv.Quote(string(value)))
	}
	for _, plugin := range b.wasmPlugins(p, nil) {
		k.WriteString(strconv.Quote(b.extensionName(plugin)))
	}
	for _, svc := range s.Services {
		if b.View.DynamicWildcard(svc.Service) {
			b.authorizationKey(&k, p, svc.Service)
		}
	}
	return k.String()
}

// tracingVersionKey has the version tests of Builder.tracing that a spec reaches. It avoids Proxy.VersionAtLeast,
// which records that the configuration depends on the version.
func tracingVersionKey(spec *tracingSpec, version mesh.Version) string {
	if spec == nil {
		return ""
	}
	isZipkin := spec.provider.GetZipkin() != nil
	return fmt.Sprint(
		isZipkin && version.AtLeast(1, 28, 0),
		(isZipkin || len(spec.tags) > 0) && version.AtLeast(1, 29, 0),
		spec.noPropagation && version.AtLeast(1, 30, 0),
	)
}

// InboundKey tells apart the proxies whose inbound filters differ by policies.
func (b *Builder) InboundKey(p *mesh.Proxy) string {
	var k strings.Builder
	for _, t := range b.telemetries(p, nil) {
		fmt.Fprintf(&k, "%p;", t)
	}
	b.authorizationKey(&k, p, nil)
	for _, rule := range b.jwtRules(p, nil) {
		fmt.Fprintf(&k, "%p;", rule)
	}
	for _, plugin := range b.wasmPlugins(p, nil) {
		k.WriteString(strconv.Quote(b.extensionName(plugin)))
	}
	return k.String()
}

// authorizationKey adds the AuthorizationPolicies of a proxy, and those of a service's
// namespace too.
func (b *Builder) authorizationKey(k *strings.Builder, p *mesh.Proxy, svc *mesh.Service) {
	policies := b.authorizationPolicies(p, svc)
	for _, action := range slices.Sorted(maps.Keys(policies)) {
		for _, policy := range policies[action] {
			k.WriteString(strconv.Quote(policy.Namespace) + strconv.Quote(policy.Name))
		}
		k.WriteByte(';')
	}
}
