package listener_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/xdstest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/listener"
)

// listeners are what a sidecar is sent, from the listeners of its scope and
// its own, by name.
func (s *meshListeners) listeners(p *mesh.Proxy) []*result.Resource {
	sc := s.scoper.For(p)
	var out []*result.Resource
	for _, l := range s.Outbound(sc, s.representative(p)) {
		if l.OwnAddress != "" && l.OwnAddress == p.IPs[0] {
			continue
		}
		r := l.Resource
		r.Bytes = l.BytesFor(listener.SizesOf(p))
		out = append(out, &r)
	}
	out = append(out, s.Inbound(sc, p)...)
	slices.SortFunc(out, func(x, y *result.Resource) int { return strings.Compare(x.Name, y.Name) })
	return out
}

// representative is the first proxy of p's scope.
func (s *meshListeners) representative(p *mesh.Proxy) *mesh.Proxy {
	for _, q := range s.view.Proxies {
		if q.Kind == mesh.SidecarProxy && s.scoper.For(q) == s.scoper.For(p) {
			return q
		}
	}
	return p
}

// listenerText writes listeners as testdata/listener/*.want has them.
func (s *meshListeners) listenerText() string {
	var b strings.Builder
	for _, p := range s.view.Proxies {
		for _, r := range s.listeners(p) {
			fmt.Fprintf(&b, "%s/%s %s %d\n", p.Namespace, p.Name, r.Name, r.Bytes)
			for _, part := range r.Parts {
				line := xdstest.PartText(result.Part{Match: part.Match, To: part.To})
				fmt.Fprintf(&b, "  %s\n", line)
			}
		}
	}
	return b.String()
}

// TestListeners compares with Istio 1.31: the .want files are what its own
// generator makes of base.yaml and the case: names, bytes and filter chains of
// every sidecar.
func TestListeners(t *testing.T) {
	xdstest.EachCase(t, "testdata/listener", func(t *testing.T, want string, files ...string) {
		if diff := gocmp.Diff(want, readMesh(t, files...).listenerText()); diff != "" {
			t.Error(diff)
		}
	})
}

// TestFlagsOfTheMetadata: istiod reads EXACT_BALANCE as strconv.ParseBool does, so
// the listeners are those that it sends where the flag is 'true'.
func TestFlagsOfTheMetadata(t *testing.T) {
	const dir = "testdata/listener/"
	mesh, err := os.ReadFile(dir + "proxies.yaml")
	if err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(dir + "proxies.want")
	if err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{"True", "1", "t"} {
		text := strings.ReplaceAll(string(mesh), "_EXACT_BALANCE, value: 'true'", "_EXACT_BALANCE, value: '"+value+"'")
		if text == string(mesh) {
			t.Fatal("no proxy has the flag")
		}
		file := filepath.Join(t.TempDir(), "proxies.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if diff := gocmp.Diff(string(want), readMesh(t, dir+"base.yaml", file).listenerText()); diff != "" {
			t.Errorf("%s (-want +got): %s", value, diff)
		}
	}
}
