package explain

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"flag"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var ztunnelRecordings = flag.String("ztunnel-recordings", "../../../testdata/ztunnel", "directory with the recordings of real ztunnels")

// TestZtunnelRecordings compares the simulation with what real ztunnels did. Each line of a recording has a client, a URL and the
// distinct results of several attempts: the pod or address that responded, an HTTP error status, or "failed".
func TestZtunnelRecordings(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(*ztunnelRecordings, "*", "mesh.yaml*"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s has no recordings: %v", *ztunnelRecordings, err)
	}
	total, failing, unknown := 0, 0, 0
	for _, file := range files {
		simulator := NewCalls(mesh.New(meshtest.Load(t, readText(t, file))[0]))
		for line := range strings.Lines(readText(t, filepath.Join(filepath.Dir(file), "observed.txt"))) {
			words := strings.Fields(line)
			r := &recordedRequest{From: words[0], URL: words[1]}
			observed, predicted, servers := map[string]bool{}, map[string]bool{}, r.servers(t, simulator)
			for _, word := range words[2:] {
				// The simulation omits the client's own address from the records of a headless Service.
				if servers[word] || word == r.From || servers[""] && strings.Contains(word, ".") {
					word = "works"
				}
				observed[word] = true
			}
			for _, o := range r.simulate(t, simulator) {
				switch {
				case !o.Judged && o.Reason != dataplane.UndeclaredPort:
					predicted[o.Text] = true
				case !o.Judged: // the recorded applications listen only on their declared ports
					predicted["failed"] = true
					unknown++
				case o.Works:
					predicted["works"] = true
				case o.Status != 0:
					predicted[strconv.Itoa(o.Status)] = true
				default:
					predicted["failed"] = true
				}
			}
			if total++; !observed["works"] {
				failing++
			}
			if !maps.Equal(observed, predicted) {
				t.Errorf("%s: %spredicted: %v, from the servers %v", file, line, predicted, servers)
			}
		}
	}
	t.Logf("%d requests in %d meshes: %d always fail, %d have no verdict", total, len(files), failing, unknown)
}

// servers returns the pods that are predicted to respond. The name of any other server is "".
func (r *recordedRequest) servers(t *testing.T, simulator *Calls) map[string]bool {
	t.Helper()
	target, err := ParseTarget(r.URL)
	if err != nil {
		t.Fatal(err)
	}
	namespace, pod, _ := strings.Cut(r.From, "/")
	scheme, _, _ := strings.Cut(r.URL, ":")
	paths, err := simulator.ways.Network().Trace(dataplane.Request{
		Source: dataplane.Source{Namespace: namespace, Pod: pod}, Scheme: dataplane.Scheme(scheme),
		Host: target.Host, Port: cmp.Or(target.Port, 80), Path: target.Path,
	})
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, path := range paths {
		if at := path.Last().Flow.At; path.Outcome.Succeeded() && at != nil {
			names[at.Namespace+"/"+at.Name] = true
		} else if path.Outcome.Succeeded() {
			names[""] = true
		}
	}
	return names
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if unzipped, notGzip := gzip.NewReader(bytes.NewReader(text)); notGzip == nil {
		text, err = io.ReadAll(unzipped)
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
