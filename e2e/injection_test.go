package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var injectionSeeds = flag.Int("injection-seeds", 4, "number of meshes of 32 workloads in TestInjection")

// injectionTest deploys one generated mesh after the other.
type injectionTest struct {
	*upgrade
	seed int
}

// TestInjection checks that a pod from the real API server and injector counts as outdated only after its settings change.
func TestInjection(t *testing.T) {
	t.Parallel()
	u := &upgrade{revisionCluster: startRevisionCluster(t)}
	u.run(baseRelease(newRevision).apply)
	u.run(bareIstiodRelease(newRevision).apply)
	u.startRevision(newRevision)
	u.run("for n in shop edge; do kubectl create namespace $n; kubectl label namespace $n " + revisionKey + "=" + newRevision + "; done")
	for seed := range *injectionSeeds {
		test := injectionTest{u, seed}
		workloads := test.deploy()
		test.checkCurrent(workloads)
		test.checkOutdated(workloads)
		u.run("kubectl delete --wait=false -f " + test.save("same", workloads) + " && kubectl delete proxyconfigs --all -A --wait=false")
		u.run("for n in shop edge; do kubectl wait pods --all -n $n --for=delete --timeout=3m; done")
	}
}

func (x injectionTest) save(name, text string) string {
	file := fmt.Sprintf("seed-%d-%s.yaml", x.seed, name)
	must(x.T, os.WriteFile(filepath.Join(x.dir, file), []byte(text), 0o600))
	return file
}

// deploy returns the manifests of the workloads, after their pods have started with the seed's settings.
func (x injectionTest) deploy() string {
	m := injectionMesh{rand.New(rand.NewPCG(uint64(x.seed), 0))}
	var workloads, configs []string
	add := func(manifests, proxyConfig string) {
		workloads = append(workloads, manifests)
		configs = append(configs, proxyConfig)
	}
	for _, namespace := range []string{"shop", "edge"} {
		for i := range 15 {
			add(m.workload(namespace, fmt.Sprintf("%s-%d", namespace, i)))
		}
		add(m.gateway(namespace))
	}
	meshMarker, resourceMarker := fmt.Sprint("MESH_SEED_", x.seed), fmt.Sprint("RESOURCE_SEED_", x.seed)
	configs = append(configs, m.oneOf("", m.proxyConfig("istio-system", "all", "")), m.proxyConfig("shop", "all", "", resourceMarker+": set"))
	values := x.save("values", "meshConfig: {defaultConfig: "+m.settings(meshMarker+": set")+"}")
	x.run(bareIstiodRelease(newRevision).apply + " -f " + values)
	x.run("kubectl apply -f " + x.save("configs", strings.Join(configs, "")))
	x.poll(func(context.Context) error {
		probe := x.try("kubectl run probe -n shop --image=example.com/probe --dry-run=server -o json " +
			`--overrides '{"spec": {"serviceAccountName": "probe"}}'`)
		if !strings.Contains(probe.stdout, meshMarker) || !strings.Contains(probe.stdout, resourceMarker) {
			return fmt.Errorf("the injector lacks the settings of seed %d\n%s%s", x.seed, probe.stderr, probe.stdout)
		}
		return nil
	})
	manifests := strings.Join(workloads, "")
	x.run("kubectl apply -f " + x.save("same", manifests))
	x.run("for n in shop edge; do kubectl wait deployment/edge-istio -n $n --for=create --timeout=1m; done")
	x.settle()
	return manifests
}

// injectionReport is the part of a diff that shows restarts.
type injectionReport struct {
	Gaps []struct {
		Code, Text string
		Object     struct{ Name string }
	}
}

func (r *injectionReport) pendingSettings() (notes []string) {
	for _, gap := range r.Gaps {
		if gap.Code == "pending-settings" {
			notes = append(notes, gap.Object.Name+": "+gap.Text)
		}
	}
	return notes
}

// passing returns the report of a check that must pass.
func (x injectionTest) passing(diff string) *injectionReport {
	x.Helper()
	o, report := x.try(diff+" -o json"), &injectionReport{}
	if err := json.Unmarshal([]byte(o.stdout), report); err != nil || o.status != 0 {
		x.Errorf("$ %s\nexit code %d\n%s%s", diff, o.status, o.stderr, x.try(diff).stdout)
	}
	return report
}

// diffs returns the commands for the live cluster and for its snapshot. Each must be followed by a file.
func (x injectionTest) diffs() []string {
	const diff = "kubectl mesh-audit diff --fail-on lost "
	return []string{diff + "-f ", diff + "--base " + x.snapshot() + " -f "}
}

func (x injectionTest) newImage(workloads string) string {
	return x.save("image", strings.ReplaceAll(workloads, "example.com/app:1", "example.com/app:2"))
}

func (x injectionTest) checkCurrent(workloads string) {
	scaled := x.save("replicas", strings.ReplaceAll(workloads, "replicas: 1", "replicas: 2"))
	for _, diff := range x.diffs() {
		x.expect("the same manifests", diff+x.save("same", workloads), 0, "No difference")
		x.expect("a new image", diff+x.newImage(workloads), 0, "No difference") // it would replace an outdated pod
		// This restarts every pod, including those of the gateways that istiod deploys.
		x.expect("a patch release", diff+x.save("same", workloads)+" --head-istio-version 1.31.1", 0, "No difference")
		if notes := x.passing(diff + scaled).pendingSettings(); len(notes) > 0 {
			x.Errorf("$ %s\nhas notes about settings:\n%s", diff+scaled, strings.Join(notes, "\n"))
		}
	}
}

// checkOutdated adds a setting to the mesh. Only then does a template that seems to differ from the stored one replace pods.
func (x injectionTest) checkOutdated(workloads string) {
	const variable = "ISTIO_META_PENDING"
	release := bareIstiodRelease(newRevision, proxyMetadata+variable+"=set")
	x.run(release.apply + " --reuse-values")
	x.poll(func(context.Context) error { // istiod updates its gateways itself
		if strings.Count(x.run("kubectl get deployments -A -o yaml"), "name: "+variable) < 2 {
			return errors.New("istiod has not updated the gateways")
		}
		return nil
	})
	x.settle()
	drifted := x.newImage(workloads)
	x.expect("drift in both revisions", "kubectl mesh-audit diff --on live --base "+drifted+" --head "+drifted, 0, "No difference")
	for _, diff := range x.diffs() {
		x.expect("the same manifests before a restart", diff+x.save("same", workloads), 0, "No difference")
		notes := x.passing(diff + x.newImage(workloads)).pendingSettings()
		text, want := strings.Join(notes, "\n")+"\n", strings.Count(workloads, "example.com/app:1")
		if strings.Count(text, ": "+variable+"\n") != want {
			x.Errorf("seed %d: want %d notes that name only %s:\n%s", x.seed, want, variable, text)
		}
	}
}
