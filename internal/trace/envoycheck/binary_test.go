//go:build unix

package envoycheck

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
)

// fakeEnvoy returns a program that prints Envoy 1.39's messages for marked configurations, and the file in which it counts its runs.
func fakeEnvoy(t *testing.T) (program, runs string) {
	t.Helper()
	program, runs = filepath.Join(t.TempDir(), "envoy"), filepath.Join(t.TempDir(), "runs")
	script := `#!/bin/sh
[ -z "$HOME" ] || exit 9
PATH=/usr/bin:/bin
[ "$1" = --version ] && { echo "envoy  version: abc/1.39.3/Clean/RELEASE/BoringSSL"; exit; }
echo >> ` + runs + `
has() { grep -aq "$1" bootstrap.pb; }
fail() { echo "error initializing configuration 'bootstrap.pb': $1" >&2; exit 1; }
has crashes && kill -SEGV $$
has hangs && exec sleep 60
has silent && exit 0
has example.Custom && fail "Didn't find a registered implementation for 'f' with type URL: 'example.Custom'"
has stats.PluginConfig && [ ! -e "$0.istio" ] && fail "Didn't find a registered implementation for 'f' with type URL: 'stats.PluginConfig'"
has /etc/pod/file && fail "Invalid path: /etc/pod/file"
has traced && [ "$(grep -ao 'outbound|1||tracer' bootstrap.pb | wc -l)" = 1 ] && fail "tracer: unknown cluster 'outbound|1||tracer'"
has invalid && fail "the name is invalid"
echo "configuration 'bootstrap.pb' OK"
`
	if err := os.WriteFile(program, []byte(script), 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	return program, runs
}

func TestIstioBuildRejectsMissingExtension(t *testing.T) {
	program, _ := fakeEnvoy(t)
	if err := os.WriteFile(program+".istio", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	b, err := Open(t.Context(), program)
	if err != nil {
		t.Fatal(err)
	}
	routes := decoded(t, withTypedStruct("example.Custom", ""), &routev3.RouteConfiguration{})
	if got := b.Rejections([]proto.Message{routes}, 39, anyCluster); !strings.Contains(got[0], "example.Custom") {
		t.Errorf("got %q, want a rejection", got)
	}
}

func TestBinary(t *testing.T) {
	program, runs := fakeEnvoy(t)
	b, err := Open(t.Context(), program)
	if err != nil {
		t.Fatal(err)
	}
	routes := func(text string) proto.Message { return decoded(t, text, &routev3.RouteConfiguration{}) }
	resources := func() []proto.Message {
		return []proto.Message{
			routes("name: good"), routes("name: invalid"), routes(withTypedStruct("example.Custom", "")),
			routes(withTypedStruct("example.Reader", "file: /etc/pod/file")), &listenerv3.Listener{Name: "traced by outbound|1||tracer"},
		}
	}
	if got, want := b.Rejections(resources(), 39, anyCluster), []string{"", "the name is invalid", "", "", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if notes := strings.Join(b.Notes(), "\n"); !strings.Contains(notes, "example.Custom") || !strings.Contains(notes, "/etc/pod/file") {
		t.Errorf("the notes omit an extension that is not checked:\n%s", notes)
	}
	if b.Err() != nil || b.VersionWarning() != "" {
		t.Errorf("got the error %v and the warning %q", b.Err(), b.VersionWarning())
	}

	before, _ := os.ReadFile(runs)
	got := b.Rejections(resources(), 38, func(string) bool { return false })
	if after, _ := os.ReadFile(runs); len(after) != len(before) {
		t.Error("equal resources are validated again")
	}
	if !strings.Contains(got[4], "needs cluster outbound|1||tracer") || !strings.Contains(b.VersionWarning(), "Envoy 1.38") {
		t.Errorf("for another proxy, got %q and the warning %q", got, b.VersionWarning())
	}
}

func TestBinaryFailure(t *testing.T) {
	program, _ := fakeEnvoy(t)
	for name, want := range map[string]string{"crashes": "segmentation fault", "hangs": "stopped after", "silent": "without a result"} {
		b, err := Open(t.Context(), program)
		if err != nil {
			t.Fatal(err)
		}
		if name == "hangs" {
			b.limit = time.Second
		}
		b.Rejections([]proto.Message{&listenerv3.Listener{Name: name}}, 0, anyCluster)
		if err := b.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
	for _, other := range []string{"/nonexistent/envoy", "true"} {
		if _, err := Open(t.Context(), other); err == nil {
			t.Errorf("%s is accepted as Envoy", other)
		}
	}
}
