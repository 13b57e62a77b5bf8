package edit_test

import (
	"strings"
	"testing"

	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/edit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func mesh(t *testing.T) *snapshot.Snapshot {
	t.Helper()
	b := snapshot.NewBuilder()
	at := func(namespace, name string) metav1.ObjectMeta {
		return metav1.ObjectMeta{Namespace: namespace, Name: name, CreationTimestamp: metav1.Unix(1000, 0)}
	}
	b.Add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "a", Labels: map[string]string{"istio-injection": "enabled"}}}, result.Source{})
	b.Add(&corev1.Service{ObjectMeta: at("a", "web"), Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "h2c", Port: 80}}}}, result.Source{File: "web.yaml", Line: 3})
	b.Add(&networkingv1.Sidecar{ObjectMeta: at("a", "own"), Spec: networking.Sidecar{Egress: []*networking.IstioEgressListener{{Hosts: []string{"./*"}}}}}, result.Source{})
	b.Add(&networkingv1.DestinationRule{ObjectMeta: at("a", "web"), Spec: networking.DestinationRule{Host: "web.a.svc.cluster.local"}}, result.Source{})
	return b.Build()
}

// TestApply: the edit is in the copy, as the API would read it, and nothing else is
// changed; the mesh itself stays.
func TestApply(t *testing.T) {
	for _, test := range []struct {
		fix  result.Fix
		want func(*snapshot.Snapshot) any
		text string
	}{
		{result.Fix{Object: result.Ref{Kind: "Sidecar", Namespace: "a", Name: "own"}, Field: "spec.egress[0].hosts", YAML: "- b/*"},
			func(s *snapshot.Snapshot) any { return s.Sidecars[0].Spec.GetEgress()[0].GetHosts() }, "- ./*\n- b/*"},
		{result.Fix{Object: result.Ref{Kind: "Service", Namespace: "a", Name: "web"}, Field: "metadata.annotations", YAML: `networking.istio.io/exportTo: ".,b"`},
			func(s *snapshot.Snapshot) any { return s.Services[0].Annotations }, "networking.istio.io/exportTo: .,b"},
		{result.Fix{Object: result.Ref{Kind: "Service", Namespace: "a", Name: "web"}, Field: "spec.ports[0]", YAML: "appProtocol: http"},
			func(s *snapshot.Snapshot) any {
				return *s.Services[0].Spec.Ports[0].AppProtocol + s.Services[0].Spec.Ports[0].Name
			}, "httph2c"},
		{result.Fix{Object: result.Ref{Kind: "Namespace", Name: "a"}, Field: "metadata.labels", YAML: "mesh: watched"},
			func(s *snapshot.Snapshot) any { return s.Namespaces[0].Labels },
			"istio-injection: enabled\nkubernetes.io/metadata.name: a\nmesh: watched"}, // the API server sets the second label
		{result.Fix{Object: result.Ref{Kind: "DestinationRule", Namespace: "a", Name: "web"}, Field: "spec.subsets", YAML: "- {name: v1, labels: {version: v1}}"},
			func(s *snapshot.Snapshot) any { return s.DestinationRules[0].Spec.GetSubsets()[0].GetLabels() }, "version: v1"},
		{result.Fix{Object: result.Ref{Kind: "DestinationRule", Namespace: "a", Name: "web"}, Field: "metadata", YAML: "namespace: z"},
			func(s *snapshot.Snapshot) any {
				if len(s.DestinationRules) != 1 {
					return "two"
				}
				return s.DestinationRules[0].Namespace
			}, "z"},
		{result.Fix{Object: result.Ref{Kind: "VirtualService", Namespace: "a", Name: "new"}, YAML: "metadata: {name: new, namespace: a}\n" +
			"spec: {hosts: [x.example], http: [{route: [{destination: {host: web}}]}]}"},
			func(s *snapshot.Snapshot) any { return s.VirtualServices[0].Spec.GetHosts() }, "- x.example"},
	} {
		before := mesh(t)
		after, err := edit.Apply(before, &test.fix)
		if err != nil {
			t.Errorf("%+v: %v", test.fix, err)
			continue
		}
		text, err := yaml.Marshal(test.want(after))
		if err != nil || strings.TrimSpace(string(text)) != test.text {
			t.Errorf("%s: %s, want %s (%v)", test.fix.Field, text, test.text, err)
		}
		if len(after.Services) != 1 || len(after.Namespaces) < 1 || after.Namespaces[0].Implied || after.Services[0].Source.Line != 3 || after.Services[0].Created != 1000 {
			t.Errorf("%s changed more than its object: %+v", test.fix.Field, after.Services)
		}
		if before.Sidecars[0].Spec.GetEgress()[0].GetHosts()[0] != "./*" || len(before.Sidecars[0].Spec.GetEgress()[0].GetHosts()) != 1 {
			t.Errorf("%s changed the mesh", test.fix.Field)
		}
	}
}

func TestApplyRefuses(t *testing.T) {
	sidecar := result.Ref{Kind: "Sidecar", Namespace: "a", Name: "own"}
	for _, fix := range []result.Fix{
		{Object: result.Ref{Kind: "Secret", Namespace: "a", Name: "x"}, Field: "data", YAML: "a: b"},
		{Object: result.Ref{Kind: "Sidecar", Namespace: "a", Name: "none"}, Field: "spec", YAML: "a: b"},
		{Object: sidecar, Field: "metadata", YAML: "name: own"}, // changes nothing
		{Object: sidecar, YAML: "metadata: {name: own, namespace: a}"},
		{Object: sidecar, Field: "spec.egress[7].hosts", YAML: "- a/*"},
		{Object: sidecar, Field: "spec.egress[99999999999999999999].hosts", YAML: "- a/*"},
		{Object: sidecar, Field: "spec.egress[0].hosts", YAML: "- no-namespace"}, // Istio rejects it
		{Object: sidecar, Field: "spec.egress", YAML: "a: b"},
		{Object: sidecar, Field: "spec.egress[0]", YAML: "- a"},
		{Object: sidecar, Field: "spec.egress[0].hosts", YAML: "word"},
		{Object: sidecar, Field: "spec.egress[0].hosts", YAML: "{"},
		{Object: sidecar, Field: "spec.egress[0].hosts.more", YAML: "- a"},
	} {
		if out, err := edit.Apply(mesh(t), &fix); err == nil {
			t.Errorf("%s %q is taken: %+v", fix.Field, fix.YAML, out.Sidecars)
		}
	}
}
