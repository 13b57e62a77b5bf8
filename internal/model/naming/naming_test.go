package naming

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const db = "db.shop.svc.cluster.local"

const manifests = `
apiVersion: v1
kind: Service
metadata: {namespace: shop, name: db}
spec: {clusterIP: None, ports: [{name: tcp, port: 5432}]}
---
apiVersion: networking.istio.io/v1
kind: ServiceEntry
metadata: {namespace: shop, name: api}
spec: {hosts: [api.example], addresses: [192.0.2.0/24], exportTo: [.], ports: [{name: tls, number: 443, protocol: TLS}]}
`

func resolver(t *testing.T, workloads ...snapshot.Workload) *Resolver {
	t.Helper()
	files, err := load.Files(t.Context(), load.Options{
		Filenames: []string{"mesh.yaml"}, Tree: fstest.MapFS{"mesh.yaml": {Data: []byte(manifests)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	snap := files.Snapshot()
	snap.Workloads = workloads
	return New(mesh.New(snap))
}

func TestDestination(t *testing.T) {
	x := resolver(t)
	for _, c := range []struct {
		query
		host   string
		served bool
	}{
		{query{"db", "shop", 0}, db, true},
		{query{"db", "billing", 0}, "", false},
		{query{"db-0.db.shop", "billing", 5432}, db, true},
		{query{"db.shop.svc", "billing", 80}, db, false},
		{query{"192.0.2.1", "shop", 443}, "api.example", true},
		{query{"api.example", "billing", 443}, "api.example", false},
	} {
		if d := x.Destination(c.name, c.port, c.namespace); strings.Join(d.Hosts, " ") != c.host || d.Served != c.served {
			t.Errorf("%+v: got %+v", c, d)
		}
	}
}

func TestCandidatesOmitNoMatch(t *testing.T) {
	names := []string{"db", "db.shop", "db-0.db", "db-0.db.shop", db, "db-0." + db, "api.example", "192.0.2.1"}
	for _, x := range []*Resolver{nil, resolver(t)} {
		for _, observed := range append(names, "*.example") {
			d, index := x.Destination(observed, 0, "shop"), ClientsByHost{}
			index.Add(d, 1)
			index.Add(x.Destination("cart.shop", 0, "shop"), 2)
			if d.Includes(db) != strings.HasPrefix(observed, "db") {
				t.Errorf("%s: Includes(%s) is %v", observed, db, d.Includes(db))
			}
			for _, host := range names {
				if got := index.Candidates(host); d.Includes(host) && !slices.Contains(got, 1) || slices.Contains(got, 2) {
					t.Errorf("%s observed as %s: got %v", host, observed, got)
				}
			}
		}
	}
}

func TestSenders(t *testing.T) {
	workload := func(name, label string) (w snapshot.Workload) {
		w.Kind, w.Namespace, w.Name, w.PodLabels = "StatefulSet", "shop", name, map[string]string{workloadNameLabel: label}
		return w
	}
	long := "web-" + strings.Repeat("x", MaxPodPrefix)
	x := resolver(t, workload("web", "storefront"), workload("web-api", ""), workload(long, ""))
	for record, want := range map[string]string{
		"shop/web":                        "shop/web",
		"billing/web":                     "billing/web",
		"shop/storefront":                 "shop/storefront shop/web",
		"/web-api-0 web-api web":          "/web-api-0 shop/web-api",
		"shop/gone-0 gone":                "shop/gone-0 shop/gone",
		"/pod web " + long[:MaxPodPrefix]: "/pod shop/" + long,
		"shop/":                           "",
	} {
		namespace, names, _ := strings.Cut(record, "/")
		if got := strings.Join(x.Senders(namespace, strings.Split(names, " ")), " "); got != want {
			t.Errorf("%s: got %q, want %q", record, got, want)
		}
	}
}
