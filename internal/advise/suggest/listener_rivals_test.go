package suggest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// listedService returns a headless Service without a selector, whose endpoints are 10.1.0.first to 10.1.0.last.
func listedService(id string, port, first, last int) string {
	namespace, name, _ := strings.Cut(id, "/")
	var endpoints []string
	for i := first; i <= last; i++ {
		endpoints = append(endpoints, fmt.Sprintf("{addresses: [10.1.0.%d]}", i))
	}
	ports := fmt.Sprintf("ports: [{name: tcp, port: %d}]", port)
	return object("Service", id, "clusterIP: None, "+ports) + fmt.Sprintf(`---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {namespace: %s, name: %s, labels: {kubernetes.io/service-name: %[2]s}}
addressType: IPv4
%s
endpoints: [%s]
`, namespace, name, ports, strings.Join(endpoints, ", "))
}

func TestExportToIncludesListenerRivals(t *testing.T) {
	for name, c := range map[string]struct {
		others, traffic string
		want            []string // the annotated Services, with their exportTo
	}{
		"alone":           {want: []string{`ops/kubelet "."`}},
		"leftover":        {others: listedService("ops/old", 10250, 1, 10), want: []string{`ops/kubelet "."`, `ops/old "."`}},
		"other port":      {others: listedService("ops/old", 9100, 1, 10), want: []string{`ops/kubelet "."`}},
		"other addresses": {others: listedService("ops/old", 10250, 41, 50), want: []string{`ops/kubelet "."`}},
		"other namespace": {others: listedService("tools/old", 10250, 1, 10), want: []string{`ops/kubelet ".,tools"`, `tools/old ".,ops"`}},
		"rival's client": {
			others: listedService("ops/old", 10250, 1, 10), traffic: "api,a,old.ops\n",
			want: []string{`ops/kubelet ".,api"`, `ops/old ".,api"`},
		},
		"rival's rival": {
			others: listedService("ops/old", 10250, 35, 45) + listedService("ops/older", 10250, 44, 48),
			want:   []string{`ops/kubelet "."`, `ops/old "."`, `ops/older "."`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			mesh := baseMesh() + meshConfig(registryOnlyConfig) + listedService("ops/kubelet", 10250, 1, 40) + c.others
			snap, o := prepare(t, mesh, webToA+c.traffic, Options{})
			r, err := Run(t.Context(), snap, o)
			if err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(r.Notes, func(n Note) bool { return n.Kind == ExportTo })
			if i < 0 || len(r.Notes[i].Steps) != len(c.want) {
				t.Fatalf("notes: %+v; skipped: %v", r.Ranking, r.Skipped)
			}
			for j, step := range r.Notes[i].Steps {
				service, exportTo, _ := strings.Cut(c.want[j], " ")
				if !strings.HasPrefix(step, "Annotate Service "+service+" with "+exportToAnnotation+"="+exportTo) {
					t.Errorf("step %d is %q, want %s", j, step, c.want[j])
				}
			}
		})
	}
}
