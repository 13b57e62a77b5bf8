package migration

import (
	"slices"
	"strings"
	"testing"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/authz"
)

func TestClosedPortsStayClosed(t *testing.T) {
	toCart := func(rules ...string) string {
		return meshtest.Object("NetworkPolicy", "shop/cart", "podSelector: {matchLabels: {app: cart}}",
			"ingress: ["+strings.Join(rules, ", ")+"]")
	}
	const servicePort = "{from: [{namespaceSelector: {}}], ports: [{port: 8080}]}"
	fromJob := "from: [" + peerOf("shop/job") + "]"
	egressOfWeb := meshtest.Object("NetworkPolicy", "front/web", "podSelector: {}, policyTypes: [Egress]",
		"egress: [{ports: [{port: 8080}, {port: 15012}, {port: 53, protocol: UDP}]}]")
	// The values are the ports that the NetworkPolicies allow, among 8080, 9000, 9001 and 9090.
	all := []int{8080, 9000, 9001, 9090}
	for name, c := range map[string]struct {
		added    string
		web, job []int
	}{
		"one port":             {toCart(servicePort), []int{8080}, []int{8080}},
		"every port":           {toCart("{from: [{namespaceSelector: {}}]}"), all, all},
		"a port for a client":  {toCart(servicePort, "{"+fromJob+", ports: [{port: 9090}]}"), []int{8080}, []int{8080, 9090}},
		"all ports for one":    {toCart(servicePort, "{"+fromJob+"}"), []int{8080}, all},
		"a range for everyone": {toCart(servicePort, "{ports: [{port: 9000, endPort: 9001}]}"), all[:3], all[:3]},
		"egress":               {egressOfWeb, []int{8080}, all},
	} {
		t.Run(name, func(t *testing.T) {
			plan, end := parse(t, twoNamespaces+deployment("shop/job")+c.added).migrate(t, Options{}, nil)
			if slices.ContainsFunc(plan.Namespaces, func(n Namespace) bool { return !n.Planned }) {
				t.Fatalf("a namespace does not move: %s", toJSON(plan.Namespaces))
			}
			var rules []*security.Rule
			for _, p := range end.load(t).AuthorizationPolicies {
				if p.Name == "cart"+closedPortsSuffix {
					rules = p.Spec.GetRules()
				}
			}
			for name, want := range map[string][]int{"front/sa/web": c.web, "shop/sa/job": c.job} {
				client := authz.Parse(nil, "cluster.local/ns/"+name)
				got := filter(all, func(port int) bool {
					return !slices.ContainsFunc(rules, func(r *security.Rule) bool { return client.FitsRule(r, "shop") && includesPort(r, port) })
				})
				if !slices.Equal(got, want) {
					t.Errorf("%s can reach %v, want %v: %s", client.Account, got, want, toJSON(rules))
				}
			}
			if again := end.plan(t, Options{}); len(again.Steps) > 0 {
				t.Errorf("the finished migration has more steps: %s", toJSON(again.Steps))
			}
		})
	}
}

func TestSharedAccountNeedsDecision(t *testing.T) {
	added := strings.ReplaceAll(deployment("shop/job")+deployment("shop/admin"), "serviceAccountName: admin", "serviceAccountName: job") +
		meshtest.Object("NetworkPolicy", "shop/cart", "podSelector: {matchLabels: {app: cart}}",
			"ingress: [{from: [{namespaceSelector: {}}], ports: [{port: 8080}]}, {from: ["+peerOf("shop/admin")+"], ports: [{port: 9090}]}]")
	shop := parse(t, twoNamespaces+added).plan(t, Options{}).Namespaces[1]
	if shop.Planned || !strings.Contains(toJSON(shop.Reasons), "opens port 9090 of shop/cart to clients such as shop/job") {
		t.Errorf("want a decision about port 9090: %s", toJSON(shop))
	}
}
