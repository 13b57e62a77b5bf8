package audit_test

import (
	"encoding/json"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	model "github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
)

// diff reuses the configuration of one phase of an upgrade for the other, unless the generator has distinguished the proxy versions.
func TestUndistinguishedProxyVersionsHaveEqualConfiguration(t *testing.T) {
	const telemetry = "---\napiVersion: telemetry.istio.io/v1\nkind: Telemetry\nmetadata: {namespace: shop, name: tracing}\n" +
		"spec: {tracing: [{providers: [{name: zipkin}], disableContextPropagation: true}]}\n"
	app := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/web"}.String()
	texts := []string{
		app + telemetry +
			meshtest.MeshConfig("extensionProviders: [{name: zipkin, zipkin: {service: zipkin.shop.svc.cluster.local, port: 80}}]") +
			meshtest.Object("Service", "shop/zipkin", "ports: [{name: http, port: 80}]"),
		app + meshtest.Object("EnvoyFilter", "shop/new", `configPatches: [{applyTo: CLUSTER, match: {proxy: {proxyVersion: '^1\.31'}},`+
			" patch: {operation: MERGE, value: {connect_timeout: 3s}}}]"),
	}
	dependent := len(texts)
	for seed := range uint64(6) {
		texts = append(texts, meshtest.NewRandom(seed).String(), meshtest.NewRandomAmbient(seed).String())
	}
	reused := 0
	for i, text := range texts {
		var sides [2]*audit.Computation
		var configs [2]string // with the digests of all resources
		var versions [2]model.Version
		for side, version := range []string{"1.31.0", "1.29.5"} {
			snap := meshtest.Load(t, text)[0]
			snap.Overrides.IstioVersion = "1.31.0"
			for j := range snap.Pods {
				if proxy := snap.Pods[j].Proxy; proxy != nil {
					proxy.Image = "proxyv2:" + version
				}
			}
			var err error
			if sides[side], err = audit.Compute(snap, audit.Options{Details: true}); err != nil {
				t.Fatal(err)
			}
			config, err := json.Marshal([]any{sides[side].Audit.Scopes, sides[side].Audit.Groups})
			if err != nil {
				t.Fatal(err)
			}
			configs[side] = string(config)
			versions[side], _ = model.ParseVersion(version)
		}
		same := configs[0] == configs[1]
		distinguished := sides[0].Mesh().Views[0].DistinguishedVersions(versions[0], versions[1])
		if !same && !distinguished || same && i < dependent {
			t.Errorf("mesh %d: equal configuration: %t, distinguished: %t", i, same, distinguished)
		}
		if !distinguished {
			reused++
		}
	}
	if reused < 6 {
		t.Errorf("only %d meshes do not depend on the proxy version", reused)
	}
}

func TestEnvoyFilterDistinguishesVersionsOnlyIfItMatchesOne(t *testing.T) {
	older, _ := model.ParseVersion("1.30.3")
	newer, _ := model.ParseVersion("1.31.0")
	for expression, want := range map[string]bool{`^1\.31`: true, `^1\.30`: true, `^1\.3[01]`: false, `^1\.29`: false, "": false} {
		snap := meshtest.Load(t, meshtest.Namespaces("shop")+meshtest.Workload{Name: "shop/web"}.String()+
			meshtest.Object("EnvoyFilter", "shop/pinned", "configPatches: [{applyTo: CLUSTER, match: {proxy: {proxyVersion: '"+expression+"'}},"+
				" patch: {operation: MERGE, value: {connect_timeout: 3s}}}]"))[0]
		computed, err := audit.Compute(snap, audit.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := computed.Mesh().Views[0].DistinguishedVersions(older, newer); got != want {
			t.Errorf("proxyVersion %q: distinguished is %t, want %t", expression, got, want)
		}
	}
}
