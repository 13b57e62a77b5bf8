package xds_test

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
)

const cartHost = "cart.shop.svc.cluster.local"

// ambientMesh builds a regression mesh. Package plugin compares its sizes with istiod's.
type ambientMesh struct {
	*xds.Builder
	rec     *scope.Recorder
	proxies map[string]*mesh.Proxy
}

func readAmbientMesh(t *testing.T, version string) ambientMesh {
	t.Helper()
	read, err := load.Files(t.Context(), load.Options{Filenames: []string{"../../../testdata/regressions/ambient-shared-waypoint.yaml"}})
	if err != nil {
		t.Fatal(err)
	}
	snap := read.Snapshot()
	snap.Overrides.IstioVersion = version
	view, rec := mesh.New(snap).Views[0], scope.NewExplainRecorder(nil)
	m := ambientMesh{xds.New(view, scope.NewScoper(view, rec), rec), rec, map[string]*mesh.Proxy{}}
	m.RetainMessages()
	m.DigestContents()
	for _, p := range view.Proxies {
		m.proxies[p.Name] = p
	}
	return m
}

func resourceNamed(t *testing.T, list []*result.Resource, name string) *result.Resource {
	t.Helper()
	i := slices.IndexFunc(list, func(r *result.Resource) bool { return r.Name == name })
	if i < 0 {
		t.Fatalf("no resource %s", name)
	}
	return list[i]
}

func TestWaypointReasons(t *testing.T) {
	m := readAmbientMesh(t, "1.31.0")
	waypoint, gateway := m.Outbound(m.proxies["waypoint-0"]), m.Outbound(m.proxies["ingress-0"])
	for resource, want := range map[*result.Resource][]string{
		resourceNamed(t, waypoint.LDS, envoy.MainInternal):                 {"WP-12 first", "WP-12 second", "WP-13 for-service", "WP-2 shop"},
		resourceNamed(t, waypoint.CDS, "inbound-vip|80|http/v1|"+cartHost): {"WP-2 shop"},
		resourceNamed(t, gateway.EDS, "outbound|80||"+cartHost):            {"AMB-15 shop"},
	} {
		var got []string
		for _, id := range resource.Because {
			if r := m.rec.Reasons()[id]; !r.Object.IsZero() && (strings.HasPrefix(r.Rule, "WP-") || strings.HasPrefix(r.Rule, "AMB-")) {
				got = append(got, r.Rule+" "+r.Object.Name)
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s: reasons %q, want %q", resource.Name, got, want)
		}
	}
	if !slices.ContainsFunc(m.rec.Exclusions(), func(e scope.Exclusion) bool {
		return e.Subject == cartHost && e.Reason.Rule == "WP-12" && e.Reason.Object.Name == "third-namespace"
	}) {
		t.Error("the VirtualService in a third namespace is not reported as ignored")
	}
}

// The expected versions come from pilot/pkg/networking/core at Istio's release tags.
func TestWaypointVersions(t *testing.T) {
	listeners := func(version string) string {
		m := readAmbientMesh(t, version)
		var text strings.Builder
		for _, r := range m.Outbound(m.proxies["waypoint-0"]).LDS {
			text.WriteString(protojson.Format(r.Message.(*listenerv3.Listener)))
		}
		return text.String()
	}
	for _, c := range []struct{ text, without, with string }{
		{"io.istio.connect_authority", "1.24.6", "1.25.0"},
		{"inbound-vip|53|tcp/v1|", "1.25.5", "1.26.0"},
		{"virtual-service/second", "1.28.5", "1.28.6"},
		{"virtual-service/second", "1.29.1", "1.29.2"},
		{"tls_inspector", "1.28.7", "1.28.6"},
		{envoy.InnerConnectOriginate, "1.28.10", "1.29.0"},
		{"istio.hashable_string", "1.29.1", "1.29.2"},
		{"reset-before-request", "1.30.3", "1.30.2"},
		{"addressMatch", "1.31.0", "1.32.0"},
		{"directRemoteIp", "1.32.0", "1.31.0"},
	} {
		if strings.Contains(listeners(c.without), c.text) || !strings.Contains(listeners(c.with), c.text) {
			t.Errorf("%s must be in the listeners of %s, but not of %s", c.text, c.with, c.without)
		}
	}
}

func TestHBONEReplicasDifferOnlyInSize(t *testing.T) {
	m := readAmbientMesh(t, "1.31.0")
	short := resourceNamed(t, m.Inbound(m.proxies["web-0"]).LDS, envoy.MainInternal)
	long := resourceNamed(t, m.Inbound(m.proxies["web-2"]).LDS, envoy.MainInternal)
	if grown := long.Bytes - short.Bytes; grown != 4 {
		t.Errorf("two more characters in each of two filter chains add %d bytes", grown)
	}
	if !slices.EqualFunc(short.Parts, long.Parts, func(a, b result.Part) bool { return *a.Match == *b.Match && a.Digest == b.Digest }) {
		t.Error("the filter chains depend on the pod's address")
	}
}

func TestSharingInAmbientMode(t *testing.T) {
	files, err := filepath.Glob("../../../testdata/oracle/1.31/waypoints-*.yaml.gz")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d meshes, %v", len(files), err)
	}
	for i, file := range files {
		snap := recorded(t, file)
		random := rand.New(rand.NewPCG(uint64(number(t, "MESH_AUDIT_SEED", 1)), uint64(i)))
		compareChanged(t, snap, sample(random, sites(snap), number(t, "MESH_AUDIT_CHANGES", 1)))
	}
}
