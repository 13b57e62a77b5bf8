package plugin_test

import (
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

var closedRepository = repository{
	settingsFile: "environments: {prod: {filename: [.], recursive: true}}",
	"mesh.yaml":  closedShop + meshtest.Namespace("istio-system") + appWithService("shop/db"),
}

// earlyJob returns a Job that runs before the other resources of its release, with some fields in its container.
func earlyJob(name, events, container string) string {
	job := strings.Replace(migrationJob, "env: [{name: DB_URL, value: "+databaseURL+"}]", container, 1)
	return asHelmHook(strings.Replace(job, "name: migrate", "name: "+name, 1), events, "0")
}

// Helm waits for the Jobs of pre-install hooks before it creates any ordinary resource (pkg/action/install.go).
func TestEarlyJobOfANewRelease(t *testing.T) {
	const schemas = "SCHEMA_URL=https://schemas.example.org"
	const cache = "CACHE_URL=http://cache"
	entry, app := entryFor("schemas.example.org", "443"), appWithEnv("shop/pay", cache)+appWithService("shop/cache")
	added := func(base repository, manifests string) repository { return base.with(chartWith("{}", app+manifests)) }
	job, base := earlyJob("migrate", "pre-install", envOf(schemas)), closedRepository
	expectPullRequest(t, "its only address", breaks, base, added(base, job+entry))
	expectPullRequest(t, "one of its own addresses", breaks, base,
		added(base, earlyJob("migrate", "pre-install", envOf(schemas, "DB_URL=http://db"))+entry))
	expectPullRequest(t, "only the application's address", passes, base, added(base, earlyJob("migrate", "pre-install", envOf(cache))))
	expectPullRequest(t, "its own address works", passes, base,
		added(base, earlyJob("migrate", "pre-install", envOf(cache, "DB_URL=http://db"))))
	expectPullRequest(t, "only for upgrades", passes, base, added(base, earlyJob("migrate", "pre-upgrade", envOf(schemas))+entry))
	expectPullRequest(t, "later Job", passes, base, added(base, earlyJob("migrate", "post-install", envOf(schemas))+entry))
	prepared := base.with(repository{"entry.yaml": entry})
	expectPullRequest(t, "entry exists", passes, prepared, added(prepared, job))

	unlisted := added(base, job+entry).with(repository{settingsFile: "environments: {prod: {filename: [mesh.yaml]}}"})
	listed := unlisted.edited(t, settingsFile, "]}}", "], releases: [{name: pay, namespace: shop, chart: ./chart}]}}")
	expectPullRequest(t, "only the settings gain it", passes, unlisted, listed)
	expectPullRequest(t, "new in the settings", breaks, base.with(repository{settingsFile: unlisted[settingsFile]}), listed)

	moved := repository{}
	for name, text := range added(base, job+entry) {
		moved[strings.Replace(name, "chart/", "pay/", 1)] = text
	}
	expectPullRequest(t, "renamed directory", passes, added(base, job+entry), moved)
}

func TestEarlyJobSharesTheConfiguration(t *testing.T) {
	const events, db, cache = "pre-install,pre-upgrade", "DB_URL=http://db", "CACHE_URL=http://cache"
	release := func(manifests string) repository { return closedRepository.with(chartWith("{}", manifests)) }
	server := appWithService("shop/cache")
	base := release(appWithEnv("shop/pay", db) + earlyJob("migrate-1-4", events, envOf(db)))
	nextJob := earlyJob("migrate-1-5", events, envOf(db, cache))
	expectPullRequest(t, "version in the name", passes, base, release(appWithEnv("shop/pay", db, cache)+nextJob+server))
	expectPullRequest(t, "only the Job", breaks, base, release(appWithEnv("shop/pay", db)+nextJob+server))
	const movedDB = "DB_URL=http://cache"
	expectPullRequest(t, "the database moves", breaks, base,
		release(appWithEnv("shop/pay", movedDB)+earlyJob("migrate-1-5", events, envOf(movedDB))+server))

	readers := workloadWith(meshtest.Workload{Name: "shop/pay"}, readsShopSettings) +
		workloadWith(meshtest.Workload{Name: "shop/worker"}, readsShopSettings)
	asHook := func(name, data string) string {
		return asHelmHook(strings.Replace(shopSettings(data), "name: urls", "name: "+name+", annotations: {HOOK}", 1), events, "-5")
	}
	for name, manifests := range map[string]func(data string) string{
		"one ConfigMap": func(data string) string { return asHook("urls", data) + earlyJob("migrate", events, readsShopSettings) },
		"a copy": func(data string) string {
			return shopSettings(data) + asHook("copy", data) + earlyJob("migrate", events, "envFrom: [{configMapRef: {name: copy}}]")
		},
	} {
		lastingHook := func(data string) string {
			return strings.ReplaceAll(manifests(data), "hook-succeeded", "before-hook-creation")
		}
		expectPullRequest(t, name, passes, release(readers+lastingHook("DB_URL: 'http://db'")),
			release(readers+lastingHook("DB_URL: 'http://db', CACHE_URL: 'http://cache'")+server))
	}
}

// A Job without a sidecar cannot reach a STRICT server at any time, so this concerns the ordinary comparison.
func TestHookWithoutSidecarSharesAVariable(t *testing.T) {
	const url, wrongPort = "DB_URL=http://db", "DB_URL=http://db:81"
	mesh := closedRepository.with(repository{"strict.yaml": meshtest.Object("PeerAuthentication", "shop/strict", "mtls: {mode: STRICT}")})
	for _, events := range []string{"pre-upgrade", "post-upgrade"} {
		release := func(ofApplication, ofJob string) repository {
			job := strings.Replace(earlyJob("migrate", events, envOf(ofJob)), "app: migrate", "app: migrate, "+meshtest.NoSidecar, 1)
			return mesh.with(chartWith("{}", appWithEnv("shop/pay", ofApplication)+job))
		}
		base := release("A=1", "A=1")
		expectPullRequest(t, events+", both gain it", passes, base, release(url, url))
		expectPullRequest(t, events+", only the Job", breaks, base, release("A=1", url))
		expectPullRequest(t, events+", the Job's own variable", breaks, base, release(url, "TARGET_URL=http://db"))
		output := expectPullRequest(t, events+", it fails for both", breaks, base, release(wrongPort, wrongPort))
		if strings.Contains(output, "shop/migrate") {
			t.Errorf("the report names the Job:\n%s", output)
		}
	}
}
