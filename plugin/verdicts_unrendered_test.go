package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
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
	const helpers = "chart/templates/_helpers.tpl"
	withHelpers := func(base repository) repository {
		return base.edited(t, access, "sa/a", `{{ include "client" . }}`).
			edited(t, access, "namespace: shop", `namespace: {{ include "ns" . }} `).
			edited(t, route, "namespace: shop", `namespace: {{ include "ns" . }} `).with(repository{helpers: `{{/* Names. */}}
{{- define "ns" }}{{ "shop" }}{{ end }}
{{- define "client" }}sa/{{ include "account" . }}{{ end }}
{{/* The client. */}}
{{- define "account" }}web{{ end }}
{{- define "unused" }}old{{ end }}`})
	}
	disabled := helmfile.with(repository{
		"helmfile.yaml.gotmpl": "releases:\n- {name: api, chart: vendor/api, installed: false, values: [config/default.yaml, other.yaml]}\n" +
			"- {name: db, chart: vendor/db, values: [other.yaml]}\n",
		"config/default.yaml": "{service: {port: 80}, image: {tag: old}}",
	})
	conditional := disabled.edited(t, "helmfile.yaml.gotmpl", "installed: false", "condition: api.enabled").
		edited(t, "helmfile.yaml.gotmpl", "releases:",
			"environments: {default: {values: [{api: {enabled: false}}, 'git::https://git.example.com/a.git@a.yaml']}}\n---\nreleases:")
	const state, included = "helmfile.yaml.gotmpl", "releases/api.yaml"
	const releases = "releases:\n- name: api\n  chart: vendor/api\n  timeout: 60\n  values:\n  - other.yaml\n"
	withState := func(text string) repository {
		return helmfile.with(repository{
			state: text, included: "# API\nreleases:\n- name: api\n  chart: vendor/api\n  values: [{port: 80, tag: old}]\n",
		})
	}
	includes := func(condition string) repository {
		return withState("{{ if " + condition + " }}\nhelmfiles:\n- " + included + "\n{{ end }}\n")
	}
	staged := includes(`eq (requiredEnv "STAGE") "prod"`)
	regional := withState(releases + "{{ if eq (env \"REGION\") \"eu\" }}\n" +
		"  # Europe\n  - config/default.yaml\n  - port: 90\n  - tag: old\n{{ end }}\n")
	computed := withState("helmfiles:\n- releases/{{ requiredEnv \"APP\" }}.yaml\n")
	supplied := regional.edited(t, ".mesh-audit.yaml", "recursive: true", "recursive: true, var: [REGION=us]")
	const service, defaults, data = "chart/templates/service.yaml", "chart/values.yaml", "chart/files/client.txt"
	inline := listed.with(repository{service: "apiVersion: v1\nkind: Service\nmetadata: {name: extra, namespace: shop}\nspec:\n" +
		"  selector: {app: api{{ if .Values.policy }}-v1{{ end }} }\n  ports: [{name: http, port: 80}]\n" +
		"{{- if .Values.policy }}\n  tolerations:\n  - key: old\n{{- end }}\n"})
	sized := listed.edited(t, "deploy/on.yaml", "old", "old\ncpu: 1")
	reading := listed.edited(t, access, "sa/a", `sa/{{ .Values.client }}{{ .Files.Get "files/client.txt" }}`).
		edited(t, defaults, "{", "{client: web, spare: one, ").with(repository{data: "web", "chart/notes.txt": "old"})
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
		"no values":                        {optionalPolicy(""), access, "sa/a", "sa/b", noVerdict, true},
		"comment without values":           {optionalPolicy(""), access, "{{- end", "{{/* Note */}}\n{{- end", passes, false},
		"helper of a template that is off": {withHelpers(listed), helpers, "web", "cart", passes, true},
		"helper with only test values":     {withHelpers(tested), helpers, "web", "cart", noVerdict, true},
		"comment on a helper":              {withHelpers(tested), helpers, "The client", "A client", passes, false},
		"unused helper":                    {withHelpers(tested), helpers, "old", "new", passes, false},
		"refactoring of a shared helper":   {withHelpers(tested), helpers, `"shop"`, `lower "Shop"`, passes, false},
		"helper of another environment":    {withHelpers(both), helpers, "web", "cart", breaks, false},
		"values of a disabled release":     {disabled, "config/default.yaml", "80", "81", passes, true},
		"image of a disabled release":      {disabled, "config/default.yaml", "old", "new", passes, false},
		"values that two releases share":   {disabled, "other.yaml", "80", "81", passes, false},
		"release with an unknown switch":   {conditional, "config/default.yaml", "80", "81", noVerdict, true},
		"unlisted values":                  {listed, "deploy/on.yaml", "true", "false", noVerdict, true},
		"image in unlisted values":         {listed, "deploy/on.yaml", "old", "new", passes, false},
		"values of another environment":    {both, "deploy/on.yaml", "true", "false", passes, false},
		"values of an unreadable helmfile": {helmfile, "config/default.yaml", "80", "81", noVerdict, true},
		"beside an unreadable helmfile":    {helmfile, "other.yaml", "80", "81", passes, false},

		"computed include":                {computed, included, "80", "81", noVerdict, true},
		"pattern in an invalid helmfile":  {withState("helmfiles:\n- releases/*.yaml\nfoo: [\n"), included, "80", "81", noVerdict, true},
		"include behind a variable":       {staged, included, "80", "81", noVerdict, true},
		"image behind a variable":         {staged, included, "old", "new", passes, false},
		"comment behind a variable":       {staged, included, "# API", "# The API", passes, false},
		"beside a helmfile with a branch": {staged, "other.yaml", "80", "81", passes, false},
		"include that is off":             {includes("false"), included, "80", "81", passes, true},
		"branch on a variable":            {regional, state, "90", "91", noVerdict, true},
		"condition of that branch":        {regional, state, `"eu`, `"ap`, noVerdict, true},
		"values in that branch":           {regional, "config/default.yaml", "80", "81", noVerdict, true},
		"image in that branch":            {regional, state, "old", "new", passes, false},
		"comment in that branch":          {regional, state, "Europe", "EU", passes, false},
		"option outside that branch":      {regional, state, "60", "61", passes, false},
		"branch on a supplied variable":   {supplied, state, "90", "91", passes, true},
		"inline branch that is off":       {inline, service, "-v1", "-v2", passes, true},
		"harmless key in a branch":        {inline, service, "key: old", "key: new", passes, false},
		"default of a template":           {reading, defaults, "web", "cart", passes, true},
		"default that nothing reads":      {reading, defaults, "one", "two", passes, false},
		"file of a template":              {reading, data, "web", "cart", passes, true},
		"file that nothing reads":         {reading, "chart/notes.txt", "old", "new", passes, false},
		"unlisted key that nothing reads": {sized, "deploy/on.yaml", "1", "2", passes, false},
	} {
		t.Run(name, func(t *testing.T) {
			commitAll(t, c.base, c.base.edited(t, c.file, c.old, c.replacement))
			status, stdout, stderr := run(t, "diff", "--base", "HEAD^", "-o", "markdown")
			file := strings.ReplaceAll(c.file, "_", `\_`)
			isCause := strings.Contains(stdout, "INCOMPLETE: the edit was not analyzed") && strings.Contains(stdout, "**Cause:** "+file+"\n")
			isNamed := isCause || strings.Contains(stdout, file+": The edit was not analyzed")
			if status != c.status || isNamed != c.isNamed {
				t.Fatalf("exit code %d, want %d (named: %t):\n%s%s", status, c.status, c.isNamed, stdout, stderr)
			}
			if c.status != noVerdict {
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

func TestFilesOfAHelmfileThatIsNotEvaluated(t *testing.T) {
	const included = "releases/api.yaml"
	base := storefront.with(repository{
		"helmfile.yaml.gotmpl": "bases: [" + included + "]\n---\n{{ readFile (exec \"./pick.sh\" (list)) }}\n",
		included:               "releases:\n- {name: api, chart: vendor/api, values: [{port: 80}]}\n",
	})
	commitAll(t, base, base.edited(t, included, "80", "81"))
	_, stdout, stderr := run(t, "init", "--ci", "github")
	if strings.Contains(stdout, "--exclude") || !strings.Contains(stdout, "Do not require") {
		t.Errorf("init:\n%s%s", stdout, stderr)
	}
	status, stdout, _ := run(t, "diff", "--base", "HEAD^", "-o", "markdown")
	if status != noVerdict || !strings.Contains(stdout, "the edit of "+included) {
		t.Errorf("exit code %d:\n%s", status, stdout)
	}
	repository{".mesh-audit.yaml": "{fail-on: lost, environments: {default: {filename: [.], recursive: true, exclude: ['helmfile*']}}}"}.
		write(t, ".")
	status, stdout, _ = run(t, "diff", "--base", "HEAD^", "-o", "markdown")
	if !strings.Contains(stdout, "in no environment that was checked: "+included) {
		t.Errorf("exit code %d without the helmfile:\n%s", status, stdout)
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

// Release de8dcf2e wrote the entries with --accept.
func TestStoredEntriesForUnrenderedTemplates(t *testing.T) {
	const access = "chart/templates/access.yaml"
	const release = "HelmRelease/shop/api"
	declared := optionalPolicy("").with(repository{"deploy/off.yaml": "", "deploy/on.yaml": ""})
	alone := declared.with(repository{
		".mesh-audit.yaml": "{fail-on: lost, accepted: accepted, environments: {default: {filename: [.], recursive: true}}}",
	})
	beside := alone.with(repository{"chart/values-prod.yaml": "policy: false"})
	upgrade := alone.edited(t, access, ".Values.policy", ".Release.IsUpgrade")
	client := beside.edited(t, access, "sa/a", "sa/{{ .Values.client }}").edited(t, "chart/values.yaml", "{", "{client: web, ")
	flux := alone.with(repository{
		"release.yaml": localRelease("shop/api", "{kind: ConfigMap, name: absent}"), "chart/templates/route.yaml": "",
		"chart/templates/all.yaml": meshtest.Workload{Name: "shop/api"}.String(),
	})
	uninstalled := storefront.with(repository{".mesh-audit.yaml": alone[".mesh-audit.yaml"]})
	edit := func(base repository) repository { return base.edited(t, access, "sa/a", "sa/b") }
	removal := repository{access: ""}
	for name, c := range map[string]struct {
		base, head   repository
		name, digest string
	}{
		"release without values": {declared, edit(declared), access, "69683bfd"},
		"chart without values":   {alone, edit(alone), access, "69683bfd"},
		"removal":                {alone, alone.with(removal), access, "9211b4d7"},
		"beside values":          {beside, edit(beside), access, "77038af0"},
		"removal beside values":  {beside, beside.with(removal), access, "53f12939"},
		"default value":          {client, client.edited(t, "chart/values.yaml", "web", "cart"), access, "64450ccf"},
		"cluster state":          {upgrade, edit(upgrade), access, "1b536ff7"},
		"new with cluster state": {upgrade.with(removal), upgrade, access, "00203fbd"},
		"missing values":         {flux, edit(flux), release, "fd6fa96c"},
		"removed release":        {flux, uninstalled, release, "fd6fa96c"},
	} {
		t.Run(name, func(t *testing.T) {
			commitAll(t, c.base, c.head)
			status, stdout, _ := run(t, "diff", "--base", "HEAD^", "-o", "markdown")
			if status != noVerdict || !strings.Contains(stdout, access) || strings.Contains(stdout, "more reason") {
				t.Errorf("exit code %d, want one reason:\n%s", status, stdout)
			}
			repository{"accepted/stored.yaml": "apiVersion: mesh-audit/v1alpha1\nkind: AcceptedChange\nreason: Reviewed\n" +
				"unanalyzed: [{name: " + c.name + ", digest: " + c.digest + "}]"}.write(t, ".")
			status, stdout, stderr := run(t, "diff", "--base", "HEAD^", "-o", "markdown")
			if status != passes || strings.Contains(stdout, "matches no result") {
				t.Errorf("exit code %d with the stored entry:\n%s%s", status, stdout, stderr)
			}
		})
	}
}

// Helm installs neither version for the release that enables the template, so the other release's values are not the reason.
func TestEditOfInvalidTemplateIsNotBlamedOnValues(t *testing.T) {
	const template = "chart/templates/route.yaml"
	const absent = "{kind: ConfigMap, name: absent}"
	base := storefront.with(chartWith("{}", appWithService("shop/api"))).with(repository{
		"releases.yaml": localRelease("shop/public", absent) + localRelease("shop/private", absent),
		template: "{{ if eq .Release.Name \"public\" }}\n# {{ index (split \"/\" \"a/b\") 1 }}\n" +
			publicRoute("shop/api", "api.example.com", "api") + "{{ end }}",
	})
	status, output := checkLastCommit(t, base, base.edited(t, template, "10s", "20s"))
	if status != passes || !strings.Contains(output, template+": This template is invalid") || strings.Contains(output, "The edit was not") {
		t.Errorf("exit code %d:\n%s", status, output)
	}
}

func TestHeadlineCountsASharedReasonOnce(t *testing.T) {
	const access, second = "chart/templates/access.yaml", "chart/templates/second.yaml"
	base := optionalPolicy("")
	base[second] = strings.Replace(base[access], "name: api", "name: second", 1)
	commitAll(t, base, base.edited(t, access, "sa/a", "sa/b").edited(t, second, "sa/a", "sa/b"))
	_, stdout, _ := run(t, "diff", "--base", "HEAD^", "-o", "markdown")
	if strings.Count(stdout, "INCOMPLETE") != 1 || !strings.Contains(stdout, access) || !strings.Contains(stdout, second) {
		t.Error(stdout)
	}
}

func TestActionForAnErrorBeforeTheChange(t *testing.T) {
	repaired := storefront.with(repository{"app/kustomization.yaml": "resources: [api.yaml]", "app/api.yaml": appWithService("shop/api")})
	t.Chdir(t.TempDir()) // without Git, there is no earlier valid version to compare with
	repaired.edited(t, "app/kustomization.yaml", "]", ", absent.yaml]").write(t, "old")
	repaired.write(t, "new")
	status, stdout, _ := run(t, "diff", "old", "new", "-R", "--fail-on", "lost", "-o", "markdown")
	if status != noVerdict || !strings.Contains(stdout, "**Next:** Set --base to the last valid revision") {
		t.Errorf("exit code %d:\n%s", status, stdout)
	}
}
