package conformance_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mesh-audit/mesh-audit/conformance/internal/report"
)

// finding is what of a finding of lint is needed.
type finding struct {
	Rule, Severity, Message, Symptom string
	Object                           struct{ Kind, Namespace, Name string }
	Examples                         []string // proxies' workloads
}

// TestLint: where lint says that calls fail for want of a cluster or of endpoints, the
// real generator sends the first proxy that it names a route to a cluster that it does
// not send, or of which all endpoints are missing. The meshes are Istio's samples and
// those with a recorded answer.
func TestLint(t *testing.T) {
	if _, err := os.Stat(plugin); err != nil {
		t.Skip("the plugin is not built: make build")
	}
	var confirmed atomic.Int64
	t.Run("recorded", func(t *testing.T) {
		meshes, err := filepath.Glob("../testdata/oracle/1.31/*.yaml.gz")
		if err != nil || len(meshes) < 25 {
			t.Fatalf("%d meshes, %v", len(meshes), err)
		}
		for _, mesh := range meshes {
			if strings.HasPrefix(filepath.Base(mesh), "waypoints-") {
				continue // confirm reads outbound clusters, which a service in an ambient mesh may not have
			}
			t.Run(strings.TrimSuffix(filepath.Base(mesh), ".yaml.gz"), func(t *testing.T) {
				t.Parallel()
				text, err := os.ReadFile(unpacked(t, strings.TrimSuffix(mesh, ".yaml.gz")+".json.gz"))
				if err != nil {
					t.Fatal(err)
				}
				sent := &report.Report{}
				if err := json.Unmarshal(text, sent); err != nil {
					t.Fatal(err)
				}
				confirmed.Add(confirm(t, failing(t, unpacked(t, mesh)), func() *report.Report { return sent }))
			})
		}
	})
	t.Run("samples", func(t *testing.T) {
		bin, dir := buildJudge(t), t.TempDir()
		if out, err := exec.Command("go", "run", "-trimpath", "./cmd/samples", "-o", dir).CombinedOutput(); err != nil {
			t.Fatalf("gathering the samples: %v\n%s", err, out)
		}
		samples, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
		if err != nil || len(samples) < 80 {
			t.Fatalf("%d samples, %v", len(samples), err)
		}
		for _, sample := range samples {
			t.Run(strings.TrimSuffix(filepath.Base(sample), ".yaml"), func(t *testing.T) {
				t.Parallel()
				confirmed.Add(confirm(t, failing(t, sample), func() *report.Report { return judge(t, bin, completed(t, sample)) }))
			})
		}
	})
	t.Logf("%d findings are confirmed", confirmed.Load())
	if confirmed.Load() < 100 {
		t.Errorf("only %d findings were looked at", confirmed.Load())
	}
}

// failing are the findings that say that a cluster or its endpoints are missing.
func failing(t *testing.T, file string) []finding {
	t.Helper()
	var l struct{ Findings []finding }
	run(t, &l, "lint", "-f", file, "-o", "json")
	return slices.DeleteFunc(l.Findings, func(f finding) bool {
		return !strings.HasPrefix(f.Rule, "MA1") || !strings.HasSuffix(f.Symptom, " NC") && !strings.HasSuffix(f.Symptom, " UH")
	})
}

// completed writes a mesh with the Pods that its manifests leave out.
func completed(t *testing.T, file string) string {
	t.Helper()
	cmd := exec.Command(plugin, "complete", "-f", file, "--istio-version", report.IstioRelease)
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(t.TempDir(), "mesh.yaml")
	if err := os.WriteFile(out, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return out
}

// confirm looks each finding up in what istiod sends.
func confirm(t *testing.T, findings []finding, istiod func() *report.Report) (n int64) {
	t.Helper()
	if len(findings) == 0 {
		return 0
	}
	sent := istiod()
	for _, f := range findings {
		n++
		if len(f.Examples) == 0 { // of a Service that no known caller needs
			if !slices.ContainsFunc(sent.Proxies, func(p report.Proxy) bool { return lacksEndpoints(&p, &f) }) {
				t.Errorf("istiod sends endpoints: %+v", f)
			}
			continue
		}
		i := slices.IndexFunc(sent.Proxies, func(p report.Proxy) bool {
			return strings.HasPrefix(p.Namespace+"/"+p.Name+"-", f.Examples[0]+"-")
		})
		if i < 0 || !leadsNowhere(&sent.Proxies[i], &f) {
			t.Errorf("istiod sends otherwise: %+v", f)
		}
	}
	return n
}

// lacksEndpoints reports a cluster of the Service that a finding is on, without endpoints.
func lacksEndpoints(p *report.Proxy, f *finding) bool {
	return slices.ContainsFunc(p.Resources["cds"], func(r report.Resource) bool {
		name := strings.Split(r.Name, "|")
		return len(name) == 4 && strings.HasPrefix(name[3], f.Object.Name+"."+f.Object.Namespace+".svc.") && missing(p, r.Name, true)
	})
}

// leadsNowhere reports a route to the cluster that a finding speaks of, which is missing
// or has no endpoints.
func leadsNowhere(p *report.Proxy, f *finding) bool {
	about := func(host, subset string) bool {
		return strings.Contains(f.Message, host) || strings.HasPrefix(host, f.Object.Name+"."+f.Object.Namespace+".") || subset != "" && strings.Contains(f.Message, "subset "+subset)
	}
	for _, r := range slices.Concat(p.Resources["rds"], p.Resources["lds"]) {
		for _, part := range r.Parts {
			for _, to := range part.To {
				if to == "UnknownService" && f.Rule == "MA1014" { // a backend that a route may not lead to
					return true
				}
				cluster := strings.TrimPrefix(to, "cluster ")
				name := strings.Split(strings.ReplaceAll(cluster, "_.", "|"), "|") // an AUTO_PASSTHROUGH server's clusters use "_."
				if len(name) == 4 && about(name[3], name[2]) && missing(p, cluster, strings.HasSuffix(f.Symptom, "UH")) {
					return true
				}
			}
		}
	}
	return false
}

func missing(p *report.Proxy, cluster string, empty bool) bool {
	is := func(r report.Resource) bool { return r.Name == cluster }
	if !empty {
		return !slices.ContainsFunc(p.Resources["cds"], is)
	}
	return !slices.ContainsFunc(p.Resources["eds"], func(r report.Resource) bool {
		return is(r) && slices.ContainsFunc(r.Parts, func(part report.Part) bool { return part.Endpoints != nil && *part.Endpoints > 0 })
	})
}
