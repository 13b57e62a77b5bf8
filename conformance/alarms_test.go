package conformance_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
)

// TestFalseAlarms: what other checkers take for mistakes and lint is silent about (the
// plugin's TestLintIsSilent) works by what istiod sends: the issues of kiali/kiali are named.
func TestFalseAlarms(t *testing.T) {
	if _, err := os.Stat(plugin); err != nil {
		t.Skip("the plugin is not built: make build")
	}
	bin := buildJudge(t)
	mesh, err := os.ReadFile("../internal/analyze/lint/doc/mesh.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		file, about, proxy, cluster, rule string
		endpoints                         int // -1: there is no such cluster
	}{
		{"healthy", "10188: mutual TLS by a rule alone", "shop/web-", "outbound|8000||public-istio.edge.svc.cluster.local", "istio-system/mesh", 1},
		{"healthy", "10188: appProtocol kubernetes.io/h2c", "shop/web-", "outbound|9000||stream.shop.svc.cluster.local", "shop/versions", 1},
		{"healthy", "10188: a ReferenceGrant's second entry", "edge/public-istio-", "outbound|9001||stream.shop.svc.cluster.local", "shop/versions", 1},
		{"healthy", "10189: subsets of a wildcard rule", "edge/ingress-", "outbound|8080|v1|cart.shop.svc.cluster.local", "shop/versions", 1},
		{"healthy", "10189: endpoints by labels alone", "shop/web-", "outbound|9080||machine.shop.internal", "shop/machine", 1},
		{"locked", "10124: red's port by red's rule", "red/web-", "outbound|80||api.pay.example", "red/pay", 1},
		{"locked", "10124: blue's port by blue's rule", "blue/web-", "outbound|443||api.pay.example", "blue/pay", 1},
		{"locked", "10124: red has not blue's port", "red/web-", "outbound|443||api.pay.example", "", -1},
		{"locked", "10124: blue has not red's port", "blue/web-", "outbound|80||api.pay.example", "", -1},
	} {
		t.Run(c.about, func(t *testing.T) {
			t.Parallel()
			more, err := os.ReadFile("../plugin/testdata/lint/" + c.file + ".yaml")
			if err != nil {
				t.Fatal(err)
			}
			file := filepath.Join(t.TempDir(), "mesh.yaml")
			if err := os.WriteFile(file, slices.Concat(mesh, []byte("\n---\n"), more), 0o600); err != nil {
				t.Fatal(err)
			}
			sent := judge(t, bin, completed(t, file))
			i := slices.IndexFunc(sent.Proxies, func(p report.Proxy) bool { return strings.HasPrefix(p.Namespace+"/"+p.Name, c.proxy) })
			if i < 0 {
				t.Fatalf("no proxy %s", c.proxy)
			}
			if rule, endpoints := clusterOf(&sent.Proxies[i], c.cluster); rule != c.rule || endpoints != c.endpoints {
				t.Errorf("%s of %s has the rule %q and %d endpoints, want %q and %d", c.cluster, c.proxy, rule, endpoints, c.rule, c.endpoints)
			}
		})
	}
}

// clusterOf is the DestinationRule of a proxy's cluster, and how many endpoints it has; -1:
// there is no such cluster.
func clusterOf(p *report.Proxy, name string) (rule string, endpoints int) {
	endpoints = -1
	for _, r := range slices.Concat(p.Resources["cds"], p.Resources["eds"]) {
		for _, part := range r.Parts {
			if r.Name != name {
				continue
			}
			if part.Rule != nil {
				rule = *part.Rule
			}
			if part.Endpoints != nil {
				endpoints = *part.Endpoints
			}
		}
	}
	return rule, endpoints
}
