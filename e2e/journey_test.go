package e2e

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
)

const (
	prodTraffic  = ".mesh-audit/traffic/prod.json"
	shopSidecars = "apps/prod/shop-sidecars.yaml"
	commitEdits  = "git add -A && git commit -qm edit"
)

// TestJourney follows docs/getting-started.md, docs/after-rollout.md and the migration in docs/ambient.md.
// It runs the commands of those pages and of the reports unchanged.
func TestJourney(t *testing.T) {
	w := startWorld(t)
	for _, l := range layouts {
		t.Run(l.name, func(t *testing.T) {
			j := w.startJourney(t, l)
			j.run(j.next("Check pull requests")...)
			j.merge()
			j.writeSidecars()
			j.distrustOldTraffic()
			j.logOmittedHosts()
			j.installDailyCheck()
			j.repair()
			j.acknowledge()
			j.updateWeekly()
			j.rollBack()
			j.moveToAmbient()
			if len(j.unread) > 0 {
				t.Errorf("the manual has more steps: %.40q", j.unread)
			}
		})
	}
	t.Run("cluster", func(t *testing.T) {
		j := w.startJourney(t, layout{deployer: layouts[0].deployer, track: func(*manifest, string) {}})
		j.deploy("prod")
		j.dir = t.TempDir()
		j.scopeWithoutIstioMetrics()
		j.observe(usualMetrics)
		j.findUnusedServices()
		j.reduceInCluster()
	})
}

// findUnusedServices relies on usualMetrics, in which nothing calls books.ledger, and the namespace reports is not scraped.
func (j *journey) findUnusedServices() {
	j.only(`Unused: +\d+ services?, (?s:.*)without\s+enough\s+data\s+might\s+use`, j.run("kubectl mesh-audit scope --prometheus auto"))
	report := j.run("kubectl mesh-audit scope --prometheus auto --by resource --all")
	j.only(`Service ledger/books .*% +yes `, report)
	j.only(`Service billing/invoices .*% +- `, report)
}

// scopeWithoutIstioMetrics uses a Prometheus that scrapes only the kubelets.
func (j *journey) scopeWithoutIstioMetrics() {
	kubelets := &history{}
	kubelets.add(`container_memory_working_set_bytes{container="istio-proxy",namespace="shop",pod="web-5d8f7c6b9d-x2x4z"}`, 60<<20, 0, 0)
	j.network.route(prometheusPod, strings.TrimPrefix(startPrometheus(j.T, kubelets.samples.String()), "http://"))
	report := j.expect("scope without Istio's metrics", j.shell("kubectl mesh-audit scope --prometheus auto"), 0,
		"cannot read the traffic", "istio_requests_total", "LARGEST RESOURCES")
	if strings.Contains(report, "UNUSED") {
		j.Errorf("services are marked without traffic data:\n%s", report)
	}
}

func (j *journey) writeSidecars() {
	j.observe(usualMetrics)
	j.only(`\d+ steps? would cut`, j.run(j.next("Print the plan")...))
	commands := j.next("Write the Sidecars")
	report := j.run(commands...)
	j.only(`Mesh: +environment prod .* on context prod-eu.*\nTraffic: +context prod-eu`, report)
	j.expect("the first Sidecars", j.check("main"), 0)
	j.aside(func() { j.expectBreak("the same pull request", "main") })
	j.run("git branch -f main")
	j.distrustStaging(j.only(`kubectl mesh-audit suggest .*`, strings.Join(commands, "\n")))
	j.deploy("prod")
	j.observe(usualMetrics)
}

// expectBreak commits the removal of a host that shop/web uses in production.
func (j *journey) expectBreak(with, base string) {
	j.Helper()
	j.edit(shopSidecars, `.*- billing/.*\n`, "")
	j.run(commitEdits)
	j.expect("a dropped host with "+with, j.check(base), 1, "invoices.billing")
}

func (j *journey) distrustStaging(suggest string) {
	j.deploy("staging")
	j.observe(stagingMetrics)
	j.expect("production's Sidecars from staging's cluster", j.shell(suggest), 2, "staging")
	j.run(`test -z "$(git status --porcelain)"`)
	j.aside(func() {
		j.run(suggest+" --environment staging", commitEdits, "git diff --exit-code main -- apps/prod apps/base "+prodTraffic)
		j.expect("staging's Sidecars", j.check("main"), 0)
		j.expectBreak("staging's traffic", "main")
		j.run("cp .mesh-audit/traffic/staging.json "+prodTraffic, commitEdits)
		j.expect("staging's traffic in production's file", j.check("main"), 1, "invoices.billing")
	})
}

func (j *journey) distrustOldTraffic() {
	j.aside(func() {
		j.forgetInvoices(0)
		j.expectBreak("removed records", "main")
	})
	j.aside(func() {
		j.forgetInvoices(3 * day) // the data is from before the first call, and has just expired
		j.edit(prodTraffic, `"source_workload":"cart"`, `"source_workload":"retired"`)
		j.run(commitEdits)
		j.edit("apps/base/mesh.yaml", `\z`, "---\n{apiVersion: networking.istio.io/v1, kind: DestinationRule, "+
			"metadata: {name: web, namespace: shop}, spec: {host: web, trafficPolicy: {loadBalancer: {simple: RANDOM}}}}\n")
		j.run(commitEdits)
		j.expect("a harmless change with expired data", j.check("HEAD^"), 0)
		j.expectBreak("expired data", "HEAD^")
	})
}

// forgetInvoices removes the calls of invoices.billing from production's traffic, and makes the rest older.
func (j *journey) forgetInvoices(age time.Duration) {
	text := regexp.MustCompile(`\d{4}-\d\d-\d\d`).ReplaceAllStringFunc(readText(j.T, j.dir, prodTraffic), func(date string) string {
		parsed, err := time.Parse(time.DateOnly, date)
		must(j.T, err)
		return parsed.Add(-age).Format(time.DateOnly)
	})
	var file map[string]any
	must(j.T, json.Unmarshal([]byte(text), &file))
	data := file["data"].(map[string]any)
	all := data["result"].([]any)
	kept := slices.DeleteFunc(all, func(series any) bool {
		return series.(map[string]any)["metric"].(map[string]any)["destination_service_name"] == "invoices"
	})
	if len(kept) == len(all) {
		j.Fatalf("the saved traffic lacks the call:\n%s", text)
	}
	data["result"] = kept
	edited, err := json.Marshal(file)
	must(j.T, err)
	j.save(prodTraffic, string(edited))
}

func (j *journey) logOmittedHosts() {
	j.run(j.next("Log the omitted hosts")...)
	j.merge()
	j.expectLogSettings()
}

func (j *journey) expectLogSettings() {
	j.Helper()
	for _, sidecar := range j.list("Sidecar ") {
		if settings := j.list("Telemetry " + sidecar.GetNamespace() + "/"); len(settings) != 1 {
			j.Errorf("the namespace of %s has %d Telemetry resources", idOf(sidecar), len(settings))
		}
	}
}

func (j *journey) installDailyCheck() {
	j.run("kubectl -n mesh-audit delete job first --ignore-not-found") // of the previous layout
	j.run(j.next("Check the Sidecars daily")...)
	logs := &rbacv1.PolicyRule{APIGroups: []string{""}, Resources: []string{"pods/log"}, Verbs: []string{"get"}}
	awaitAuthorizer(j.T, j.cluster, "system:serviceaccount:mesh-audit:mesh-audit-check", logs, "shop")
	j.expect("the first daily check", j.dailyJob(), 0, "OK:")
}

func (j *journey) repair() {
	j.observe(outageMetrics)
	j.logUnanswered(j.T, "ledger/books")
	report := j.expect("the daily check in an outage", j.dailyJob(), 1, "books.ledger")
	j.aside(func() { j.run(j.only(`kubectl mesh-audit suggest .*--update.*`, report), commitEdits) })
	j.run(j.next("Add a missing host")...)
	j.run("git diff --exit-code experiment") // the printed command and the page's have the same result
	j.merge()
	j.expect("the daily check after the repair", j.dailyJob(), 0)
}

func (j *journey) acknowledge() {
	j.logUnanswered(j.T, "ledger/books", "stock/audit")
	report := j.expect("the daily check with two health checks", j.dailyJob(), 1, "audit.stock")
	annotation := j.only(`mesh-audit/ignore: ".*"`, report)
	j.edit(shopSidecars, "(?m)^metadata:\n", "${0}  annotations:\n    "+annotation+"\n")
	j.run(j.next("Acknowledge expected traffic")...)
	j.merge()
	j.expect("the daily check after the acknowledgment", j.dailyJob(), 0, "2 findings are acknowledged")
}

func (j *journey) updateWeekly() {
	before := len(j.list("Sidecar reports/"))
	j.observe(laterMetrics)
	j.run(j.next("Update the Sidecars weekly")...)
	j.merge()
	if after := len(j.list("Sidecar reports/")); before != 0 || after != 1 {
		j.Errorf("a namespace had %d Sidecars without metrics, and has %d with them", before, after)
	}
	j.expectLogSettings()
	j.expect("the daily check after the weekly run", j.dailyJob(), 0, "2 findings are acknowledged")
}

func (j *journey) rollBack() {
	j.edit(shopSidecars, `(.*- )billing/.*\n`, "${0}${1}reports/* # a developer's own edit\n")
	j.run(commitEdits)
	j.merge()
	j.run(j.next("Roll back")...)
	j.merge()
	if left := slices.Concat(j.list("Sidecar "), j.list("Telemetry ")); len(left) > 0 {
		j.Errorf("the rollback leaves %s", idOf(left[0]))
	}
}

func (j *journey) moveToAmbient() {
	const mostSteps = 8
	commands := j.next("Migrate")
	for step := 0; !strings.Contains(j.run(commands[0]), "DONE"); step++ {
		if step == mostSteps {
			j.Fatal("the migration does not end")
		}
		j.run(commands[1:]...)
		j.expect("a step of the migration", j.check("HEAD^"), 0)
		j.deploy("prod")
	}
	for _, workload := range journeyWorkloads {
		if j.list("Pod " + workload)[0].GetAnnotations()["ambient.istio.io/redirection"] != "enabled" {
			j.Errorf("%s is not in ambient mode", workload)
		}
	}
	j.run("git diff --exit-code $(git rev-list --max-parents=0 HEAD) -- apps/base apps/staging")
}
