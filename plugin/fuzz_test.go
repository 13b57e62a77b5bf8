package plugin_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// fuzzMesh has one proxy and one lint finding.
const fuzzMesh = `
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {istio-injection: enabled}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: web}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {app: web}, ports: [{name: http, port: 80}]}}
---
apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: web, namespace: shop}
spec: {hosts: [web], http: [{route: [{destination: {host: web, subset: v2}}]}]}
`

// The ways in which FuzzCommandInput passes its text to a command.
const (
	asWorkload uint8 = iota
	asDeletion
	asSeverity
	asBaseline
	asCalibration
	asSavedReport
	inputUses
)

// FuzzCommandInput checks that a command either rejects an argument or a saved file with an error, or prints a consistent report.
func FuzzCommandInput(f *testing.F) {
	dir := f.TempDir()
	f.Setenv("PATH", "") // Git must not start
	f.Setenv("KUBECONFIG", filepath.Join(dir, "missing"))
	mesh, file := filepath.Join(dir, "mesh.yaml"), filepath.Join(dir, "input.json")
	writeFuzzFile(f, mesh, fuzzMesh)
	for _, name := range []string{"web", "web.shop", "Deployment.apps/web", "shop/svc/web", "shop/web@Kubernetes"} {
		f.Add(asWorkload, name)
	}
	for _, reference := range []string{"svc/shop/web", "virtualservices.networking.istio.io/shop/web", "ns/shop", "vs/shop/web@west"} {
		f.Add(asDeletion, reference)
	}
	f.Add(asSeverity, "MA1=warning")
	baseline, known := fuzzReport[result.Lint](f, "lint", "-f", mesh)
	scope, _ := fuzzReport[result.Audit](f, "scope", "-A", "-f", mesh, "--resources", "--details")
	if baseline == nil || len(baseline.Findings) == 0 || scope == nil {
		f.Fatal("the mesh has no finding or no scope report")
	}
	saved, err := json.Marshal(scope)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(asBaseline, known)
	f.Add(asSavedReport, string(saved))
	f.Add(asCalibration, "apiVersion: "+result.APIVersion+"\nkind: Calibration\nbySent: {baseBytes: 7.2e+08, slope: 1.46}\n"+
		"byConnectionsTimesEndpoints: {baseBytes: 9e+08, slope: 200061}\n")

	f.Fuzz(func(t *testing.T, use uint8, text string) {
		writeFuzzFile(t, file, text)
		switch use % inputUses {
		case asWorkload:
			a, _ := fuzzReport[result.Audit](t, "scope", "-f", mesh, "--", text)
			if a != nil && (len(a.Proxies) != 1 || !strings.Contains(strings.ToLower(text), "web")) {
				t.Errorf("%q selects %+v", text, a.Proxies)
			}
		case asDeletion:
			if d, _ := fuzzReport[result.Diff](t, "diff", "--base", mesh, "--delete="+text); d != nil && len(d.Inputs) == 0 {
				t.Errorf("--delete %q was accepted but deletes nothing", text)
			}
		case asSeverity:
			l, _ := fuzzReport[result.Lint](t, "lint", "-f", mesh, "--severity="+text)
			if l != nil && len(l.Findings) != len(baseline.Findings) {
				t.Errorf("--severity %q changes the findings to %+v", text, l.Findings)
			}
		case asBaseline:
			l, _ := fuzzReport[result.Lint](t, "lint", "-f", mesh, "--baseline", file)
			if l != nil && l.Known+len(l.Findings) != len(baseline.Findings) {
				t.Errorf("got %d known and %d new findings, want %d in total", l.Known, len(l.Findings), len(baseline.Findings))
			}
		case asCalibration:
			fuzzReport[json.RawMessage](t, "capacity", "-f", mesh, "--calibration", file)
		case asSavedReport:
			if strings.Contains(text, "argoproj") || strings.Contains(text, "fluxcd") {
				return // manifests that can start a renderer
			}
			if d, _ := fuzzReport[result.Diff](t, "diff", "--base", file, "--head", file); d != nil && len(d.Changes) > 0 {
				t.Errorf("a report differs from itself: %+v", d.Changes)
			}
		}
	})
}

// FuzzInputFlags checks that a value of --exclude, --var or --set-env is rejected with an error or leaves the proxy in the report.
func FuzzInputFlags(f *testing.F) {
	dir := f.TempDir()
	f.Setenv("PATH", "") // Git must not start
	f.Setenv("KUBECONFIG", filepath.Join(dir, "missing"))
	mesh := filepath.Join(dir, "mesh.yaml")
	writeFuzzFile(f, mesh, fuzzMesh)
	writeFuzzFile(f, filepath.Join(dir, "other.yaml"), "{apiVersion: v1, kind: Namespace, metadata: {name: other}}")
	flags := []string{"--exclude=", "--var=", "--set-env="}
	f.Add(uint8(0), "./**/{other,tests}.y[a-z]ml")
	f.Add(uint8(1), "CLUSTER_DOMAIN=example.com")
	f.Add(uint8(2), "PILOT_FILTER_GATEWAY_CLUSTER_CONFIG=true")
	f.Add(uint8(2), "PILOT_DEBOUNCE_AFTER=100ms")
	f.Fuzz(func(t *testing.T, choice uint8, value string) {
		if len(value) > 100 { // glob matching backtracks
			return
		}
		flag := flags[int(choice)%len(flags)]
		a, text := fuzzReport[result.Audit](t, "scope", "-A", "-f", dir, flag+value)
		if a != nil && len(a.Proxies) != 1 && (flag != "--exclude=" || !strings.Contains(text, "mesh.yaml")) {
			t.Errorf("%s%q removes the proxy, and the report does not name an excluded file: %s", flag, value, text)
		}
	})
}

func writeFuzzFile(tb testing.TB, name, text string) {
	tb.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		tb.Fatal(err)
	}
}

// fuzzReport runs a command and returns its report, decoded and as text. The report is nil if the command rejected its input.
func fuzzReport[Report any](tb testing.TB, command string, args ...string) (*Report, string) {
	tb.Helper()
	var out, errs bytes.Buffer
	streams := genericiooptions.IOStreams{In: strings.NewReader(""), Out: &out, ErrOut: &errs}
	status := plugin.Main(tb.Context(), append([]string{command, "-o", "json"}, args...), streams)
	if out.Len() == 0 {
		message := errs.String()
		if status < plugin.ExitUsage || !strings.Contains(message, "error: ") || strings.Contains(message, "json: unsupported value") {
			tb.Fatalf("%s printed no report, with status %d: %s", command, status, message)
		}
		return nil, ""
	}
	report := new(Report)
	if err := json.Unmarshal(out.Bytes(), report); err != nil {
		tb.Fatalf("%s printed an invalid report: %v", command, err)
	}
	return report, out.String()
}
