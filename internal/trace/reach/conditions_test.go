package reach

import (
	"fmt"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

func TestClientsMatchingTestsEveryClientThatCanMatch(t *testing.T) {
	named := func(name string) string {
		return "namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: " + name + "}}"
	}
	text := meshtest.Namespaces("a", "b", "c")
	for i, peers := range []string{
		"{" + named("b") + "}, {" + named("missing") + "}",
		"{" + named("b") + ", podSelector: {matchLabels: {app: app0}}}, {podSelector: {}}",
		"{namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [b, c]}]}}",
		"{namespaceSelector: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [b]}]}}",
		"{" + named("b") + "}, {namespaceSelector: {}}",
		"{" + named("b") + "}, {ipBlock: {cidr: 0.0.0.0/0}}",
	} {
		app := fmt.Sprint("app", i)
		for _, namespace := range []string{"a", "b", "c"} {
			text += meshtest.Workload{Name: namespace + "/" + app}.String()
		}
		text += meshtest.Object("Service", "a/"+app, "selector: {app: "+app+"}", "ports: [{name: http, port: 80}]") +
			meshtest.Object("NetworkPolicy", "a/"+app, "podSelector: {matchLabels: {app: "+app+"}}", "ingress: [{from: ["+peers+"]}]")
	}
	network := dataplane.New(audit.Open(meshtest.Load(t, text)[0]))
	c := Compare(network, network, Options{})
	c.listDestinations(func(d *Destination) bool { return d.client == nil })
	g, byName := c.grouper, map[string]bool{}
	for _, d := range c.destinations {
		f, err := g.fingerprint(g.Clients[g.workloads.First()], d)
		if err != nil {
			t.Fatal(err)
		}
		for _, condition := range f[Base].Conditions {
			if condition.Namespaces != nil {
				byName[condition.Key] = true
			}
			matching := g.clientsMatching(Base, condition)
			for id := range g.workloads.All {
				if want := condition.Matches(g.Clients[id].Pods[Base]); matching.Has(id) != want {
					t.Errorf("%s, condition %q: got %t, want %t", g.NameOf(id), condition.Key, !want, want)
				}
			}
		}
	}
	if len(byName) != 2*3 { // the first three rules have a condition for each verdict
		t.Errorf("got the conditions %v for rules that name their namespaces", byName)
	}
}
