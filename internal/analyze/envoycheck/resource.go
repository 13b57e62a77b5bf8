package envoycheck

import (
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"
)

func (c *Checker) inspectResource(resource proto.Message) (f findings) {
	if listener, _ := resource.(*listenerv3.Listener); len(listener.GetFilterChains()) > 1 {
		f = c.inspectByChain(listener)
	} else {
		f = c.inspectPart(resource)
	}
	if f.violatesAPI {
		f.addViolation(resource)
		f.problem = &Problem{Text: f.problem.Text, Value: f.problem.Value, Undecodable: true}
	}
	return f
}

// inspectByChain checks each filter chain once. Inbound listeners share most of their chains, and so do the TLS listeners
// of namespaces with private hosts.
func (c *Checker) inspectByChain(listener *listenerv3.Listener) findings {
	if c.chains == nil {
		c.chains = map[*listenerv3.FilterChain]findings{}
	}
	f := c.inspectPart(withoutChains(listener))
	f.merge(findings{problem: checkChainMatches(listener)})
	for _, chain := range listener.GetFilterChains() {
		own, known := c.chains[chain]
		if !known {
			own = c.inspectPart(chain)
			c.chains[chain] = own
		}
		f.merge(own)
	}
	return f
}

// withoutChains returns a shallow copy that has only the default filter chain.
func withoutChains(listener *listenerv3.Listener) proto.Message {
	rest := listener.ProtoReflect().New()
	for field, value := range listener.ProtoReflect().Range {
		if field.Name() != "filter_chains" {
			rest.Set(field, value)
		}
	}
	return rest.Interface()
}

// inspectPart does not describe a violation of the API, because only the first one in the complete resource is reported.
func (c *Checker) inspectPart(m proto.Message) findings {
	inspect := func() (f findings) {
		c.visit(m.ProtoReflect(), &f)
		f.violatesAPI = violation(m) != nil
		return f
	}
	encoded, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend(c.buffer[:0], m)
	if err != nil {
		return inspect()
	}
	c.buffer = encoded
	return cached(string(proto.MessageName(m)), encoded, inspect)
}
