package update_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/advise/delivery"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/dev/repotest"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/plugin/internal/update"
)

const shop = `---
{apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {istio-injection: enabled}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: app}]}}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {selector: {app: web}, ports: [{name: http, port: 80}]}}
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open returns the current directory as the target.
func open(t *testing.T, snap *snapshot.Snapshot) *delivery.Repository {
	t.Helper()
	target, err := delivery.NewTarget(".")
	must(t, err)
	t.Cleanup(target.Close)
	repository, err := update.Open(t.Context(), target, update.Input{Mesh: snap, SettingsFile: "none"}, false)
	must(t, err)
	return repository
}

func writeStep(t *testing.T, manifests string) (*delivery.Update, error) {
	t.Helper()
	snap := meshtest.Load(t, manifests)[0]
	repository := open(t, snap)
	r, err := suggest.RunAmbient(t.Context(), snap, suggest.Options{}, repository)
	must(t, err)
	return update.WriteStep(t.Context(), repository, r.Ambient)
}

func TestStepIsWrittenOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("shop.yaml", []byte(shop), 0o600))
	for _, want := range []int{1, 0} {
		u, err := writeStep(t, shop)
		must(t, err)
		if len(u.Edits) != want {
			t.Errorf("got %+v, want %d edits", u.Edits, want)
		}
	}
}

func TestStepIsWrittenCompletelyOrNotAtAll(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("shop.yaml", []byte(shop), 0o600))
	_, err := writeStep(t, shop+strings.ReplaceAll(shop, "shop", "data"))
	refused, isRefused := errors.AsType[*update.Incomplete](err)
	if !isRefused || refused.Partial || !strings.Contains(refused.Reason, "add -n shop") {
		t.Errorf("got %v", err)
	}
	text, err := os.ReadFile("shop.yaml")
	if err != nil || string(text) != shop {
		t.Errorf("%v:\n%s", err, text)
	}
}

func TestRefusedNamespaceLeavesTheOthers(t *testing.T) {
	t.Chdir(t.TempDir())
	data := strings.ReplaceAll(shop, "shop", "data") + `---
{apiVersion: networking.istio.io/v1, kind: Sidecar, metadata: {name: default, namespace: data}, spec: {egress: [{hosts: ["*/*"]}]}}
`
	must(t, os.WriteFile("shop.yaml", []byte(shop), 0o600))
	must(t, os.WriteFile("data.yaml", []byte("# DO NOT EDIT\n"+data), 0o600))
	snap := meshtest.Load(t, shop+data)[0]
	options := suggest.Options{DeclaredOnly: true}
	sidecars := update.NewSidecars(t.Context(), open(t, snap), &options)
	r, err := suggest.Run(t.Context(), snap, options)
	must(t, err)
	u, err := sidecars.Write(t.Context(), r)
	refused, isRefused := errors.AsType[*update.Incomplete](err)
	if !isRefused || !refused.Partial || len(u.Edits) != 1 || u.Edits[0].Name != "shop.yaml" {
		t.Errorf("got %+v and %v", u, err)
	}
}

func TestRequireCommitted(t *testing.T) {
	repo := repotest.New(t, repotest.Options{Layout: repotest.Plain})
	for _, c := range []struct {
		untracked string
		isRefused bool
	}{{"report.txt", false}, {"step.yaml", true}} {
		repo.Write(t, c.untracked, "a: b\n")
		warning, err := update.RequireCommitted(t.Context(), repo.Dir)
		if warning != "" || (err != nil) != c.isRefused {
			t.Errorf("%s: got %q and %v", c.untracked, warning, err)
		}
	}
}
