package load_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/dev/apistub"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

const routeDefinition = `
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: httproutes.gateway.networking.k8s.io
  annotations: {gateway.networking.k8s.io/bundle-version: v1.4.1, gateway.networking.k8s.io/channel: standard}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: somebody.elses.example}`

// Of which release the kinds of the Gateway API are is read by their names; the
// cluster's other definitions are not looked at.
func TestLiveDefinitions(t *testing.T) {
	server, config := apistub.New(t, liveText(t)+routeDefinition)
	s, err := load.Live(t.Context(), load.LiveOptions{Config: config, QPS: 1000, Burst: 1000})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]snapshot.CRD{"HTTPRoute": {Release: "v1.4.1", Channel: "standard", Served: []string{"v1beta1"}}}
	if diff := cmp.Diff(want, s.CRDs); diff != "" {
		t.Error(diff)
	}
	for _, path := range server.Requests {
		if name, asked := strings.CutPrefix(path, "/apis/apiextensions.k8s.io/v1/"); asked && name != "customresourcedefinitions/httproutes.gateway.networking.k8s.io" {
			t.Errorf("asked for %s", path)
		}
	}
}

func TestLiveDefinitionsForbidden(t *testing.T) {
	s := live(t, func(w http.ResponseWriter, r *http.Request, _ int) bool {
		return strings.Contains(r.URL.Path, "customresourcedefinitions/") && apistub.Refuse(w, http.StatusForbidden, metav1.StatusReasonForbidden, "you may not")
	})
	want := []string{"unread CustomResourceDefinition: cannot get customresourcedefinitions.apiextensions.k8s.io: forbidden: you may not. " +
		"The Gateway API CRD versions are assumed to be compatible with istiod"}
	if diff := cmp.Diff(want, gaps(s)); diff != "" {
		t.Error(diff)
	}
	if len(s.Routing) == 0 {
		t.Error("no routes are left")
	}
}
