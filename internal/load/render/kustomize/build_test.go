package kustomize

import (
	"fmt"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load/render/download"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

const patch = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {type: NodePort}\n"

// buildWithTransformer names a patch in a transformer configuration, which planning does not inspect.
func buildWithTransformer(t *testing.T, patchPath string, network bool) (patched bool, err error) {
	t.Helper()
	pool := &sandbox.Pool{}
	defer pool.Close()
	out, err := (&Build{Network: network, Dir: source.Open(fstest.MapFS{
		"kustomization.yaml": {Data: []byte("{resources: [web.yaml], transformers: [transformer.yaml]}")},
		"transformer.yaml":   {Data: []byte("apiVersion: builtin\nkind: PatchTransformer\nmetadata: {name: p}\npath: " + patchPath)},
		"web.yaml":           {Data: []byte("apiVersion: v1\nkind: Service\nmetadata: {name: web}")},
		"patch.yaml":         {Data: []byte(patch)},
	}, ".")}).Run(t.Context(), pool)
	return len(out.Documents) == 1 && strings.Contains(string(out.Documents[0].Text), "NodePort"), err
}

func TestFilesAreSuppliedOnDemand(t *testing.T) {
	if patched, err := buildWithTransformer(t, "patch.yaml", false); !patched {
		t.Errorf("the patch was not applied: %v", err)
	}
}

func TestDownloadsNeedPermission(t *testing.T) {
	var contacted atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		contacted.Store(true)
		fmt.Fprint(w, patch)
	}))
	defer server.Close()
	for _, network := range []bool{false, true} {
		patched, err := buildWithTransformer(t, server.URL+"/patch.yaml", network)
		if patched != network || contacted.Load() != network || (err == nil) != network {
			t.Errorf("network %t: patched %t, contacted %t, error %v", network, patched, contacted.Load(), err)
		}
	}
}

// TestRemoteBaseCannotNameUnknownHost covers Git, which runs outside the process's HTTP client.
func TestRemoteBaseCannotNameUnknownHost(t *testing.T) {
	git, err := exec.LookPath("git")
	if err != nil {
		t.Skip(err)
	}
	root := t.TempDir()
	backend := &cgi.Handler{Path: git, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + root, "GIT_HTTP_EXPORT_ALL=1"}}
	var contacted atomic.Bool
	known := httptest.NewServer(backend)
	defer known.Close()
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		contacted.Store(true)
		backend.ServeHTTP(w, r)
	}))
	defer other.Close()
	bases := map[string]string{"inner": "configMapGenerator: [{name: a}]", "outer": "resources: [" + other.URL + "/a/inner.git]"}
	for name, text := range bases {
		cmd := exec.Command("sh", "-c", `git init -q "$0" && cd "$0" && echo "$1" > kustomization.yaml && git add -A && `+
			"git -c user.name=a -c user.email=a@example.com commit -qm a", root+"/a/"+name+".git", text)
		if output, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}
	pool := &sandbox.Pool{}
	defer pool.Close()
	hosts := &download.Hosts{}
	for allowed, server := range []*httptest.Server{known, other} {
		hosts.Known = append(hosts.Known, download.Host(server.URL))
		dir := source.Open(fstest.MapFS{"kustomization.yaml": {Data: []byte("resources: [" + known.URL + "/a/outer.git]")}}, ".")
		out, err := (&Build{Network: true, Hosts: hosts, Dir: dir}).Run(t.Context(), pool)
		if err != nil || len(out.Documents) != allowed || len(out.Omitted) != 1-allowed || contacted.Load() != (allowed == 1) {
			t.Errorf("known hosts %v: contacted the other host: %t, got %+v, %v", hosts.Known, contacted.Load(), out, err)
		}
	}
	withUser := strings.Replace(known.URL, "//", "//team@", 1)
	dir := source.Open(fstest.MapFS{"kustomization.yaml": {Data: []byte("resources: [" + withUser + "/a/inner.git]")}}, ".")
	if out, err := (&Build{Network: true, Hosts: hosts, Dir: dir}).Run(t.Context(), pool); err != nil || len(out.Documents) != 1 {
		t.Errorf("a URL with a user name: got %+v, %v", out, err)
	}
}
