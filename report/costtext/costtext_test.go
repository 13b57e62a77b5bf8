package costtext

import "testing"

func TestKinds(t *testing.T) {
	for kind, want := range map[string]string{
		"ServiceEntry": "2 ServiceEntries", "Gateway.gateway.networking.k8s.io": "2 Gateways", "Ingress": "2 Ingresses",
	} {
		if got := Kinds(2, kind); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
