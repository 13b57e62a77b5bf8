package plugin_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// An autoscaler owns the number of pods. If an apply lowers it, the autoscaler raises it again.
func TestAutoscaledWorkloadKeepsItsPods(t *testing.T) {
	hpa := func(kind string, least, most int) string {
		return fmt.Sprintf("---\n{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web, namespace: shop}, "+
			"spec: {scaleTargetRef: {kind: %s, name: web}, minReplicas: %d, maxReplicas: %d}}\n", kind, least, most)
	}
	keda := func(kind string, least, most int) string {
		return fmt.Sprintf("---\n{apiVersion: keda.sh/v1alpha1, kind: ScaledObject, metadata: {name: web, namespace: shop}, spec: {"+
			"scaleTargetRef: {kind: %s, name: web}, minReplicaCount: %d, maxReplicaCount: %d, triggers: [{type: cpu}]}}\n",
			kind, least, most)
	}
	for kind, version := range map[string]string{"Deployment": "apps/v1", "StatefulSet": "apps/v1", "Rollout": "argoproj.io/v1alpha1"} {
		workload := func(replicas int) string {
			return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: web, namespace: shop}, spec: {replicas: %d, "+
				"selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, "+
				"spec: {containers: [{name: app, image: app}]}}}}\n", version, kind, replicas)
		}
		for name, c := range map[string]struct {
			running, applied string // the autoscalers
			pods             int
		}{
			"same limits":         {hpa(kind, 2, 30), hpa(kind, 2, 30), 12},
			"only in the cluster": {hpa(kind, 2, 30), "", 12},
			"lower maximum":       {hpa(kind, 2, 30), hpa(kind, 2, 5), 5},
			"higher minimum":      {hpa(kind, 2, 30), hpa(kind, 20, 30), 20},
			"KEDA":                {keda(kind, 0, 30), keda(kind, 0, 30), 12},
			"lower KEDA maximum":  {keda(kind, 0, 30), keda(kind, 0, 5), 5},
			"no autoscaler":       {"", "", 2},
		} {
			cluster, saved := manifestFile(t, meshtest.Namespaces("shop")+workload(12)+c.running), filepath.Join(t.TempDir(), "mesh.snap")
			stdoutOf(t, "snapshot", "-f", cluster, "-o", saved)
			for _, on := range []string{cluster, saved} {
				var report result.Audit
				decodeReport(t, &report, "scope", "-f", manifestFile(t, workload(2)+c.applied), "--on", on)
				if len(report.Proxies) != c.pods {
					t.Errorf("%s, %s, on %s: %d pods, want %d", kind, name, filepath.Base(on), len(report.Proxies), c.pods)
				}
			}
		}
	}
}
