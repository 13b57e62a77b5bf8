package promotion_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/analyze/promotion"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const manifests = `
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %s, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: web}]}}
---
apiVersion: networking.istio.io/v1
kind: Sidecar
metadata: {name: default, namespace: shop}
spec: {egress: [{hosts: [./*, %s]}]}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: public, namespace: data}
spec:
  hosts: [a.example, b.example, c.example, d.example, bank.var-domain.invalid]
  resolution: DNS
  ports: [{name: http, number: 80, protocol: HTTP}]
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {name: private, namespace: data}
spec: {hosts: [private.example], exportTo: [.], resolution: DNS, ports: [{name: http, number: 80, protocol: HTTP}]}
`

func TestWarnings(t *testing.T) {
	load := func(workload, imports string) *snapshot.Snapshot {
		return meshtest.Load(t, meshtest.Namespaces("shop", "data")+fmt.Sprintf(manifests, workload, imports))[0]
	}
	for name, c := range map[string]struct{ stagingName, stagingImage, stagingImports, prodImports, want string }{
		"hidden host":          {"web", "web:2", "data/a.example", "", `add "- data/a.example" to Sidecar shop/default, as in staging.`},
		"host's own namespace": {"web", "web:2", "'*/a.example'", "", `"- data/a.example"`},
		"renamed workload":     {"web-staging", "web:2", "data/a.example", "", `"- data/a.example"`},
		"four hosts":           {"web", "web:2", "data/a.example, data/b.example, data/c.example, data/d.example", "", "for 1 more host."},
		"secret domain":        {"web", "web:2", "data/bank.var-domain.invalid", "", `"- data/*"`},
		"another image":        {"web", "web:3", "data/a.example", "", ""},
		"unchanged image":      {"web", "agent:1", "data/a.example", "", ""},
		"wildcard in staging":  {"web", "web:2", "data/*", "", ""},
		"wildcard in prod":     {"web", "web:2", "data/a.example", "data/*", ""},
		"host only in staging": {"web", "web:2", "data/mock.example", "", ""},
		"host is not exported": {"web", "web:2", "data/private.example", "", ""},
	} {
		staging := promotion.NewEnvironment("staging",
			promotion.Images{"shop/" + c.stagingName: {c.stagingImage}}, load(c.stagingName, c.stagingImports))
		before := promotion.Images{"shop/web": {"web:1", "agent:1"}}
		after := promotion.Images{"shop/web": {"web:2", "agent:1"}}
		others := func() []promotion.Environment { return []promotion.Environment{staging} }
		warnings := promotion.Warnings(before, after, load("web", c.prodImports), others)
		if (len(warnings) == 0) != (c.want == "") || !strings.Contains(fmt.Sprint(warnings), c.want) {
			t.Errorf("%s: got %v, want %q", name, warnings, c.want)
		}
	}
}
