package install

import (
	"slices"
	"strings"
	"testing"

	"github.com/Masterminds/semver/v3"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const (
	operator = "apiVersion: install.istio.io/v1alpha1\nkind: IstioOperator\n"
	sail     = "apiVersion: sailoperator.io/v1\nkind: Istio\nmetadata: {name: default}\n"
	rendered = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: istiod, namespace: istio-system}
spec:
  template:
    spec:
      containers:
      - name: discovery
        image: pilot:1.26.1
        args: [discovery]
        env: [{name: PILOT_ENABLE_REDIS_FILTER, value: "false"}]
        envFrom: [{configMapRef: {name: flags}, prefix: PILOT_}, {secretRef: {name: private}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: flags, namespace: istio-system}
data: {HTTP10: "true", ENABLE_REDIS_FILTER: "true"}
---
`
)

func discover(t *testing.T, manifests string, releases ...release.Release) *load.Result {
	t.Helper()
	r, err := load.Bytes(t.Context(), "istio.yaml", []byte(manifests), "")
	if err != nil {
		t.Fatal(err)
	}
	r.Releases = releases
	if err := Discover(t.Context(), r, nil); err != nil {
		t.Fatal(err)
	}
	if err := AddManaged(t.Context(), r, nil); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestControlPlanes(t *testing.T) {
	const registryOnly = "{outboundTrafficPolicy: {mode: REGISTRY_ONLY}}"
	for name, test := range map[string]struct{ manifests, want string }{
		"operator":      {operator + "spec: {tag: 1.29.2, meshConfig: " + registryOnly + "}", "default 1.29.2 istio-system REGISTRY_ONLY"},
		"rendered wins": {rendered + operator + "spec: {tag: 1.29.2}", "default 1.26.1 istio-system ALLOW_ANY"},
		"sail": {
			sail + "spec: {version: v1.28.1, namespace: mesh, values: {meshConfig: " + registryOnly + "}}", "default 1.28.1 mesh REGISTRY_ONLY",
		},
		"sail revision": {sail + `spec: {version: v1.28.1, updateStrategy: {type: RevisionBased}}
---
apiVersion: sailoperator.io/v1
kind: IstioRevisionTag
metadata: {name: stable}
spec: {targetRef: {kind: Istio, name: default}}`, "default-v1-28-1 1.28.1 istio-system ALLOW_ANY stable"},
		"aks": {`
apiVersion: v1
kind: ConfigMap
metadata: {name: istio-shared-configmap-asm-1-27, namespace: aks-istio-system}
data: {mesh: "` + registryOnly + `"}`, "asm-1-27 1.27.9 aks-istio-system REGISTRY_ONLY"},
	} {
		r := discover(t, test.manifests)
		v := mesh.New(r.Snapshot()).Views[0]
		outbound := v.Config.GetOutboundTrafficPolicy().GetMode().String()
		got := append([]string{v.Revision, v.Version.String(), v.RootNamespace, outbound}, v.Tags...)
		if strings.Join(got, " ") != test.want || len(r.Diagnostics) > 0 {
			t.Errorf("%s: got %v, want %s; diagnostics: %v", name, got, test.want, r.Diagnostics)
		}
	}
}

func TestEnvFrom(t *testing.T) {
	snap := discover(t, rendered).Snapshot()
	if flags := mesh.New(snap).Views[0].Flags; !flags.HTTP10 || flags.RedisFilter {
		t.Errorf("envFrom must apply, and env must override it: %v", flags.Set)
	}
	if len(snap.Gaps) != 1 || !strings.Contains(snap.Gaps[0].Text, "Secret private") {
		t.Errorf("want a gap for the Secret only, got %v", snap.Gaps)
	}
}

func TestOnlyIstioChartsAreTranslated(t *testing.T) {
	for repository, want := range map[string]bool{"oci://mirror.example.com/istio": true, "https://charts.example.com/vendor": false} {
		r := discover(t, "", release.Release{Name: "public", Namespace: "edge", Chart: "gateway", Repository: repository})
		if r.Releases[0].Rendered != want || (len(r.Objects) > 0) != want {
			t.Errorf("%s: translated %d objects, want translation: %t", repository, len(r.Objects), want)
		}
	}
}

func TestUntranslatedSettingsAreTracked(t *testing.T) {
	for _, manifests := range []string{
		operator + "spec: {values: {sidecarInjectorWebhook: {defaultTemplates: [custom]}}}",
		operator + "spec: {components: {pilot: {k8s: {overlays: [{kind: Deployment, name: istiod}]}}}}",
		operator + "spec: {}\n---\n" + sail + "spec: {}",
	} {
		if r := discover(t, manifests); len(r.Releases) != 1 || !r.Releases[0].ControlPlane {
			t.Errorf("got releases %v for:\n%s", r.Releases, manifests)
		}
	}
}

func TestInvalidSettings(t *testing.T) {
	for _, spec := range []string{
		"{profile: tiny}", "{meshConfig: [a]}", "{components: {ingressGateways: [{k8s: {service: {ports: [{port: 70000}]}}}]}}",
	} {
		r := discover(t, operator+"spec: "+spec)
		if !result.LeftOut(r.Diagnostics) || r.Diagnostics[0].Source.String() != "istio.yaml:1" {
			t.Errorf("%s: got diagnostics %v", spec, r.Diagnostics)
		}
	}
}

func TestResolveVersion(t *testing.T) {
	for declared, want := range map[string]string{
		"v1.27.3": "1.27.3", "~1.27.18": "1.27.18", ">=1.28.0 <1.28.2": "1.28.1", // 1.28.1 gives pools several ports
		"1.30": "1.30.10", "1.40": "1.40.0", "": "", "*": "", "main": "",
	} {
		if got, _ := resolveVersion(declared); got != want {
			t.Errorf("resolveVersion(%q) = %q, want %q", declared, got, want)
		}
	}
}

// Helm and the Sail Operator install the last patch release of a range.
func TestVersionRangeHasAllFixes(t *testing.T) {
	for declared, minor := range map[string]int{
		"1.27.x": 27, "~1.27.2": 27, ">=1.20.0 <1.29.0": 28, "v1.26-latest": 26, "1.30.*": 30, "v1.30-latest": 30,
	} {
		text, _ := resolveVersion(declared)
		got := semver.MustParse(text)
		behaviors := mesh.BehavioursOf(mesh.Version{Major: 1, Minor: int(got.Minor()), Patch: int(got.Patch())})
		if int(got.Minor()) != minor || behaviors != mesh.BehavioursOf(mesh.Version{Major: 1, Minor: minor, Patch: 99}) {
			t.Errorf("resolveVersion(%q) = %s, which is not like the last release of 1.%d", declared, text, minor)
		}
	}
}

// Istio 1.27 added the check for several certificate sources (pkg/config/validation).
func TestValidateUsesDetectedVersion(t *testing.T) {
	for version, rejected := range map[string]bool{"1.26.6": false, "1.27.0": true} {
		r := discover(t, operator+"spec: {tag: "+version+`}
---
apiVersion: networking.istio.io/v1
kind: Gateway
metadata: {name: public}
spec:
  servers:
  - {port: {number: 443, name: https, protocol: HTTPS}, hosts: ['*'],
     tls: {mode: SIMPLE, credentialName: site, privateKey: sds, serverCertificate: sds}}`)
		Validate(r, snapshot.Overrides{}, nil)
		if result.LeftOut(r.Diagnostics) != rejected || (len(r.Snapshot().Gateways) == 0) != rejected {
			t.Errorf("%s: got diagnostics %v, want rejected: %t", version, r.Diagnostics, rejected)
		}
	}
}

func TestAmbient(t *testing.T) {
	for profile, want := range map[string]bool{"ambient": true, "default": false} {
		if got := Ambient(discover(t, sail+"spec: {profile: "+profile+"}")); got != want {
			t.Errorf("profile %s: Ambient = %t", profile, got)
		}
	}
}

func FuzzOperator(f *testing.F) {
	f.Add("{profile: demo, tag: 1.29.x, components: {ingressGateways: [{name: a, k8s: {env: [{name: A}], service: {ports: [{port: 1}]}}}]}}")
	f.Add("{values: {pilot: {env: 1}, revisionTags: [{}], gatewayClasses: {a: 1}}}")
	f.Fuzz(func(t *testing.T, spec string) {
		if slices.ContainsFunc(discover(t, operator+"spec: "+spec).Objects, func(o load.Object) bool { return o.Source.File != "istio.yaml" }) {
			t.Error("an object does not point to the user's file")
		}
	})
}
