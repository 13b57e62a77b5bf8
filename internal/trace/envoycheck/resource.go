package envoycheck

import (
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/internal/lib/protofields"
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
	f := c.inspectPart(protofields.Without(listener, "filter_chains"))
	f.merge(findings{problem: checkChainMatches(listener)})
	for _, chain := range listener.GetFilterChains() {
		f.merge(c.inspectOnce(chain, c.inspectPart))
	}
	return f
}

// inspectOnce caches the findings for a resource or a filter chain by its address.
func (c *Checker) inspectOnce(m proto.Message, inspect func(proto.Message) findings) findings {
	if c.parts == nil {
		c.parts = map[proto.Message]findings{}
	}
	f, known := c.parts[m]
	if !known {
		f = inspect(m)
		c.parts[m] = f
	}
	return f
}

// inspectPart does not describe a violation of the API, because only the first one in the complete resource is reported.
func (c *Checker) inspectPart(m proto.Message) findings {
	inspect := func() (f findings) {
		c.visit(m, &f)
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
