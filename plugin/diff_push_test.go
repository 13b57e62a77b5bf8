package plugin_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/plugin"
)

const pushDir = "../testdata/pushes"

// recordedPushVersion selects the oldest Istio version that pushDir records.
const recordedPushVersion = "--istio-version=1.31.0"

// pushRecording is what Istio's own server sent to connected proxies because of
// a change (conformance/record-pushes.sh).
type pushRecording struct {
	IstioVersion string
	Proxies      []pushedProxy
}

type pushedProxy struct {
	Namespace, Name string
	Sent            map[string]struct{ Bytes int64 }
}

// TestDiffPushes compares the push of each change with istiod's, for the whole mesh and for single proxies.
// Of the proxies that receive the same types, a quick run selects only the first.
func TestDiffPushes(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	forEachPushRecording(t, func(t *testing.T, want pushRecording, base, head, version string) {
		want.check(t, pushDiff(t, "--base", base, "--head", head, version))
		isChecked := map[result.XDS[int]]bool{}
		for _, p := range want.Proxies {
			one := pushRecording{Proxies: []pushedProxy{p}}
			if _, _, types := one.totals(); !isChecked[types] || meshtest.Thorough() {
				isChecked[types] = true
				one.check(t, pushDiff(t, "--base", base, "--head", head, version, "-n", p.Namespace, p.Name))
			}
		}
	})
}

// istiod sends name tables to a proxy that does not import a headless Service. Only other proxies show that the Service changes.
func TestPushOfProxyInSavedReports(t *testing.T) {
	t.Parallel()
	meshes := []string{filepath.Join(pushDir, "base.yaml"), pushHead(t, filepath.Join(pushDir, "headless-http-pod.yaml"))}
	compare := func(scopeFlag string) *result.Diff {
		var reports []string
		for _, mesh := range meshes {
			text, err := json.Marshal(scopeDetails(t, mesh, recordedPushVersion, scopeFlag))
			if err != nil {
				t.Fatal(err)
			}
			reports = append(reports, writeMesh(t, []string{string(text)}))
		}
		return pushDiff(t, "--base", reports[0], "--head", reports[1], "-n", "ops", "watch")
	}
	if d := compare("-A"); d.Push.Bytes != 115 || hasUnknownPushes(d) { // see headless-http-pod@1.31.json
		t.Errorf("complete reports: got %+v, with the limitations %+v", d.Push, d.Gaps)
	}
	if d := compare("--namespace=ops"); !hasUnknownPushes(d) {
		t.Errorf("reports of one namespace: got %+v as the complete push", d.Push)
	}
}

// A push that reports cannot show is unknown. Complete reports show all others.
func TestPushesOfReports(t *testing.T) {
	// These changes edit a pod, a Service in ambient mode, or a Service in the namespace of a gateway that does not import it.
	unknown := []string{
		"pod-label", "ambient/pod-annotation", "ambient/pod-relabeled", "ambient/pod-unready",
		"ambient/namespace-ingress", "ambient/service-port", "ambient/service-unbound", "revisions/gateway-service-added",
	}
	forEachPushRecording(t, func(t *testing.T, want pushRecording, base, head, version string) {
		before, after := scopeDetails(t, base, version), scopeDetails(t, head, version)
		name, _, _ := strings.Cut(strings.TrimPrefix(t.Name(), "TestPushesOfReports/"), "@")
		want.checkKnown(t, audit.Compare(before, after, base, head), slices.Contains(unknown, name))
		for _, p := range want.Proxies {
			one := audit.Selection{Namespace: p.Namespace, Pod: p.Name}
			d := audit.Compare(one.Narrow(before), one.Narrow(after), base, head)
			pushRecording{Proxies: []pushedProxy{p}}.checkKnown(t, d, true)
		}
	})
}

func forEachPushRecording(t *testing.T, test func(t *testing.T, want pushRecording, base, head, version string)) {
	for _, file := range pushRecordings(t) {
		t.Run(strings.TrimSuffix(strings.TrimPrefix(filepath.ToSlash(file), pushDir+"/"), ".json"), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var want pushRecording
			if err := json.Unmarshal(text, &want); err != nil {
				t.Fatal(err)
			}
			change, _, _ := strings.Cut(file, "@")
			base := filepath.Join(filepath.Dir(file), "base.yaml")
			test(t, want, base, pushHead(t, change+".yaml"), "--istio-version="+meshtest.RecordedRelease(want.IstioVersion))
		})
	}
}

func pushDiff(t *testing.T, args ...string) *result.Diff {
	t.Helper()
	status, out, errs := run(t, append([]string{"diff", "-o", "json"}, args...)...)
	if status == plugin.ExitUsage || out == "" { // the verdict for one east-west gateway can be INCOMPLETE
		t.Fatalf("%q: exit status %d\n%s", args, status, errs)
	}
	d := &result.Diff{}
	if err := json.Unmarshal([]byte(out), d); err != nil {
		t.Fatal(err)
	}
	return d
}

// totals returns the proxies that receive a push, its size, and the number of proxies that receive each type.
func (r pushRecording) totals() (pushed []string, bytes int64, types result.XDS[int]) {
	for _, p := range r.Proxies {
		for xdsType, s := range p.Sent {
			bytes += s.Bytes
			*types.Of(xdsType)++
		}
		if len(p.Sent) > 0 {
			pushed = append(pushed, p.Namespace+"/"+p.Name)
		}
	}
	return pushed, bytes, types
}

// check requires the recorded push, and no unknown one.
func (r pushRecording) check(t *testing.T, d *result.Diff) {
	t.Helper()
	pushed, bytes, types := r.totals()
	if hasUnknownPushes(d) {
		t.Errorf("%q: some pushes are unknown: %+v", pushed, d.Gaps)
	}
	if d.Push.Proxies != len(pushed) || d.Push.Bytes != bytes {
		t.Errorf("%s: %d proxies are sent %d bytes, but istiod sends %d bytes to %q", d.Filter, d.Push.Proxies, d.Push.Bytes, bytes, pushed)
	}
	showsTypes := len(d.Push.Inputs) == 1 || len(r.Proxies) == 1
	if got := predictedTypes(d); showsTypes && got != types {
		t.Errorf("%q: by type %+v, istiod sends %+v", pushed, got, types)
	}
}

// checkKnown is like check, but can allow unknown pushes. The known ones must then be part of the recording.
func (r pushRecording) checkKnown(t *testing.T, d *result.Diff, allowsUnknown bool) {
	t.Helper()
	if !allowsUnknown || !hasUnknownPushes(d) {
		r.check(t, d)
		return
	}
	pushed, bytes, types := r.totals()
	got := predictedTypes(d)
	exceeds := func(xdsType string) bool { return *got.Of(xdsType) > *types.Of(xdsType) }
	if d.Push.Bytes > bytes || slices.ContainsFunc(result.Types[:], exceeds) {
		t.Errorf("%q: at least %d bytes and %+v, but istiod sends %d bytes and %+v", pushed, d.Push.Bytes, got, bytes, types)
	}
}

func hasUnknownPushes(d *result.Diff) bool {
	return slices.ContainsFunc(d.Gaps, func(g result.Gap) bool { return g.Code == "unknown-pushes" })
}

// pushRecordings lists the recordings of every change, for each Istio version that has a judge.
func pushRecordings(t *testing.T) (files []string) {
	t.Helper()
	for _, pattern := range []string{"*.yaml", "*/*.yaml"} {
		changes, err := filepath.Glob(filepath.Join(pushDir, pattern))
		if err != nil || len(changes) < 10 {
			t.Fatalf("%d changes match %s, %v", len(changes), pattern, err)
		}
		for _, change := range changes {
			if filepath.Base(change) != "base.yaml" {
				stem := strings.TrimSuffix(change, ".yaml")
				files = append(files, stem+"@1.31.json", stem+"@1.32.json")
			}
		}
	}
	return files
}

// predictedTypes returns the largest number of proxies that one input sends each type to.
func predictedTypes(d *result.Diff) (types result.XDS[int]) {
	for i := range d.Push.Inputs {
		for _, xdsType := range result.Types {
			*types.Of(xdsType) = max(*types.Of(xdsType), *d.Push.Inputs[i].Proxies.Of(xdsType))
		}
	}
	return types
}

// scopeDetails is a mesh's audit with what a comparison needs.
func scopeDetails(t *testing.T, mesh string, flags ...string) *result.Audit {
	t.Helper()
	status, out, errs := run(t, append([]string{"scope", "-f", mesh, "-o", "json", "--resources", "--details"}, flags...)...)
	if status != plugin.ExitOK {
		t.Fatalf("exit status %d\n%s", status, errs)
	}
	a := &result.Audit{}
	if err := json.Unmarshal([]byte(out), a); err != nil {
		t.Fatal(err)
	}
	return a
}

// pushHead is the base with a file's documents instead of its own of the same
// kind and name, and without those that the file's comments delete.
func pushHead(t *testing.T, change string) string {
	t.Helper()
	base, err := os.ReadFile(filepath.Join(filepath.Dir(change), "base.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(change)
	if err != nil {
		t.Fatal(err)
	}
	replaced := map[string]bool{}
	for _, line := range strings.Split(string(text), "\n") {
		if key, ok := strings.CutPrefix(line, "# delete: "); ok {
			replaced[key] = true
		}
	}
	docs := strings.Split(string(text), "---\n")
	for _, doc := range docs {
		replaced[documentKey(t, doc)] = true
	}
	for _, doc := range strings.Split(string(base), "---\n") {
		if !replaced[documentKey(t, doc)] {
			docs = append(docs, doc)
		}
	}
	return writeMesh(t, docs)
}

func documentKey(t *testing.T, doc string) string {
	t.Helper()
	var o struct {
		Kind     string
		Metadata struct{ Namespace, Name string }
	}
	if err := yaml.Unmarshal([]byte(doc), &o); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%s/%s/%s", o.Kind, o.Metadata.Namespace, o.Metadata.Name)
}
