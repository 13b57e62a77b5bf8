package calls

import (
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
)

// Each word is a priority level. Uppercase endpoints are healthy.
func TestActiveEndpoints(t *testing.T) {
	for endpoints, want := range map[string]string{
		"AB C":   "AB",
		"ABCd E": "ABC", // 75% * 1.4 is at least 100%
		"Ab C":   "AC",  // 50% * 1.4 leaves 30% to the next level
		"ab C":   "C",
		"Ab":     "A", // exactly at the panic threshold
		"Abc":    "Abc",
		"Abc D":  "AD", // no panic while the levels together suffice
		"ab c":   "abc",
	} {
		levels := map[uint32][]Endpoint{}
		for priority, level := range strings.Fields(endpoints) {
			for _, name := range level {
				e := Endpoint{Name: string(name), Message: &endpointv3.LbEndpoint{}}
				if name >= 'a' {
					e.Message.HealthStatus = corev3.HealthStatus_UNHEALTHY
				}
				levels[uint32(priority)] = append(levels[uint32(priority)], e)
			}
		}
		var got strings.Builder
		for _, e := range activeEndpoints(&clusterv3.Cluster{}, nil, levels) {
			got.WriteString(e.Name)
		}
		if got.String() != want {
			t.Errorf("%s: got %s, want %s", endpoints, &got, want)
		}
	}
}
