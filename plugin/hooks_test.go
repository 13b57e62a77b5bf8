package plugin_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

const databaseURL = "'postgres://db.vendor.example:5432/app'"

var (
	migrationJob = "---\napiVersion: batch/v1\nkind: Job\nmetadata: {name: migrate, namespace: shop, annotations: {HOOK}}\n" +
		"spec: {template: {metadata: {labels: {app: migrate}}, spec: {restartPolicy: Never, containers: [{name: app, image: app, " +
		"env: [{name: DB_URL, value: " + databaseURL + "}]}]}}}\n"
	hookEntry = "---\napiVersion: networking.istio.io/v1\nkind: ServiceEntry\nmetadata: {name: db, namespace: shop, annotations: {HOOK}}\n" +
		"spec: {hosts: [db.vendor.example], resolution: DNS, ports: [{number: 5432, name: tcp, protocol: TCP}]}\n"
	databaseClient = strings.Replace(meshtest.Workload{Name: "shop/reports"}.String(), "image: app",
		"image: app, env: [{name: DB_URL, value: "+databaseURL+"}]", 1)
)

func asHelmHook(manifest, events, weight string) string {
	return strings.Replace(manifest, "HOOK",
		"helm.sh/hook: '"+events+"', helm.sh/hook-weight: '"+weight+"', helm.sh/hook-delete-policy: hook-succeeded", 1)
}

func asArgoHook(manifest, phase, wave string) string {
	const prefix = "argocd.argoproj.io/"
	return strings.Replace(manifest, "HOOK",
		prefix+"hook: "+phase+", "+prefix+"sync-wave: '"+wave+"', "+prefix+"hook-delete-policy: HookSucceeded", 1)
}

// hookRepository has a mesh that blocks unknown hosts, and a chart with some manifests.
func hookRepository(t *testing.T, manifests string, usesArgo bool) string {
	t.Helper()
	mesh := meshtest.Namespace("istio-system") + meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String() +
		meshtest.MeshConfig("outboundTrafficPolicy: {mode: REGISTRY_ONLY}")
	if usesArgo {
		mesh += "---\n{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: shop, namespace: argocd}, spec: {" +
			"source: {repoURL: 'https://git.example/deploy.git', path: shop}, syncPolicy: {automated: {prune: true}}, " +
			"destination: {server: 'https://kubernetes.default.svc', namespace: shop}}}\n"
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"mesh.yaml": mesh, "shop/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}",
		"shop/templates/all.yaml": meshtest.Workload{Name: "shop/cart"}.String() + manifests,
	} {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// The order of hooks comes from execHook in Helm's pkg/action/hooks.go, and from Argo CD's documentation of sync waves.
func TestJobSeesItsSiblingHooks(t *testing.T) {
	const pre = "pre-install,pre-upgrade"
	job, entry := asHelmHook(migrationJob, pre, "0"), asHelmHook(hookEntry, pre, "-5")
	lasting := strings.Replace(hookEntry, "HOOK", "", 1)
	withSettings := strings.Replace(job, "env: [{name: DB_URL, value: "+databaseURL+"}]", "envFrom: [{configMapRef: {name: db}}]", 1) +
		asHelmHook("---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: db, namespace: shop, annotations: {HOOK}}, "+
			"data: {DB_URL: "+databaseURL+"}}\n", pre, "-5")
	laterJob := asHelmHook(strings.ReplaceAll(migrationJob, "migrate", "seed"), "post-install", "0")
	withoutProxy := strings.Replace(job, "app: migrate", "app: migrate, sidecar.istio.io/inject: 'false'", 1)
	generated := strings.Replace(asArgoHook(migrationJob, "Sync", "0"), "name: migrate", "generateName: migrate-", 1)
	for name, c := range map[string]struct {
		base, head string
		usesArgo   bool
		status     int
	}{
		"no entry":               {head: job, status: breaks},
		"earlier entry":          {head: job + entry},
		"same weight, name":      {head: job + asHelmHook(hookEntry, pre, "0")},
		"later entry":            {head: job + asHelmHook(hookEntry, pre, "5"), status: breaks},
		"entry of one event":     {head: job + asHelmHook(hookEntry, "pre-install", "-5"), status: breaks},
		"Job of another event":   {head: job + entry + laterJob, status: breaks},
		"lasting client":         {head: job + entry + databaseClient, status: breaks},
		"entry becomes a hook":   {base: job + lasting + databaseClient, head: job + entry + databaseClient, status: breaks},
		"entry is deleted":       {base: job + entry, head: job, status: breaks},
		"entry is edited":        {base: job + entry, head: job + strings.Replace(entry, "5432", "5433", 1), status: breaks},
		"repair":                 {base: job, head: job + entry},
		"both are deleted":       {base: job + entry},
		"address in a ConfigMap": {head: withSettings, status: breaks},
		"ConfigMap and entry":    {head: withSettings + entry},
		"Job without a proxy":    {head: withoutProxy + entry},
		"earlier phase":          {head: generated + asArgoHook(hookEntry, "PreSync", "9"), usesArgo: true},
		"later wave":             {head: generated + asArgoHook(hookEntry, "Sync", "1"), usesArgo: true, status: breaks},
		"Helm hooks in a sync":   {head: job + asHelmHook(hookEntry, "pre-install", "0"), usesArgo: true},
	} {
		t.Run(name, func(t *testing.T) {
			base, head := hookRepository(t, c.base, c.usesArgo), hookRepository(t, c.head, c.usesArgo)
			outageMesh{T: t}.expect(c.status, "", "diff", base, head, "-R", "--fail-on", "lost,unreachable")
		})
	}
	dir := hookRepository(t, job+entry+databaseClient, false)
	for client, status := range map[string]int{"shop/migrate": passes, "shop/reports": breaks} {
		outageMesh{T: t}.expect(status, "", "explain", client, "tcp://db.vendor.example:5432", "-R", "-f", dir)
	}
}

// Helm waits for the Jobs of pre-upgrade hooks before it updates any ordinary resource (pkg/action/upgrade.go).
func TestEarlyJobSeesTheBase(t *testing.T) {
	entry := strings.Replace(hookEntry, "HOOK", "", 1)
	early, preSync := asHelmHook(migrationJob, "pre-upgrade", "0"), asArgoHook(migrationJob, "PreSync", "0")
	const searchURL = "env: [{name: SEARCH_URL, value: 'http://search'}, "
	const reportsURL = "env: [{name: REPORTS_URL, value: 'postgres://pg:5432/x'}, "
	database := func(name string) string {
		return meshtest.Workload{Name: "shop/" + name}.String() +
			meshtest.Object("Service", "shop/"+name, "selector: {app: "+name+"}, ports: [{name: tcp, port: 5432}]")
	}
	onlyAllows := func(account string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/pg",
			"selector: {matchLabels: {app: pg}}, rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/"+account+"]}}]}]")
	}
	inCluster := strings.NewReplacer("db.vendor.example", "pg", "restartPolicy", "serviceAccountName: migrate, restartPolicy").Replace(early)
	withoutProxy := strings.Replace(inCluster, "app: migrate", "app: migrate, sidecar.istio.io/inject: 'false'", 1)
	strict := meshtest.Object("PeerAuthentication", "shop/strict", "mtls: {mode: STRICT}")
	search, deployed := appWithService("shop/search"), early+databaseClient+entry
	for name, c := range map[string]struct {
		base, head string
		usesArgo   bool
		status     int
	}{
		"entry comes later":              {head: early + entry, status: breaks},
		"entry exists":                   {base: entry, head: early + entry},
		"entry is being edited":          {base: entry, head: early + strings.Replace(entry, "name: tcp", "name: tcp-db", 1)},
		"all containers gain a variable": {base: deployed, head: strings.ReplaceAll(deployed, "env: [", searchURL) + search},
		"only the Job gains it":          {base: deployed, head: strings.Replace(deployed, "env: [", searchURL, 1) + search, status: breaks},
		"the database moves":             {base: deployed, head: strings.ReplaceAll(deployed, "db.vendor", "sql.provider"), status: breaks},
		"it moves to a new variable": {
			base: deployed, head: strings.NewReplacer("db.vendor", "sql.provider", "DB_URL", "SQL_URL").Replace(deployed), status: breaks,
		},
		"it moves while all gain a variable": {
			base: deployed + database("sql"),
			head: strings.NewReplacer("db.vendor.example", "sql", "env: [", reportsURL).Replace(early+databaseClient) +
				entry + database("sql") + database("pg"),
		},
		"the server admits it later": {
			base: database("pg") + onlyAllows("web"), head: inCluster + database("pg") + onlyAllows("migrate"), status: breaks,
		},
		"the server accepts plaintext later": {base: database("pg") + strict, head: withoutProxy + database("pg"), status: breaks},
		"later Job":                          {head: asHelmHook(migrationJob, "post-upgrade", "0") + entry},
		"PreSync":                            {head: preSync + entry, usesArgo: true, status: breaks},
		"PostSync":                           {head: asArgoHook(migrationJob, "PostSync", "0") + entry, usesArgo: true},
	} {
		t.Run(name, func(t *testing.T) {
			base, head := hookRepository(t, c.base, c.usesArgo), hookRepository(t, c.head, c.usesArgo)
			for _, checkout := range []string{base, head} { // only a checkout is an upgrade of another one
				write(t, filepath.Join(checkout, ".mesh-audit.yaml"), "environments: {prod: {filename: [.], recursive: true}}")
			}
			outageMesh{T: t}.expect(c.status, "", "diff", base, head, "--fail-on", "lost,unreachable")
		})
	}
}

// Each change gets the same result with and without a hook that it does not edit.
func TestUnchangedHookChangesNoVerdict(t *testing.T) {
	route := strings.Replace(storefront["route.yaml"], "number: 80", "number: {{ .Values.port }}", 1)
	plain := storefront.with(chartWith("port: 80", route)).with(repository{"route.yaml": ""})
	hooks := map[string]string{
		"none":          "",
		"early Job":     asHelmHook(migrationJob, "pre-upgrade", "0"),
		"Job and entry": asHelmHook(migrationJob, "pre-upgrade", "0") + asHelmHook(hookEntry, "pre-upgrade", "-5"),
	}
	for name, c := range map[string]struct {
		edit   repository
		status int
	}{
		"harmless values file": {repository{"chart/values-staging.yaml": "timeout: 9s"}, passes},
		"breaking values file": {repository{"chart/values-staging.yaml": "port: 81"}, noVerdict},
		"breaking value":       {repository{"chart/values.yaml": "port: 81"}, breaks},
		"new Service":          {repository{"chart/templates/blog.yaml": appWithService("shop/blog")}, passes},
		"unrendered release":   {repository{"wiki.yaml": remoteRelease("docs/wiki", "{route: {gateways: [edge/public]}}")}, noVerdict},
	} {
		for hookName, hook := range hooks {
			t.Run(name+"/"+hookName, func(t *testing.T) {
				base := plain.with(repository{"chart/templates/hook.yaml": hook})
				if status, output := checkLastCommit(t, base, base.with(c.edit)); status != c.status {
					t.Errorf("exit code %d, want %d:\n%s", status, c.status, output)
				}
			})
		}
	}
}
