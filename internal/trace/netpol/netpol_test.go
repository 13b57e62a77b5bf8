package netpol

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// cluster has namespace shop with one policy. No other namespace has a manifest.
func cluster(t *testing.T, spec string) *snapshot.Snapshot {
	t.Helper()
	np := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "policy"}}
	if err := yaml.UnmarshalStrict([]byte(spec), &np.Spec); err != nil {
		t.Fatal(err)
	}
	b := snapshot.NewBuilder()
	b.Add(np, result.Source{})
	b.Add(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}, result.Source{})
	return b.Build()
}

func pod(namespace, app string, synthesized bool) Peer {
	return Peer{Address: netip.MustParseAddr("10.1.2.3"), Pod: &snapshot.Pod{
		Meta:  snapshot.Meta{Namespace: namespace, Name: app, Labels: map[string]string{"app": app}},
		Ports: []snapshot.ContainerPort{{Name: "http", Port: 8080}}, Assumed: synthesized,
	}}
}

func TestEvaluate(t *testing.T) {
	web, cart, gateway, external := pod("shop", "web", false), pod("shop", "cart", false), pod("edge", "gateway", true), Peer{}
	for name, c := range map[string]struct {
		spec     string
		from, to Peer
		want     Verdict
	}{
		"default deny":    {`{}`, web, cart, Denied},
		"own pod":         {`{}`, web, web, Allowed},
		"ingress only":    {`{}`, web, gateway, Allowed},
		"not selected":    {`podSelector: {matchLabels: {app: web}}`, web, cart, Allowed},
		"same namespace":  {`ingress: [{from: [{podSelector: {}}]}]`, web, cart, Allowed},
		"other namespace": {`ingress: [{from: [{podSelector: {}}]}]`, gateway, cart, Denied},
		"unknown labels":  {`ingress: [{from: [{namespaceSelector: {matchLabels: {a: b}}}]}]`, gateway, cart, Unknown},
		"known labels":    {`ingress: [{from: [{namespaceSelector: {matchLabels: {a: b}}}]}]`, web, cart, Denied},
		"named port":      {`ingress: [{ports: [{port: http}]}]`, web, cart, Allowed},
		"port range":      {`ingress: [{ports: [{port: 80, endPort: 8080}]}]`, web, cart, Allowed},
		"UDP":             {`ingress: [{ports: [{port: 8080, protocol: UDP}]}]`, web, cart, Denied},
		"real address":    {`ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}]`, web, cart, Allowed},
		"synthesized":     {`ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}]`, gateway, cart, Unknown},
		"public block":    {`ingress: [{from: [{ipBlock: {cidr: 203.0.113.0/24}}]}]`, gateway, cart, Denied},
		"internet":        {`egress: [{to: [{ipBlock: {cidr: 0.0.0.0/0, except: [10.0.0.0/8]}}]}]`, web, external, Allowed},
		"unresolved host": {`egress: [{to: [{ipBlock: {cidr: 203.0.113.0/24}}]}]`, web, external, Unknown},
		"cluster only":    {`egress: [{to: [{namespaceSelector: {}}]}]`, web, external, Denied},
	} {
		if got := New(cluster(t, c.spec)).Evaluate(Connection{From: c.from, To: c.to, Port: 8080}); got.Verdict != c.want {
			t.Errorf("%s: got %+v, want verdict %d", name, got, c.want)
		}
	}
}

func TestIncompletePolicySetNeverDenies(t *testing.T) {
	c := Connection{From: pod("shop", "web", false), To: pod("shop", "cart", false), Port: 8080}
	s := cluster(t, `{}`)
	s.Gaps = []result.Gap{{Object: result.Ref{Kind: "CiliumNetworkPolicy.cilium.io", Namespace: "shop", Name: "allow"}}}
	if got := New(s).Evaluate(c); got.Verdict != Unknown {
		t.Errorf("with a Cilium policy: got %+v, want Unknown", got)
	}
	s.NetworkPoliciesUnread = true
	if got := New(s).Evaluate(c); got.Verdict != Allowed {
		t.Errorf("with unread policies: got %+v, want Allowed", got)
	}
}
