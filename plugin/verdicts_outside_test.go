package plugin_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

func TestFilesOutsideTheEnvironments(t *testing.T) {
	const (
		settings = ".mesh-audit.yaml"
		old      = "legacy/route.yaml"
		warning  = "WARNING: the change"
		added    = "no environment reads this file"
	)
	mesh := strings.Join(slices.Sorted(maps.Values(storefront)), "")
	lock := meshtest.Object("AuthorizationPolicy", "shop/lock")
	template := "{{- if .Values.enabled }}\n" + strings.TrimPrefix(lock, "---\n") + "{{- end }}\n"
	base := repository{
		settings: "fail-on: lost\nenvironments:\n" +
			"  prod: {filename: [prod], exclude: [./scratch, templates]}\n  staging: {filename: [staging], exclude: [drafts]}\n",
		"prod/all.yaml": mesh, "staging/all.yaml": mesh, "staging/spare.yaml": publicRoute("shop/spare", "spare.example.com", "web"),
		old: publicRoute("shop/old", "old.example.com", "web"), "legacy/lock.yaml.j2": template,
		"examples/route.yaml": publicRoute("shop/example", "example.example.com", "web"),
	}
	locked := base.with(repository{"security/lock.yaml": lock})
	broken := base.with(repository{"prod/kustomization.yaml": "resources: [all.yaml, missing.yaml]"})
	dump := base.edited(t, settings, "[staging]", "[staging], on: cluster.yaml").with(repository{"cluster.yaml": mesh})
	for _, test := range []struct {
		name       string
		base, head repository
		untracked  repository
		status     int
		headline   string // empty if it must not mention the file
	}{
		{name: "new policy", head: locked, status: noVerdict, headline: added},
		{name: "new chart", status: noVerdict, headline: added, head: base.with(repository{
			"forum/Chart.yaml": "{apiVersion: v2, name: forum, version: 1.0.0}", "forum/templates/lock.yaml": template,
		})},
		{name: "appended policy", head: base.with(repository{old: base[old] + lock}), status: noVerdict, headline: added},
		{name: "copy", head: base.with(repository{"new/route.yaml": base[old]}), status: noVerdict, headline: added},
		{name: "moved from the examples", status: noVerdict, headline: added,
			head: base.with(repository{"examples/route.yaml": "", "new/route.yaml": base["examples/route.yaml"]})},
		{name: "the default environment is broken", base: broken, status: noVerdict, headline: added,
			head: broken.with(repository{"security/lock.yaml": lock})},
		{name: "added with its path", head: locked.edited(t, settings, "[prod]", "[prod, security]"), status: breaks},

		{name: "excluded", head: base.with(repository{"scratch/a/lock.yaml": lock})},
		{name: "excluded by an unchanged environment", head: base.with(repository{"team/drafts/lock.yaml": lock})},
		{name: "sample", head: base.with(repository{"examples/lock.yaml": lock})},
		{name: "other kind", head: base.with(repository{"forum/app.yaml": appWithService("forum/web")})},
		{name: "in another environment", head: base.with(repository{"staging/new.yaml": base[old]})},
		{name: "in a new environment", head: base.with(repository{settings: base[settings] + "  qa: {filename: [qa]}\n", "qa/all.yaml": mesh})},
		{name: "in the dump of a cluster", base: dump, head: dump.with(repository{"cluster.yaml": mesh + base[old]})},
		{name: "comment", head: base.with(repository{old: "# Retired.\n" + base[old]})},
		{name: "moved", head: base.with(repository{old: "", "retired/route.yaml": base[old]})},

		{name: "edited", head: base.edited(t, old, "old.example", "older.example"), status: noVerdict, headline: added},
		{name: "renamed resource", head: base.edited(t, old, "name: old", "name: older"), status: noVerdict, headline: added},
		{name: "edited template", head: base.edited(t, "legacy/lock.yaml.j2", "enabled", "locked"), status: noVerdict, headline: added},
		{name: "deleted", head: base.with(repository{old: ""}), status: noVerdict, headline: "accept the deletion"},
		{name: "untracked", head: base, untracked: repository{"lock.yaml": lock}, headline: warning + " to lock.yaml"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if test.base == nil {
				test.base = base
			}
			commitAll(t, test.base, test.head)
			test.untracked.write(t, ".")
			status, stdout, stderr := run(t, "diff", "--base", "HEAD^")
			text := strings.Join(strings.Fields(stdout), " ")
			isWrong := !strings.Contains(text, test.headline) || test.headline == "" && strings.Contains(text, "no environment reads")
			if status != test.status || isWrong {
				t.Errorf("exit code %d, want %d with %q:\n%s%s", status, test.status, test.headline, stdout, stderr)
			}
		})
	}

	t.Run("accepted", func(t *testing.T) {
		commitAll(t, base, locked)
		run(t, "diff", "--base", "HEAD^", "--accepted", ".accepted", "--accept", "Another pipeline checks it.")
		status, stdout, _ := run(t, "diff", "--base", "HEAD^", "--accepted", ".accepted")
		if status != passes {
			t.Errorf("exit code %d:\n%s", status, stdout)
		}
		locked.with(repository{"security/lock.yaml": lock + base[old]}).write(t, ".")
		status, stdout, _ = run(t, "diff", "--base", "HEAD^", "--accepted", ".accepted")
		if status != noVerdict {
			t.Errorf("the acceptance covers another resource:\n%s", stdout)
		}
	})
}
