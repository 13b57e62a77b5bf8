package e2e

import (
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// TestOverlay predicts each apply, and compares the prediction with what the API server, kube-controller-manager and istiod make of it.
func TestOverlay(t *testing.T) {
	t.Parallel()
	c, err := startCluster(t.TempDir(), anyAccount)
	must(t, err)
	t.Cleanup(c.stop)
	installIstio(t, c)
	for seed, name := range []string{"shop", "gateway-api", "ambient"} {
		passed := t.Run(name, func(t *testing.T) {
			d := &deployment{T: t, cluster: c, serverSide: name != "shop"}
			d.apply("install", demoManifests(t, name))
			d.editAsAnotherManager("tools-" + name)
			random := rand.New(rand.NewPCG(uint64(seed), 1))
			for _, i := range random.Perm(len(manifestEdits)) {
				if title, edited := manifestEdits[i].apply(random, d.applied); edited != nil {
					d.apply(title, edited)
				}
			}
			d.apply("uninstall", slices.DeleteFunc(slices.Clone(d.applied), func(o *manifest) bool { return o.GetKind() != "Namespace" }))
			if d.steps < 12 {
				t.Errorf("only %d of at least 12 steps apply to this mesh", d.steps)
			}
		})
		if !passed {
			return
		}
	}
}

type manifest = unstructured.Unstructured

// installIstiod starts istiod and the controllers, and returns a function that renders istiod's chart with more values.
// istiod runs outside the cluster, so the injection webhook reaches it through a local proxy.
func (d *deployment) installIstiod() (*istiod, func(values string) []*manifest) {
	t := d.T
	t.Helper()
	injector := &url.URL{Scheme: "https"}
	forward := httputil.NewSingleHostReverseProxy(injector)
	forward.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // its certificate names a Service
	webhook := httptest.NewTLSServer(forward)
	t.Cleanup(webhook.Close)
	ca := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: webhook.Certificate().Raw}))
	istiodChart := func(values string) []*manifest {
		return renderChart(t, "istiod", "istio-control/istio-discovery", "global.configValidation=false,"+
			"istiodRemote.injectionURL="+webhook.URL+"/inject,istiodRemote.injectionCABundle="+ca+values)
	}
	d.kubectl("create", "namespace", "istio-system")
	d.applied = istiodChart("")
	d.kubectl("apply", "-f", d.file(d.applied))
	control := startIstiod(t, d.cluster, "PILOT_ENABLE_AMBIENT=true", "ENABLE_LEADER_ELECTION=false")
	injector.Host = control.https
	startControllers(t, d.cluster)
	d.awaitRollouts()
	return control, istiodChart
}

// installIstio applies Istio's charts.
func installIstio(t *testing.T, c *cluster) {
	t.Helper()
	d := &deployment{T: t, cluster: c}
	_, istiodChart := d.installIstiod()
	others := slices.Concat(renderChart(t, "istio-ingress", "gateway", "service.type=NodePort"),
		renderChart(t, "ztunnel", "ztunnel", "tag=1.31.0"), renderChart(t, "istio-cni", "istio-cni", "tag=1.31.0"))
	d.apply("install the other charts", slices.Concat(d.applied, others))
	d.kubectl("set", "env", "-n", "istio-system", "deployment/istiod", "PILOT_FILTER_GATEWAY_CLUSTER_CONFIG=true")
	d.kubectl("patch", "-n", "istio-system", "service/istio-ingress", "-p", `{"spec": {"ports": [{"name": "tcp", "port": 31400}]}}`)
	d.awaitRollouts()
	d.apply("change the mesh config", slices.Concat(istiodChart(",meshConfig.accessLogFile=/dev/stdout"), others))
}

func renderChart(t *testing.T, release, chart, values string) []*manifest {
	t.Helper()
	istio, err := moduleDir("istio.io/istio")
	must(t, err)
	o := finish(t, exec.Command("helm", "template", release, filepath.Join(istio, "manifests", "charts", chart),
		"-n", "istio-system", "--set", "profile=ambient,global.tag=1.31.0,"+values))
	if o.status != 0 {
		t.Fatal(o.stderr)
	}
	objects, err := decodeAll([]byte(o.stdout))
	must(t, err)
	return objects
}

// demoManifests returns a demo mesh without its Istio installation, and with the kinds that the demos lack.
func demoManifests(t *testing.T, name string) (all []*manifest) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, "audit", "demo", name, "*.yaml"))
	must(t, err)
	for _, file := range append(files, filepath.Join("testdata", "overlay.yaml")) {
		text, err := os.ReadFile(file)
		must(t, err)
		objects, err := decodeAll([]byte(strings.ReplaceAll(string(text), "NAMESPACE", "tools-"+name)))
		must(t, err)
		all = append(all, objects...)
	}
	for _, o := range all { // the admission plugin that would do this is disabled, and a sidecar needs an account
		if kind := o.GetKind(); kind == "Deployment" || kind == "StatefulSet" || kind == "DaemonSet" {
			pod := mapAt(o.Object, "spec.template.spec")
			if pod["serviceAccount"] == nil && pod["serviceAccountName"] == nil {
				pod["serviceAccountName"] = "default"
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *manifest) int { return strings.Compare(a.GetNamespace(), b.GetNamespace()) })
	return slices.DeleteFunc(all, func(o *manifest) bool { return o.GetNamespace() == "istio-system" || o.GetName() == "istio-system" })
}

// deployment is a set of manifests that is applied repeatedly.
type deployment struct {
	*testing.T
	*cluster
	serverSide bool
	applied    []*manifest
	steps      int
}

func (d *deployment) kubectl(args ...string) { kubectl(d.T, d.kubeconfig, args...) }

func (d *deployment) file(objects []*manifest) string {
	text, err := json.Marshal(object{"apiVersion": "v1", "kind": "List", "items": objects})
	must(d.T, err)
	return write(d.T, string(text))
}

// editAsAnotherManager changes the resources of testdata/overlay.yaml in ways that later applies must keep.
func (d *deployment) editAsAnotherManager(namespace string) {
	d.kubectl("label", "namespace", namespace, "istio-injection=enabled")
	d.kubectl("annotate", "-n", namespace, "service/agent", "networking.istio.io/exportTo=.")
	d.kubectl("patch", "-n", namespace, "destinationrule/agent", "--type=merge",
		"-p", `{"spec": {"trafficPolicy": {"tls": {"mode": "DISABLE"}}}}`)
	d.kubectl("patch", "-n", namespace, "pod", d.jobPod(namespace), "--subresource=status", "-p", `{"status": {"phase": "Succeeded"}}`)
	restart := manifestEdit{"", "DaemonSet", setImage}
	_, edited := restart.apply(rand.New(rand.NewPCG(0, 0)), d.applied)
	d.apply("restart pods that predate another manager's injection label", edited)
}

func (d *deployment) jobPod(namespace string) string {
	return kubectl(d.T, d.kubeconfig, "get", "pods", "-n", namespace, "-l", "job-name", "-o", "jsonpath={.items[0].metadata.name}")
}

// apply checks the prediction for a new version of the manifests, and that applying them again would change nothing.
func (d *deployment) apply(title string, manifests []*manifest) {
	d.steps++
	d.Log(title)
	changed := slices.DeleteFunc(slices.Clone(manifests), func(o *manifest) bool {
		return slices.ContainsFunc(d.applied, func(old *manifest) bool { return reflect.DeepEqual(o, old) })
	})
	removed := slices.DeleteFunc(slices.Clone(d.applied), func(old *manifest) bool {
		return slices.ContainsFunc(manifests, func(o *manifest) bool { return nameOf(o) == nameOf(old) })
	})
	file := d.file(manifests)
	overlay := []string{"--on", "live", "-f", file}
	if len(removed) > 0 || d.steps%3 == 0 { // otherwise, only the cluster shows what the previous apply set
		overlay = append(overlay, "--base", d.file(d.applied))
	}
	predicted := d.scope(overlay...)
	if len(removed) > 0 {
		d.kubectl("delete", "--wait=false", "--ignore-not-found", "-f", d.file(removed))
	}
	if len(changed) > 0 {
		d.kubectl("apply", "--validate=false", fmt.Sprint("--server-side=", d.serverSide), "-f", d.file(changed))
	}
	d.applied = manifests
	d.await(title, func() error {
		if actual := d.scope(); actual != predicted {
			return fmt.Errorf("the prediction differs from the cluster:\n%s", firstDifference(predicted, actual))
		}
		if again := audit(d.T, d.kubeconfig, "diff", "-f", file, "-o", "json"); !isEmptyDiff(again) {
			return fmt.Errorf("a second diff is not empty:\n%s%s", again.stderr, audit(d.T, d.kubeconfig, "diff", "-f", file).stdout)
		}
		return nil
	})
}

func nameOf(o *manifest) string { return o.GetKind() + " " + o.GetNamespace() + "/" + o.GetName() }

func isEmptyDiff(o outcome) bool {
	var report struct{ Inputs, Changes, Calls []any }
	return o.status == 0 && json.Unmarshal([]byte(o.stdout), &report) == nil && len(report.Inputs)+len(report.Changes)+len(report.Calls) == 0
}

// awaitRollouts polls often, because the check is cheap.
func (d *deployment) awaitRollouts() {
	deadline := time.Now().Add(2 * time.Minute)
	for err := d.rolloutStatus(d.Context()); err != nil; err = d.rolloutStatus(d.Context()) {
		if time.Now().After(deadline) {
			d.Fatal(err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// await retries a check, because endpoints, garbage collection and istiod's controllers do not report their progress.
func (d *deployment) await(title string, check func() error) {
	var err error
	for pause := 250 * time.Millisecond; pause < time.Minute; pause *= 4 {
		d.awaitRollouts()
		time.Sleep(pause)
		err = check()
		if err == nil {
			return
		}
	}
	d.Fatalf("%s: %v", title, err)
}

var generatedValue = regexp.MustCompile(strings.Join([]string{
	`(-[bcdfghj-np-tv-xz2-9]{6,10})?-[bcdfghj-np-tv-xz0-9]{5}\b`, // the suffix of a pod's name
	`\b(10|240)\.\d+\.\d+\.\d+`, `2001:2::[0-9a-f]+`,
	`"bytes": ?\d+`, `"digest": ?"\w+"`, // these depend on addresses
	`,\s*"source": ?\{[^}]*\}`, `\s`,
}, "|"))

// scope describes every proxy's xDS resources, without generated names and addresses.
func (d *deployment) scope(args ...string) string {
	type resourceSet struct {
		ID, Scope string
		Counts    map[string]int
		Resources map[string][]struct {
			Name, Digest string
			Parts        []json.RawMessage
		}
	}
	var report struct {
		Proxies        []struct{ Namespace, Workload, Kind, Version, Group string }
		Groups, Scopes []resourceSet
	}
	o := mustAudit(d.T, d.kubeconfig, append([]string{"scope", "-o", "json", "--details"}, args...)...)
	must(d.T, json.Unmarshal([]byte(o.stdout), &report))
	sets, described := map[string]resourceSet{}, map[string][]string{}
	for _, set := range slices.Concat(report.Groups, report.Scopes) {
		sets[set.ID] = set
		for xdsType, resources := range set.Resources {
			for _, r := range resources {
				name := xdsType + " " + generatedValue.ReplaceAllString(r.Name, "")
				if xdsType == "cds" { // clusters contain no generated addresses
					name += " " + r.Digest
				}
				described[set.ID] = append(described[set.ID], name)
				for _, part := range r.Parts {
					described[set.ID] = append(described[set.ID], name+" "+generatedValue.ReplaceAllString(string(part), ""))
				}
			}
		}
	}
	var lines []string
	for _, p := range report.Proxies {
		group := sets[p.Group]
		for _, line := range slices.Concat(described[group.ID], described[group.Scope], []string{fmt.Sprint("total ", group.Counts)}) {
			lines = append(lines, strings.Join([]string{p.Namespace, p.Workload, p.Kind, p.Version, line}, " "))
		}
	}
	if len(lines) == 0 {
		d.Fatalf("no proxies:\n%s", o.stdout)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}
