package selfcheck_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// sharedFields have one function that decides what they mean, because separate readings disagree sooner or later.
// The first package has that function. The others build xDS, validate or edit the field, or name its entries in a message.
var sharedFields = []struct {
	function string
	use      *regexp.Regexp
	packages string // below internal
}{
	{"injection.OptsOut", regexp.MustCompile(`"sidecar\.istio\.io/inject"|\bSidecarInject\b|\[(injection\.)?PodKey\]`), "model/injection"},
	{"authz.Client", regexp.MustCompile(`\.Get(Not)?(Principals|ServiceAccounts)\(\)`), `resource/authz
		advise/migration analyze/cause analyze/coverage analyze/declared analyze/dependency analyze/lint analyze/policycopy analyze/repair
		load/idle load/placeholder predict/envoy predict/xds/filter predict/xds/wds resource/validation trace/calls trace/dataplane`},
	{"scope.Imports", regexp.MustCompile(`\.GetEgress\(\)`), `predict/scope
		advise/delivery advise/migration advise/suggest analyze/cause analyze/change analyze/lint analyze/promotion load/placeholder
		resource/validation`},
	{"trafficpolicy.All", regexp.MustCompile(`\.(Get)?PortLevelSettings\b`), `resource/trafficpolicy
		analyze/cause analyze/coverage analyze/dependency analyze/explain analyze/lint analyze/sidecaronly load/placeholder
		model/gatewayapi predict/scope predict/xds/cluster predict/xds/route resource/validation`},
}

func TestOnlyListedPackagesReadSharedFields(t *testing.T) {
	isUsed := map[string]bool{}
	check := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || within(name, "internal/dev") {
			return err
		}
		text, err := os.ReadFile(name)
		pkg := strings.TrimPrefix(path.Dir(name), "internal/")
		for _, field := range sharedFields {
			use, packages := field.use.Find(text), strings.Fields(field.packages)
			isUsed[field.function] = isUsed[field.function] || use != nil && pkg == packages[0]
			if use != nil && !slices.Contains(packages, pkg) {
				t.Errorf("%s reads %s itself. Use %s, or list the package in sharedFields.", name, use, field.function)
			}
		}
		return err
	}
	for _, dir := range []string{"audit", "internal", "plugin", "report"} {
		if err := fs.WalkDir(os.DirFS("."), dir, check); err != nil {
			t.Fatal(err)
		}
	}
	for _, field := range sharedFields {
		if !isUsed[field.function] {
			t.Errorf("the pattern for %s does not match in its own package", field.function)
		}
	}
}
