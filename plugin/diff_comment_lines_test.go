package plugin_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestCommentLinesSayWhatHappens(t *testing.T) {
	books := meshtest.Namespaces("books") + bookService("desk", "shelf.books") + bookService("shelf", "localhost")
	token := meshtest.Object("RequestAuthentication", "books/desk", "selector: {matchLabels: {app: desk}}",
		`jwtRules: [{issuer: login.example, jwks: '{"keys": [{"kty": "oct", "alg": "HS256", "k": "ZXhhbXBsZQ"}]}'}]`)
	needsToken := meshtest.Object("AuthorizationPolicy", "books/desk", "selector: {matchLabels: {app: desk}}",
		"rules: [{from: [{source: {requestPrincipals: ['*']}}]}]")
	strict := meshtest.Object("PeerAuthentication", "books/default", "mtls: {mode: STRICT}")
	for name, c := range map[string]struct {
		before, after string
		want          []string
	}{
		"redirect":        {"", deskRoute("{redirect: {authority: x.example}}"), []string{`different response: redirected to`, `!:0\b`}},
		"direct response": {"", deskRoute("{directResponse: {status: 200}}"), []string{`different response: direct response 200`}},
		"removed policy":  {closingPolicy("desk"), "", []string{`is opened to .*\(AuthorizationPolicy books/desk removed in `}},
		"removed token":   {token + needsToken, token, []string{`desk\.books is opened to .*, now without a JWT`}},
		"plaintext":       {strict, "", []string{`Removed filter chains of the inbound listener`}},
		"passthrough": {"", meshtest.Object("Sidecar", "books/default", "egress: [{hosts: [books/desk.books.svc.cluster.local]}]"),
			[]string{`passthrough traffic from books/desk\.`, `The result is passthrough`}},
	} {
		t.Run(name, func(t *testing.T) {
			_, comment := diffManifests(t, books+c.before, books+c.after, "-o", "markdown")
			expectText(t, comment, c.want...)
		})
	}
}

func TestOmittedRoutesFromOutsideAreNamed(t *testing.T) {
	base := registryOnlyMesh + gatewayWithHosts("LoadBalancer", "'*'")
	var routes string
	for i := range 7 {
		name := fmt.Sprint("app", i)
		base += httpApplication("shop/" + name)
		routes += routeFromOutside("shop/"+name, name+".example.com", name)
	}
	_, comment := diffManifests(t, base, base+routes, "-o", "markdown")
	expectText(t, comment, `2 more, .*\(app5\.example\.com, app6\.example\.com\)`, `!blackhole`)
}

func TestRemovalsWithoutClientsShareAFinding(t *testing.T) {
	kept := meshtest.Namespaces("books") + bookService("desk", "localhost")
	removed := bookService("archive", "localhost") + bookService("index", "localhost") + bookService("viewer", "localhost")
	_, text := diffManifests(t, kept+removed, kept)
	if n := strings.Count(text, "Next:"); n != 1 {
		t.Errorf("the report has %d next steps:\n%s", n, text)
	}
	expectText(t, text, `archive\.books`, `index\.books`, `viewer\.books`)
}

func TestSeveralFindingsLeaveRoomForProxies(t *testing.T) {
	base := newStore()
	head := base.with(internalShare, unknownOutage, publicShare, knownOutage)
	t.Setenv("COLUMNS", "100")
	_, text, _ := run(t, "diff", base.save(t), head.save(t), "--fail-on", "lost")
	lines := strings.Split(text, "\n")
	expectText(t, strings.Join(lines[:min(24, len(lines))], "\n"), `Proxy configuration: .*\n  - cluster`)
}

func TestEqualEditsShareACause(t *testing.T) {
	base := repository{
		".mesh-audit.yaml": "fail-on: [lost]\nenvironments: {prod: {filename: [prod]}, staging: {filename: [staging]}}\n",
	}
	head := repository{}
	for _, name := range []string{"prod", "staging"} {
		base[name+"/mesh.yaml"] = meshtest.Namespaces("books") + bookService("desk", "shelf.books") + bookService("shelf", "localhost")
		head[name+"/policy.yaml"] = closingPolicy("shelf")
	}
	commitAll(t, base, base.with(head))
	const files = `\(prod/policy.yaml:2, staging/policy.yaml:2\)`
	expectText(t, lastCommitReport(t, "markdown"), `Cause:.* added `+files, `Next:.*`+files, `!(?s)Next:.*Next:`)
}
