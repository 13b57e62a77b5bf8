package plugin_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// TestSuggestOnRandomMeshes follows the printed steps of each ranked change, and checks the result with diff.
func TestSuggestOnRandomMeshes(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	applied := map[suggest.NoteKind]int{}
	for seed := range meshtest.Seeds(3, 12) {
		random, generated, settings := rand.New(rand.NewPCG(seed, 2)), meshtest.NewRandom(seed), ""
		if seed%3 == 0 {
			generated, settings = meshtest.NewRandomAmbient(seed), `defaultConfig: {proxyMetadata: {ISTIO_META_ENABLE_HBONE: "true"}}, `
		}
		text := strings.Replace(generated.String(), "{mesh: '{", "{mesh: '{"+settings, 1)
		if !strings.Contains(text, "data: {mesh:") {
			text += meshtest.MeshConfig(settings)
		}
		text += meshtest.Workload{Name: "tools/agent", Replicas: 4, Labels: meshtest.NoSidecar}.String() +
			"---\napiVersion: v1\nkind: Namespace\nmetadata: {name: tools}\n" +
			meshtest.Object("Service", "tools/agent", "clusterIP: None, selector: {app: agent}, ports: [{name: tcp, port: 9100}]")
		for i := range 15 * (seed % 2) { // enough for workload Sidecars
			text += meshtest.Object("Service", fmt.Sprint("shop/idle", i), "ports: [{name: http, port: 80}]")
		}
		if seed%4 == 1 {
			text += meshtest.Object("VirtualService", "shop/links", "hosts: [idle0]",
				"http: ["+strings.Repeat("{match: [{uri: {exact: /old}}], redirect: {uri: /new}}, ", 300)+"]")
		}
		observed := "edge,ingress,cart.shop\n"
		for _, client := range meshtest.Clients {
			_, host, _ := strings.Cut(meshtest.MeshURLs[random.IntN(len(meshtest.MeshURLs))], "//")
			observed += strings.Replace(client, "/", ",", 1) + "," + host + "\n"
		}
		base, traffic := savedAs(t, "base.yaml", []byte(text)), savedAs(t, "traffic.csv", []byte(observed))
		r := suggestJSON(t, "-f", base, "--traffic", traffic)
		notes := r.Notes
		if seed == 1 && !strings.Contains(fmt.Sprint(r.Ranking), "shop/links") {
			t.Errorf("the large VirtualService is not in the ranking %+v; skipped: %+v", r.Ranking, r.Skipped)
		}
		for i, c := range r.Ranking {
			args := []string{"diff", "--base", base, "--traffic", traffic, "-o", "json", "--fail-on", "bytes>1%"}
			verified := c.Evidence == suggest.ObservedTraffic // otherwise, diff assumes that any ambient pod is a client
			if verified {
				args = append(args, "--fail-on", "lost")
			}
			if c.Kind != suggest.Sidecars {
				args, notes = append(args, followStep(t, text, notes[0])...), notes[1:]
			} else if len(r.Missing) == 0 {
				sidecars := stdoutOf(t, "suggest", "-f", base, "--traffic", traffic, "--all", "-o", "yaml")
				args = append(args, "-f", savedAs(t, "sidecars.yaml", sidecars))
			} else {
				continue // adding a missing host is meant to change requests
			}
			var d result.Diff
			if err := json.Unmarshal(stdoutOf(t, args...), &d); err != nil {
				t.Fatal(err)
			}
			applied[c.Kind]++
			saved := d.Base.Mesh.Totals.Bytes - d.Head.Mesh.Totals.Bytes
			if c.Kind == suggest.PeerMetadataDiscovery {
				saved += renamingBytes(t, base, args[len(args)-1])
			}
			if saved != c.Saving.Bytes || saved > r.Ranking[max(i-1, 0)].Saving.Bytes {
				t.Errorf("seed %d: %s saves %d bytes; ranking: %+v", seed, c.Name, saved, r.Ranking)
			}
			for _, call := range d.Calls {
				if call.Seen && (verified || !call.From.Ambient) || call.From.Kind == result.Router {
					t.Errorf("seed %d: %s changes %+v", seed, c.Name, call)
				}
			}
		}
	}
	if t.Log(applied); len(applied) != 5 {
		t.Error("not every kind of change was proposed")
	}
}

// followStep returns the arguments with which diff makes a note's change to a mesh.
func followStep(t *testing.T, mesh string, note suggest.Note) []string {
	step := note.Steps[len(note.Steps)-1]
	var old, added string
	if m := regexp.MustCompile(`^Annotate Service (.*)/(.*) with (.*)=(".*")`).FindStringSubmatch(step); m != nil {
		old, added = "kind: Service\nmetadata: {namespace: "+m[1]+", name: "+m[2], ", annotations: {"+m[3]+": "+m[4]+"}"
	} else if m := regexp.MustCompile(`^Set (exportTo: .*) in VirtualService (.*)/(.*)\.$`).FindStringSubmatch(step); m != nil {
		old, added = "kind: VirtualService\nmetadata: {namespace: "+m[2]+", name: "+m[3]+"}\nspec: {", m[1]+", "
	} else if m := regexp.MustCompile(`^Add (\{.*\}) to the matchExpressions`).FindStringSubmatch(step); m != nil {
		old, added = "data: {mesh: '{", "discoverySelectors: [{matchExpressions: ["+m[1]+"]}], "
	} else if m := regexp.MustCompile(`^Set (.*) in meshConfig.defaultConfig.proxyMetadata`).FindStringSubmatch(step); m != nil {
		old, added = "proxyMetadata: {", m[1]+", "
	} else {
		flag := strings.Fields(step)[1]
		return []string{"--set-env", flag, "--base-set-env", strings.Replace(flag, "true", "false", 1)}
	}
	return []string{"--head", savedAs(t, "head.yaml", []byte(strings.Replace(mesh, old, old+added, 1)))}
}

// renamingBytes returns the growth of the workload records if a mesh setting renames pods, because the hash in a name varies in length.
// A record has the name twice. Without peer metadata discovery, only waypoints and ztunnels receive it.
func renamingBytes(t *testing.T, base, head string) int64 {
	t.Helper()
	var characters, receivers int
	for _, p := range scopeJSON(t, base).Proxies {
		characters -= len(p.Name)
	}
	for _, p := range scopeJSON(t, head).Proxies {
		characters += len(p.Name)
		if p.Kind == result.Waypoint || p.Kind == result.Ztunnel {
			receivers++
		}
	}
	return int64(2 * characters * receivers)
}
