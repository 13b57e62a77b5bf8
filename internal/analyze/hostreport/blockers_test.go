package hostreport_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const filteringIstiod = `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system, labels: {app: istiod}}
spec:
  selector: {matchLabels: {app: istiod}}
  template:
    metadata: {labels: {app: istiod}}
    spec:
      containers:
      - {name: discovery, image: "istio/pilot:1.31.0", env: [{name: PILOT_FILTER_GATEWAY_CLUSTER_CONFIG, value: "true"}]}
`

const itemsHost = "items.stock.svc.cluster.local"

type egressListener struct {
	port  int // 0 for all ports
	hosts string
}

// blockedMesh has a routed Service on port 9080, settings that can keep it from a proxy, and resources that only seem to.
type blockedMesh struct {
	exportTo, defaultExportTo string
	egress                    []egressListener // of the Sidecar in namespace shop
	filtersGateways           bool
	others                    string
}

func newBlockedMesh(seed uint64) blockedMesh {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(values ...string) string { return values[random.IntN(len(values))] }
	m := blockedMesh{exportTo: pick("", ".", ".", "*"), defaultExportTo: pick(".", "*"), filtersGateways: random.IntN(3) > 0}
	for _, port := range []int{9080, 7000, 0} {
		if random.IntN(3) > 0 {
			m.egress = append(m.egress, egressListener{port, pick("./*", "./*", "edge/*", "stock/*")})
		}
	}
	toItems := "http: [{route: [{destination: {host: " + itemsHost + ", port: {number: 9080}}}]}]"
	for _, other := range []string{
		object("VirtualService", "tools/all", "hosts: ['*.svc.cluster.local'], exportTo: [.]", toItems),
		object("VirtualService", "edge/for-sidecars", "hosts: [items.example]", toItems),
		object("ServiceEntry", "tools/copy", "hosts: ["+itemsHost+"], exportTo: [.], ports: [{number: 9080, name: http, protocol: HTTP}]"),
		gateway("'*'") + routeTo("www.example", itemsHost),
	} {
		m.others += pick(other, "", "")
	}
	return m
}

func (m blockedMesh) String() string {
	service := object("Service", "stock/items", "selector: {app: items}, ports: [{name: http, port: 9080}]")
	if m.exportTo != "" {
		service = meshtest.Annotated(service, "networking.istio.io/exportTo: '"+m.exportTo+"'")
	}
	text := workloads + service + m.others + meshtest.MeshConfig(`defaultServiceExportTo: ["`+m.defaultExportTo+`"]`) +
		entry("shop/on-80", "rates.example", "exportTo: ['*']") +
		object("VirtualService", "stock/items", "hosts: [items], http: [{route: [{destination: {host: items}}]}]")
	var listeners []string
	for _, l := range m.egress {
		port := ""
		if l.port != 0 {
			port = fmt.Sprintf("port: {number: %d, name: http, protocol: HTTP}, ", l.port)
		}
		listeners = append(listeners, "{"+port+"hosts: ["+l.hosts+"]}")
	}
	if len(listeners) > 0 {
		text += object("Sidecar", "shop/default", "egress: ["+strings.Join(listeners, ", ")+"]")
	}
	if m.filtersGateways {
		text += filteringIstiod
	}
	return text
}

// without edits exactly the field that a cause names.
func (m blockedMesh) without(t *testing.T, c result.Cause) blockedMesh {
	t.Helper()
	switch {
	case c.Field == "defaultServiceExportTo":
		m.defaultExportTo = "*"
	case c.Word == "exportTo" && c.Object.Kind == "Service":
		m.exportTo = "*"
	case c.Word == "gateway-cluster-filter":
		m.filtersGateways = false
	case c.Object.Kind == "Sidecar":
		var position int
		_, err := fmt.Sscanf(c.Field, "spec.egress[%d]", &position)
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		m.egress = slices.Clone(m.egress)
		m.egress[position].hosts += ", stock/*"
		if c.Word == "sidecar-egress-port" {
			if slices.ContainsFunc(m.egress, func(l egressListener) bool { return l.port != 7000 }) {
				t.Errorf("another listener could import the host: %+v", c)
			}
			m.egress[position].port = 9080
		}
	default:
		t.Fatalf("unrelated cause %+v", c)
	}
	return m
}

func TestEditingTheCausesDeliversTheHost(t *testing.T) {
	withTwoCauses := map[string]int{}
	for seed := range meshtest.Seeds(40, 300) {
		for _, client := range []string{"shop/web", "edge/door"} {
			t.Run(fmt.Sprint(client, seed), func(t *testing.T) {
				m := newBlockedMesh(seed)
				ask := func() result.HostGroup {
					row, _ := rowOf(t, m.String(), itemsHost, client)
					return row
				}
				row := ask()
				if !row.Knows {
					m = m.without(t, row.Because)
				}
				if row.Also.Text != "" {
					withTwoCauses[client]++
					if ask().Knows {
						t.Errorf("%+v blocks nothing in:\n%s", row.Also, m)
					}
					m = m.without(t, row.Also)
				}
				if edited := ask(); !edited.Knows || len(edited.MissingClusters) > 0 {
					t.Errorf("after editing %+v and %+v, got %+v in:\n%s", row.Because, row.Also, edited, m)
				}
			})
		}
	}
	if len(withTwoCauses) < 2 {
		t.Errorf("want two causes for both clients, got %v", withTwoCauses)
	}
}

// The filter keeps the destinations of a Gateway's VirtualServices, whatever their exportTo and hosts (CDS-12).
func TestGatewayWithoutRoute(t *testing.T) {
	const host = "rates.example"
	routed := routeTo("www.example", host)
	passthrough := object("Gateway", "edge/door", "selector: {app: door}",
		"servers: [{port: {number: 15443, name: tls, protocol: TLS}, hosts: ['*'], tls: {mode: AUTO_PASSTHROUGH}}]")
	for name, c := range map[string]struct{ resources, want string }{
		"routed":           {gateway("'*'") + routed, ""},
		"AUTO_PASSTHROUGH": {passthrough, ""},
		"hidden route":     {gateway("'*'") + strings.Replace(routed, "gateways:", "exportTo: [shop], gateways:", 1), "exportTo"},
		"other host":       {gateway("other.example") + routed, "none of the gateway's servers"},
	} {
		for _, istiod := range []string{"", filteringIstiod} {
			row, _ := rowOf(t, workloads+istiod+entry("shop/rates", host, "location: MESH_INTERNAL")+c.resources, host, "edge/door")
			if !row.Knows || !strings.Contains(row.NoRoute.Text, c.want) || (row.NoRoute.Text == "") != (c.want == "") {
				t.Errorf("%s: got %+v, want %q", name, row, c.want)
			}
			if strings.Contains(row.Because.Text, "receives every service") != (istiod == "") {
				t.Errorf("%s, with filter: %t: %s", name, istiod != "", row.Because.Text)
			}
		}
	}
}

func TestBothBlockersOfRoute(t *testing.T) {
	ask := func(exportTo, imports string) result.HostGroup {
		manifests := workloads + entry("shop/rates", "rates.example") + object("Sidecar", "shop/default", "egress: [{hosts: ["+imports+"]}]") +
			object("VirtualService", "stock/a", "hosts: [a.example], exportTo: ["+exportTo+"]",
				"http: [{route: [{destination: {host: rates.example}}]}]")
		row, _ := rowOf(t, manifests, "a.example", "shop/web")
		return row
	}
	if row := ask(".", "./*"); row.Because.Word != "exportTo" || row.Also.Object.Kind != "Sidecar" {
		t.Errorf("want exportTo and the Sidecar: %+v", row)
	}
	if ask("shop", "./*").Knows || ask(".", "./*, stock/*").Knows || !ask("shop", "./*, stock/*").Knows {
		t.Error("want the host only after both edits")
	}
}
