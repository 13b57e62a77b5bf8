package groundtruth

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// inputFlags name the files of a combination.
type inputFlags struct {
	head               []string // for a command that reads one mesh
	unchanged, changed []string // for diff
	traffic            []string
	lacksClientMetrics bool
}

func mustRun(t *testing.T, args ...string) string {
	status, stdout, stderr := run(t, args...)
	if status != plugin.ExitOK {
		t.Fatalf("%q exits with %d: %s", args, status, stderr)
	}
	return stdout
}

func (c combination) write(t *testing.T, d dice) (in inputFlags) {
	random := meshtest.NewRandom(d.Uint64())
	apps := pick(d, [][]string{{"cart"}, {"cart", "pay", "ui"}, {"cart", "pay", "web", "db"}}) // the last is all of shop
	before := c.manifests(random, apps)
	after := before
	for after == before { // an absent workload has no manifest to edit
		after = c.manifests(random.EditKinds(c.editedKind), apps)
	}
	var remote []string
	if c.mode == "two-clusters" {
		remote = []string{"--remote", "west=" + save(t, "west.yaml", pick(d, []string{before, random.String()}))}
	}
	snapshotOf := func(file string) string {
		mustRun(t, append([]string{"snapshot", "-f", file, "-o", file + ".snap"}, remote...)...)
		return file + ".snap"
	}
	base := save(t, "base.yaml", before+c.pods(t, before, apps))
	head := save(t, "head.yaml", after+c.pods(t, after, apps))
	shared := remote
	switch c.input {
	case "snapshot":
		base, head = snapshotOf(base), snapshotOf(head)
		shared = nil
	case "overlay":
		shared = []string{"--on", snapshotOf(base)}
		base, head = save(t, "applied.yaml", before), save(t, "edited.yaml", after)
	}
	in.head = append([]string{"-f", head}, shared...)
	in.unchanged = append([]string{"--base", base, "--head", base}, shared...)
	in.changed = append([]string{"--base", base, "--head", head}, shared...)
	reporters := []string{"source", "destination"}
	if c.traffic == "one-reporter" {
		reporters = []string{pick(d, reporters)}
	}
	in.lacksClientMetrics = !slices.Contains(reporters, "source")
	in.traffic = c.writeTraffic(t, d, reporters)
	return in
}

func (c combination) ambientNamespaces() []string {
	switch c.mode {
	case "ambient", "waypoints":
		return []string{"shop", "front", "batch"}
	case "both-modes":
		return []string{"shop"}
	}
	return nil
}

var replicaCount = regexp.MustCompile(`replicas: \d+`)

// manifests applies the mode to a random mesh, and the state to the workloads of some applications.
func (c combination) manifests(random *meshtest.Random, apps []string) string {
	text := random.String()
	if c.mode == "waypoints" {
		shop := meshtest.Namespace("shop", meshtest.Ambient, meshtest.UseWaypoint) + meshtest.Waypoint("shop/waypoint")
		text = strings.Replace(text, meshtest.Namespaces("shop"), shop, 1)
	}
	for _, name := range c.ambientNamespaces() {
		text = strings.Replace(text, meshtest.Namespaces(name), meshtest.Namespace(name, meshtest.Ambient), 1)
	}
	var documents []string
	for document := range strings.SplitSeq(text, "---\n") {
		runs := func(app string) bool {
			return strings.Contains(document, "template: {metadata: {labels: {app: "+app+",")
		}
		switch isAffected := slices.ContainsFunc(apps, runs); {
		case isAffected && c.state == "absent":
		case isAffected && c.state == "idle":
			documents = append(documents, replicaCount.ReplaceAllString(document, "replicas: 0"))
		default:
			documents = append(documents, document)
		}
	}
	return strings.Join(documents, "---\n")
}

// pods returns the unready or Pending pods of some applications, as a cluster would list them.
func (c combination) pods(t *testing.T, manifests string, apps []string) (text string) {
	if c.state != "unready" && c.state != "pending" {
		return ""
	}
	for document := range strings.SplitSeq(mustRun(t, "complete", "-f", save(t, "incomplete.yaml", manifests)), "\n---\n") {
		if !strings.Contains(document, "\nkind: Pod\n") {
			continue
		}
		var pod corev1.Pod
		err := yaml.Unmarshal([]byte(document), &pod)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(apps, pod.Labels["app"]) {
			continue
		}
		delete(pod.Annotations, snapshot.AssumedAnnotation)
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}}
		if c.state == "pending" {
			pod.Status = corev1.PodStatus{Phase: corev1.PodPending}
			delete(pod.Annotations, "ambient.istio.io/redirection") // the CNI plugin sets it
		}
		encoded, err := yaml.Marshal(&pod)
		if err != nil {
			t.Fatal(err)
		}
		text += "---\n" + string(encoded)
	}
	if text == "" {
		t.Fatalf("complete printed no pods of %q", apps)
	}
	return text
}

// writeTraffic returns the flags for some random requests. The metrics are old, so they expire unless a flag names them.
func (c combination) writeTraffic(t *testing.T, d dice, reporters []string) []string {
	const age = 30 // days
	isAmbient := func(workload string) bool {
		namespace, _, _ := strings.Cut(workload, "/")
		return slices.Contains(c.ambientNamespaces(), namespace)
	}
	metrics := meshtest.Metrics{Today: now}
	csv := "namespace,workload,host\n"
	for _, client := range append([]string{"edge/ingress"}, meshtest.Clients...) {
		if !isAmbient(client) {
			metrics.Scraped(client, age)
		}
		server := pick(d, []string{"shop/cart", "shop/pay", "shop/db"})
		csv += fmt.Sprintf("%s,%s\n", strings.Replace(client, "/", ",", 1), meshtest.ServiceHost(server))
		for _, reporter := range reporters {
			protocol := "http"
			if server == "shop/db" || isAmbient(map[string]string{"source": client, "destination": server}[reporter]) {
				protocol = "tcp"
			}
			metrics.Call(client, server, age, "reporter="+reporter, "request_protocol="+protocol)
		}
	}
	switch c.traffic {
	case "no-traffic":
		return nil
	case "csv":
		return []string{"--traffic", save(t, "traffic.csv", csv)}
	case "expired":
		save(t, "traffic.json", metrics.String())
		return []string{"--settings", save(t, "settings.yaml", "traffic: traffic.json\n")}
	}
	return []string{"--traffic", save(t, "traffic.json", metrics.String())}
}
