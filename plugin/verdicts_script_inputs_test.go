package plugin_test

import "testing"

func TestInputsOfApplyScript(t *testing.T) {
	base := storefront.with(repository{
		"route.yaml": publicRoute("shop/web", "www.${DOMAIN}", "web"),
		"db.yaml":    "apiVersion: v1\nkind: Service\nmetadata: {name: db}\nspec: {ports: [{name: tcp, port: 5432}]}\n",
		"deploy.sh":  "export DOMAIN=example.com\nTAG=v1\nenvsubst < route.yaml | kubectl apply -f -\nkubectl apply -n shop -f db.yaml\n",
	})
	for old, want := range map[string]int{"example": noVerdict, "shop": noVerdict, "v1": passes} {
		if status, output := checkLastCommit(t, base, base.edited(t, "deploy.sh", old, "other")); status != want {
			t.Errorf("replaced %s: exit code %d, want %d:\n%s", old, status, want, output)
		}
	}
}

func TestScriptStartsToApplyTemplate(t *testing.T) {
	base := storefront.with(repository{
		"admin.yaml.j2": publicRoute("shop/admin", "admin.{{ domain }}", "web"),
		"deploy.sh":     "kubectl apply -f route.yaml\necho done\n",
	})
	head := base.edited(t, "deploy.sh", "echo done", "j2 admin.yaml.j2 | kubectl apply -f -")
	if status, output := checkLastCommit(t, base, head); status != noVerdict {
		t.Errorf("exit code %d, want %d:\n%s", status, noVerdict, output)
	}
}
