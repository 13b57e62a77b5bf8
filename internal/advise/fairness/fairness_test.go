package fairness_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/fairness"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// TestMatching: one FlowSchema more than Kubernetes' own, which has to be for Jane's lists
// or discovery, or for neither (kubernetes.io, API Priority and Fairness; k8s.io/api
// flowcontrol/v1).
func TestMatching(t *testing.T) {
	jane := result.APIUser{Name: "jane", Groups: []string{"sre", "system:authenticated"}}
	robot := result.APIUser{Name: "system:serviceaccount:ci:robot", Groups: []string{"system:serviceaccounts", "system:authenticated"}}
	const (
		lists     = `resourceRules: [{verbs: [list], apiGroups: ["*"], resources: ["*"], clusterScope: true}]`
		discovery = `nonResourceRules: [{verbs: [get], nonResourceURLs: [%q]}]`
	)
	for _, c := range []struct {
		who           *result.APIUser
		subject, rule string
		want          string // what "mine" serves
	}{
		{&jane, "kind: User, user: {name: jane}", lists, "lists"},
		{&jane, `kind: User, user: {name: "*"}`, lists, "lists"},
		{&jane, "kind: User, user: {name: joe}", lists, ""},
		{&jane, "kind: Group, group: {name: sre}", lists, "lists"},
		{&jane, "kind: Group, group: {name: dev}", lists, ""},
		{&jane, `kind: ServiceAccount, serviceAccount: {namespace: ci, name: "*"}`, lists, ""},
		{&robot, `kind: ServiceAccount, serviceAccount: {namespace: ci, name: "*"}`, lists, "lists"},
		{&robot, "kind: ServiceAccount, serviceAccount: {namespace: ci, name: robot}", lists, "lists"},
		{&robot, "kind: ServiceAccount, serviceAccount: {namespace: c, name: robot}", lists, ""},
		{&jane, "kind: User, user: {name: jane}", `resourceRules: [{verbs: ["*"], apiGroups: ["*"], resources: ["*"], namespaces: ["*"]}]`, ""}, // not of all namespaces together
		{&jane, "kind: User, user: {name: jane}", `resourceRules: [{verbs: [get], apiGroups: ["*"], resources: ["*"], clusterScope: true}]`, ""},
		{&jane, "kind: User, user: {name: jane}", `resourceRules: [{verbs: [list], apiGroups: [apps], resources: ["*"], clusterScope: true}]`, ""},
		{&jane, "kind: User, user: {name: jane}", fmt.Sprintf(discovery, "/apis"), "discovery"},
		{&jane, "kind: User, user: {name: jane}", fmt.Sprintf(discovery, "*"), "discovery"},
		{&jane, "kind: User, user: {name: jane}", fmt.Sprintf(discovery, "/api/*"), ""},
	} {
		s := &flowcontrolv1.FlowSchema{ObjectMeta: metav1.ObjectMeta{Name: "mine"}}
		text := fmt.Sprintf("{priorityLevelConfiguration: {name: system}, matchingPrecedence: 50, rules: [{subjects: [{%s}], %s}]}", c.subject, c.rule)
		if err := yaml.UnmarshalStrict([]byte(text), &s.Spec); err != nil {
			t.Fatal(err)
		}
		b := snapshot.NewBuilder()
		b.Add(s, result.Source{})
		answer := fairness.Answer(fairness.Question{Snapshot: b.Build(), Mesh: &result.MeshInfo{}, Read: &result.APIStats{User: *c.who}})
		got := ""
		for _, r := range answer.Askers[0].Requests {
			if r.FlowSchema == "mine" {
				got = r.Kinds[0]
			}
		}
		if got != c.want {
			t.Errorf("%s, %s: serves %q of %s, want %q", c.subject, c.rule, got, c.who.Name, c.want)
		}
	}
}

// TestRelist: a seat for 100 objects, or for 100 kB, of which at most 1 MB counts; and no
// more than 15 % of the level. 100 of 245 shares of 100 seats are 41, of which 15 % are 7,
// and by its hand of 6 queues 6.
func TestRelist(t *testing.T) {
	b := snapshot.NewBuilder()
	for i := range 950 {
		b.Add(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("pod-", i)}}, result.Source{})
	}
	q := fairness.Question{
		Snapshot: b.Build(), Mesh: &result.MeshInfo{ControlPlanes: []result.ControlPlane{{Revision: "default", Namespace: "istio-system"}}},
		Read: &result.APIStats{Kinds: []result.APIKind{{Resource: "pods", Bytes: 420_000}}},
	}
	for seats, want := range map[int][2]int{600: {10, 5}, 100: {6, 5}} {
		q.Seats = seats
		pods := fairness.Answer(q).Relist[0] // the most objects
		if pods.Objects != 950 || [2]int{pods.ByCount, pods.BySize} != want {
			t.Errorf("%d seats: %+v, want %v", seats, pods, want)
		}
	}
}

// TestRefusedLevel: the API server takes no number below 0, and no percentage above 100
// (k8s.io/kubernetes pkg/apis/flowcontrol/validation); what it refuses changes nobody's share.
func TestRefusedLevel(t *testing.T) {
	for limited, refused := range map[string]bool{
		"nominalConcurrencyShares: -50":                                        true,
		"nominalConcurrencyShares: 50, lendablePercent: 101":                   true,
		"nominalConcurrencyShares: 50, borrowingLimitPercent: -1":              true,
		"nominalConcurrencyShares: 50, limitResponse: {queuing: {queues: -1}}": true,
		"nominalConcurrencyShares: 245, borrowingLimitPercent: 300":            false,
	} {
		l := &flowcontrolv1.PriorityLevelConfiguration{ObjectMeta: metav1.ObjectMeta{Name: "mine"}}
		if err := yaml.UnmarshalStrict([]byte("{type: Limited, limited: {"+limited+"}}"), &l.Spec); err != nil {
			t.Fatal(err)
		}
		b := snapshot.NewBuilder()
		b.Add(l, result.Source{})
		answer := fairness.Answer(fairness.Question{Snapshot: b.Build(), Mesh: &result.MeshInfo{}})
		for _, have := range answer.Levels { // Kubernetes' own have 245 shares in all, workload-low 100
			if want := map[bool]int{true: 245, false: 123}[refused]; have.Name == "workload-low" && have.Seats != want {
				t.Errorf("%s: workload-low has %d seats, want %d", limited, have.Seats, want)
			}
		}
		if (len(answer.Gaps) > 0) != refused {
			t.Errorf("%s: %+v", limited, answer.Gaps)
		}
	}
}
