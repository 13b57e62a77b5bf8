package plugin_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
)

// workloadKind describes how a manifest of one kind runs pods.
type workloadKind struct {
	apiVersion, kind string
	count            string // the field for the number of pods; empty if there is none
	onlyClient       bool   // its pods are never endpoints
	withCanary       bool
}

var workloadKinds = []workloadKind{
	{apiVersion: "apps/v1", kind: "Deployment", count: "replicas"},
	{apiVersion: "apps/v1", kind: "Deployment", withCanary: true, onlyClient: true},
	{apiVersion: "apps/v1", kind: "StatefulSet", count: "replicas"},
	{apiVersion: "apps/v1", kind: "ReplicaSet", count: "replicas"},
	{apiVersion: "apps/v1", kind: "DaemonSet"},
	{apiVersion: "batch/v1", kind: "Job", count: "parallelism"},
	{apiVersion: "batch/v1", kind: "CronJob", onlyClient: true},
	{apiVersion: "argoproj.io/v1alpha1", kind: "Rollout", count: "replicas"},
	{apiVersion: "apps.kruise.io/v1alpha1", kind: "CloneSet", count: "replicas"},
	{apiVersion: "apps.kruise.io/v1beta1", kind: "StatefulSet", count: "replicas"},
	{apiVersion: "apps.openshift.io/v1", kind: "DeploymentConfig", count: "replicas"},
	{apiVersion: "serving.knative.dev/v1", kind: "Service", onlyClient: true},
}

// cartVersion is a version of the workload that serves the Service cart and calls the Service stock.
type cartVersion struct{ name, replicas, label, account, image, podField string }

func (k workloadKind) manifest(v *cartVersion) string {
	if v == nil {
		return ""
	}
	name := cmp.Or(v.name, "cart")
	template := fmt.Sprintf("template: {metadata: {labels: {app: orders, serves: %s}}, spec: {%s serviceAccountName: %s, "+
		"containers: [{name: app, image: %q}]}}", cmp.Or(v.label, "cart"), v.podField, cmp.Or(v.account, "cart"), cmp.Or(v.image, "cart:1"))
	spec := "selector: {matchLabels: {app: orders}}, " + template
	switch k.kind {
	case "DeploymentConfig":
		spec = "selector: {app: orders}, " + template
	case "CronJob":
		spec = "schedule: '@daily', jobTemplate: {spec: {" + template + "}}"
	case "Job", "Service":
		spec = template
	}
	if k.kind == "Job" || k.kind == "CronJob" {
		spec = strings.Replace(spec, "containers:", "restartPolicy: Never, containers:", 1)
	}
	if k.count != "" {
		spec += ", " + k.count + ": " + cmp.Or(v.replicas, "2")
	}
	text := fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {name: %s, namespace: shop}\nspec: {%s}\n", k.apiVersion, k.kind, name, spec)
	if k.withCanary {
		text += "---\napiVersion: flagger.app/v1beta1\nkind: Canary\nmetadata: {name: orders, namespace: shop}\n" +
			"spec: {targetRef: {apiVersion: apps/v1, kind: Deployment, name: " + name + "}, service: {name: orders, port: 80}}\n"
	}
	return text
}

func (k workloadKind) mesh(v *cartVersion) string {
	service := func(name, selector string) string {
		return meshtest.Object("Service", "shop/"+name, "selector: {"+selector+"}", "ports: [{name: http, port: 80}]")
	}
	text := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/stock"}.String() + service("stock", "app: stock") +
		meshtest.Object("AuthorizationPolicy", "shop/stock", "selector: {matchLabels: {app: stock}}",
			"rules: [{from: [{source: {principals: [cluster.local/ns/shop/sa/cart]}}]}]")
	if !k.onlyClient {
		text += service("cart", "serves: cart")
	}
	return text + k.manifest(v)
}

// diffOfManifests returns the exit code, the inputs and the causes of the new failures, as "Kind name".
func diffOfManifests(t *testing.T, base, head string) (status int, inputs, causes []string) {
	t.Helper()
	args := []string{"diff", "--fail-on", "lost", "-o", "json"}
	for side, text := range map[string]string{"base": base, "head": head} {
		file := filepath.Join(t.TempDir(), "mesh.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "--"+side, file)
	}
	status, stdout, stderr := run(t, args...)
	var d result.Diff
	if err := json.Unmarshal([]byte(stdout), &d); err != nil {
		t.Fatalf("%v\n%s", err, stderr)
	}
	for _, in := range d.Inputs {
		kind, _, _ := strings.Cut(in.Ref().Kind, ".")
		inputs = append(inputs, kind+" "+in.Ref().Name)
		isCause := func(c result.CallChange) bool { return c.Fate == result.CallFails && slices.Contains(c.Causes, in.ID) }
		if slices.ContainsFunc(d.Calls, isCause) {
			causes = append(causes, kind+" "+in.Ref().Name)
		}
	}
	return status, inputs, causes
}

// TestDiffOfEveryWorkloadKind requires the results of a Deployment from every kind, alone and with a harmless edit.
func TestDiffOfEveryWorkloadKind(t *testing.T) {
	harmless := meshtest.Object("DestinationRule", "shop/stock", "host: stock", "trafficPolicy: {connectionPool: {tcp: {maxConnections: 9}}}")
	current := &cartVersion{}
	edits := map[string]struct {
		base, head  *cartVersion
		needsServer bool
		status      int
		causes      []string
	}{
		"add":               {head: current, needsServer: true},
		"remove":            {base: current, needsServer: true, status: 1, causes: []string{"cart"}},
		"rename":            {base: current, head: &cartVersion{name: "basket"}, needsServer: true},
		"rename and break":  {current, &cartVersion{name: "basket", account: "basket"}, true, 1, []string{"basket", "cart"}},
		"scale up":          {base: current, head: &cartVersion{replicas: "3"}},
		"scale to zero":     {base: current, head: &cartVersion{replicas: "0"}, status: 1, causes: []string{"cart"}},
		"leave the Service": {current, &cartVersion{label: "other"}, true, 1, []string{"cart"}},
		"other account":     {base: current, head: &cartVersion{account: "other"}, status: 1, causes: []string{"cart"}},
		"new image":         {base: current, head: &cartVersion{image: "cart:2"}},
		"unanalyzed field":  {base: current, head: &cartVersion{podField: "hostAliases: [{ip: 10.9.9.9, hostnames: [stock]}],"}, status: 3},
	}
	for _, k := range workloadKinds {
		for name, edit := range edits {
			if edit.needsServer && k.onlyClient || edit.head != nil && edit.head.replicas != "" && k.count == "" {
				continue
			}
			t.Run(fmt.Sprint(k.apiVersion, " ", k.kind, " ", k.withCanary, " ", name), func(t *testing.T) {
				var want []string
				for _, workload := range edit.causes {
					want = append(want, k.kind+" "+workload)
				}
				var listed [2][]string
				for i, other := range []string{"", harmless} {
					status, inputs, causes := diffOfManifests(t, k.mesh(edit.base), k.mesh(edit.head)+other)
					if status != edit.status || !slices.Equal(causes, want) {
						t.Errorf("with %q: got exit code %d and causes %v, want %d and %v", other, status, causes, edit.status, want)
					}
					listed[i] = slices.DeleteFunc(inputs, func(in string) bool { return in == "DestinationRule stock" })
				}
				isOtherKind := func(in string) bool { return !strings.HasPrefix(in, k.kind+" ") }
				if !slices.Equal(listed[0], listed[1]) || slices.ContainsFunc(listed[0], isOtherKind) {
					t.Errorf("got the inputs %v alone, and %v with a harmless edit", listed[0], listed[1])
				}
			})
		}
	}
}

// TestBulkEditDoesNotHideTheCause labels more clients than the search tests. With 70 Services, it also exceeds the limit for probes.
func TestBulkEditDoesNotHideTheCause(t *testing.T) {
	if ranInOwnProcess(t) {
		return
	}
	many := 10
	if meshtest.Thorough() {
		many = 70
	}
	for _, services := range []int{1, many} {
		base := meshtest.Namespaces("shop") + meshtest.Workload{Name: "shop/cart"}.String()
		head := base
		for i := range 40 {
			client := meshtest.Workload{Name: fmt.Sprint("shop/app", i)}
			base += client.String()
			client.Labels = "team: shop"
			head += client.String()
		}
		for i := range services {
			base += meshtest.Object("Service", fmt.Sprint("shop/cart", i), "selector: {app: cart}", "ports: [{name: http, port: 80}]")
		}
		status, _, causes := diffOfManifests(t, base, head)
		isWorkload := func(cause string) bool { return !strings.HasPrefix(cause, "Service ") }
		if status != 1 || len(causes) != services || slices.ContainsFunc(causes, isWorkload) {
			t.Errorf("got exit code %d and the causes %v, want the %d Services", status, causes, services)
		}
	}
}
