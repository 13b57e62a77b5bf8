package lint

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// checkFailingHosts expects one MA1027 finding for each numbered host, which names the host's route and counts all clients.
func checkFailingHosts(t *testing.T, manifests string, clients int, routes map[int]string) {
	t.Helper()
	report, err := Run(meshtest.Load(t, manifests)[0], Options{Rules: []*Rule{failsAtGateway}})
	if err != nil {
		t.Fatal(err)
	}
	var got, want []string
	for i := range report.Findings {
		f := &report.Findings[i]
		route, _, _ := strings.Cut(f.Cause, " routes ")
		got = append(got, fmt.Sprintf("%s; %s; %d", f.Message, route, f.Proxies))
	}
	for n, route := range routes {
		want = append(want, fmt.Sprintf("requests for %s fail at a gateway; VirtualService %s; %d", meshtest.EgressHost(n), route, clients))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A gateway has filter chains only for the hosts that its servers list.
func TestEachBrokenEgressHostIsReportedOnce(t *testing.T) {
	const teams = mostJudged + 2
	for _, originates := range []bool{false, true} {
		egress := meshtest.Egress{Hosts: 10 * teams, Workloads: true, Originates: originates, Misspelled: []int{1, 6}}
		checkFailingHosts(t, egress.String(), teams, map[int]string{1: "team1/vendor1", 6: "team6/vendor6"})
	}
}

func TestEveryHostOfAnEgressRouteIsChecked(t *testing.T) {
	var hosts []string
	failing := map[int]string{}
	for n := 1; n <= mostJudged+2; n++ { // the Gateway lists only host 0
		hosts = append(hosts, meshtest.EgressHost(n))
		failing[n] = "team0/all"
	}
	names := "hosts: [" + strings.Join(hosts, ", ") + "]"
	for name, separator := range map[string]string{"one filter chain": ", ", "a filter chain for each host": "]}, {sniHosts: ["} {
		t.Run(name, func(t *testing.T) {
			manifests := meshtest.Egress{Hosts: 1, Workloads: true}.String() +
				meshtest.Object("ServiceEntry", "team0/all", names, "resolution: DNS, ports: [{number: 443, name: tls, protocol: TLS}]") +
				meshtest.Object("VirtualService", "team0/all", names, "tls: [{match: [{sniHosts: ["+strings.Join(hosts, separator)+"]}], "+
					"route: [{destination: {host: istio-egressgateway.istio-system.svc.cluster.local}}]}]")
			checkFailingHosts(t, manifests, 1, failing)
		})
	}
}

// Adding the host to another Gateway of the same pods would not help, because the route is not bound to that one.
func TestEgressFindingNamesTheGatewayOfTheRoute(t *testing.T) {
	egress := meshtest.Egress{Hosts: 3, Workloads: true, Originates: true, Misspelled: []int{1}}
	report, err := Run(meshtest.Load(t, egress.String())[0], Options{Rules: []*Rule{failsAtGateway}})
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Findings) != 1 {
		t.Fatalf("got %+v, want one finding", report.Findings)
	}
	if got := report.Findings[0].Object; got.Kind != "Gateway" || got.Name != "vendor1" {
		t.Errorf("the finding is about %v, want Gateway vendor1", got)
	}
}
