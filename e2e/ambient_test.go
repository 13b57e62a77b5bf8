package e2e

import (
	"encoding/json"
	"path/filepath"
	"testing"
)

// TestAmbient compares the prediction for the ambient demo with a real istiod, from the live cluster and from its snapshot.
func TestAmbient(t *testing.T) {
	t.Parallel()
	c, err := startCluster(filepath.Join(scratch, "ambient"), anyAccount)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.stop)
	objects, err := decodeAll([]byte(mustAudit(t, c.kubeconfig, "complete", "--demo=ambient").stdout))
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range objects {
		if o.GetKind() == "HTTPRoute" {
			delete(o.Object, "status") // the API server rejects an empty one
		}
	}
	if err := c.createObjects(t.Context(), objects); err != nil {
		t.Fatal(err)
	}
	// istiod writes statuses after it becomes ready. A second istiod that writes nothing has read them all when it is ready.
	t.Run("write statuses", func(t *testing.T) {
		startIstiod(t, c, "PILOT_ENABLE_AMBIENT=true")
		kubectl(t, c.kubeconfig, "wait", "gateways.gateway.networking.k8s.io", "--all", "--all-namespaces", "--timeout=2m",
			"--for=condition=Accepted")
	})
	i := startIstiod(t, c, "PILOT_ENABLE_AMBIENT=true", "AMBIENT_ENABLE_STATUS=false",
		"PILOT_ENABLE_GATEWAY_API_STATUS=false", "PILOT_ENABLE_GATEWAY_API_DEPLOYMENT_CONTROLLER=false")
	snapshot := filepath.Join(t.TempDir(), "ambient.snap")
	mustAudit(t, c.kubeconfig, "snapshot", "-o", snapshot)
	live, _ := verify(t, c, i)
	saved, _ := verify(t, c, i, "-f", snapshot)
	if problems := append(ambientDifferences(live), ambientDifferences(saved)...); len(problems) > 0 {
		t.Fatal(problems)
	}
	t.Logf("%d proxies have the predicted names and bytes", live.Totals.Proxies)
}

func ambientDifferences(v *verified) (problems []string) {
	received := map[string]int{}
	for _, p := range v.Proxies {
		for _, xdsType := range p.Types {
			received[p.Kind+" "+xdsType.Type] += xdsType.Actual
		}
		if !p.Equal || p.Bytes.Predicted != p.Bytes.Actual {
			text, _ := json.Marshal(p) // decoded from JSON, so it encodes
			problems = append(problems, string(text)+"\n")
		}
	}
	for _, name := range []string{"ztunnel wds", "ztunnel wads", "waypoint wds", "waypoint eds", "sidecar wds"} {
		if received[name] == 0 {
			problems = append(problems, "istiod sent no "+name)
		}
	}
	return problems
}
