package suggest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestUnobservedDependencies(t *testing.T) {
	const tcp = "ports: [{name: tcp, port: 9092}]"
	finished := ""
	for i := range 30 {
		finished += fmt.Sprintf("shop,etl-%d,b.ops\n", i)
	}
	for name, c := range map[string]struct{ mesh, traffic, want, skipped string }{
		"cluster DNS": {
			mesh: service("kube-system/kube-dns", "ports: [{name: dns-tcp, port: 53}]"),
			want: "default: ./* api/a.api@ kube-system/kube-dns.kube-system@",
		},
		"headless peers": {
			mesh: service("ops/db", tcp) + object("Service", "ops/pods", "clusterIP: None, selector: {app: db}, "+tcp) +
				service("ops/other", "clusterIP: None, "+tcp),
			traffic: "shop,web,db.ops", want: "default: ./* ops/db.ops@ ops/pods.ops@",
		},
		"Knative revision": {
			mesh:    object("Service", "ops/fn-00001, labels: {serving.knative.dev/revision: fn-00001}", httpPort),
			traffic: "shop,web,fn-00001.ops", want: "default: ./* ops/*",
		},
		"forwarder": {mesh: deployment("shop/traefik", 1, ""), want: "traefik: */*; default: ./* api/a.api@", skipped: "an ingress"},
		"forwarder with a Sidecar": {
			mesh: deployment("shop/prometheus", 1, "") +
				object("Sidecar", "shop/own", "workloadSelector: {labels: {app: prometheus}}, egress: [{hosts: [api/*]}]"),
			want: "default: ./* api/a.api@", skipped: "a metrics scraper",
		},
		"deleted workflow pods": {traffic: webToA + finished, want: "default: ./* api/a.api@ ops/b.ops@"},
		"only HTTP metrics": {
			mesh: service("ops/db", tcp), traffic: series(`"destination_service":"a.api@"`, ""), want: "default: ./* api/a.api@ ops/db.ops@",
		},
		"unidentified destination": {traffic: webToA + "shop,web,unknown", skipped: "diff would be incomplete"},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, baseMesh()+c.mesh, cmp.Or(c.traffic, webToA), Options{Namespace: "shop"})
			if got := summary(r); got != c.want || !strings.Contains(fmt.Sprint(r.Skipped), cmp.Or(c.skipped, "[]")) {
				t.Errorf("got  %s\nwant %s\nskipped: %v", got, c.want, r.Skipped)
			}
		})
	}
}

// The versions are from Istio's release notes for issues 62067 and 60552.
func TestFlagsByVersion(t *testing.T) {
	manifests := baseMesh() + service("data/db", "clusterIP: None, ports: [{name: tcp, port: 5432}]") + deployment("data/db", 40, "") +
		object("Deployment", "edge/in", `selector: {matchLabels: {app: in}}, template: {spec: {containers: [{name: istio-proxy, image: auto}]},
  metadata: {labels: {app: in}, annotations: {inject.istio.io/templates: gateway}}}`) +
		object("EnvoyFilter", "edge/limit", `configPatches: [{applyTo: CLUSTER, match: {cluster: {service: c.api@}},
  patch: {operation: MERGE, value: {connect_timeout: 1s}}}]`)
	for version, want := range map[string][2]bool{"1.30.6": {true, false}, "1.31.1": {false, false}, "1.32.0": {true, true}} {
		snap, o := prepare(t, manifests, "shop,web,db.data", Options{})
		snap.Overrides.IstioVersion = version
		r, err := Run(t.Context(), snap, o)
		if err != nil {
			t.Fatal(err)
		}
		has := func(kind NoteKind) bool {
			return slices.ContainsFunc(r.Notes, func(n Note) bool { return n.Kind == kind })
		}
		if got := [2]bool{has(GatewayClusterFilter), has(HeadlessListeners)}; got != want {
			t.Errorf("%s: ranking: %v; skipped: %v", version, r.Ranking, r.Skipped)
		}
	}
}
