package plugin_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/plugin"
)

func TestDiffGateNeedsProof(t *testing.T) {
	rewriting := func(target, allowed string) string {
		return behind("{match: [{uri: {exact: /cart}}], rewrite: {uri: "+target+"}, route: [{destination: {host: cart}}]}") +
			policy("AuthorizationPolicy", "cart", "{selector: {matchLabels: {app: cart}}, rules: [{to: [{operation: {paths: ["+allowed+"]}}]}]}")
	}
	var services string
	for i := range 10 {
		services += fmt.Sprintf("\n---\napiVersion: v1\nkind: Service\nmetadata: {name: s%d, namespace: web}\nspec: {ports: [{port: 80}]}", i)
	}
	v1, valid, invalid := rewriting("/v1", "/v1"), behind(toCart+", "+onlyPath), behind(toCart+", "+onlyPath+", {")
	for name, c := range map[string]struct {
		base, head, condition string
		status                int
		want                  string
	}{
		"rewrite and policy depend on each other": {
			v1, rewriting("/v2", "/v2"), "unsafe-order", plugin.ExitYes, `No order is safe.*a\.example\.com/cart have this outcome: 403`,
		},
		"policy allows both paths": {v1, rewriting("/v2", "/v1, /v2") + services, "unsafe-order", plugin.ExitOK, `No new failures`},
		"rewrite must come first": {
			rewriting("/v1", "/v1, /v2"), rewriting("/v2", "/v2"), "unsafe-order,never", plugin.ExitOK,
			`1\. apply VirtualService web/shop 2\. apply AuthorizationPolicy web/cart`,
		},
		"too many states": {
			v1, rewriting("/v2", "/v2") + services, "unsafe-order,never", plugin.ExitUnread, `after it checked 256 .*/cart have this outcome: 403`,
		},
		"invalid head": {valid, invalid, "lost", plugin.ExitUnread, `^INCOMPLETE: a manifest could not be read`},
		// The cluster still runs the valid revision, so this repair removes a working route.
		"repair of an invalid base":         {invalid, behind(toCart), "lost", plugin.ExitUnread, `set --base to the last valid revision`},
		"repair against the valid revision": {valid, behind(toCart), "lost", plugin.ExitYes, `^BREAKING.*/hostname`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			base, head := writeMesh(t, []string{c.base}), writeMesh(t, []string{c.head})
			args := []string{"diff", "--base", base, "--head", head, "--fail-on", c.condition}
			if c.status == plugin.ExitOK { // only a matching condition shows the order by default
				args = append(args, "--all")
			}
			status, out, errs := run(t, args...)
			if status != c.status || !regexp.MustCompile(c.want).MatchString(strings.Join(strings.Fields(out), " ")) {
				t.Errorf("got exit code %d, want %d and %s in\n%s%s", status, c.status, c.want, errs, out)
			}
		})
	}
}
