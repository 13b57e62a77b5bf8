package overlay_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

func applyHead(t *testing.T, cluster, base, head string) *snapshot.Snapshot {
	t.Helper()
	files := read(t, "head", head)
	revisions := overlay.CompareRevisions(read(t, "base", base), files, snapshot.Overrides{})
	return overlay.Apply(read(t, "cluster", cluster).Snapshot(), files, overlay.Options{Revisions: revisions})
}

// An older snapshot has no record of the last apply.
func TestBaseRevisionDecidesWhichLabelsAreRemoved(t *testing.T) {
	const namespace = "{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {%s}}}"
	for base, want := range map[string]string{"team: a": "enabled", "istio-injection: enabled": ""} {
		head := applyHead(t, cluster, fmt.Sprintf(namespace, base), fmt.Sprintf(namespace, ""))
		if got := head.Namespaces[0].Labels["istio-injection"]; got != want {
			t.Errorf("after removing %s, the injection label is %q, want %q", base, got, want)
		}
	}
}

func TestTrackingLabelsSurviveAnApply(t *testing.T) {
	const service = "{apiVersion: v1, kind: Service, metadata: {name: cart, %s}, spec: {ports: [{port: 80}]}}"
	const label = "app.kubernetes.io/managed-by"
	stored := fmt.Sprintf(service, "creationTimestamp: '2026-01-05T00:00:00Z', labels: {"+label+": Helm}, managedFields: "+
		"[{manager: helm, operation: Apply, fieldsV1: {'f:metadata': {'f:labels': {'f:"+label+"': {}}}}}]")
	for base, want := range map[string]string{"labels: {team: a}": "Helm", "labels: {" + label + ": Helm}": ""} {
		head := applyHead(t, stored, fmt.Sprintf(service, base), fmt.Sprintf(service, "labels: {}"))
		if got := head.Services[0].Labels[label]; got != want {
			t.Errorf("after removing %s, the label is %q, want %q", base, got, want)
		}
	}
}

func TestDeletedOwnerTakesItsDependents(t *testing.T) {
	service := func(name, metadata string) string {
		return "---\n{apiVersion: v1, kind: Service, metadata: {name: " + name + ", " + metadata + "}, spec: {ports: [{port: 80}]}}\n"
	}
	const database, other = "{apiVersion: example.com/v1, kind: Database, name: db, uid: a}", "{apiVersion: v1, kind: Secret, name: s, uid: b}"
	stored := service("owned", "ownerReferences: ["+database+"]") + service("shared", "ownerReferences: ["+database+", "+other+"]") +
		service("indirect", "ownerReferences: [{apiVersion: v1, kind: Service, name: owned, uid: c}]") +
		service("cart-00001", "labels: {serving.knative.dev/service: cart}") + service("cart", "labels: {}")
	base := "{apiVersion: example.com/v1, kind: Database, metadata: {name: db}}\n---\n" +
		"{apiVersion: serving.knative.dev/v1, kind: Service, metadata: {name: cart}}"
	var left []string
	for _, s := range applyHead(t, stored, base, "").Services {
		left = append(left, s.Name)
	}
	if diff := cmp.Diff([]string{"cart", "shared"}, left); diff != "" {
		t.Error(diff)
	}
}

// Argo Rollouts owns the ReplicaSet, and adds its hash to the Service's selector.
func TestRolloutInCluster(t *testing.T) {
	stored := cluster[:strings.Index(cluster, "apiVersion: apps/v1\nkind: Deployment")] +
		cluster[strings.Index(cluster, "apiVersion: apps/v1\nkind: ReplicaSet"):]
	stored = strings.NewReplacer("pod-template-hash", "rollouts-pod-template-hash",
		"apps/v1, kind: Deployment", "argoproj.io/v1alpha1, kind: Rollout",
		"selector: {app: web}", "selector: {app: web, rollouts-pod-template-hash: 5d4}").Replace(stored)
	rollout := strings.Replace(changedTemplate, "apps/v1\nkind: Deployment", "argoproj.io/v1alpha1\nkind: Rollout", 1)
	for _, c := range []struct {
		version        string
		replicas, kept int
	}{{"v1", 2, 2}, {"v1", 3, 2}, {"v1", 0, 0}, {"v2", 2, 0}} {
		head := lay(t, stored, strings.NewReplacer("v2", c.version, "replicas: 3", fmt.Sprint("replicas: ", c.replicas)).Replace(rollout))
		kept, endpoints := 0, 0
		for _, pod := range head.Pods {
			if !pod.Assumed {
				kept++
			}
		}
		for _, slice := range head.Slices {
			if slice.Service == "web" {
				endpoints += len(slice.Endpoints)
			}
		}
		if len(head.Pods) != c.replicas || kept != c.kept || endpoints != c.replicas {
			t.Errorf("%+v: %d pods, %d kept, %d endpoints", c, len(head.Pods), kept, endpoints)
		}
	}
	if head := lay(t, stored, "", overlay.Owners(read(t, "cluster", stored).Snapshot())...); len(head.Pods)+len(head.Workloads) > 0 {
		t.Errorf("the deleted Rollout leaves %d pods and %d workloads", len(head.Pods), len(head.Workloads))
	}
}

func TestLastAppliedValuesAreNotKept(t *testing.T) {
	const annotation = `{"metadata": {"annotations": {"token": "secret"}}, "spec": {"replicas": 3, ` +
		`"template": {"spec": {"containers": [{"name": "web", "env": [{"name": "PASSWORD", "value": "secret"}]}]}}}}`
	stored := strings.Replace(changedTemplate, "namespace: shop",
		"annotations: {kubectl.kubernetes.io/last-applied-configuration: '"+annotation+"'}", 1)
	w := read(t, "cluster", stored).Snapshot().Workloads[0]
	if diff := cmp.Diff([]string{"spec.replicas"}, w.Ownership.Applied); diff != "" || len(w.Annotations) > 0 {
		t.Error(diff, w.Annotations)
	}
}
