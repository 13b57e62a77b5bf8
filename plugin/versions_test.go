package plugin_test

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// TestVersions: what changes with a version of Istio, one small mesh for each
// change, whose first lines say what istiods before and after it send
// (testdata/versions).
func TestVersions(t *testing.T) {
	files, err := filepath.Glob("../testdata/versions/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		archive, err := txtar.ParseFile(file)
		if err != nil {
			t.Fatal(err)
		}
		line, _, _ := strings.Cut(string(archive.Comment), "\n")
		versions := strings.Fields(line)
		shared := map[string]string{"base": "", "router": ""}
		for _, change := range archive.Files {
			text := string(change.Data)
			if _, found := shared[change.Name]; found {
				shared[change.Name] = text
				continue
			}
			mesh := shared["base"] + "\n---\n" + text
			if strings.HasSuffix(change.Name, "+ router") {
				mesh += "\n---\n" + shared["router"]
			}
			t.Run(filepath.Base(file)+"/"+change.Name, func(t *testing.T) {
				t.Parallel()
				checkChange(t, versions, text, mesh)
			})
		}
	}
}

func checkChange(t *testing.T, versions []string, expected, mesh string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "mesh.yaml")
	if err := os.WriteFile(path, []byte(mesh), 0o600); err != nil {
		t.Fatal(err)
	}
	checked := 0
	for i, version := range versions {
		// The sizes were recorded without ambient mode, which mesh-audit would assume for a pod that ztunnel captures.
		a := scopeJSON(t, path, "--istio-version", meshtest.RecordedRelease(version), "--set-env", "PILOT_ENABLE_AMBIENT=false")
		for line := range strings.Lines(expected) {
			words := strings.Fields(line)
			if words[0] != "#" {
				break
			}
			proxy, xdsType, name, want := words[1], words[2], words[3], words[4+i]
			if xdsType == "nds" {
				name = ""
			}
			if have := sizeOf(t, a, proxy, xdsType, name); have != want && want != "?" {
				t.Errorf("istiod %s: %s %s %s has %s bytes, want %s", version, proxy, xdsType, name, have, want)
			}
			checked++
		}
	}
	if checked == 0 {
		t.Error("the file does not say what is sent")
	}
}

// sizeOf is the bytes of a proxy's resource as text; "-" if it has none of the name.
func sizeOf(t *testing.T, a *result.Audit, proxy, xdsType, name string) string {
	t.Helper()
	all := resourcesOf(t, a, proxy)
	list := *all.Of(xdsType)
	i := slices.IndexFunc(list, func(r *result.Resource) bool { return r.Name == name })
	if i < 0 {
		return "-"
	}
	return strconv.FormatInt(list[i].Bytes, 10)
}

// TestVersionChains: chains that a version changes, as Istio's source says.
func TestVersionChains(t *testing.T) {
	const base = `{kind: Pod, apiVersion: v1, metadata: {name: web-0, namespace: a, labels: {app: web}}, spec: {containers: [{name: istio-proxy, image: proxyv2, args: [proxy, sidecar]}]}, status: {phase: Running, podIP: 10.1.0.1}}
---
`
	for name, c := range map[string]struct {
		mesh, listener string
		chain          string          // part of the match of a chain
		there          map[string]bool // by version
	}{
		// listener_patch.go filterChainMatch; a field that 1.31 does not know matches all.
		"chains without TLS stay where those with TLS are removed": {
			`{kind: EnvoyFilter, apiVersion: networking.istio.io/v1alpha3, metadata: {name: e, namespace: a}, spec: {configPatches: [{applyTo: FILTER_CHAIN, match: {context: SIDECAR_INBOUND, listener: {filterChain: {transportSocket: envoy.transport_sockets.tls}}}, patch: {operation: REMOVE}}]}}`,
			"virtualInbound", "transport:raw_buffer", map[string]bool{"1.31": false, "1.32": true},
		},
		// listener.go buildSidecarOutboundListener, "auto-detect".
		"a second range without protocol on a port": {
			`{kind: ServiceEntry, apiVersion: networking.istio.io/v1, metadata: {name: one, namespace: a}, spec: {hosts: [one.example.com], addresses: [10.20.0.0/16], resolution: NONE, ports: [{number: 9000, name: any}]}}
---
{kind: ServiceEntry, apiVersion: networking.istio.io/v1, metadata: {name: two, namespace: a}, spec: {hosts: [two.example.com], addresses: [10.21.0.0/16], resolution: NONE, ports: [{number: 9000, name: any}]}}`,
			"0.0.0.0_9000", "dst:10.21.0.0/16", map[string]bool{"1.31": false, "1.32": true},
		},
	} {
		path := filepath.Join(t.TempDir(), "mesh.yaml")
		if err := os.WriteFile(path, []byte(base+c.mesh), 0o600); err != nil {
			t.Fatal(err)
		}
		for version, there := range c.there {
			all := resourcesOf(t, scopeJSON(t, path, "--istio-version", meshtest.RecordedRelease(version)), "a/web-0")
			i := slices.IndexFunc(all.LDS, func(r *result.Resource) bool { return r.Name == c.listener })
			found := slices.ContainsFunc(all.LDS[i].Parts, func(p result.Part) bool { return strings.Contains(*p.Match, c.chain) })
			if found != there {
				t.Errorf("%s, %s: a chain for %s: %t, want %t", name, version, c.chain, found, there)
			}
		}
	}
}
