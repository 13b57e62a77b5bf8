// Package xdstest reads meshes for the tests of the packages under internal/predict/xds.
package xdstest

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/patch"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/run"
)

// Mesh is the first revision of a mesh, with what builders are made from.
type Mesh struct {
	View    *mesh.View
	Scoper  *scope.Scoper
	Reasons *scope.Recorder
}

// Read reads files as an istiod of a version would; empty: 1.31, whose answers
// the .want files hold.
func Read(t *testing.T, version string, files ...string) *Mesh {
	t.Helper()
	read, err := load.Files(t.Context(), load.Options{Filenames: files})
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range read.Diagnostics {
		t.Errorf("%s: %s", d.Source.File, d.Text)
	}
	snap := read.Snapshot()
	snap.Overrides.IstioVersion = cmp.Or(version, "1.31.0")
	m := &Mesh{View: mesh.New(snap).Views[0], Reasons: scope.NewRecorder()}
	m.Scoper = scope.NewScoper(m.View, m.Reasons)
	return m
}

// Run begins a run over the mesh.
func (m *Mesh) Run() (*run.Run, *patch.Patcher) {
	r := &run.Run{View: m.View, Scoper: m.Scoper, Rec: m.Reasons}
	return r, patch.New(r)
}

// EachCase runs a test for every .want file of a directory, with its text and
// the mesh's files: base.yaml and the case's own.
func EachCase(t *testing.T, dir string, test func(t *testing.T, want string, files ...string)) {
	t.Helper()
	cases, err := filepath.Glob(filepath.Join(dir, "*.want"))
	if err != nil || len(cases) == 0 {
		t.Fatal("no cases", err)
	}
	for _, file := range cases {
		input := strings.TrimSuffix(file, ".want") + ".yaml"
		t.Run(filepath.Base(input), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			test(t, string(want), filepath.Join(dir, "base.yaml"), input)
		})
	}
}

var unescaped = strings.NewReplacer(`\u003e`, ">", `\u003c`, "<", `\u0026`, "&")

// PartText is a part as .want files have it.
func PartText(p result.Part) string {
	text, _ := json.Marshal(p)
	return unescaped.Replace(string(text))
}
