// Package simulate compares internal/trace/calls with Istio's traffic simulator (pilot/pkg/simulation). Both select
// the listener, filter chain, virtual host and route for a request, using the configuration that istiod sends.
//
// internal/calls is a symbolic link to internal/trace/calls. Depending on the plugin's module instead would upgrade
// the libraries that istiod's generator uses.
package simulate

import (
	"fmt"
	"slices"

	listener "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/mesh-audit/mesh-audit/conformance/internal/calls"
	"github.com/mesh-audit/mesh-audit/conformance/internal/judge"
	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
	"github.com/mesh-audit/mesh-audit/conformance/internal/sent"
)

// Proxy compares all witnesses of one proxy.
func Proxy(name string, raw judge.Raw) (*report.Calls, error) {
	m, err := sent.Messages(slices.Concat(raw["lds"], raw["rds"], raw["cds"], raw["eds"]))
	if err != nil {
		return nil, err
	}
	out := &report.Calls{Proxies: 1, LeftOut: map[string]int{}}
	engine := calls.New(*m)
	judge := newOracle(m)
	for call := range engine.Witnesses() {
		// The simulation knows no identities, by which a server may refuse a certificate.
		call.TLS = slices.Clone(call.TLS)
		for i := range call.TLS {
			call.TLS[i].Identity = ""
		}
		if why := judge.unable(&call); why != "" {
			out.LeftOut[why]++
			continue
		}
		offer(&call)
		branch := engine.Follow(call)[0]
		ours := pathOf(&branch)
		its := judge.path(&call, secretOf(ours.chain))
		if its.problem != "" {
			out.LeftOut[its.problem]++
			continue
		}
		if its.end == "tls" {
			ours.chain = nil // the simulation tells its name only
		}
		out.Calls++
		if ours != its {
			out.Differences = append(out.Differences, fmt.Sprintf("%s: %s: engine %s, simulation %s", name, describe(&call), ours, its))
		}
	}
	return out, nil
}

// path is where a call was led. Of a call that ends on its way the rest is empty.
type path struct {
	listener string
	chain    *listener.FilterChain
	name     string // of chain; many have none
	host     string
	route    string
	end      string // tls: the handshake fails; protocol: the bytes are no HTTP
	problem  string
}

func (p path) String() string {
	return fmt.Sprintf("[%s %q %s host=%q route=%s]", p.listener, p.name, p.end, p.host, p.route)
}

// pathOf is the engine's.
func pathOf(b *calls.Branch) path {
	out := path{}
	for _, s := range b.Steps {
		switch s.Stage {
		case calls.Listener:
			out.listener = s.Name
		case calls.Chain:
			out.chain, _ = s.Message.(*listener.FilterChain)
			out.name = s.Name
		case calls.VirtualHost:
			out.host = s.Name
		case calls.Route:
			out.route = s.Name
		}
	}
	switch last := b.Steps[len(b.Steps)-1]; {
	case last.Stage == calls.Chain && last.Message != nil && b.Outcome.Flag != "DPE":
		out.end = "tls"
	case b.Outcome.Flag == "DPE":
		out.end = "protocol"
	}
	return out
}

func describe(c *calls.Call) string {
	return fmt.Sprintf("via %d %v %s tls=%+v %s%s", c.Via, c.Destination, c.Protocol, c.TLS, c.Authority, c.Path)
}
