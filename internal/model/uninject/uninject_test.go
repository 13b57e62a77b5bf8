package uninject

import (
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestPod(t *testing.T) {
	injected := snapshot.Pod{
		Meta:   snapshot.Meta{Labels: map[string]string{"app": "web", "security.istio.io/tlsMode": "istio"}},
		Proxy:  &snapshot.ProxyContainer{},
		Ports:  []snapshot.ContainerPort{{Port: 15090, Container: "istio-proxy"}, {Port: 8080}},
		Checks: &snapshot.PodChecks{Scrape: &snapshot.Probe{Port: 15020}},
	}
	own := &snapshot.Probe{Port: 8080}
	for template, want := range map[*snapshot.Pod]*snapshot.Probe{nil: nil, {Checks: &snapshot.PodChecks{Scrape: own}}: own} {
		pod := injected
		Pod(&pod, template)
		if pod.Proxy != nil || len(pod.Labels) != 1 || len(pod.Ports) != 1 || pod.Checks.Scrape != want {
			t.Errorf("got %+v with the scrape %v, want only the application with the scrape %v", pod, pod.Checks.Scrape, want)
		}
	}
	if len(injected.Labels) != 2 || injected.Ports[0].Port != 15090 || injected.Checks.Scrape == nil {
		t.Errorf("the original was modified: %+v", injected)
	}
}
