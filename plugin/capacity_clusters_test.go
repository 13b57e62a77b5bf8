package plugin_test

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// TestCapacityOfPrimaries checks each primary's load against the connections and bytes that istiod was recorded to serve.
func TestCapacityOfPrimaries(t *testing.T) {
	const mesh = "../testdata/multicluster/clusters-0031-flags"
	primaryOf := map[string]string{"east": "east", "central-europe": "east", "west-2": "west-2"}
	var recorded struct {
		Proxies []struct {
			Name  string
			Bytes struct{ Total int64 }
		}
	}
	if err := json.Unmarshal(unzip(t, filepath.Join(mesh, "istiod.json.gz")), &recorded); err != nil {
		t.Fatal(err)
	}
	connections, bytes := map[string]int{}, map[string]int64{}
	for _, p := range recorded.Proxies {
		_, cluster, _ := strings.Cut(p.Name, "@")
		connections[primaryOf[cluster]]++
		bytes[primaryOf[cluster]] += p.Bytes.Total
	}
	local, flags := unpackClusters(t, mesh)
	var have result.Capacity
	var out, errs strings.Builder
	streams := genericiooptions.IOStreams{In: strings.NewReader(""), Out: &out, ErrOut: &errs}
	args := append([]string{"capacity", "-f", local, "-o", "json"}, flags...)
	if status := plugin.Main(t.Context(), args, streams); status != plugin.ExitOK {
		t.Fatalf("exit status %d\n%s", status, errs.String())
	}
	if err := json.Unmarshal([]byte(out.String()), &have); err != nil {
		t.Fatal(err)
	}
	if len(have.Istiods) != 2 {
		t.Fatalf("%d istiods, want 2", len(have.Istiods))
	}
	for _, istiod := range have.Istiods {
		if load := istiod.Load; load.Connections != connections[istiod.Cluster] || load.Bytes != bytes[istiod.Cluster] {
			t.Errorf("%s: %+v, want %d connections and %d bytes", istiod.Cluster, load, connections[istiod.Cluster], bytes[istiod.Cluster])
		}
		if !slices.ContainsFunc(istiod.Knobs, func(k result.Knob) bool { return strings.Contains(k.Text, "Sidecar") && k.Bytes > 0 }) {
			t.Errorf("%s: Sidecars are not recommended: %+v", istiod.Cluster, istiod.Knobs)
		}
	}
}
