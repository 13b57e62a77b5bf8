package routespec_test

import (
	"reflect"
	"testing"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/routespec"
)

func TestSourceLabels(t *testing.T) {
	want := []map[string]string{{"app": "http"}, {"app": "tcp"}, {"app": "tls"}}
	got := routespec.SourceLabels(&networking.VirtualService{
		Http: []*networking.HTTPRoute{nil, {Match: []*networking.HTTPMatchRequest{{Port: 80}, {SourceLabels: want[0]}}}},
		Tcp:  []*networking.TCPRoute{{Match: []*networking.L4MatchAttributes{{SourceLabels: want[1]}}}},
		Tls:  []*networking.TLSRoute{{Match: []*networking.TLSMatchAttributes{nil, {SourceLabels: want[2]}}}},
	})
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
