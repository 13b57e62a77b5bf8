package filter

import (
	"sync"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
)

// Lookups are what istiod finds for all listeners of a proxy and class:
// computed once, then shared by its chains. Nothing in it is changed.
type Lookups struct {
	Exchange *envoy.ExchangeFilters
	// logs of connection managers, TCP proxies and the listener itself
	httpLog, TCPLog, ListenerLog []*accesslogv3.AccessLog
	tracing                      *hcmv3.HttpConnectionManager_Tracing // nil: off
	requestID                    *hcmv3.RequestIDExtension
	httpStats                    []*hcmv3.HttpFilter
	TCPStats                     []*listenerv3.Filter
	policyFilters
	jwt []*hcmv3.HttpFilter

	tunnelLog   []*accesslogv3.AccessLog // TCPLog without the mesh-wide access log service
	usesMeshLog bool                     // no Telemetry resource configures access logs
	service     *mesh.Service            // whose policies are included; nil: none
}

// lookupMemo keeps the lookups of the proxy that was asked for last.
type lookupMemo struct {
	proxy    *mesh.Proxy
	classes  [Gateway + 1]*Lookups
	exchange *envoy.ExchangeFilters

	logs         map[logCacheKey][]*telemetry.Telemetry
	upstreamPeer *hcmv3.HttpFilter
}

// Lookups are those of a proxy's listeners of a class.
func (b *Builder) Lookups(p *mesh.Proxy, class Class) *Lookups {
	memo := &b.looked
	if memo.exchange == nil {
		memo.exchange = exchangeFilters(b.View.Flags.MXAdditionalLabels)
	}
	if memo.proxy != p {
		memo.proxy, memo.classes, memo.logs = p, [Gateway + 1]*Lookups{}, nil
	}
	if memo.classes[class] == nil {
		memo.classes[class] = b.lookUp(p, class, nil)
	}
	return memo.classes[class]
}

var defaultExchangeFilters = sync.OnceValue(func() *envoy.ExchangeFilters { return envoy.NewExchangeFilters("") })

func exchangeFilters(additionalLabels string) *envoy.ExchangeFilters {
	if additionalLabels == "" {
		return defaultExchangeFilters()
	}
	return envoy.NewExchangeFilters(additionalLabels)
}

func (b *Builder) lookUp(p *mesh.Proxy, class Class, svc *mesh.Service) *Lookups {
	look := &Lookups{Exchange: b.looked.exchange, service: svc}
	b.lookUpTelemetry(p, class, look)
	look.policyFilters = b.policyFilters(p, svc, p.Kind == mesh.WaypointProxy)
	if jwt := b.jwtFilter(p, svc); jwt != nil {
		look.jwt = []*hcmv3.HttpFilter{jwt}
	}
	return look
}
