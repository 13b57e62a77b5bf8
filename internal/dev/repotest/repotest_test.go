package repotest_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/internal/dev/repotest"
)

func TestAllows(t *testing.T) {
	shop, data := &repotest.Team{Name: "shop"}, &repotest.Team{Name: "data"}
	sidecar := func(app, host string) *unstructured.Unstructured {
		spec := map[string]any{"egress": []any{map[string]any{"hosts": []any{host}}}}
		if app != "" {
			spec["workloadSelector"] = map[string]any{"labels": map[string]any{"app": app}}
		}
		metadata := map[string]any{"namespace": "shop"}
		return &unstructured.Unstructured{Object: map[string]any{"kind": "Sidecar", "metadata": metadata, "spec": spec}}
	}
	for name, c := range map[string]struct {
		objects repotest.Objects
		want    bool
	}{
		"no Sidecar":       {repotest.Objects{}, true},
		"own namespace":    {repotest.Objects{"a": sidecar("", "./*")}, false},
		"host":             {repotest.Objects{"a": sidecar("", "data/db.data.svc.cluster.local")}, true},
		"workload's":       {repotest.Objects{"a": sidecar("", "*/*"), "b": sidecar("web", "./*")}, false},
		"other workload's": {repotest.Objects{"a": sidecar("", "data/*"), "b": sidecar("cart", "./*")}, true},
	} {
		if got := c.objects.Allows(repotest.Call{From: shop, Client: "web", To: data, Server: "db"}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
