package install

import (
	"slices"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// The expected results follow Istio's operator/pkg/render and operator/pkg/component.
func TestOperatorPrecedence(t *testing.T) {
	snap := discover(t, operator+`spec:
  profile: minimal
  tag: 1.29.2
  namespace: ignored
  meshConfig: {trustDomain: a}
  values: {global: {tag: 1.30.1}, meshConfig: {trustDomain: b}, gateways: {istio-egressgateway: {enabled: true}}}
  unvalidatedValues: {meshConfig: {trustDomain: c}}`).Snapshot()
	v := mesh.New(snap).Views[0]
	if got := v.Version.String() + " " + v.Namespace + " " + v.Config.GetTrustDomain(); got != "1.30.1 istio-system c" {
		t.Errorf("got %s", got)
	}
	if !slices.ContainsFunc(snap.Workloads, func(w snapshot.Workload) bool { return w.Name == egressGateway }) {
		t.Error("the values do not enable the egress gateway")
	}
}

// The expected results follow the files in Istio's manifests/helm-profiles.
func TestCompatibilityVersion(t *testing.T) {
	for spec, valid := range map[string]bool{
		`{tag: 1.27.1, compatibilityVersion: "1.24"}`: true, `{tag: 1.28.1, compatibilityVersion: "1.24"}`: false,
		`{tag: 1.31.0, compatibilityVersion: "1.25"}`: true, `{tag: 1.30.0, compatibilityVersion: "1.30"}`: false,
		`{tag: 1.30.0, compatibilityVersion: 1.29.2}`: false,
	} {
		if r := discover(t, operator+"spec: "+spec); result.LeftOut(r.Diagnostics) == valid {
			t.Errorf("%s: got diagnostics %v", spec, r.Diagnostics)
		}
	}
}

func TestChartNetworkPolicies(t *testing.T) {
	for version, want := range map[string]int{"1.27.9": 0, "1.28.0": 2} {
		r := discover(t, operator+"spec: {tag: "+version+", values: {global: {networkPolicy: {enabled: true}}}}")
		if got := len(r.Snapshot().NetworkPolicies); got != want || len(r.Diagnostics) > 0 {
			t.Errorf("%s: got %d policies, want %d; diagnostics: %v", version, got, want, r.Diagnostics)
		}
	}
}

func TestEmptyIncludeIPRangesIsRecorded(t *testing.T) {
	r := discover(t, operator+`spec: {values: {global: {proxy: {includeIPRanges: ""}}}}`)
	if istiod := r.Snapshot().Istiods[0]; len(r.Releases) != 0 || !istiod.HasCaptureDefaults() {
		t.Errorf("got releases %v and annotations %v", r.Releases, istiod.Annotations)
	}
}

func TestSailRevisionAndZtunnelTarget(t *testing.T) {
	snap := discover(t, `
apiVersion: sailoperator.io/v1
kind: IstioRevision
metadata: {name: blue}
spec: {version: v1.30.1, namespace: mesh, values: {revision: blue, pilot: {trustedZtunnelNamespace: ztunnel}}}
---
apiVersion: sailoperator.io/v1
kind: ZTunnel
metadata: {name: default}
spec: {version: v1.30.1, targetRef: {kind: IstioRevision, name: blue}}`).Snapshot()
	if len(snap.Istiods) != 1 || snap.Istiods[0].TrustedZtunnels != "ztunnel/ztunnel" {
		t.Fatalf("got %+v", snap.Istiods)
	}
	ztunnel := snapshot.Find(snap.Workloads, snapshot.Key{Kind: "DaemonSet", Namespace: "ztunnel", Name: "ztunnel"})
	want := snapshot.EnvVar{Name: "XDS_ADDRESS", Value: "istiod-blue.mesh.svc:15012"}
	if !slices.Contains(ztunnel.Template.Proxy.Env, want) {
		t.Errorf("got %v", ztunnel.Template.Proxy.Env)
	}
}
