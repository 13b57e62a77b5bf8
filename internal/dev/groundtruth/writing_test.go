package groundtruth

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

const (
	savedDays = 600
	keptDays  = 400
)

// pastCall is a call with the days on which the traffic file has its series.
type pastCall struct {
	pair
	recorded schedule
}

// repository has an environment named prod, whose traffic setting has a long history.
type repository struct {
	files   map[string]string // by path
	flags   []string          // for suggest
	clients []*workload
	servers []*service
	calls   []pastCall
	// temporary are the Sidecars, as namespace/name, that the user deletes after the update.
	temporary []string
	// removed are the imports that the user has removed, and that must not return.
	removed []pair
	// mayRefuse is true if writing nothing is correct too.
	mayRefuse bool
	// skippable is a namespace that need not be narrowed. It can be empty.
	skippable string
}

const prodDirectory = "prod"

// situations each change a repository in a way that must lose no host. Every seed tries all of them.
var situations = map[string]func(t *testing.T, r *repository, d dice){
	"no Sidecars":                        func(*testing.T, *repository, dice) {},
	"wildcards":                          addWildcardSidecars,
	"canary":                             addCanary,
	"removed imports":                    removeEndedImports,
	"with a canary and a narrow Sidecar": addCanaryToNarrowSidecar,
	"retired client":                     retireClient,
	"secret domain":                      callSecretDomain,
	"own traffic":                        useOwnTraffic,
	"other traffic":                      useStagingTraffic,
}

func newRepository(d dice, level string) *repository {
	r := &repository{files: map[string]string{}, flags: []string{"--per", level}}
	if d.chance(50) {
		r.flags = append(r.flags, "--exact")
	}
	r.files[".mesh-audit.yaml"] = "default-environment: prod\nenvironments: {prod: {filename: [prod], traffic: [traffic.json]}}\n"
	text := meshtest.MeshConfig("") + meshtest.Namespaces("shop", "tools", "api")
	for i := range 40 {
		to := &service{namespace: pick(d, []string{"api", "api", "api", "shop"}), name: fmt.Sprint("server", i), port: 80}
		r.servers = append(r.servers, to)
		text += meshtest.Object("Service", to.namespace+"/"+to.name, "ports: [{name: http, port: 80}]")
	}
	r.files[prodDirectory+"/mesh.yaml"] = text
	for i, namespace := range []string{"shop", "shop", "shop", "tools"} {
		client := &workload{namespace: namespace, name: fmt.Sprint("web", i)}
		r.clients = append(r.clients, client)
		r.files[fileOf(client)] = meshtest.Workload{Name: client.String()}.String()
		r.addCalls(d, client)
	}
	return r
}

func fileOf(client *workload) string { return prodDirectory + "/" + client.name + ".yaml" }

// addCalls adds a current call, a yearly one, a daily one that has ended, and one of any period. Each has its own server.
func (r *repository) addCalls(d dice, client *workload) {
	for _, sent := range []schedule{
		repeating(0, savedDays, 1),
		repeating(savedDays-130-d.IntN(235), savedDays, 365),
		repeating(0, savedDays-130-d.IntN(400), 1),
		repeating(d.IntN(savedDays), savedDays, pick(d, []int{7, 30, 91, 365})),
	} {
		r.calls = append(r.calls, pastCall{pair{client, r.servers[len(r.calls)]}, sent.inPodsOf(1 + d.IntN(30))})
	}
}

// wasRecordedWithin reports whether the file has a call in its last days.
func (c pastCall) wasRecordedWithin(days int) bool {
	for age := range days {
		if c.recorded(savedDays - age) {
			return true
		}
	}
	return false
}

func sidecarManifest(namespace string, hosts ...string) string {
	return "apiVersion: networking.istio.io/v1\nkind: Sidecar\nmetadata:\n  name: default\n  namespace: " + namespace +
		"\nspec:\n  egress:\n  - hosts:\n    - '" + strings.Join(hosts, "'\n    - '") + "'\n"
}

func addWildcardSidecars(_ *testing.T, r *repository, _ dice) {
	r.files[prodDirectory+"/sidecars.yaml"] = sidecarManifest("shop", "*/*") + "---\n" + sidecarManifest("tools", "*/*")
}

func addCanary(t *testing.T, r *repository, d dice) {
	if d.chance(50) {
		addWildcardSidecars(t, r, d)
	}
	r.checkOut(t)
	args := []string{"suggest", "--canary", "deploy/" + r.clients[0].name, "-o", "yaml"}
	r.files[prodDirectory+"/canary.yaml"] = mustRun(t, append(args, r.flags...)...)
	r.temporary = append(r.temporary, r.clients[0].String()+"-canary")
	newerThanCanary := pair{r.clients[0], r.servers[len(r.calls)]}
	r.calls = append(r.calls, pastCall{newerThanCanary, repeating(savedDays-20, savedDays, 1)})
}

// addCanaryToNarrowSidecar gives the namespace a Sidecar that imports only the hosts of the clients without a canary.
func addCanaryToNarrowSidecar(t *testing.T, r *repository, d dice) {
	addCanary(t, r, d)
	hosts := []string{"./*"}
	for _, c := range r.calls {
		if c.client.namespace == "shop" && c.client != r.clients[0] {
			hosts = append(hosts, c.to.namespace+"/"+c.to.host())
		}
	}
	r.files[prodDirectory+"/sidecars.yaml"] = sidecarManifest("shop", hosts...)
}

// removeEndedImports gives the client in tools a Sidecar without the host of its daily call that has ended.
func removeEndedImports(_ *testing.T, r *repository, _ dice) {
	hosts := []string{"./*"}
	for _, c := range r.calls {
		hasEnded := c.recorded(0) && !c.wasRecordedWithin(100) && c.recorded(1) && c.recorded(60)
		switch {
		case c.client.namespace != "tools":
		case hasEnded:
			r.removed = append(r.removed, c.pair)
		default:
			hosts = append(hosts, c.to.namespace+"/"+c.to.host())
		}
	}
	r.files[prodDirectory+"/sidecars.yaml"] = sidecarManifest("tools", hosts...)
}

// retireClient deletes a workload. If it returns, it gets the Sidecar of its namespace.
func retireClient(_ *testing.T, r *repository, _ dice) { delete(r.files, fileOf(r.clients[0])) }

func (r *repository) traffic() string {
	f := &trafficFile{start: now.AddDate(0, 0, -savedDays), today: savedDays}
	for _, client := range r.clients {
		f.addProxy(client, repeating(0, savedDays, 1))
		f.addSeries(client, r.servers[0].host(), repeating(0, savedDays, 1), labels{"request_protocol": "tcp"})
	}
	for _, c := range r.calls {
		f.addSeries(c.client, c.to.host(), c.recorded)
	}
	return string(f.Bytes())
}

// checkOut writes the files to a new working directory.
func (r *repository) checkOut(t *testing.T) {
	t.Chdir(t.TempDir())
	files := map[string]string{"traffic.json": r.traffic()}
	maps.Copy(files, r.files)
	for name, text := range files {
		err := os.MkdirAll(filepath.Dir(name), 0o700)
		if err == nil {
			err = os.WriteFile(name, []byte(text), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// deployedSidecars reads the Sidecars of the environment.
func deployedSidecars(t *testing.T) *config {
	names, err := filepath.Glob(prodDirectory + "/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var documents []string
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		documents = append(documents, strings.Split(string(text), "\n---\n")...)
	}
	sidecars := filter(documents, func(document string) bool { return strings.Contains(document, "kind: Sidecar\n") })
	return withSidecars(t, &config{sidecars: map[string]sidecarResource{}}, strings.Join(sidecars, "\n---\n"))
}

func (r *repository) checkUpdate(t *testing.T) {
	r.checkOut(t)
	status, stdout, stderr := run(t, append([]string{"suggest", "--update", prodDirectory}, r.flags...)...)
	hasSkipped := status == plugin.ExitUnread && r.skippable != ""
	if status != plugin.ExitOK && !hasSkipped && !r.mayRefuse {
		t.Fatalf("%q: exit code %d\n%s%s", r.flags, status, stdout, stderr)
	}
	for _, deleted := range [][]string{nil, r.temporary} {
		deployed := deployedSidecars(t)
		maps.DeleteFunc(deployed.sidecars, func(name string, _ sidecarResource) bool { return slices.Contains(deleted, name) })
		for _, c := range r.calls {
			isRemoved := slices.Contains(r.removed, c.pair)
			isImported := deployed.isKnown(c.pair)
			if isRemoved && isImported || !isRemoved && !isImported && c.wasRecordedWithin(keptDays) {
				t.Errorf("%q, without %q: %s is imported: %t\n%v", r.flags, deleted, c.pair, isImported, deployed.sidecars)
			}
		}
		unused := pair{r.clients[1], r.unusedServer()}
		if r.skippable == unused.client.namespace {
			unused.client = r.clients[3]
		}
		if deployed.isKnown(unused) && !r.mayRefuse {
			t.Errorf("%q: no Sidecar removes %s\n%s%s", r.flags, unused, stdout, stderr)
		}
	}
}

func (r *repository) unusedServer() *service {
	return filter(r.servers[len(r.calls):], func(s *service) bool { return s.namespace == "api" })[0]
}

// A new or narrowed Sidecar imports each host that the traffic data shows in the last 400 days.
func TestWritingRule(t *testing.T) {
	forEachSeed(t, meshtest.Seeds(2, 15), func(t *testing.T, d dice) {
		for _, name := range slices.Sorted(maps.Keys(situations)) {
			for _, level := range []string{"namespace", "workload"} {
				r := newRepository(d, level)
				own := dice{rand.New(rand.NewPCG(d.Uint64(), 0))} // so that a situation can run alone
				t.Run(name+" per "+level, func(t *testing.T) {
					withFixedClock(t, func(t *testing.T) {
						situations[name](t, r, own)
						r.checkUpdate(t)
					})
				})
			}
		}
	})
}
