package sharedroutes_test

import (
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/sharedroutes"
)

func routes(hosts ...*routev3.VirtualHost) *routev3.RouteConfiguration {
	return &routev3.RouteConfiguration{Name: "80", IgnorePortInHostMatching: true, VirtualHosts: hosts}
}

func TestMessageAppliesOverridesToACopy(t *testing.T) {
	cart, web := &routev3.VirtualHost{Name: "cart:80"}, &routev3.VirtualHost{Name: "web:80"}
	catchAll := &routev3.VirtualHost{Name: "allow_any"} // the first part, but the last virtual host
	own := &routev3.VirtualHost{Name: "web:80", Domains: []string{"web"}}
	shared := routes(cart, web, catchAll)
	r := &result.Resource{Message: shared}
	if sharedroutes.Message(r) != shared {
		t.Error("a message without overrides is copied")
	}
	r.Overrides = []result.Override{{Position: 2, Message: own}}
	if got, _ := sharedroutes.Message(r).(proto.Message); !proto.Equal(got, routes(cart, own, catchAll)) {
		t.Errorf("got %v", got)
	}
	if !proto.Equal(shared, routes(cart, web, catchAll)) {
		t.Errorf("the shared message became %v", shared)
	}
}
