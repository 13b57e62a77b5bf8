package plugin_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// withReleases adds a chart and a release for each pair of a name and its manifests.
func (r repository) withReleases(manifests map[string]string) repository {
	var releases []string
	for name, text := range manifests {
		r = r.with(repository{name + "/Chart.yaml": "{apiVersion: v2, name: " + name + ", version: 1.0.0}", name + "/templates/all.yaml": text})
		releases = append(releases, "{name: "+name+", namespace: shop, chart: ./"+name+"}")
	}
	slices.Sort(releases)
	return r.with(repository{settingsFile: "environments: {prod: {filename: [mesh.yaml], releases: [" + strings.Join(releases, ", ") + "]}}"})
}

// In each case, the change gives the Job a new image. Helm runs it while its own release still has the earlier resources,
// and other releases can already have the new ones.
func TestEarlyJobAmongReleases(t *testing.T) {
	job := earlyJob("migrate", "pre-upgrade", envOf("DB_URL=http://db"))
	reader := earlyJob("migrate", "pre-upgrade", readsShopSettings)
	updated := func(manifest string) string { return strings.Replace(manifest, "image: app", "image: 'app:2'", 1) }
	policy := func(name, rules string) string {
		return meshtest.Object("AuthorizationPolicy", "shop/"+name, "selector: {matchLabels: {app: db}}, rules: ["+rules+"]")
	}
	route := func(host, fields string) string {
		return meshtest.Object("VirtualService", "shop/"+host, "hosts: ["+host+"], http: [{route: [{destination: {host: "+host+fields+"}]")
	}
	subset := meshtest.Object("DestinationRule", "shop/db", "host: db, subsets: [{name: all, labels: {app: db}}]")
	closed, open, pay := policy("closed", ""), policy("open", "{}"), appWithService("shop/pay")
	plain, slow, toSubset := "}}]", "}}], timeout: 9s", ", subset: all}}]"
	for name, c := range map[string]struct {
		pay, data [2]string // the releases before and after the change
		status    int
	}{
		"another host's route":   {pay: [2]string{job + route("pay", plain), updated(job) + route("pay", slow)}},
		"its own host's route":   {pay: [2]string{job + route("db", plain), updated(job) + route("db", slow)}},
		"both releases edit it":  {pay: [2]string{job, updated(job) + subset}, data: [2]string{route("db", plain), route("db", slow)}},
		"the subset comes later": {[2]string{job, updated(job) + subset}, [2]string{route("db", plain), route("db", toSubset)}, breaks},
		"its policy moves in":    {[2]string{job, updated(job) + open}, [2]string{closed + open, closed}, breaks},
		"its policy moves out":   {pay: [2]string{job + open, updated(job)}, data: [2]string{closed, closed + open}},
		"its policy is replaced": {[2]string{job, updated(job) + policy("new", "{}")}, [2]string{closed + open, closed}, breaks},
		"its address is replaced": {
			[2]string{reader + shopSettings("DB_URL: 'http://old'"), updated(reader) + shopSettings("DB_URL: 'http://db'") + route("pay", slow)},
			[2]string{appWithService("shop/old"), ""}, breaks,
		},
	} {
		revision := func(side int) repository {
			return closedRepository.withReleases(map[string]string{"pay": pay + c.pay[side], "data": appWithService("shop/cache") + c.data[side]})
		}
		expectPullRequest(t, name, c.status, revision(0), revision(1))
	}
}

// Helm applies Endpoints, a ServiceEntry and a Namespace after the Job too.
func TestEarlyJobPrecedesOtherKinds(t *testing.T) {
	egress := func(peer string) string {
		return meshtest.Object("NetworkPolicy", "shop/egress", "podSelector: {}, policyTypes: [Egress]",
			"egress: [{ports: [{port: 53, protocol: UDP}, {port: 15012}]}, {to: ["+peer+"]}]")
	}
	release := func(version int, address, others, manifests string) repository {
		job := earlyJob("migrate", "pre-upgrade", envOf(address, fmt.Sprint("VERSION=", version)))
		route := meshtest.Object("VirtualService", "shop/pay",
			fmt.Sprintf("hosts: [pay], http: [{route: [{destination: {host: pay}}], timeout: %ds}]", version))
		mesh := repository{"mesh.yaml": closedRepository["mesh.yaml"] + others}
		return mesh.withReleases(map[string]string{"pay": appWithService("shop/pay") + job + route + manifests})
	}
	database := func(version int, ip string) repository {
		return release(version, "DB_URL=postgres://sql:5432/x", egress("{ipBlock: {cidr: "+ip+"/32}}"),
			meshtest.Object("Service", "shop/sql", "ports: [{name: tcp, port: 5432}]")+
				"---\n{apiVersion: v1, kind: Endpoints, metadata: {name: sql, namespace: shop}, "+
				"subsets: [{addresses: [{ip: "+ip+"}], ports: [{name: tcp, port: 5432}]}]}\n")
	}
	expectPullRequest(t, "Endpoints", breaks, database(1, "172.20.2.3"), database(2, "172.20.9.9"))

	byAddress := func(version int, ip string) repository {
		return release(version, "DB_URL=postgres://"+ip+":5432/x", "", meshtest.Object("ServiceEntry", "shop/sql",
			"hosts: [sql.example.com], addresses: ["+ip+"], ports: [{number: 5432, name: tcp, protocol: TCP}]"))
	}
	expectPullRequest(t, "IP address", breaks, byAddress(1, "10.1.0.1"), byAddress(2, "10.1.0.2"))

	labeled := func(version int, label string) repository {
		others := appWithService("data/store") + egress("{namespaceSelector: {matchLabels: {tier: "+label+"}}}")
		return release(version, "DB_URL=http://store.data", others,
			"---\n{apiVersion: v1, kind: Namespace, metadata: {name: data, labels: {istio-injection: enabled, tier: "+label+"}}}\n")
	}
	expectPullRequest(t, "Namespace", breaks, labeled(1, "data"), labeled(2, "storage"))
}

// BenchmarkEarlyJobs checks a new image and a route in each of 30 releases. Compare the two hooks.
func BenchmarkEarlyJobs(b *testing.B) {
	for _, event := range []string{"post-upgrade", "pre-upgrade"} {
		revision := func(version int) repository {
			manifests := map[string]string{}
			for i := range 30 {
				name := fmt.Sprint("app-", i)
				job := earlyJob("migrate-"+name, event, envOf("DB_URL=http://db", fmt.Sprint("VERSION=", version)))
				manifests[name] = appWithService("shop/"+name) + job + meshtest.Object("VirtualService", "shop/"+name,
					fmt.Sprintf("hosts: [%s], http: [{route: [{destination: {host: %[1]s}}], timeout: %ds}]", name, version))
			}
			return closedRepository.withReleases(manifests)
		}
		b.Run(event, func(b *testing.B) {
			commitAll(b, revision(1), revision(2))
			for b.Loop() {
				streams, _, stdout, stderr := genericiooptions.NewTestIOStreams()
				if plugin.Main(b.Context(), []string{"diff", "--base", "HEAD^", "--fail-on", recommendedCheck}, streams) != passes {
					b.Fatal(stdout, stderr)
				}
			}
		})
	}
}
