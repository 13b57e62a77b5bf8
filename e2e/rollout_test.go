package e2e

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// TestSidecarRollout runs scope, suggest, diff, kubectl apply and scope again, and compares the promised saving with istiod's output.
func TestSidecarRollout(t *testing.T) {
	t.Parallel()
	c, err := startCluster(t.TempDir(), anyAccount)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.stop)
	if err := c.loadDemo(t.Context()); err != nil {
		t.Fatal(err)
	}
	kubectl(t, c.kubeconfig, "set", "env", "-n", "billing", "deployment/ledger-v1", "CATALOG=http://me:secret@catalog.shop:8080")
	sidecars := rollOutSidecars(t, c, startIstiod(t, c), write(t, "edge,ingress,cart.shop\nshop,checkout-v1,payment.billing\n"+
		"billing,ledger-v1,kafka.data\nshop,debug,ledger.billing\nunknown,unknown,cart.shop\n"))
	for text, want := range map[string]bool{
		"shop/catalog.shop.svc.cluster.local # named in the pod template": true, "billing/*": true, "secret": false,
	} {
		if strings.Contains(sidecars, text) != want {
			t.Errorf("%q should appear: %t\n%s", text, want, sidecars)
		}
	}
}

// rollOutSidecars returns the manifests that it applied.
func rollOutSidecars(t *testing.T, c *cluster, i *istiod, traffic string) string {
	t.Helper()
	size := func() (predicted, sent int64) {
		v, o := verify(t, c, i)
		for deadline := time.Now().Add(time.Minute); o.status != 0 && time.Now().Before(deadline); v, o = verify(t, c, i) {
			time.Sleep(3 * time.Second) // until istiod has seen the change
		}
		if o.status != 0 {
			t.Fatalf("%d of %d proxies are as predicted\n%s", v.Totals.Equal, v.Totals.Proxies, o.stderr)
		}
		for _, p := range v.Proxies {
			sent += p.Bytes.Actual
		}
		return decode(t, mustAudit(t, c.kubeconfig, "scope", "-o", "json")).Mesh.Totals.Bytes, sent
	}
	suggest := func(format string) string {
		return mustAudit(t, c.kubeconfig, "suggest", "--all", "--traffic", traffic, "-o", format).stdout
	}
	predictedBefore, sentBefore := size()
	var report struct {
		Selected struct{ Saving struct{ Bytes int64 } }
	}
	if err := json.Unmarshal([]byte(suggest("json")), &report); err != nil {
		t.Fatal(err)
	}
	sidecars := suggest("yaml")
	mustAudit(t, c.kubeconfig, "diff", "-f", write(t, sidecars), "--traffic", traffic, "--fail-on", "lost,finding")
	kubectl(t, c.kubeconfig, "apply", "--validate=strict", "-f", write(t, sidecars))
	predictedAfter, sentAfter := size()
	promised, saved := report.Selected.Saving.Bytes, sentBefore-sentAfter
	t.Logf("of %d bytes, suggest promised %d, scope shows %d and istiod saves %d", sentBefore, promised, predictedBefore-predictedAfter, saved)
	if promised <= 0 || promised != predictedBefore-predictedAfter || 100*max(saved-promised, promised-saved) > promised {
		t.Error("the saving is not within 1% of the promise")
	}
	if again := suggest("yaml"); strings.Contains(again, "kind:") {
		t.Errorf("a second run proposes\n%s", again)
	}
	return sidecars
}
