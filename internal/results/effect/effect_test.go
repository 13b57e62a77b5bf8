package effect

import (
	"maps"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// A new Kubernetes release fails this test until its fields are classified.
func TestEveryFieldHasARow(t *testing.T) {
	unused := maps.Clone(table)
	var walk func(path string, of reflect.Type)
	walk = func(path string, of reflect.Type) {
		for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
			of = of.Elem()
		}
		if key := rowKey(path); !hasRowsBelow[key] {
			if _, listed := table[key]; !listed {
				t.Errorf("%s has no row", path)
			}
			delete(unused, key)
			return
		}
		for field := range of.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			walk(path+"."+name, field.Type)
		}
	}
	walk("pod", reflect.TypeFor[corev1.PodSpec]())
	walk("service", reflect.TypeFor[corev1.ServiceSpec]())
	for key := range unused {
		t.Errorf("the row %s names no field", key)
	}
}

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func TestUntraced(t *testing.T) {
	spec := decode[corev1.PodSpec](t, `{hostAliases: [{ip: 192.0.2.1}], nodeSelector: {disk: fast}, dnsPolicy: Default,
		containers: [{name: app, image: app, ports: [{containerPort: 80, hostPort: 8080}, {containerPort: 90}]}]}`)
	want := map[string]string{"pod.hostAliases": `[{"ip":"192.0.2.1"}]`, "pod.containers[app].ports.hostPort": "8080"}
	if diff := cmp.Diff(want, Untraced(&spec)); diff != "" {
		t.Error(diff)
	}
}

// The API server's defaults must not make a cluster differ from its manifests.
func TestDefaultsAreNotUntraced(t *testing.T) {
	spec := decode[corev1.PodSpec](t, `{dnsPolicy: ClusterFirst, restartPolicy: Always, schedulerName: default-scheduler, securityContext: {},
		terminationGracePeriodSeconds: 30, hostNetwork: true, containers: [{name: app, image: app, imagePullPolicy: Always,
		terminationMessagePolicy: File, ports: [{containerPort: 80, hostPort: 80, protocol: TCP}]}]}`)
	if got := Untraced(&spec); len(got) > 0 {
		t.Errorf("got %v, want nothing", got)
	}
}

func TestSignificantValues(t *testing.T) {
	for _, c := range []struct {
		values, want string
		isIstio      bool
	}{
		{`{web: {image: {tag: v2}, env: {LEVEL: debug}, resources: {limits: {cpu: 1}}, replicas: 3}}`, `{}`, false},
		{`{service: {port: 80}, replicaCount: 0}`, `{service: {port: 80}, replicaCount: 0}`, false},
		{`{env: prod, resources: [{kind: Sidecar}]}`, `{env: prod, resources: [{kind: Sidecar}]}`, false},
		{`{pilot: {tag: 1.30.3, env: {A: b}, tolerations: []}}`, `{pilot: {tag: 1.30.3, env: {A: b}}}`, true},
	} {
		got := SignificantValues(decode[map[string]any](t, c.values), c.isIstio)
		if diff := cmp.Diff(decode[map[string]any](t, c.want), got); diff != "" {
			t.Errorf("%s: %s", c.values, diff)
		}
	}
}
