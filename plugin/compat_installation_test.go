package plugin_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

const (
	sizeCheck       = "--fail-on=bytes>10%"
	saveAgain       = "save it again with this version"
	oldInstallation = compatDir + "a421e890/installation"
)

func TestCompatLatestReleaseSavedInstallation(t *testing.T) {
	release := regexp.MustCompile(`(?m)^API_RELEASE := (\w+)`).FindStringSubmatch(readText(t, "../Makefile"))[1]
	for _, extension := range []string{".yaml", ".snap", ".json"} {
		_, err := os.Stat(compatDir + release + "/installation" + extension)
		if err != nil {
			t.Errorf("%v; see \"Publish a release\" in CONTRIBUTING.md", err)
		}
	}
}

// A later release can predict other sizes, but must not find an edit.
func TestCompatInstallationEqualsItsManifests(t *testing.T) {
	m := outageMesh{T: t}
	installations, err := filepath.Glob(compatDir + "*/installation.yaml")
	if err != nil || len(installations) == 0 {
		t.Fatal(installations, err)
	}
	for _, manifests := range installations {
		saved := strings.TrimSuffix(manifests, "yaml")
		m.expect(passes, "No difference", "diff", saved+"snap", manifests, "--fail-on", "any")
		m.expect(passes, "No difference", "diff", manifests, saved+"snap", "--fail-on", "any")
		status, stdout, stderr := run(t, "diff", saved+"json", manifests, sizeCheck, "-o", "json")
		var d result.Diff
		err := json.Unmarshal([]byte(stdout), &d)
		if err != nil {
			t.Fatal(err, stderr)
		}
		switch {
		case len(d.Inputs) > 0:
			t.Errorf("%sjson shows edits: %+v", saved, d.Inputs)
		case d.Summary.Changed > 0:
			m.expect(status, saveAgain, "diff", saved+"json", manifests, sizeCheck)
		default:
			m.expect(passes, "No difference", "diff", saved+"json", manifests, sizeCheck)
		}
	}
}

func TestCompatVariablesThatAReleaseOmitted(t *testing.T) {
	m := outageMesh{T: t}
	const old = compatDir + "8d1d46cd/"
	m.expect(passes, "No difference", "diff", old+"inference.json", old+"inference.yaml", sizeCheck)
	m.expect(passes, "No difference", "diff", old+"multiroot.snap", old+"multiroot.yaml", "--fail-on", "lost")
	m.expect(passes, "No difference", "diff", old+"multiroot.yaml", old+"multiroot.snap", "--fail-on", "lost")
	manifests := readText(t, old+"multiroot.yaml")
	m.expect(passes, "", "diff", old+"multiroot.snap", m.file(manifests+"  replicas: 3\n"), "--fail-on", "lost")
	added := m.file(manifests + "        - {name: JWKS_RESOLVER_INSECURE_SKIP_VERIFY, value: 'true'}\n")
	m.expect(noVerdict, saveAgain, "diff", old+"multiroot.snap", added, "--fail-on", "lost")
}

// withEditedReport returns a copy of a saved report as another release might have written it.
func withEditedReport(t *testing.T, file string, edit func(*result.Audit)) string {
	t.Helper()
	var report result.Audit
	err := json.Unmarshal([]byte(readText(t, file)), &report)
	if err != nil {
		t.Fatal(err)
	}
	edit(&report)
	text, err := json.Marshal(report)
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(repository{"saved.json": string(text)}.write(t, t.TempDir()), "saved.json")
}

func currentReport(t *testing.T, manifests string) string {
	t.Helper()
	_, stdout, _ := run(t, "scope", "-f", manifests, "-o", "json", "--resources", "--details")
	return filepath.Join(repository{"saved.json": stdout}.write(t, t.TempDir()), "saved.json")
}

func TestWhatAnotherReleaseReadsFromIstiodIsNoEdit(t *testing.T) {
	m := outageMesh{T: t}
	const manifests = oldInstallation + ".yaml"
	saved := withEditedReport(t, currentReport(t, manifests), func(report *result.Audit) {
		for i := range report.Mesh.ControlPlanes {
			plane := &report.Mesh.ControlPlanes[i]
			plane.Flags = nil
			report.Objects[slices.IndexFunc(report.Objects, func(o result.Object) bool { return o.Ref == plane.Ref })].Digest = "0123456789abcdef"
		}
		for i := range report.Gaps {
			report.Gaps[i].Text += " in this release"
		}
	})
	m.expect(passes, "No difference", "diff", saved, manifests, sizeCheck)
	m.expect(passes, "No difference", "diff", manifests, saved, sizeCheck)
	edited := func(old, replacement string) string {
		return m.file(strings.Replace(readText(t, manifests), old, replacement, 1))
	}
	m.expect(passes, "Deployment istio-system/istiod", "diff", saved, edited("replicas: 2", "replicas: 3"), sizeCheck, "--all")
	m.expect(noVerdict, saveAgain, "diff", saved, edited("PILOT_VENDOR_FEATURE", "PILOT_OTHER_FEATURE"), sizeCheck)
	m.expect(breaks, "PILOT_ENABLE_MYSQL_FILTER", "diff", saved, manifests, "--set-env", "PILOT_ENABLE_MYSQL_FILTER=true",
		"--set-env", "PILOT_ENABLE_ALPN_FILTER=false", "--all")
}

func TestOtherPredictionAsksForANewReport(t *testing.T) {
	m := outageMesh{T: t}
	const manifests = oldInstallation + ".yaml"
	current := currentReport(t, manifests)
	for percent, status := range map[int64]int{99: passes, 50: breaks} {
		saved := withEditedReport(t, current, func(report *result.Audit) {
			size := &report.Groups[0].Bytes
			size.Total = size.Total * percent / 100
		})
		m.expect(status, "Next: If another version of mesh-audit saved", "diff", saved, manifests, sizeCheck)
	}
}

// The stored files have Istio 1.30.0 for the AKS revision, and 1.28.7 for the range.
func TestCompatVersionsThatAReleaseResolved(t *testing.T) {
	m := outageMesh{T: t}
	const old = compatDir + "be0c01d6/"
	for _, name := range []string{old + "aks", old + "range"} {
		for _, stored := range []string{name + ".snap", name + ".json"} {
			m.expect(passes, "No difference", "diff", stored, name+".yaml", sizeCheck)
			m.expect(passes, "No difference", "diff", name+".yaml", stored, sizeCheck)
		}
	}
	saved := func(manifests string) string {
		file := filepath.Join(t.TempDir(), "current.snap")
		m.expect(passes, "", "snapshot", "-f", manifests, "-o", file)
		return file
	}
	for name, proxies := range map[string]string{old + "aks": "1 proxy", old + "range": "2 proxies"} {
		noEdit := "No difference for " + proxies + ".\n"
		current := saved(name + ".yaml")
		for _, sides := range [][2]string{{name + ".snap", current}, {current, name + ".snap"}} {
			status, stdout, stderr := run(t, "diff", sides[0], sides[1])
			if status != passes || !strings.HasSuffix(stdout, noEdit) {
				t.Errorf("%s: exit code %d, want only %q:\n%s%s", sides, status, noEdit, stdout, stderr)
			}
		}
		m.expect(passes, "No difference", "diff", name+".json", current, sizeCheck)
		m.expect(passes, "No difference", "diff", current, name+".json", sizeCheck)
	}
	for value, want := range map[string]string{"1.28.8": "1.28.7 -> 1.28.8", "1.29.x": "-> 1.29.9"} {
		edited := saved(m.file(strings.ReplaceAll(readText(t, old+"range.yaml"), "1.28.x", value)))
		m.expect(breaks, want, "diff", old+"range.snap", edited, "--all")
	}
	upgraded := m.file(strings.Replace(readText(t, old+"range.yaml"), "1.28.x", "1.29.x", 1))
	m.expect(passes, "1.28.8 -> 1.29.9", "diff", old+"range.snap", upgraded, "--fail-on", "never", "--all")

	// From Istio 1.30.3, a namespace beside "." keeps its access.
	exportedTo := func(namespaces string) string {
		return m.file(strings.Replace(readText(t, old+"aks.yaml"), "['*']", namespaces, 1))
	}
	for _, base := range []string{old + "aks.snap", old + "aks.yaml"} {
		m.expect(passes, "", "diff", base, exportedTo("[., front]"), "--fail-on", "lost")
		m.expect(breaks, "cart.shop", "diff", base, exportedTo("[.]"), "--fail-on", "lost")
	}
	m.expect(passes, "", "diff", old+"aks.snap", saved(exportedTo("[., front]")), "--fail-on", "lost")
	m.expect(breaks, "cart.shop", "diff", old+"aks.snap", saved(exportedTo("[.]")), "--fail-on", "lost")
	m.expect(passes, "", "diff", saved(exportedTo("[., front]")), old+"aks.snap", "--fail-on", "lost")
}

func TestCompatOtherPatchReleaseHidesNoEditOfIstiod(t *testing.T) {
	m := outageMesh{T: t}
	const old = compatDir + "be0c01d6/range"
	for variable, status := range map[string]int{"PILOT_FILTER_GATEWAY_CLUSTER_CONFIG": passes, "PILOT_VENDOR_FEATURE": noVerdict} {
		values := "chart: istiod\n    helm: {valuesObject: {env: {" + variable + ": 'true'}}}"
		manifests := m.file(strings.Replace(readText(t, old+".yaml"), "chart: istiod", values, 1))
		edited := filepath.Join(t.TempDir(), "edited.snap")
		m.expect(passes, "", "snapshot", "-f", manifests, "-o", edited)
		m.expect(status, variable, "diff", old+".snap", edited, "--fail-on", "lost")
		for _, stored := range []string{old + ".snap", old + ".json"} {
			m.expect(breaks, variable, "diff", stored, edited, "--fail-on", "any", "--all")
			m.expect(breaks, variable, "diff", edited, stored, "--fail-on", "any", "--all")
		}
		if status == noVerdict { // no file stores the value
			m.expect(breaks, "range.json, "+saveAgain, "diff", edited, old+".json")
		}
	}
}

// A report lacks a gateway's containers, so the digest of its pod template is the only sign of an edit.
func TestCompatOtherPatchReleaseHidesNoEditOfAGateway(t *testing.T) {
	m := outageMesh{T: t}
	const old = compatDir + "be0c01d6/range"
	const values = "chart: gateway\n    helm: {valuesObject: {resources: {requests: {memory: 16Mi}, limits: {memory: 16Mi}}}}"
	manifests := m.file(strings.Replace(readText(t, old+".yaml"), "chart: gateway", values, 1))
	edited := filepath.Join(t.TempDir(), "edited.snap")
	m.expect(passes, "", "snapshot", "-f", manifests, "-o", edited)
	m.expect(noVerdict, "might run out of memory", "diff", old+".snap", edited, "--fail-on", "lost")
	m.expect(noVerdict, saveAgain, "diff", old+".json", edited, "--fail-on", "lost")
}
