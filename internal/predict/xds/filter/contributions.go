package filter

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/contribution"
)

// Contributions returns the bytes that AuthorizationPolicies and RequestAuthentications add to a proxy's listener.
// origins can be nil.
func (b *Builder) Contributions(
	p *mesh.Proxy, l *listenerv3.Listener, origins map[*listenerv3.FilterChain]envoy.Origin,
) []result.Contribution {
	var sum contribution.Sum
	for i := 0; b.Attribute && b.View.Policies != nil && i < len(l.GetFilterChains()); i++ {
		chain := l.FilterChains[i]
		add := func(weights []result.Contribution, filter proto.Message) {
			for _, c := range contribution.Scale(weights, origins[chain].Service, envoy.FieldBytes(int64(proto.Size(filter)))) {
				c.Count = 1
				sum.Add(c)
			}
		}
		for _, f := range chain.GetFilters() {
			if f.GetName() == envoy.TCPRBAC {
				add(b.rbacWeights(f.GetTypedConfig()), f)
			}
			for _, http := range httpFiltersWithPolicies(f.GetTypedConfig()) {
				switch http.GetName() {
				case envoy.HTTPRBAC, routeAllowName:
					add(b.rbacWeights(http.GetTypedConfig()), http)
				case envoy.JWTAuthn:
					add(b.jwtWeights(p, origins[chain].Service), http)
				}
			}
		}
	}
	return sum.List
}

// httpFiltersWithPolicies returns the RBAC and JWT filters of a connection manager. Decoding the entire message instead
// takes 5% of the time for a mesh with many policies.
func httpFiltersWithPolicies(config *anypb.Any) (out []*hcmv3.HttpFilter) {
	const httpFiltersField = 5
	if !config.MessageIs((*hcmv3.HttpConnectionManager)(nil)) {
		return nil
	}
	for encoded := config.GetValue(); ; {
		number, _, length := protowire.ConsumeField(encoded)
		if length < 0 {
			return out
		}
		field := encoded[:length]
		if encoded = encoded[length:]; number != httpFiltersField ||
			!bytes.Contains(field, []byte("]-policy[")) && !bytes.Contains(field, []byte(envoy.JWTAuthn)) {
			continue
		}
		value, _ := protowire.ConsumeBytes(field[protowire.SizeTag(number):])
		if filter := new(hcmv3.HttpFilter); proto.Unmarshal(value, filter) == nil {
			out = append(out, filter)
		}
	}
}

// rbacWeights returns the size of each policy's rules in an HTTP or network RBAC filter.
func (b *Builder) rbacWeights(config *anypb.Any) []result.Contribution {
	if known, found := b.ruleSizes[string(config.GetValue())]; found {
		return known
	}
	var sum contribution.Sum
	message, _ := config.UnmarshalNew() // an EnvoyFilter can put any type here
	if rbac, ok := message.(interface {
		GetRules() *rbacv3.RBAC
		GetShadowRules() *rbacv3.RBAC
	}); ok {
		for _, rules := range []map[string]*rbacv3.Policy{rbac.GetRules().GetPolicies(), rbac.GetShadowRules().GetPolicies()} {
			for _, name := range slices.Sorted(maps.Keys(rules)) {
				if policy := b.policyOfRule(name); policy != nil {
					sum.Add(result.Contribution{Object: policy.Ref(), Bytes: int64(len(name) + proto.Size(rules[name]))})
				}
			}
		}
	}
	b.ruleSizes[string(config.GetValue())] = sum.List
	return sum.List
}

// policyOfRule reverses the naming in addPolicy. It returns nil for any other name.
func (b *Builder) policyOfRule(rule string) *authorizationPolicy {
	_, rule, _ = strings.Cut(rule, "ns[")
	namespace, rule, _ := strings.Cut(rule, "]-policy[")
	name, _, _ := strings.Cut(rule, "]")
	for _, policy := range b.authorizationsIn(namespace).Items {
		if policy.Name == name {
			return policy
		}
	}
	return nil
}

// jwtWeights returns the approximate size of each RequestAuthentication in the JWT filter of a host's filter chain.
func (b *Builder) jwtWeights(p *mesh.Proxy, host string) (out []result.Contribution) {
	var svc *mesh.Service
	if services := b.View.ServicesByHost(host); p.Kind == mesh.WaypointProxy && len(services) > 0 {
		svc = services[0]
	}
	namespaces := lookedInto(p.Namespace, b.View.RootNamespace, namespaceOf(svc))
	for _, policy := range b.View.Policies.RequestAuthentications {
		if slices.Contains(namespaces, policy.Namespace) && scope.AttachesForService(policy.Spec, policy.Namespace, p, svc) {
			size := proto.Size(policy.Spec) + b.FetchedSets(policy.Spec.GetJwtRules())*len(b.FetchedKeys())
			out = append(out, result.Contribution{Object: policy.Ref(), Bytes: int64(size)})
		}
	}
	return out
}
