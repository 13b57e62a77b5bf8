package migration

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// openPorts returns the ports of shop/db's pods that a client reaches, among 7000, 8080 and 9090.
func (m manifests) openPorts(t *testing.T, client string) string {
	t.Helper()
	network := dataplane.New(mesh.New(m.load(t)))
	var source dataplane.Source
	source.Namespace, source.Workload, _ = strings.Cut(client, "/")
	return strings.Trim(fmt.Sprint(filter([]int{7000, 8080, 9090}, func(port int) bool {
		paths, err := network.Trace(dataplane.Request{
			Source: source, Scheme: dataplane.HTTP, Method: "GET", Path: "/", Host: "db.shop.pod", Port: port,
		})
		must(t, err)
		return dataplane.Worst(paths).Outcome.Succeeded()
	})), "[]")
}

func TestEveryRuleKeepsItsClientsAndPorts(t *testing.T) {
	db := meshtest.Workload{Name: "shop/db", Ports: "{containerPort: 8080}, {name: metrics, containerPort: 9090}"}.String()
	service := httpService("shop/db")
	bothPorts := meshtest.Object("Service", "shop/db", "selector: {app: db}",
		"ports: [{name: http, port: 80, targetPort: 8080}, {name: http-metrics, port: 9090}]")
	rule := func(key, peer, port string) string {
		return "{" + key + ": [" + peerOf(peer) + "], ports: [{port: " + port + "}]}"
	}
	toDB := func(jobPort string) string {
		return meshtest.Object("NetworkPolicy", "shop/db", "podSelector: {matchLabels: {app: db}}",
			"ingress: ["+rule("from", "front/web", "8080")+", "+rule("from", "shop/job", jobPort)+"]")
	}
	fromJob := func(rule string) string {
		return meshtest.Object("NetworkPolicy", "shop/job", "podSelector: {matchLabels: {app: job}}, policyTypes: [Egress]",
			"egress: ["+rule+", {ports: [{port: 15012}, {port: 53}, {port: 53, protocol: UDP}]}]")
	}
	const all = "7000 8080 9090"
	for name, c := range map[string]struct{ added, web, job string }{
		"undeclared port":        {service + toDB("7000"), "8080", "7000"},
		"named port":             {service + toDB("metrics"), "8080", "9090"},
		"port of the Service":    {bothPorts + toDB("9090"), "8080", "9090"},
		"port of no rule":        {bothPorts + toDB("7000"), "8080", "7000"},
		"no Service":             {toDB("7000"), "8080", "7000"},
		"UDP":                    {service + toDB("7000, protocol: UDP"), "8080", ""},
		"egress":                 {service + fromJob(rule("to", "shop/db", "7000")), all, "7000"},
		"egress, no Service":     {fromJob(rule("to", "shop/db", "7000")), all, "7000"},
		"egress to any pod":      {service + fromJob("{ports: [{port: 9090}]}"), all, "9090"},
		"ends allow other ports": {service + toDB("7000") + fromJob(rule("to", "shop/db", "9090")), "8080", ""},
	} {
		t.Run(name, func(t *testing.T) {
			start := parse(t, twoNamespaces+deployment("shop/job")+db+c.added)
			plan, end := start.migrate(t, Options{}, nil)
			if slices.ContainsFunc(plan.Namespaces, func(n Namespace) bool { return !n.Planned }) {
				t.Fatalf("a namespace does not move: %s", toJSON(plan.Namespaces))
			}
			for when, m := range map[string]manifests{"before": start, "after": end} {
				if web, job := m.openPorts(t, "front/web"), m.openPorts(t, "shop/job"); web != c.web || job != c.job {
					t.Errorf("%s the migration, web reaches %q and job %q, want %q and %q", when, web, job, c.web, c.job)
				}
			}
			if text := end.String(); strings.Contains(text, "cart-hbone") || strings.Contains(text, "cart"+closedPortsSuffix) {
				t.Errorf("no rule is meant for cart: %s", text)
			}
		})
	}
	t.Run("client outside the input", func(t *testing.T) {
		monitored := strings.Replace(toDB("9090"), peerOf("shop/job"), peerOf("monitoring/prometheus"), 1)
		_, end := parse(t, twoNamespaces+db+service+monitored).migrate(t, Options{}, nil)
		maps.Copy(end, parse(t, meshtest.Namespace("monitoring", meshtest.Ambient)+deployment("monitoring/prometheus")))
		if got := end.openPorts(t, "monitoring/prometheus"); got != "9090" {
			t.Errorf("Prometheus reaches %q, want only 9090", got)
		}
	})
	t.Run("waypoint", func(t *testing.T) {
		start := parse(t, twoNamespaces+deployment("shop/job")+db+service+subsets("shop/db")+toDB("7000"))
		table := []request{{"front/web", "GET", "shop/db", "/v2", "db-v2"}, {"shop/job", "GET", "shop/db", "/", ""}}
		plan, _ := start.migrate(t, Options{}, table)
		if shop := plan.Namespaces[1]; !shop.Planned || shop.State != NeedsWaypoint {
			t.Errorf("want a waypoint: %s", toJSON(shop))
		}
	})
	t.Run("labels of another workload", func(t *testing.T) {
		other := meshtest.Workload{Name: "shop/db-v1", Labels: "role: copy"}.String() +
			meshtest.Object("NetworkPolicy", "shop/copy", "podSelector: {matchLabels: {role: copy}}, ingress: [{ports: [{port: 9090}]}]")
		shop := parse(t, twoNamespaces+deployment("shop/job")+db+other+toDB("7000")).plan(t, Options{}).Namespaces[1]
		if shop.Planned || !strings.Contains(toJSON(shop.Reasons), "Give the pods of shop/db a label of their own") {
			t.Errorf("want a decision: %s", toJSON(shop))
		}
	})
}
