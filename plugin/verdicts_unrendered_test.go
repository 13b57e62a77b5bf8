package plugin_test

import (
	"strings"
	"testing"
)

// optionalPolicy has a chart whose policy is off by default.
func optionalPolicy(environments ...string) repository {
	settings := "fail-on: lost\naccepted: accepted\nenvironments:\n"
	for i, values := range environments {
		settings += "  " + []string{"default", "second"}[i] + ": {filename: [.], recursive: true, " +
			"releases: [{name: api, chart: ./chart, namespace: shop, values: [" + values + "]}]}\n"
	}
	route := strings.Replace(publicRoute("shop/api", "api.example.com", "api"),
		"hosts:", "\n{{- if .Values.policy }}\n  exportTo: [edge],\n{{- end }}\n  hosts:", 1)
	return storefront.with(chartWith("{policy: false, image: a}", appWithService("shop/api"))).with(repository{
		".mesh-audit.yaml":            settings + "default-environment: default\n",
		"chart/templates/route.yaml":  route,
		"chart/templates/access.yaml": "{{- if .Values.policy }}\n" + allowOnly("shop/api", "cluster.local/ns/a/sa/a") + "{{- end }}\n",
		"chart/ci/values.yaml":        "image: test",
		"deploy/off.yaml":             "policy: false",
		"deploy/on.yaml":              "policy: true\nimage: old",
	})
}

func TestUnrenderedEditsAreNamed(t *testing.T) {
	const access, route = "chart/templates/access.yaml", "chart/templates/route.yaml"
	listed := optionalPolicy("deploy/off.yaml")
	tested := optionalPolicy("chart/ci/values.yaml")
	both := optionalPolicy("chart/ci/values.yaml, deploy/off.yaml", "deploy/on.yaml")
	helmfile := storefront.with(repository{
		".mesh-audit.yaml":     "{fail-on: lost, accepted: accepted, environments: {default: {filename: [.], recursive: true}}}",
		"helmfile.yaml.gotmpl": "{{ unknown }}\nreleases:\n- {name: api, chart: vendor/api, values: ['config/{{ .Environment.Name }}.yaml']}\n",
		"config/default.yaml":  "service: {port: 80}",
		"other.yaml":           "service: {port: 80}",
	})
	for name, c := range map[string]struct {
		base                   repository
		file, old, replacement string
		status                 int
		isNamed                bool
	}{
		"template that is off":             {listed, access, "sa/a", "sa/b", passes, true},
		"branch that is off":               {listed, route, "[edge]", "[shop]", passes, true},
		"only test values":                 {tested, access, "sa/a", "sa/b", noVerdict, true},
		"refactoring":                      {tested, route, "10s", `{{ "10s" }}`, passes, false},
		"template of another environment":  {both, route, "[edge]", "[edge, shop]", passes, false},
		"unlisted values":                  {listed, "deploy/on.yaml", "true", "false", noVerdict, true},
		"image in unlisted values":         {listed, "deploy/on.yaml", "old", "new", passes, false},
		"values of another environment":    {both, "deploy/on.yaml", "true", "false", passes, false},
		"values of an unreadable helmfile": {helmfile, "config/default.yaml", "80", "81", noVerdict, true},
		"beside an unreadable helmfile":    {helmfile, "other.yaml", "80", "81", passes, false},
	} {
		t.Run(name, func(t *testing.T) {
			commitAll(t, c.base, c.base.edited(t, c.file, c.old, c.replacement))
			status, stdout, stderr := run(t, "diff", "--base", "HEAD^", "-o", "markdown")
			if status != c.status || strings.Contains(stdout, c.file+": The edit was not analyzed") != c.isNamed {
				t.Fatalf("exit code %d, want %d (named: %t):\n%s%s", status, c.status, c.isNamed, stdout, stderr)
			}
			if c.status == passes {
				return
			}
			accepting, _, _ := run(t, "diff", "--base", "HEAD^", "--accept", "Reviewed")
			status, stdout, _ = run(t, "diff", "--base", "HEAD^")
			if accepting != passes || status != passes || strings.Contains(stdout, "matches no result") {
				t.Errorf("exit codes %d and %d with an acceptance:\n%s", accepting, status, stdout)
			}
			c.base.edited(t, c.file, c.old, c.replacement+"1").write(t, ".")
			status, stdout, _ = run(t, "diff", "--base", "HEAD^")
			if status != noVerdict {
				t.Errorf("the acceptance covers another edit:\n%s", stdout)
			}
		})
	}
}

func TestUnrenderedEditWithoutGit(t *testing.T) {
	base := optionalPolicy().with(repository{".mesh-audit.yaml": ""})
	t.Chdir(t.TempDir())
	base.write(t, "old")
	base.edited(t, "chart/templates/access.yaml", "sa/a", "sa/b").write(t, "new")
	status, stdout, stderr := run(t, "diff", "old", "new", "-R", "--values", "old/deploy/off.yaml", "--fail-on", "lost")
	if status != passes || !strings.Contains(stdout, "access.yaml") {
		t.Errorf("exit code %d:\n%s%s", status, stdout, stderr)
	}
}
