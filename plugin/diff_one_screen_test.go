package plugin_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	conditions "github.com/mesh-audit/mesh-audit/internal/decide/gate"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// bookService returns a Service on port 80, and one pod that names the given host in its environment.
func bookService(name, dependency string) string {
	return meshtest.Object("Service", "books/"+name, "selector: {app: "+name+"}, ports: [{name: http, port: 80}]") + fmt.Sprintf(`---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s, namespace: books, labels: {app: %[1]s}}
spec: {containers: [{name: app, image: app, ports: [{containerPort: 80}], env: [{name: URL, value: "http://%[2]s"}]}]}
`, name, dependency)
}

func deskRoute(rules string) string {
	return meshtest.Object("VirtualService", "books/desk", "hosts: [desk], http: ["+rules+"]")
}

func deskPolicy(path string) string {
	return meshtest.Object("AuthorizationPolicy", "books/desk",
		"selector: {matchLabels: {app: desk}}, rules: [{to: [{operation: {paths: ["+path+"]}}]}]")
}

// An outage folds most parts of a report, so each condition is also tried beside one.
func TestShortReportShowsWhatDecides(t *testing.T) {
	const toDesk = "route: [{destination: {host: desk}}]"
	mesh := meshtest.Namespaces("books") + bookService("desk", "localhost") + bookService("shelf", "localhost")
	rewrite := func(path string) string {
		return deskRoute("{match: [{uri: {exact: /a}}], rewrite: {uri: "+path+"}, "+toDesk+"}") + deskPolicy(path)
	}
	var entries string
	for i := range 40 {
		entries += meshtest.Object("ServiceEntry", fmt.Sprintf("books/db%d", i),
			fmt.Sprintf("hosts: [db%02d.example], resolution: DNS, ports: [{number: %d, name: tcp, protocol: TCP}]", i, 5000+i))
	}
	cases := map[string]struct{ base, head, want string }{
		"lost": {"", deskPolicy("/a"), `Restricted access.*desk\.books`},
		"unreachable": {
			deskRoute("{match: [{uri: {exact: /a}}], " + toDesk + "}"),
			deskRoute("{match: [{uri: {exact: /a}}], " + toDesk + "}, {match: [{uri: {exact: /b}}], route: [{destination: {host: gone}}]}"),
			`the new route for desk\.books/b does not work: 503 NC`,
		},
		"rerouted":     {"", deskRoute("{route: [{destination: {host: shelf}}]}"), `desk\.books will go to a different service: shelf`},
		"admitted":     {deskPolicy("/a"), "", `Access to desk\.books is opened to books/desk, books/shelf`},
		"finding":      {"", meshtest.Object("VirtualService", "books/idle", "hosts: [idle], http: [{"+toDesk+"}]"), `MA2003\].*field:`},
		"unsafe-order": {rewrite("/v1"), rewrite("/v2"), `No order is safe`},
		"gained":       {"", entries, `\+ cluster outbound\|5000\|\|db00.example and 39 more, listener 0.0.0.0_5000 and 39 more`},
		"changed":      {"", entries + deskRoute("{timeout: 1s, "+toDesk+"}"), `~ virtual host desk\.books`},
		"any":          {"", entries, `--fail-on any.*\+ cluster`},
		"bytes>10%":    {"", entries, `Proxy configuration: \+.*How to limit the growth`},
		"istiod>10%":   {"", entries, `Proxy configuration: \+.*How to limit the growth`},
		"memory>1%":    {"", entries, `Proxy memory: .*grows most`},
	}
	for _, name := range conditions.Names() {
		if cases[name].want == "" && name != "never" {
			t.Errorf("condition %s has no case", name)
		}
	}
	removedService := meshtest.Object("Service", "books/old", "selector: {app: shelf}, ports: [{name: http, port: 80}]")
	for condition, c := range cases {
		for _, outage := range []string{"", removedService} {
			base := writeMesh(t, []string{mesh + outage + c.base})
			status, out, errs := run(t, "diff", base, writeMesh(t, []string{mesh + c.head}), "--fail-on", condition)
			if status != plugin.ExitYes || !regexp.MustCompile(c.want).MatchString(strings.Join(strings.Fields(out), " ")) {
				t.Errorf("%s: exit code %d, want 1 with %s:\n%s%s", condition, status, c.want, out, errs)
			}
			if outage != "" && !strings.Contains(out, "requests to old.books") {
				t.Errorf("%s: the outage is missing:\n%s", condition, out)
			}
		}
	}
}

func TestExampleHasAKnownClient(t *testing.T) {
	names := []string{"ads", "blog", "chat", "docs", "pay"}
	sidecar := writeMesh(t, []string{meshtest.Object("Sidecar", "books/default",
		"egress: [{hosts: [istio-system/*]}], outboundTrafficPolicy: {mode: REGISTRY_ONLY}")})
	for _, used := range names {
		mesh := meshtest.Namespaces("books") + bookService("front", used+".books")
		for _, name := range names {
			mesh += bookService(name, "localhost")
		}
		args := []string{"diff", "--base", writeMesh(t, []string{mesh}), "-f", sidecar, "--fail-on", "lost"}
		_, text, _ := run(t, args...)
		_, comment, _ := run(t, append(args, "-o", "markdown")...)
		example := regexp.MustCompile(`GET http://` + used + `\.books.*\n.*client: books/front`)
		if !example.MatchString(text) || !example.MatchString(comment) || strings.Count(text, "GET ") != 1 {
			t.Errorf("want one example, for %s:\n%s%s", used, text, comment)
		}
		if !strings.Contains(text, "- cluster outbound|80||"+used) {
			t.Errorf("no row names the cluster of %s:\n%s", used, text)
		}
		for _, other := range names {
			if regexp.MustCompile(`Also:.* `+other+`\.books:80`).MatchString(text) == (other == used) {
				t.Errorf("Also must name exactly the hosts other than %s:\n%s", used, text)
			}
		}
	}
}

// The new route also breaks a request that worked, so it shares its section with a failure that has a known client.
func TestExampleMatchesTheCondition(t *testing.T) {
	const toDesk = "{route: [{destination: {host: desk}}]}"
	mesh := meshtest.Namespaces("books") + bookService("desk", "ads.books")
	base := writeMesh(t, []string{mesh + bookService("ads", "localhost") + deskRoute(toDesk)})
	head := writeMesh(t, []string{mesh + deskRoute("{match: [{uri: {exact: /new}}], route: [{destination: {host: gone}}]}, "+toDesk)})
	for condition, want := range map[string]string{
		"unreachable,never": `(?s)\ABREAKING: requests to desk\.books/new .*BREAKING: requests to ads\.books`,
		"lost":              `(?s)\ABREAKING: requests to ads\.books .*BREAKING: requests to desk\.books/new`,
	} {
		_, out, errs := run(t, "diff", base, head, "--fail-on", condition)
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s: no match for %s in:\n%s%s", condition, want, out, errs)
		}
	}
}

func TestRowsCoverRenamedSubset(t *testing.T) {
	mesh := meshtest.Namespaces("books") + bookService("desk", "localhost") + bookService("shelf", "localhost") +
		deskRoute("{route: [{destination: {host: desk}}]}")
	withSubset := func(name string) string {
		rule := meshtest.Object("DestinationRule", "books/desk", "host: desk, subsets: [{name: "+name+", labels: {app: desk}}]")
		return writeMesh(t, []string{mesh + rule + bookService("ads"+name, "localhost")})
	}
	expectVerdict(t, plugin.ExitYes, `> cluster outbound\|80\|v1\|desk\S+ -> outbound\|80\|v2\|desk`, withSubset("v1"), withSubset("v2"))
}

// No proxy gains or loses a cluster, because neither side defines the Service.
func TestRowsOmitAssumedService(t *testing.T) {
	routedTo := func(destination string) string {
		route := deskRoute("{route: [{destination: {" + destination + "}}]}")
		return writeMesh(t, []string{meshtest.Namespaces("books") + bookService("desk", "localhost") + route})
	}
	const front = "host: front.other.svc.cluster.local, port: "
	inside, samePort, ownPort := routedTo("host: desk"), routedTo(front+"{number: 80}"), routedTo(front+"{number: 3000}")
	for _, sides := range [][2]string{{inside, samePort}, {samePort, inside}, {inside, ownPort}} {
		_, out, errs := run(t, "diff", sides[0], sides[1], "--fail-on", "lost")
		if regexp.MustCompile(`(?m)^  [-+] `).MatchString(out) || !strings.Contains(out, "~ virtual host desk.books") {
			t.Errorf("want a row for the route, and none for the resources of front.other:\n%s%s", out, errs)
		}
	}
}

// The route applies only to the sidecar in books. The one in shop only seems to gain the Service.
func TestAssumedServiceIsMarked(t *testing.T) {
	routedTo := func(destination string) string {
		route := meshtest.Object("VirtualService", "books/desk", "hosts: [desk]", "exportTo: [.]",
			"http: [{route: [{destination: {"+destination+"}}]}]")
		return writeMesh(t, []string{meshtest.Namespaces("books", "shop") + bookService("desk", "localhost") +
			meshtest.Workload{Name: "shop/web"}.String() + route})
	}
	base, head := routedTo("host: desk"), routedTo("host: front.other.svc.cluster.local, port: {number: 3000}")
	expectVerdict(t, noVerdict, `1 of 2 proxies changes.*cluster outbound\|3000\|\|front\S+ \(assumed Service\)`, base, head, "--all")
	expectVerdict(t, noVerdict, `"onlyAssumed": 1,.*"assumed": true`, base, head, "-o", "json")
}

func TestNewFragmentIsReported(t *testing.T) {
	mesh := meshtest.Namespaces("books") + bookService("desk", "localhost")
	directory := func(text string) string {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "mesh.yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	withFragment := mesh + "---\ntrafficPolicy: {tls: {mode: SIMPLE}}\n"
	for base, wantsWarning := range map[string]bool{mesh: true, withFragment: false} {
		status, out, errs := run(t, "diff", directory(base), directory(withFragment), "--fail-on", "lost")
		if status != plugin.ExitOK || strings.Contains(strings.Join(strings.Fields(out), " "), "is not a manifest") != wantsWarning {
			t.Errorf("exit code %d, want 0 and a warning: %t\n%s%s", status, wantsWarning, out, errs)
		}
	}
}
