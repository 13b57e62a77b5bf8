package scheduling

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestDaemonNodes(t *testing.T) {
	gpu := map[string]string{"gpu": "true"}
	nodes := []snapshot.Node{
		{Meta: snapshot.Meta{Name: "a", Labels: gpu}},
		{Meta: snapshot.Meta{Name: "b"}, Taints: []corev1.Taint{{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}}},
		{Meta: snapshot.Meta{Name: "c"}, Taints: []corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}}},
		{Meta: snapshot.Meta{Name: "d"}, Taints: []corev1.Taint{{Key: corev1.TaintNodeOutOfService, Effect: corev1.TaintEffectNoExecute}}},
	}
	for want, got := range map[string][]string{
		"a b":     DaemonNodes(&corev1.PodSpec{}, nodes, nil),
		"a b c d": DaemonNodes(&corev1.PodSpec{Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}}}, nodes, nil),
		"c b a":   DaemonNodes(&corev1.PodSpec{}, nodes, []string{"c", "b"}),
		"a":       DaemonNodes(&corev1.PodSpec{NodeSelector: gpu}, nodes, []string{"b"}),
	} {
		if strings.Join(got, " ") != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
