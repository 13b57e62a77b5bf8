package settings_test

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/load/settings"
)

const writtenOnWindows = `
traffic: .mesh-audit\traffic\prod.json
remote: {west: clusters\west}
exclude: apps/\*
var: [PATTERN=a\.b]
releases: [{name: web, chart: .\charts\web, values: [values\prod.yaml]}]
environments: {prod: ['apps\prod', 'apps/\[old\]/*.yaml']}
`

func TestBackslashesSeparateOnlyPaths(t *testing.T) {
	top, err := settings.Parse(settings.FileName, []byte(writtenOnWindows))
	if err != nil {
		t.Fatal(err)
	}
	file, err := top.Select("prod")
	if err != nil {
		t.Fatal(err)
	}
	got := slices.Concat(file.Values("traffic"), file.Values("exclude"), file.Values("var"), file.Values("filename"),
		[]string{file.Remotes()[0].Path, file.Releases[0].Chart, file.Releases[0].Values[0].File})
	want := []string{
		".mesh-audit/traffic/prod.json", `apps/\*`, `PATTERN=a\.b`, "apps/prod", `apps/\[old\]/*.yaml`,
		"clusters/west", "./charts/web", "values/prod.yaml",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
