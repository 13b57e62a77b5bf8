package meshaudit_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/mesh-audit/mesh-audit/"

// mayImport lists the sections of PACKAGES.md whose packages a section's packages can import, in addition to Shared.
// The model and the prediction never depend on how the mesh was read, and no stage depends on a later one.
var mayImport = map[string][]string{
	"Shared":      nil,
	"Model":       {"Model"},
	"Predict":     {"Model", "Predict"},
	"Load":        {"Model", "Predict", "Load"},
	"Analyze":     {"Model", "Predict", "Load", "Analyze"},
	"Decide":      {"Model", "Predict", "Load", "Analyze", "Decide"},
	"Report":      {"Report"},
	"Command":     {"Model", "Predict", "Load", "Analyze", "Decide", "Report", "Command"},
	"Development": {"Model", "Predict", "Load", "Analyze", "Decide", "Report", "Command", "Development"},
}

// folderStages maps each folder of internal to the stage of its packages.
var folderStages = map[string]string{
	"shared": "Shared", "load": "Load", "model": "Model", "predict": "Predict", "analyze": "Analyze",
	"decide": "Decide", "report": "Report", "command": "Command", "dev": "Development",
}

// stages returns the stage of each package that PACKAGES.md lists.
// An internal package has the stage of its folder, and a public package has the stage of its section.
func stages(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("PACKAGES.md")
	if err != nil {
		t.Fatal(err)
	}
	stageOf, section := map[string]string{}, ""
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			section = strings.Trim(line, "# \n")
		}
		if _, isStage := mayImport[section]; isStage && strings.HasPrefix(line, "| `") {
			pkg := strings.Split(line, "`")[1]
			stageOf[pkg] = section
			if path := strings.Split(pkg, "/"); path[0] == "internal" {
				stageOf[pkg] = folderStages[path[1]]
			}
			if stageOf[pkg] != section {
				t.Errorf("PACKAGES.md lists %s under %s, but the package is not in that stage's folder", pkg, section)
			}
		}
	}
	return stageOf
}

// onlyHere are libraries that one part of the tree alone may know; a name with a
// slash at the end stands for the packages below it.
var onlyHere = map[string][]string{
	"k8s.io/client-go/kubernetes/": {"audit/load", "audit/verify", "audit/complete"},
	"github.com/spf13/cobra":       {"plugin"},
	"sigs.k8s.io/kustomize":        {"internal/load/render/kustomize", "internal/dev/dist", "internal/dev/repotest"},
	"helm.sh/helm": {
		"internal/load/render/helm", "internal/load/render/download", "internal/load/render/helmfile", "internal/dev/repotest",
	},
	"github.com/envoyproxy/go-control-plane": {
		"audit/calls", "audit/cause", "audit/envoy", "audit/explain", "audit/follow", "audit/sent", "audit/verify", "audit/xds", "audit/xds/",
		"internal/analyze/dataplane", "internal/predict/compliance", "internal/predict/inference",
		"internal/analyze/envoycheck", "internal/predict/sharedroutes", "internal/predict/chainparts", "internal/predict/xdsdigest",
	},
	module + "internal/analyze/change": {"audit/fates", "internal/analyze/migration", "internal/analyze/suggest", "internal/decide/verdict"},
	"google.golang.org/grpc":           {"audit/verify"},
}

func TestImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	stageOf := stages(t)
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		pkg := strings.TrimPrefix(fields[0], module)
		if fields[0] == strings.TrimSuffix(module, "/") {
			continue
		}
		stage := stageOf[pkg]
		if stage == "" {
			t.Errorf("PACKAGES.md does not list package %s", pkg)
		}
		for _, imported := range fields[1:] {
			ours, isOurs := strings.CutPrefix(imported, module)
			if isOurs && stageOf[ours] != "Shared" && !slices.Contains(mayImport[stage], stageOf[ours]) {
				t.Errorf("%s (%s) must not import %s (%s)", pkg, stage, ours, stageOf[ours])
			}
			isLinked := ours == "internal/shared/xdslist" || ours == "internal/shared/protofields" // in conformance/internal
			if isOurs && pkg == "audit/calls" && !isLinked {
				t.Errorf("audit/calls must not import %s, because the conformance module links its directory", ours)
			}
			for prefix, where := range onlyHere {
				if strings.HasPrefix(imported, prefix) && !slices.ContainsFunc(where, func(w string) bool { return pkg == w || strings.HasSuffix(w, "/") && strings.HasPrefix(pkg, w) }) {
					t.Errorf("%s imports %s, which only %v may", pkg, imported, where)
				}
			}
		}
	}
}

// TestNotLinked keeps istiod's generator and the typed API clients out of the plugin.
// The one exception is Helm's version package; see docs/decisions/0001-dependencies.md.
func TestNotLinked(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./cmd/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	unwanted := regexp.MustCompile(`^(istio\.io/(istio|client-go/pkg/clientset/versioned/typed)|` +
		`k8s\.io/client-go/(kubernetes$|kubernetes/typed|applyconfigurations))`)
	for line := range strings.Lines(string(out)) {
		packages := strings.Fields(line)
		if unwanted.MatchString(packages[0]) || packages[0] == "helm.sh/helm/v4/internal/version" {
			continue
		}
		if i := slices.IndexFunc(packages, unwanted.MatchString); i >= 0 {
			t.Errorf("%s links %s into the plugin", packages[0], packages[i])
		}
	}
}

// TestResultIsStandalone keeps the result package on the standard library.
func TestResultIsStandalone(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{join .Imports "\n"}}`, "./audit/result").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		if strings.Contains(line, ".") {
			t.Errorf("audit/result imports %s", strings.TrimSpace(line))
		}
	}
}

func TestArchitectureNamesWhatExists(t *testing.T) {
	checkNamedPaths(t, "ARCHITECTURE.md")
	checkNamedPaths(t, "PACKAGES.md")
}

// checkNamedPaths checks that the packages and files on a page exist.
func checkNamedPaths(t *testing.T, page string) {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile("`((?:audit|internal|plugin|report|cmd|conformance|docs|testdata)(?:/[a-z_-]+)*)/?`").
		FindAllStringSubmatch(string(text), -1)
	for _, m := range names {
		if info, err := os.Stat(m[1]); err != nil || !info.IsDir() {
			t.Errorf("%s names %s, which does not exist", page, m[1])
		}
	}
	word := regexp.MustCompile("`(audit[a-z/]*)`|\\b[a-z_]+\\.go\\b")
	for line := range strings.Lines(string(text)) {
		dir := ""
		for _, m := range word.FindAllStringSubmatch(line, -1) {
			if m[1] != "" {
				dir = m[1]
			} else if _, err := os.Stat(filepath.Join(dir, m[0])); dir != "" && err != nil {
				t.Errorf("%s names %s of %s, which does not exist", page, m[0], dir)
			}
		}
	}
}

// Analysis code must ask the inventory what the input lacks, so that all commands agree.
func TestOnlyInventoryReadsElsewhere(t *testing.T) {
	for pkg, stage := range stages(t) {
		files, _ := filepath.Glob(pkg + "/*.go") // the pattern is valid
		for _, file := range files {
			if text, err := os.ReadFile(file); stage == "Analyze" && (err != nil || strings.Contains(string(text), ".Elsewhere[")) {
				t.Errorf("%s reads Snapshot.Elsewhere, or is unreadable: %v", file, err)
			}
		}
	}
}
