package input_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

func TestInjection(t *testing.T) {
	t.Chdir(t.TempDir())
	apps, labeled := workload("front/web")+workload("shop/cart"), meshtest.Namespaces("shop")
	policy, ambient := meshtest.Object("AuthorizationPolicy", "front/deny"), meshtest.Namespace("shop", meshtest.Ambient)
	for name, c := range map[string]struct{ flag, before, after, want, note string }{
		"no labels":              {want: "sidecar sidecar", note: "all workloads"},
		"none":                   {flag: "--inject=none", want: "none none"},
		"all":                    {flag: "--inject=all", want: "sidecar sidecar"},
		"named":                  {flag: "--inject=front", want: "sidecar none"},
		"one label":              {before: labeled, after: labeled, want: "none sidecar"},
		"first label":            {after: labeled, want: "sidecar sidecar", note: "all workloads"},
		"last label removed":     {before: labeled, after: meshtest.Namespace("shop"), want: "none none"},
		"edit overrides flag":    {flag: "--inject=shop", before: labeled, after: meshtest.Namespace("shop"), want: "none none"},
		"policy":                 {before: labeled, after: labeled + policy, want: "sidecar sidecar", note: "sidecars: front"},
		"ambient":                {before: ambient, after: ambient, want: "none ambient"},
		"policy in ambient mesh": {before: ambient, after: ambient + policy, want: "ambient ambient"},
		"first waypoint":         {after: meshtest.Waypoint("shop/waypoint"), want: "sidecar ambient", note: "with a waypoint"},
	} {
		files{"old.yaml": apps + c.before, "new.yaml": apps + c.after}.write(t)
		s, notes := sidesOf(t, "--base=old.yaml --head=new.yaml "+c.flag), ""
		s.Notef = func(format string, args ...any) { notes += fmt.Sprintf(format, args...) }
		_, head := readSides(t, s)
		modes := map[string]string{"web": "none", "cart": "none"}
		for _, pod := range dataplane.New(mesh.New(head.Snapshot)).Pods() {
			if pod.Ambient {
				modes[pod.Labels["app"]] = "ambient"
			} else if pod.HasProxy() {
				modes[pod.Labels["app"]] = "sidecar"
			}
		}
		got := modes["web"] + " " + modes["cart"]
		if got != c.want || !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
			t.Errorf("%s: web and cart have modes %q with notes %q, want %q with %q", name, got, notes, c.want, c.note)
		}
	}
}

func TestUncheckedIdentities(t *testing.T) {
	t.Chdir(t.TempDir())
	policy := meshtest.Object("AuthorizationPolicy", "shop/a", "rules: [{from: [{source: {principals: ['cluster.local/ns/shop/sa/${SA}']}}]}]")
	for message, manifests := range map[string]string{
		"": shop, "old or the new service account": shop + policy,
	} {
		files{"old/mesh.yaml": manifests, "new/mesh.yaml": strings.Replace(manifests, "AccountName: cart", "AccountName: other", 1)}.write(t)
		checkSides(t, []row{{"--base=old --head=new", "cart -> cart", message}, {"--base=old --head=old", "cart -> cart", ""}})
	}
}

func TestIdleCronJob(t *testing.T) {
	t.Chdir(t.TempDir())
	manifests := meshtest.Namespaces("shop") + "---\n{apiVersion: batch/v1, kind: CronJob, metadata: {namespace: shop, name: report}, spec: " +
		"{schedule: '@daily', jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}}}\n"
	for name, c := range map[string]struct {
		hasTemplate bool
		account     string // that a policy allows
		pods        int
		blocks      bool
	}{
		"runs on both sides":                 {hasTemplate: true, account: "old", pods: 1},
		"old snapshot":                       {account: "default"},
		"old snapshot and an unused account": {account: "old", blocks: true},
	} {
		policy := meshtest.Object("AuthorizationPolicy", "shop/a", "rules: [{from: [{source: {principals: [a/ns/shop/sa/"+c.account+"]}}]}]")
		idle := meshtest.Load(t, manifests+policy)[0]
		idle.Pods = nil
		if !c.hasTemplate {
			idle.Workloads[0].Template = nil
		}
		files{"mesh.snap": snapshotFile(t, idle), "mesh.yaml": manifests + policy}.write(t)
		read := readPair(t, sidesOf(t, "--base=mesh.snap --head=mesh.yaml"))
		base, head := read.Base, read.Head
		if len(base.Snapshot.Pods) != c.pods || len(head.Snapshot.Pods) != c.pods || (problemsOf(read) != "") != c.blocks {
			t.Errorf("%s: got %d and %d pods, with %q", name, len(base.Snapshot.Pods), len(head.Snapshot.Pods), problemsOf(read))
		}
	}
}
