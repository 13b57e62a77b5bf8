package suggest

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func TestSidecarName(t *testing.T) {
	for _, c := range []struct{ workloads, selector, want string }{
		{"deployment/web-v1 deployment/web-v2", "app=web", "web-v1"},
		{"deployment/login-oauth2", "app=login", "login-oauth2"},
		{"cronjob/report-2026q1", "app=report", "report-2026q1"},
		{"pod/legacy-db", "app=postgres", "legacy-db"},
		{"job/migrate-v2", "app=db", "migrate-v2"},
		{"pod/export-orders-6krgpr55", "app=airflow-worker,component=worker", "airflow-worker"},
		{"pod/export-orders-kanopdet pod/export-users-uhelrbaz", "app=airflow,component=worker", "airflow-worker"},
		{"job/migrate-xkzpq", "app.kubernetes.io/name=db,app.kubernetes.io/instance=shop-db", "shop-db"},
		{"workflow.argoproj.io/etl-1767225600", "team=Data_Platform,tier=ETL", "data-platform-etl"},
		{"deployment/resize-00012-deployment", "serving.knative.dev/service=resize", "resize"},
		{"pod/run-7f3a9", "app=" + strings.Repeat("a", 62) + ",component=b", strings.Repeat("a", 62)},
	} {
		selector, err := labels.ConvertSelectorToLabelsMap(c.selector)
		if err != nil {
			t.Fatal(err)
		}
		var clients []*client
		for workload := range strings.FieldsSeq(c.workloads) {
			kind, name, _ := strings.Cut(workload, "/")
			pod := &snapshot.Pod{Meta: snapshot.Meta{Labels: selector}}
			clients = append(clients, &client{kind: kind, name: name, samples: []*mesh.Proxy{{Pod: pod}}})
		}
		if got := sidecarName(selector, clients); got != c.want {
			t.Errorf("%s: got %s, want %s", c.workloads, got, c.want)
		}
	}
}

func TestExistingSidecarKeepsItsName(t *testing.T) {
	const name = "export-6krgpr55"
	mesh := baseMesh() + strings.Replace(deployment("shop/"+name, 1, ""), "kind: Deployment", "kind: ReplicaSet", 1)
	mesh = strings.ReplaceAll(mesh, "app: "+name, "app: airflow")
	observed := webToA + "shop," + name + ",b.api\n"
	existing := object("Sidecar", "shop/"+name, `workloadSelector: {labels: {app: airflow}}, egress: [{hosts: ["*/*"]}]`)
	for manifests, want := range map[string]string{mesh: "airflow:", mesh + existing: name + ":"} {
		got := summary(run(t, manifests, observed, Options{Per: PerWorkload, Namespace: "shop"}))
		if !strings.Contains(got, want) || strings.Count(got, "b.api") != 1 {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
