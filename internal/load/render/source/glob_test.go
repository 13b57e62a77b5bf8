package source

import (
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
)

// strictDisk rejects wildcards in names, as exFAT does, and denies access to the directory locked.
type strictDisk struct{ files fs.FS }

func (d strictDisk) Open(name string) (fs.File, error) {
	switch {
	case strings.HasPrefix(name, "locked"):
		return nil, fs.ErrPermission
	case strings.ContainsAny(name, "*?"):
		return nil, syscall.EINVAL
	}
	return d.files.Open(name)
}

func TestPatternIsLiteralOnlyIfItExists(t *testing.T) {
	disk := strictDisk{fstest.MapFS{"apps/a.yaml": {}, "apps/1.yaml": {}, "apps/[1].yaml": {}}}
	for pattern, want := range map[string][]string{
		"apps/helmfile.y*ml": nil,
		"missing/*":          nil,
		"apps/b.yaml":        nil,
		"apps/?.yaml":        {"apps/1.yaml", "apps/a.yaml"},
		"apps/[1].yaml":      {"apps/[1].yaml"},
		"locked/*.yaml":      {"locked/*.yaml"}, // reading it reports the error
	} {
		var got []string
		for _, match := range Open(disk, pattern).Glob() {
			got = append(got, match.String())
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s matches %q, want %q", pattern, got, want)
		}
	}
}
