package load_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
)

// Consecutive Pods share the decoding of their common fields. Each must still have its own values, also after an invalid one.
func TestReplicasKeepTheirOwnFields(t *testing.T) {
	var text strings.Builder
	for i, port := range []string{"80", "80", "81", `"x"`, "81", "81"} {
		fmt.Fprintf(&text, `{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p%d", "namespace": "a", "labels": {"port": %q}}, `+
			`"spec": {"nodeName": "n%[1]d", "containers": [{"name": "c", "image": "c", "ports": [{"containerPort": %[2]s}]}]}, `+
			`"status": {"phase": "Running"}}`+"\n", i, port)
	}
	files := fstest.MapFS{"pods.json": {Data: []byte(text.String())}}
	read, err := load.Files(t.Context(), load.Options{Filenames: []string{"pods.json"}, Tree: files})
	if err != nil || len(read.Diagnostics) != 1 || read.Diagnostics[0].Source.Line != 4 {
		t.Fatalf("got %+v, %v, want one problem in line 4", read, err)
	}
	var got []string
	for _, o := range read.Objects {
		if pod, ok := o.Obj.(*corev1.Pod); ok {
			got = append(got, fmt.Sprint(pod.Name, " ", pod.Spec.NodeName, " ", pod.Labels["port"], " ",
				pod.Spec.Containers[0].Ports[0].ContainerPort))
			pod.Labels["port"] = "edited"
		}
	}
	if want := []string{"p0 n0 80 80", "p1 n1 80 80", "p2 n2 81 81", "p4 n4 81 81", "p5 n5 81 81"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
