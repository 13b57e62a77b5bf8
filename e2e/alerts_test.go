package e2e

import (
	"io"
	"net/http"
	"regexp"
	"testing"
)

var metricOfRule = regexp.MustCompile(`([a-z0-9_]+)\{namespace=`)

// TestAlerts: a real istiod that has pushed a change has each metric that the alerts use.
func TestAlerts(t *testing.T) {
	i := startIstiod(t, small)
	all := connectPods(t, i, small, "shop", "")
	all.awaitFullPush(t, i, small)
	scraped := i.scrape(t)
	used := metricOfRule.FindAllStringSubmatch(mustAudit(t, small.kubeconfig, "capacity", "alerts").stdout, -1)
	if len(used) < 6 {
		t.Fatalf("the alerts use %q", used)
	}
	for _, m := range used {
		if !regexp.MustCompile(`(?m)^` + m[1] + `[{ ]`).Match(scraped) {
			t.Errorf("istiod has no metric %s", m[1])
		}
	}
}

func (i *istiod) scrape(t testing.TB) []byte {
	t.Helper()
	r, err := http.Get("http://" + i.metrics + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Body.Close() }()
	scraped, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return scraped
}
