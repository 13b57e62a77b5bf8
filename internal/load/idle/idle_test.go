package idle_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/load/idle"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func scaledToZero(name string) string {
	return strings.Replace(meshtest.Workload{Name: name}.String(), "replicas: 1", "replicas: 0", 1)
}

func idleAddresses(s *snapshot.Snapshot) map[string]string {
	addresses := map[string]string{}
	for i := range s.Pods {
		if pod := &s.Pods[i]; pod.Idle {
			addresses[pod.Owner.Name] = pod.IPs[0]
		}
	}
	return addresses
}

func TestIdlePodsAddNothingToTotals(t *testing.T) {
	const ambient = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {istio.io/dataplane-mode: ambient}}\n"
	workloads := meshtest.Workload{Name: "shop/web"}.String() + scaledToZero("shop/worker") +
		meshtest.Object("Service", "shop/worker", "selector: {app: worker}, publishNotReadyAddresses: true, ports: [{name: http, port: 80}]")
	for mode, namespace := range map[string]string{"sidecar": meshtest.Namespaces("shop"), "ambient": ambient} {
		plain := meshtest.Load(t, namespace+workloads)[0]
		simulated := idle.Run(plain, idle.Find(plain), idle.Options{})
		if len(idleAddresses(simulated)) != 1 || len(idleAddresses(plain)) != 0 {
			t.Fatalf("%s: want one idle pod, only in the copy", mode)
		}
		want, err := audit.Run(plain, audit.Options{Costs: true})
		if err != nil {
			t.Fatal(err)
		}
		got, err := audit.Run(simulated, audit.Options{Costs: true})
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(got.Mesh, want.Mesh) || !slices.Equal(got.Services, want.Services) {
			t.Errorf("%s: got\n%+v\n%+v\nwant\n%+v\n%+v", mode, got.Mesh, got.Services, want.Mesh, want.Services)
		}
	}
}

func TestOnlyFindAllIncludesUnknownTemplates(t *testing.T) {
	s := meshtest.Load(t, meshtest.Namespaces("shop")+scaledToZero("shop/worker"))[0]
	s.Workloads[0].Template = nil
	pods := idle.Run(s, idle.FindAll(s), idle.Options{}).Pods
	if len(idle.Find(s)) != 0 || len(pods) != 1 || pods[0].Labels["app"] != "worker" || pods[0].Proxy == nil {
		t.Errorf("Find returns %d clients, and FindAll results in %+v", len(idle.Find(s)), pods)
	}
}

func TestPairSharesAddresses(t *testing.T) {
	common := meshtest.Namespaces("shop") + scaledToZero("shop/worker")
	meshes := meshtest.Load(t, common+meshtest.Workload{Name: "shop/stopped"}.String(),
		common+scaledToZero("shop/stopped")+scaledToZero("shop/added"))
	base, head := idle.RunPair(meshes[0], meshes[1], idle.Options{})
	before, after := idleAddresses(base), idleAddresses(head)
	if len(before) != 1 || len(after) != 2 || before["worker"] != after["worker"] || after["added"] == after["worker"] {
		t.Errorf("got %v and %v, want worker at one address, and added only in the head", before, after)
	}
}
