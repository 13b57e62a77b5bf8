package capacity_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// tenProxies describes one istiod pod with ten connections.
func tenProxies(t *testing.T, version, limit string) capacity.Question {
	t.Helper()
	read, err := load.Bytes(t.Context(), "istiod.yaml", fmt.Appendf(nil, istiodYAML, 1, "1", "0", version, "", "memory: "+limit), "")
	if err != nil {
		t.Fatal(err)
	}
	a := &result.Audit{Groups: []result.Group{{ID: "g"}}, Proxies: slices.Repeat([]result.Proxy{{Revision: "default", Group: "g"}}, 10)}
	a.Mesh.ControlPlanes = []result.ControlPlane{{
		Revision: "default", Version: version, Namespace: "istio-system",
		Ref: result.Ref{Kind: "Deployment", Namespace: "istio-system", Name: "istiod"},
	}}
	return capacity.Question{Snapshot: read.Snapshot(), Audit: a}
}

func TestLessMemoryRequiresAMeasurement(t *testing.T) {
	for name, c := range map[string]struct {
		scrapes  []capacity.Scrape
		limitMiB int64
	}{
		"no metrics":        {nil, 16384},
		"no memory metric":  {[]capacity.Scrape{{Connections: 10}}, 16384},
		"outside the range": {[]capacity.Scrape{{Connections: 9501, Resident: 1 << 30}}, 16384},
		// 1.46 times the higher of the predicted peak (130 MiB) and the measured one, in steps of 128 MiB.
		"as predicted":      {[]capacity.Scrape{{Connections: 10, Resident: 110 << 20}}, 256},
		"cached ConfigMaps": {[]capacity.Scrape{{Connections: 10, Resident: 313 << 20}}, 512},
		"an earlier peak":   {[]capacity.Scrape{{Connections: 10, Resident: 110 << 20, Highest: 900 << 20}}, 1408},
	} {
		q := tenProxies(t, "1.31.0", "16Gi")
		q.Scrapes = c.scrapes
		if got := capacity.Estimate(q).Istiods[0].Enough; got.Limit>>20 != c.limitMiB || got.Unchanged != (c.limitMiB == 16384) {
			t.Errorf("%s: got %+v, want a limit of %d MiB", name, got, c.limitMiB)
		}
	}
}

// The predicted peak is 130 MiB. That is 76% of 170 MiB, and 1.46 times the peak is 190 MiB.
func TestUnmeasuredPeakNeedsAMargin(t *testing.T) {
	measured := []capacity.Scrape{{Connections: 10, Resident: 110 << 20}}
	for _, c := range []struct {
		limit   string
		scrapes []capacity.Scrape
		want    result.Verdict
	}{
		{"170Mi", nil, result.Tight},
		{"170Mi", []capacity.Scrape{{Connections: 10}}, result.Tight},
		{"170Mi", measured, result.Fits},
		{"200Mi", nil, result.Fits},
	} {
		q := tenProxies(t, "1.31.0", c.limit)
		q.Scrapes = c.scrapes
		if got := capacity.Estimate(q).Istiods[0].Cases[0].Verdict; got != c.want {
			t.Errorf("%s with %v: got %s, want %s", c.limit, c.scrapes, got, c.want)
		}
	}
}

// A real istiod needed 912 MiB to list 10,000 injected pods.
func TestStartupWithoutStreamingLists(t *testing.T) {
	for _, c := range []struct {
		version string
		want    result.Verdict
	}{
		{"1.28.3", result.WillNotFit},
		{"1.31.0", result.Fits},
	} {
		q := tenProxies(t, c.version, "512Mi")
		q.Snapshot.Pods = slices.Repeat([]snapshot.Pod{{Proxy: &snapshot.ProxyContainer{}}}, 10_000)
		q.Audit.Mesh.EndpointRows = 10_000
		got := capacity.Estimate(q).Istiods[0]
		if got.Verdict != c.want || got.Enough.Limit < 912<<20 || !strings.Contains(fmt.Sprint(got.Assumed), "streaming lists") {
			t.Errorf("%+v: got %s, %+v, %q", c, got.Verdict, got.Enough, got.Assumed)
		}
	}
}

func TestMonitoredPodsBelongToTheirRevision(t *testing.T) {
	q := tenProxies(t, "1.31.0", "1Gi")
	q.Audit.Mesh.ControlPlanes = append(q.Audit.Mesh.ControlPlanes, result.ControlPlane{Revision: "canary", Namespace: "istio-system"})
	q.Snapshot.Pods = []snapshot.Pod{{IPs: []string{"10.0.0.7"}}}
	q.Snapshot.Pods[0].Namespace, q.Snapshot.Pods[0].Name = "istio-system", "istiod-canary-7d9f-bbbbb"
	q.Monitored = []capacity.Scrape{
		{Pod: "istiod-5c4b-ccccc"}, {Pod: "10.0.0.7:15014"},
		{Pod: "istiod-canary-7d9f-zzzzz"}, {Pod: "istiod-old-6f8d-ddddd"}, {Pod: "istiod-5c4b-fffff", Namespace: "other"},
	}
	want := map[string]string{"default": "istiod-5c4b-ccccc", "canary": "istiod-canary-7d9f-bbbbb"}
	for _, got := range capacity.Estimate(q).Istiods {
		if got.Scraped == nil || len(got.Scraped.Pods) != 1 || got.Scraped.Pods[0].Name != want[got.Revision] {
			t.Errorf("revision %s has the pods %+v", got.Revision, got.Scraped)
		}
	}
}

func TestReplacedPodRaisesOnlyThePeak(t *testing.T) {
	const high = 1000 << 20 // 98% of 1 GiB
	for pod, want := range map[string]result.Verdict{
		"istiod-5c4b-ccccc":        result.Tight,
		"10.0.0.7:15014":           result.Tight,
		"istiod-canary-7d9f-zzzzz": result.Fits, // of another revision
	} {
		q := tenProxies(t, "1.31.0", "1Gi")
		q.Monitored = []capacity.Scrape{
			{Pod: "istiod-7d9f-bbbbb", Connections: 10, Resident: 100 << 20, Highest: 100 << 20},
			{Pod: pod, Highest: high, Replaced: true},
		}
		got := capacity.Estimate(q).Istiods[0]
		if got.Verdict != want || (got.Cases[0].Peak == high) != (want == result.Tight) {
			t.Errorf("%s: got %q with a peak of %d bytes, want %q", pod, got.Verdict, got.Cases[0].Peak, want)
		}
		if len(got.Scraped.Pods) != 1 {
			t.Errorf("%s: the running pods are %+v", pod, got.Scraped.Pods)
		}
	}
}
