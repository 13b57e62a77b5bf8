package charts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
	"sigs.k8s.io/yaml"
)

// resources runs a renderer, and indexes its output by name.
func (u *user) resources(program string, args ...string) map[string]any {
	cmd := u.command(program, args...)
	cmd.Env, cmd.Stderr = append(cmd.Env, "PATH="+os.Getenv("PATH")), u.Output()
	text, err := cmd.Output()
	check(u.T, err)
	all := map[string]any{}
	for document := range strings.SplitSeq("\n"+string(text), "\n---") {
		var resource map[string]any
		check(u.T, yaml.Unmarshal([]byte(document), &resource))
		if metadata, ok := resource["metadata"].(map[string]any); ok {
			all[fmt.Sprint(metadata["name"])] = resource
		}
	}
	return all
}

func TestRenderingEqualsHelmfileTemplate(t *testing.T) {
	if _, err := exec.LookPath("helmfile"); err != nil {
		t.Skip("helmfile is not installed")
	}
	u := &user{T: t, home: t.TempDir()}
	render := filepath.Join(u.home, "render")
	repository, err := txtar.ParseFile("../../internal/load/render/testdata/helmfile.txtar")
	check(t, err, exec.Command("go", "-C", "../..", "build", "-ldflags=-s -w", "-o", render, "./internal/dev/render").Run())
	for _, file := range repository.Files {
		u.write("repo/"+file.Name, string(file.Data))
	}
	for environment, count := range map[string]int{"prod": 5, "staging": 7} {
		want := u.resources("helmfile", "template", "--quiet", "--skip-deps", "-e", environment)
		if got := u.resources(render, "-e", environment, "."); len(want) != count || !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\nhelmfile:   %v\nmesh-audit: %v", environment, want, got)
		}
	}
}
