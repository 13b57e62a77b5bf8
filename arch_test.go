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

// allowed lists, for each package, which of our packages it may import.
// ARCHITECTURE.md describes each package.
var allowed = map[string][]string{
	"cmd/kubectl-mesh_audit": {"plugin"},
	"plugin": {
		"audit", "audit/capacity", "audit/complete", "audit/demo", "audit/expect", "audit/explain", "audit/fairness", "audit/history",
		"audit/input", "audit/lint", "audit/load", "audit/result", "audit/saved", "audit/series", "audit/snapshot", "audit/traffic",
		"audit/verify", "internal/change", "internal/gate", "internal/render", "internal/settings",
		"internal/shell", "internal/sizereport", "internal/suggest", "internal/textui", "internal/userfile", "report",
	},
	"audit/input": {
		"audit/complete", "audit/demo", "audit/load", "audit/mesh", "audit/overlay", "audit/result", "audit/revision", "audit/snapshot",
		"audit/saved", "audit/traffic",
		"internal/install", "internal/placeholder", "internal/release", "internal/render", "internal/render/sandbox",
	},
	"report": {"audit/result", "internal/htmlreport"},
	"audit":  {"audit/diff", "audit/mesh", "audit/result", "audit/scope", "audit/sent", "audit/snapshot", "audit/xds", "internal/wds"},
	"audit/explain": {
		"audit/calls", "audit/cause", "audit/edit", "audit/envoy", "audit/follow", "audit/hostname", "audit/mesh", "audit/result",
		"audit/scope", "audit/sent", "audit/snapshot", "internal/dataplane", "internal/netpol", "internal/reach",
	},
	"audit/lint": {
		"internal/wds",
		"audit", "audit/calls", "audit/cause", "audit/edit", "audit/envoy", "audit/explain", "audit/follow", "audit/hostname",
		"audit/mesh", "audit/result", "audit/scope", "audit/sent", "audit/snapshot", "audit/traffic", "internal/dataplane",
		"internal/reach", "internal/yamltext",
	},
	"audit/cause": {
		"audit/envoy", "audit/follow", "audit/hostname", "audit/mesh", "audit/result", "audit/scope", "audit/sent", "audit/snapshot",
		"internal/dataplane", "audit/calls", "internal/envoycheck", "internal/netpol", "internal/wds",
	},
	"audit/edit":   {"audit/result", "audit/snapshot"},
	"audit/expect": {"audit/load", "audit/result"},
	"audit/fates":  {"audit/mesh", "audit/result", "audit/traffic", "internal/change", "internal/dataplane"},
	"audit/follow": {"audit/calls", "audit/mesh", "audit/result", "audit/scope", "audit/sent", "audit/snapshot", "internal/dataplane"},
	"internal/dataplane": {
		"audit/calls", "audit/envoy", "audit/hostname", "audit/mesh", "audit/result", "audit/scope", "audit/snapshot", "audit/xds",
		"internal/netpol", "internal/envoycheck", "internal/wds",
	},
	"internal/wds":   {"audit/hostname", "audit/mesh", "audit/result", "audit/snapshot"},
	"internal/reach": {"audit/calls", "audit/mesh", "internal/dataplane"},
	"internal/change": {
		"audit/hostname", "audit/scope", "internal/wds",
		"audit", "audit/calls", "audit/envoy", "audit/fields", "audit/mesh", "audit/overlay", "audit/result", "audit/sent",
		"audit/snapshot", "audit/traffic", "internal/dataplane", "internal/netpol", "internal/reach",
	},
	"internal/meshtest": {"audit/complete", "audit/load", "audit/snapshot"},
	"audit/sent":        {"audit/envoy", "audit/mesh", "audit/result", "audit/scope", "audit/xds"},
	"audit/verify":      {"audit/calls", "audit/envoy", "audit/mesh", "audit/result"},
	"audit/capacity":    {"audit/mesh", "audit/result", "audit/snapshot"},
	"audit/fairness":    {"audit/result", "audit/snapshot"},
	"audit/diff":        {"audit/fields", "audit/result"},
	"audit/fields":      {"audit/result"},
	"audit/calls":       nil,
	"audit/envoy":       {"audit/result"},
	"audit/xds": {
		"audit/envoy", "audit/mesh", "audit/result", "audit/scope", "audit/snapshot", "audit/xds/cluster", "audit/xds/filter",
		"audit/xds/listener", "audit/xds/patch", "audit/xds/route", "audit/xds/run",
	},
	"audit/xds/listener": {"audit/envoy", "audit/hostname", "audit/mesh", "audit/result", "audit/scope", "audit/snapshot",
		"audit/xds/cluster", "audit/xds/filter", "audit/xds/patch", "audit/xds/route", "audit/xds/run"},
	"audit/xds/route": {"audit/envoy", "audit/hostname", "audit/mesh", "audit/result", "audit/scope", "audit/snapshot",
		"audit/xds/cluster", "audit/xds/filter", "audit/xds/patch", "audit/xds/run"},
	"audit/xds/filter": {"audit/envoy", "audit/hostname", "audit/mesh", "audit/result", "audit/scope", "audit/snapshot",
		"audit/xds/cluster", "audit/xds/patch", "audit/xds/run"},
	"audit/xds/cluster": {"audit/envoy", "audit/hostname", "audit/mesh", "audit/result", "audit/scope", "audit/snapshot",
		"audit/xds/patch", "audit/xds/run", "internal/wds"},
	"audit/xds/patch":   {"audit/envoy", "audit/mesh", "audit/result", "audit/scope", "audit/snapshot", "audit/xds/run"},
	"audit/xds/run":     {"audit/envoy", "audit/mesh", "audit/result", "audit/scope"},
	"audit/xds/xdstest": {"audit/load", "audit/mesh", "audit/result", "audit/scope", "audit/xds/patch", "audit/xds/run"}, // tests only
	"audit/scope":       {"audit/hostname", "audit/mesh", "audit/result", "audit/snapshot"},
	"audit/hostname":    nil,
	"audit/gatewayapi":  {"audit/hostname", "audit/result", "audit/snapshot"},
	"audit/mesh":        {"audit/gatewayapi", "audit/hostname", "audit/result", "audit/snapshot", "audit/validation"},
	"audit/demo":        {"audit/load"},
	"audit/complete":    {"audit/gatewayapi", "audit/hostname", "audit/load", "audit/result", "audit/snapshot"},
	"audit/revision":    nil,
	"audit/overlay":     {"audit/complete", "audit/load", "audit/result", "audit/snapshot"},
	"audit/load": {
		"audit/result", "audit/saved", "audit/snapshot", "audit/validation", "internal/release", "internal/render",
		"internal/render/kustomize", "internal/render/source",
	},
	"internal/install": {"audit/load", "audit/mesh", "audit/result", "audit/snapshot", "audit/validation", "internal/release"},
	"internal/placeholder": {
		"audit/complete", "audit/hostname", "audit/load", "audit/mesh", "audit/result", "audit/snapshot", "internal/release",
	},
	"internal/release":     {"audit/result"},
	"audit/saved":          {"audit/result", "audit/snapshot"},
	"audit/snapshot":       {"audit/result"},
	"audit/traffic":        {"audit/mesh", "audit/result", "audit/snapshot", "audit/xds/filter"},
	"audit/series":         nil,
	"audit/history":        {"audit/result", "audit/series"},
	"audit/validation":     {"audit/hostname"},
	"audit/result":         nil,
	"internal/netpol":      {"audit/result", "audit/snapshot"},
	"internal/envoycheck":  nil,
	"internal/apistub":     nil, // tests only
	"internal/bigmesh":     nil, // benchmarks only
	"internal/bigmesh/cmd": {"audit", "audit/result", "audit/saved", "audit/snapshot", "internal/bigmesh"},
	"internal/messages":    {"audit/load", "audit/mesh", "audit/sent"},
	"internal/settings": {
		"internal/render", "internal/render/source", "audit", "audit/input", "audit/load", "audit/result", "audit/revision", "audit/snapshot",
	},
	"internal/yamltext": nil,
	"internal/gate":     {"audit/result"},
	"internal/shell":    nil,
	"internal/textui":   nil,
	"internal/userfile": nil,
	"internal/dist":     nil,

	"internal/render": {
		"audit/result", "audit/saved", "internal/release", "internal/render/appset", "internal/render/helm", "internal/render/kustomize",
		"internal/render/sandbox", "internal/render/source",
	},
	"internal/render/appset":    {"internal/render/sandbox", "internal/render/source"},
	"internal/render/cmd":       {"internal/render"},
	"internal/render/helm":      {"audit/result", "internal/render/sandbox", "internal/render/source"},
	"internal/render/kustomize": {"audit/result", "internal/render/sandbox", "internal/render/source"},
	"internal/render/sandbox":   nil,
	"internal/render/source":    {"audit/result"},

	"internal/htmlreport": {"audit/result"},
	"internal/sizereport": {"audit", "audit/result", "internal/htmlreport", "internal/suggest", "report"},
	"internal/suggest": {
		"audit", "audit/capacity", "audit/envoy", "audit/hostname", "audit/mesh", "audit/result", "audit/scope", "audit/snapshot",
		"audit/traffic", "audit/validation", "audit/xds",
	},
}

// everywhere lists the small utility packages that any package may import.
var everywhere = []string{"internal/shell", "internal/textui", "internal/userfile", "internal/yamltext"}

// onlyHere are libraries that one part of the tree alone may know; a name with a
// slash at the end stands for the packages below it.
var onlyHere = map[string][]string{
	"k8s.io/client-go/kubernetes/": {"audit/load", "audit/verify", "audit/complete"},
	"github.com/spf13/cobra":       {"plugin"},
	"sigs.k8s.io/kustomize":        {"internal/render/kustomize"},
	"helm.sh/helm":                 {"internal/render/helm"},
	"github.com/envoyproxy/go-control-plane": {
		"audit/calls", "audit/cause", "audit/envoy", "audit/explain", "audit/follow", "audit/sent", "audit/verify", "audit/xds", "audit/xds/",
		"internal/dataplane",
		"internal/envoycheck",
	},
	"google.golang.org/grpc": {"audit/verify"},
}

func TestImports(t *testing.T) {
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		pkg := strings.TrimPrefix(fields[0], module)
		if fields[0] == strings.TrimSuffix(module, "/") {
			continue
		}
		may, known := allowed[pkg]
		if !known {
			t.Errorf("package %s is not in the table of allowed imports", pkg)
		}
		for _, imported := range fields[1:] {
			ours, isOurs := strings.CutPrefix(imported, module)
			if isOurs && !slices.Contains(may, ours) && !slices.Contains(everywhere, ours) {
				t.Errorf("%s imports %s: allowed are %v", pkg, ours, may)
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

// TestArchitectureNamesWhatExists: each package that ARCHITECTURE.md names is there.
func TestArchitectureNamesWhatExists(t *testing.T) {
	text, err := os.ReadFile("ARCHITECTURE.md")
	if err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile("`((?:audit|internal|plugin|report|cmd|conformance|docs|testdata)(?:/[a-z_-]+)*)/?`").
		FindAllStringSubmatch(string(text), -1)
	if len(names) < len(allowed) {
		t.Errorf("ARCHITECTURE.md names %d packages, the table has %d", len(names), len(allowed))
	}
	for _, m := range names {
		if info, err := os.Stat(m[1]); err != nil || !info.IsDir() {
			t.Errorf("ARCHITECTURE.md names %s, which is not there", m[1])
		}
	}
	word := regexp.MustCompile("`(audit[a-z/]*)`|\\b[a-z_]+\\.go\\b")
	for line := range strings.Lines(string(text)) {
		dir := ""
		for _, m := range word.FindAllStringSubmatch(line, -1) {
			if m[1] != "" {
				dir = m[1]
			} else if _, err := os.Stat(filepath.Join(dir, m[0])); dir != "" && err != nil {
				t.Errorf("ARCHITECTURE.md names %s of %s, which is not there", m[0], dir)
			}
		}
	}
	for pkg := range allowed {
		if !strings.Contains(string(text), "`"+pkg+"`") {
			t.Errorf("ARCHITECTURE.md does not name %s", pkg)
		}
	}
}
