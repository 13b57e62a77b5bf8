package suggest

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// routers returns the gateways without the waypoints.
func (ev *evidence) routers() []*client {
	return slices.DeleteFunc(slices.Clone(ev.gateways), func(c *client) bool { return c.samples[0].Kind != mesh.RouterProxy })
}

// selectsGateways reports whether the options ask about a namespace that has gateways.
func (o *Options) selectsGateways(ev *evidence) bool {
	return !o.isAboutSidecars() && slices.ContainsFunc(ev.routers(), func(c *client) bool { return c.namespace == o.Namespace })
}

// addGatewayFilter verifies the filter with the clients of all namespaces, because it applies to every gateway.
func (a *advisor) addGatewayFilter() error {
	whole := newAdvisor(newProposer(a.invocation, a.whole, a.omitted))
	whole.prices = a.prices
	if err := whole.addVerified(whole.gatewayFilter()); err != nil {
		return err
	}
	if _, skipped := a.report.GatewayFilter(); skipped == nil {
		return nil
	}
	var err error
	a.report.unsafeFilterBytes, err = whole.measureGatewayFilter()
	return err
}

// measureGatewayFilter predicts only the gateways, because the filter changes no other proxy.
func (a *advisor) measureGatewayFilter() (result.Growth, error) {
	routers, pods := a.routers(), map[string]bool{}
	for _, c := range routers {
		for _, proxy := range c.proxies {
			pods[proxy.Namespace+"/"+proxy.Name] = true
		}
	}
	snap := withFlag(Note{Kind: GatewayClusterFilter}, a.snap, gatewayFilterFlag)[0].snap
	filtered, err := audit.Compute(snap, audit.Options{Select: audit.Selection{Pods: pods}, Brief: true, Sizes: true})
	if err != nil {
		return result.Growth{}, err
	}
	return result.Growth{Base: sizesOf(a.current.Audit).of(routers).bytes(), Head: sizesOf(filtered.Audit).of(routers).bytes()}, nil
}

// UnsafeFilterBytes returns the configuration of all gateways without and with a filter that is not safe yet.
// It is zero unless the selected namespace has gateways.
func (r *Report) UnsafeFilterBytes() result.Growth { return r.unsafeFilterBytes }

// IsForGateways reports whether the selected namespace has gateways.
func (r *Report) IsForGateways() bool { return r.forGateways }

// HasOnlyGateways reports whether the selected namespace has gateways, and no sidecars.
func (r *Report) HasOnlyGateways() bool { return r.onlyGateways }

// GatewayFilter returns the proposal of the gateway cluster filter, or why it is unsafe.
// Both are nil if the filter is already on, or would save little.
func (r *Report) GatewayFilter() (*Note, *Skipped) {
	if i := slices.IndexFunc(r.Notes, func(n Note) bool { return n.Kind == GatewayClusterFilter }); i >= 0 {
		return &r.Notes[i], nil
	}
	if i := slices.IndexFunc(r.Skipped, func(s Skipped) bool { return s.Subject == gatewayFilterTitle }); i >= 0 {
		return nil, &r.Skipped[i]
	}
	return nil, nil
}
