// Package meshtest builds small meshes for tests, from YAML or at random. It is not linked into the plugin.
package meshtest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Load reads revisions of a mesh from YAML. An object has the same addresses in all of them.
func Load(t testing.TB, revisions ...string) []*snapshot.Snapshot {
	t.Helper()
	assigned := complete.NewAssigned()
	var snapshots []*snapshot.Snapshot
	for _, text := range revisions {
		files := fstest.MapFS{"mesh.yaml": {Data: []byte(text)}}
		read, err := load.Files(t.Context(), load.Options{Filenames: []string{"mesh.yaml"}, Tree: files})
		if err != nil {
			t.Fatal(err)
		}
		if complete.Apply(read, complete.Options{Assigned: assigned}); len(read.Diagnostics) > 0 {
			t.Fatalf("invalid mesh: %+v", read.Diagnostics)
		}
		snapshots = append(snapshots, read.Snapshot())
	}
	return snapshots
}

var apiVersions = map[string]string{
	"Service": "v1", "Deployment": "apps/v1", "StatefulSet": "apps/v1", "NetworkPolicy": "networking.k8s.io/v1",
	"AuthorizationPolicy": "security.istio.io/v1", "PeerAuthentication": "security.istio.io/v1",
	"RequestAuthentication": "security.istio.io/v1", "EnvoyFilter": "networking.istio.io/v1alpha3",
	"HTTPRoute": "gateway.networking.k8s.io/v1", "Telemetry": "telemetry.istio.io/v1",
}

// Object returns a YAML document. The name is namespace/name, and the fields of the spec use flow
// style. Empty fields are omitted.
func Object(kind, name string, spec ...string) string {
	namespace, name, _ := strings.Cut(name, "/")
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {namespace: %s, name: %s}\nspec: {%s}\n",
		cmp.Or(apiVersions[kind], "networking.istio.io/v1"), kind, namespace, name, join(spec...))
}

// Annotated adds annotations, in flow style, to the result of Object.
func Annotated(object, annotations string) string {
	return strings.Replace(object, "metadata: {", "metadata: {annotations: {"+annotations+"}, ", 1)
}

func join(fields ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(fields), func(field string) bool { return field == "" }), ", ")
}

// Namespaces returns namespaces that have sidecar injection enabled.
func Namespaces(names ...string) (text string) {
	for _, name := range names {
		text += "---\napiVersion: v1\nkind: Namespace\nmetadata: {name: " + name + ", labels: {istio-injection: enabled}}\n"
	}
	return text
}

// MeshConfig returns the ConfigMap of the default control plane, with fields in flow style.
func MeshConfig(fields string) string {
	return "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {namespace: istio-system, name: istio}\ndata: {mesh: '{" + fields + "}'}\n"
}

// NoSidecar is the pod label that disables injection.
const NoSidecar = `sidecar.istio.io/inject: "false"`

// Workload describes a Deployment or a StatefulSet. Lists and maps use flow style, without brackets.
type Workload struct {
	Name        string // namespace/app or namespace/app-version; sets the labels app and version
	Account     string // empty: the app
	Labels      string
	Annotations string
	Ports       string
	Replicas    int  // 0: one
	Stateful    bool // its Service has the name of the app
}

// String returns the workload as a YAML document.
func (w Workload) String() string {
	_, name, _ := strings.Cut(w.Name, "/")
	app, version, _ := strings.Cut(name, "-")
	kind, service, labels := "Deployment", "", "app: "+app+", version: "+cmp.Or(version, "v1")
	if w.Stateful {
		kind, service = "StatefulSet", "serviceName: "+app
	}
	pod := fmt.Sprintf("serviceAccountName: %s, containers: [{name: app, image: app, ports: [%s]}]", cmp.Or(w.Account, app), w.Ports)
	return Object(kind, w.Name, service, fmt.Sprint("replicas: ", max(w.Replicas, 1)), "selector: {matchLabels: {"+labels+"}}",
		fmt.Sprintf("template: {metadata: {labels: {%s}, annotations: {%s}}, spec: {%s}}", join(labels, w.Labels), w.Annotations, pod))
}

// GatewayWorkload returns the Deployment of a gateway.
func GatewayWorkload(name string) string {
	text := Workload{Name: name, Annotations: "inject.istio.io/templates: gateway"}.String()
	return strings.Replace(text, "name: app, image: app", "name: istio-proxy, image: auto", 1)
}
