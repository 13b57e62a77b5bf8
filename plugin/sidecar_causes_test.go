package plugin_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestEachSidecarThatLosesAHostIsACause(t *testing.T) {
	base := meshtest.Namespaces("a", "b", "c", "data") + httpApplication("data/stock")
	var sidecars string
	for namespace, hosts := range map[string]string{"a": "./*", "b": "./*", "c": "data/*"} {
		base += httpApplication(namespace + "/web")
		sidecars += meshtest.Object("Sidecar", namespace+"/default", "egress: [{hosts: ["+hosts+"]}]")
	}
	// Without its Service, the request fails for all four pods, whichever Sidecar applies.
	for _, c := range []struct {
		flags  []string
		pods   int
		causes []string
	}{{nil, 2, []string{"a", "b"}}, {[]string{"--delete", "svc/data/stock"}, 4, []string{"data"}}} {
		var d result.Diff
		decodeReport(t, &d, append([]string{"diff", "--on", manifestFile(t, base), "-f", manifestFile(t, sidecars)}, c.flags...)...)
		var causes []string
		pods := 0
		for _, call := range d.Calls {
			if call.Host != "stock.data.svc.cluster.local" || call.From.Kind != result.Sidecar {
				continue
			}
			pods += call.Callers
			for _, in := range d.Inputs {
				if slices.Contains(call.Causes, in.ID) {
					causes = append(causes, in.Ref().Namespace)
				}
			}
		}
		if pods != c.pods || !slices.Equal(causes, c.causes) {
			t.Errorf("%v: got %d pods and causes in %v, want %d and %v", c.flags, pods, causes, c.pods, c.causes)
		}
	}
}

func TestSidecarOfAnUnaffectedClientIsNoCause(t *testing.T) {
	base := meshtest.Namespaces("a", "b", "c", "data") + httpApplication("data/stock")
	var sidecars string
	for _, namespace := range []string{"a", "b", "c"} {
		base += httpApplication(namespace + "/web")
		sidecars += meshtest.Object("Sidecar", namespace+"/default", "egress: [{hosts: [./*]}]")
	}
	for _, client := range []string{"a", "b", "c"} {
		observed := filepath.Join(t.TempDir(), "traffic.csv")
		write(t, observed, "a,web,web.a.svc.cluster.local\nb,web,web.b.svc.cluster.local\nc,web,web.c.svc.cluster.local\n"+
			client+",web,stock.data.svc.cluster.local\n")
		status, stdout, stderr := run(t, "diff", "--on", manifestFile(t, base), "-f", manifestFile(t, sidecars),
			"--traffic", observed, "--fail-on", "lost")
		if status != 1 || !strings.Contains(stdout, "Next: To keep the change, apply the patch, which edits Sidecar "+client+"/default") {
			t.Errorf("%s: exit status %d\n%s%s", client, status, stdout, stderr)
		}
	}
}
