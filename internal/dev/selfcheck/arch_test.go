package selfcheck_test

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

// folders lists the folders of internal in the order of ARCHITECTURE.md.
var folders = []string{"lib", "results", "resource", "model", "predict", "load", "trace", "analyze", "advise", "decide", "dev"}

func within(pkg string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(pkg+"/", dir+"/") })
}

// rank returns the position of a package's folder in folders, or -1.
func rank(pkg string) int {
	return slices.IndexFunc(folders, func(folder string) bool { return within(pkg, "internal/"+folder) })
}

// mayImport decides from the two paths alone whether a package can import another package of this module.
func mayImport(pkg, imported string) bool {
	isData := within(imported, "audit/result", "audit/demo")
	isEarlier := 0 <= rank(imported) && rank(imported) <= rank(pkg)
	switch {
	case within(pkg, "internal/dev"):
		return isEarlier || isData
	case within(imported, "internal/dev"), within(pkg, "audit/result", "audit/demo"):
		return false
	case within(pkg, "internal/lib"):
		return isEarlier
	case within(pkg, "internal"):
		return isEarlier || isData
	case within(pkg, "report"):
		return within(imported, "report", "audit/result", "internal/lib", "internal/results", "internal/resource")
	case within(pkg, "audit"):
		return within(imported, "audit", "internal")
	}
	return isData || within(imported, "internal", "report", "plugin")
}

func TestImportRule(t *testing.T) {
	for pair, want := range map[string]bool{
		"internal/load/input internal/predict/audit":    true,
		"internal/predict/audit internal/load":          false,
		"internal/model/mesh audit/result":              true,
		"internal/lib/textui audit/result":              false,
		"internal/analyze/lint audit/load":              false,
		"internal/unlisted internal/lib/textui":         false,
		"report/htmlreport internal/resource/snapshot":  true,
		"report internal/model/mesh":                    false,
		"plugin internal/dev/meshtest":                  false,
		"plugin audit/load":                             false,
		"internal/dev/meshtest internal/decide/verdict": true,
	} {
		pkg, imported, _ := strings.Cut(pair, " ")
		if got := mayImport(pkg, imported); got != want {
			t.Errorf("%s may import %s: got %t, want %t", pkg, imported, got, want)
		}
	}
}

// onlyHere are libraries that one part of the tree alone may know; a name with a
// slash at the end stands for the packages below it.
var onlyHere = map[string][]string{
	"k8s.io/client-go/kubernetes/": {"internal/load", "internal/analyze/verify", "internal/load/complete"},
	"github.com/spf13/cobra":       {"plugin"},
	"sigs.k8s.io/kustomize":        {"internal/load/render/kustomize", "internal/dev/dist", "internal/dev/repotest"},
	"helm.sh/helm": {
		"internal/load/render/helm", "internal/load/render/download", "internal/load/render/helmfile", "internal/dev/repotest",
		"internal/model/meshsetting", // only the parser of --set
	},
	"github.com/envoyproxy/go-control-plane": {
		"internal/trace/calls", "internal/analyze/cause", "internal/predict/envoy", "internal/analyze/explain", "internal/trace/follow", "internal/predict/sent", "internal/analyze/verify", "internal/predict/xds", "internal/predict/xds/",
		"internal/trace/dataplane", "internal/predict/xds/compliance", "internal/predict/xds/inference",
		"internal/trace/envoycheck", "internal/predict/xds/sharedroutes", "internal/predict/envoy/chainparts", "internal/predict/envoy/xdsdigest",
	},
	module + "internal/analyze/change": {"audit/fates", "internal/advise/migration", "internal/advise/suggest", "internal/decide/verdict"},
	"google.golang.org/grpc":           {"internal/analyze/verify"},
}

func TestImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		pkg := strings.TrimPrefix(fields[0], module)
		if within(pkg, "internal") && rank(pkg) < 0 {
			t.Errorf("%s is in none of the folders %v", pkg, folders)
		}
		for _, imported := range fields[1:] {
			ours, isOurs := strings.CutPrefix(imported, module)
			if isOurs && !mayImport(pkg, ours) {
				t.Errorf("%s must not import %s; see ARCHITECTURE.md", pkg, ours)
			}
			if within(pkg, "audit/result", "audit/demo") && strings.Contains(imported, ".") {
				t.Errorf("%s imports %s, which is not in the standard library", pkg, imported)
			}
			isLinked := within(ours, "internal/results/xdslist", "internal/lib/protofields", "internal/resource/credential") // in conformance
			if isOurs && pkg == "internal/trace/calls" && !isLinked {
				t.Errorf("%s must not import %s, because the conformance module links its directory", pkg, ours)
			}
			isListed := func(w string) bool { return pkg == w || strings.HasSuffix(w, "/") && strings.HasPrefix(pkg, w) }
			for prefix, where := range onlyHere {
				if strings.HasPrefix(imported, prefix) && !slices.ContainsFunc(where, isListed) {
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

func TestContributorPagesNameWhatExists(t *testing.T) {
	path := regexp.MustCompile("`((?:audit|internal|plugin|report|cmd|conformance|docs|testdata)(?:/[a-z_.-]+)+)/?`")
	for _, page := range []string{"ARCHITECTURE.md", "CONTRIBUTING.md"} {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range path.FindAllStringSubmatch(string(text), -1) {
			if _, err := os.Stat(m[1]); err != nil {
				t.Errorf("%s names %s, which does not exist", page, m[1])
			}
		}
	}
}

// Analysis code must ask the inventory what the input lacks, so that all commands agree.
func TestOnlyInventoryReadsElsewhere(t *testing.T) {
	for _, folder := range []string{"trace", "analyze", "advise"} {
		files, err := filepath.Glob("internal/" + folder + "/*/*.go")
		if err != nil || len(files) == 0 {
			t.Fatalf("internal/%s has no source files: %v", folder, err)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil || strings.Contains(string(text), ".Elsewhere[") {
				t.Errorf("%s reads Snapshot.Elsewhere, or is unreadable: %v", file, err)
			}
		}
	}
}
