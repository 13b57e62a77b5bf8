package lint

import (
	"fmt"
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

const (
	manyTeams = mostJudged + 3
	lastTeam  = "team7" // the last of manyTeams
)

// teams returns some namespaces, each with a client and the resources that own returns for it.
func teams(own func(namespace string) string) (text string) {
	for i := range manyTeams {
		namespace := fmt.Sprint("team", i)
		text += meshtest.Namespaces(namespace) + meshtest.Workload{Name: namespace + "/client"}.String() + own(namespace)
	}
	return text
}

func nothing(string) string { return "" }

// runRules returns a pass after its rules ran, and each finding as "namespace/name proxies".
func runRules(t *testing.T, manifests string, o Options) (p *Pass, found []string) {
	t.Helper()
	computed, err := compute(meshtest.Load(t, manifests)[0], &o)
	if err != nil {
		t.Fatal(err)
	}
	p = newPass(computed, &o)
	p.run(o.Rules)
	findings, _ := p.told()
	for _, f := range findings {
		found = append(found, fmt.Sprintf("%s/%s %d", f.Object.Namespace, f.Object.Name, f.Proxies))
	}
	return p, found
}

func checkFindings(t *testing.T, rule *Rule, manifests string, want ...string) *Pass {
	t.Helper()
	p, got := runRules(t, manifests, Options{Rules: []*Rule{rule}})
	if !slices.Equal(got, want) || len(p.limited) > 0 {
		t.Errorf("%s: got %q, want %q; limited rules: %q", rule.ID, got, want, p.limited)
	}
	return p
}

var strictWeb = meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String() +
	meshtest.Object("Service", "shop/web", "selector: {app: web}", "ports: [{name: http, port: 8080}]") +
	meshtest.Object("PeerAuthentication", "shop/strict", "mtls: {mode: STRICT}")

func tlsRule(name, host, mode string, spec ...string) string {
	return meshtest.Object("DestinationRule", name, append(spec, "host: "+host, "trafficPolicy: {tls: {mode: "+mode+"}}")...)
}

func TestEachHandshakeIsTracedOnce(t *testing.T) {
	const hosts, web = 4, "web.shop.svc.cluster.local"
	text := strictWeb + teams(func(namespace string) string {
		mode := "ISTIO_MUTUAL"
		if namespace == lastTeam {
			mode = "DISABLE"
		}
		return tlsRule(namespace+"/web", web, mode, "exportTo: [.]")
	})
	for n := range hosts {
		name, host := fmt.Sprint("shop/vendor", n), meshtest.EgressHost(n)
		text += tlsRule(name, host, "SIMPLE") + meshtest.Object("ServiceEntry", name, "hosts: ["+host+"], resolution: DNS",
			"ports: [{number: 80, name: http, protocol: HTTP, targetPort: 443}]")
	}
	p := checkFindings(t, tlsMismatch, text, lastTeam+"/web 1")
	if want := hosts + 2; p.spent.traces != want { // web has two modes
		t.Errorf("%d traces, want %d", p.spent.traces, want)
	}
	p = checkFindings(t, plaintextToTLSPort, text)
	if p.spent != (ruleWork{}) {
		t.Errorf("working hosts cost %+v", p.spent)
	}
}

func TestHandshakeOfTheOnlyAllowedClient(t *testing.T) {
	policy := "---\n{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: web, namespace: shop}, spec: {podSelector: {}," +
		" ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: " + lastTeam + "}}}]}]}}\n---\n"
	rule := tlsRule("shop/web", "web", "DISABLE", "exportTo: [team0, team1, team2, team3, team4, team5, team6, team7]")
	checkFindings(t, tlsMismatch, strictWeb+policy+teams(nothing)+rule, "shop/web 1")
}

func TestTLSPortIsCheckedForEveryClient(t *testing.T) {
	const host = "search.example.net"
	text := meshtest.Object("ServiceEntry", "team0/search", "hosts: ["+host+"], resolution: DNS",
		"ports: [{name: http, number: 80, protocol: HTTP}, {name: https, number: 443, protocol: HTTPS}]") +
		meshtest.Object("VirtualService", "team0/search", "hosts: ["+host+"]",
			"http: [{match: [{port: 80}], route: [{destination: {host: "+host+", port: {number: 443}}}]}]")
	checkFindings(t, requestsToTLSPort, text+teams(nothing), fmt.Sprint("team0/search ", manyTeams))
	checkFindings(t, requestsToTLSPort, text+teams(func(namespace string) string {
		if namespace == lastTeam {
			return ""
		}
		return tlsRule(namespace+"/search", host, "SIMPLE", "exportTo: [.]")
	}), "team0/search 1")
}

func TestPolicyForALateIdentity(t *testing.T) {
	text := meshtest.Namespaces("data", "many", "tools") + meshtest.Workload{Name: "data/db"}.String() +
		meshtest.Workload{Name: "tools/backup"}.String() +
		meshtest.Object("Service", "data/db", "selector: {app: db}", "ports: [{name: tcp, port: 5432}]")
	for i := range mostCallers {
		text += meshtest.Workload{Name: fmt.Sprint("many/client", i)}.String()
	}
	const fromTools, toPath = "from: [{source: {namespaces: [tools]}}]", "to: [{operation: {paths: [/admin]}}]"
	checkFindings(t, httpRuleOnTCP, text+meshtest.Object("AuthorizationPolicy", "data/db", "action: DENY",
		"rules: [{"+fromTools+", "+toPath+"}]"), "data/db 1")
	// The second rule lets tools connect, and no workload has the identity in the first.
	checkFindings(t, httpRuleOnTCP, text+meshtest.Object("AuthorizationPolicy", "data/db",
		"rules: [{from: [{source: {namespaces: [gone]}}], "+toPath+"}, {"+fromTools+"}]"))
}

func TestEachRuleHasItsOwnLimit(t *testing.T) {
	huge := &mesh.View{Services: make([]*mesh.Service, maxPredictedServices/minPredictions)}
	allowed := map[string]int{}
	asking := func(id string, times int) *Rule {
		return &Rule{ID: id, Run: func(p *Pass) {
			for range times {
				if p.ask(huge) {
					allowed[id]++
				}
			}
		}}
	}
	rules := []*Rule{asking("A", minPredictions+5), asking("B", minPredictions), asking("C", minPredictions+1)}
	p, _ := runRules(t, strictWeb, Options{Rules: rules})
	if got := fmt.Sprint(allowed, p.limited, len(p.notJudged)); got != "map[A:20 B:20 C:20] [A C] 2" {
		t.Errorf("got %s", got)
	}
	clear(allowed)
	p, _ = runRules(t, strictWeb, Options{Rules: rules, Unlimited: true})
	if got := fmt.Sprint(allowed, p.limited); got != "map[A:25 B:20 C:21] []" {
		t.Errorf("without limits, got %s", got)
	}
}
