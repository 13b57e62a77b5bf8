package bigmesh_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/dev/bigmesh"
)

// BenchmarkSuggest measures suggest relative to scope on the shape "open". In the traffic data, each workload calls four services.
func BenchmarkSuggest(b *testing.B) {
	w, shape := newWorkspace(b), bigmesh.Shapes["open"]
	for _, shape.Namespaces = range []int{shape.Namespaces, 1} {
		var services []*corev1.Service
		var pods []*corev1.Pod
		for object := range shape.Objects() {
			switch o := object.(type) {
			case *corev1.Service:
				services = append(services, o)
			case *corev1.Pod:
				pods = append(pods, o)
			}
		}
		var traffic strings.Builder
		first := map[string]int{} // the first destination, by application
		for i, pod := range pods {
			app := pod.Namespace + "/" + pod.Labels["app"]
			first[app] = cmp.Or(first[app], i+1)
			for step := range 4 {
				to := services[(first[app]+37*step)%len(services)]
				fmt.Fprintf(&traffic, "%s,%s,%s.%s\n", pod.Namespace, pod.Name, to.Name, to.Namespace)
			}
		}
		name := fmt.Sprint("namespaces-", shape.Namespaces)
		w.write(b, name+".csv", traffic.String())
		w.run(b, w.generator, fmt.Sprintf("-shape open -namespaces %d -format snap -o %s.snap", shape.Namespaces, name))
		input := " -f " + name + ".snap"
		b.Run(name, func(b *testing.B) { w.compare(b, "suggest"+input, "scope"+input, "times-scope") })
		b.Run(name+"-traffic", func(b *testing.B) { w.compare(b, "suggest --traffic "+name+".csv"+input, "scope"+input, "times-scope") })
	}
}
