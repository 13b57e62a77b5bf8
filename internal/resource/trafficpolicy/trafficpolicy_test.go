package trafficpolicy_test

import (
	"slices"
	"testing"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/resource/trafficpolicy"
)

func TestAllHasEveryLevel(t *testing.T) {
	policy := func(name string) *networking.TrafficPolicy {
		port := &networking.TrafficPolicy_PortTrafficPolicy{Tls: &networking.ClientTLSSettings{Sni: name + " port"}}
		return &networking.TrafficPolicy{
			Tls: &networking.ClientTLSSettings{Sni: name}, PortLevelSettings: []*networking.TrafficPolicy_PortTrafficPolicy{port},
		}
	}
	rule := &networking.DestinationRule{TrafficPolicy: policy("rule"), Subsets: []*networking.Subset{{}, {TrafficPolicy: policy("subset")}}}
	var got []string
	for _, settings := range trafficpolicy.All(rule) {
		got = append(got, settings.GetTls().GetSni())
	}
	if want := []string{"rule", "rule port", "subset", "subset port"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
