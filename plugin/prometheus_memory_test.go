package plugin_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
)

// The demo's proxies need about 18 MiB each.
func TestScopeSaysWhenSidecarsWillNotHelp(t *testing.T) {
	for _, c := range []struct {
		cartMiB, othersMiB int
		warns, advises     bool
	}{{90, 90, false, true}, {200, 140, true, true}, {4187, 90, true, false}} {
		const sample = `{"metric":{"namespace":"shop","pod":"%s-v1-5c4b8-bbbbb"},"value":[0,"%d"]}`
		series := fmt.Sprintf("["+sample+","+sample+","+sample+"]",
			"cart", c.cartMiB<<20, "catalog", c.othersMiB<<20, "checkout", c.othersMiB<<20)
		server := fakePrometheus(t, respondWith(http.StatusOK, strings.Replace(noSeries, "[]", series, 1)))
		for _, argument := range []string{"-otext", "-ohtml", "shop/cart-v1"} {
			_, stdout, stderr := run(t, "scope", argument, "--demo", "--prometheus", server)
			warns := strings.Contains(stdout, "configuration does not explain")
			advises := strings.Contains(stdout, "To reduce this")
			if warns != c.warns || advises != (c.advises && argument != "shop/cart-v1") {
				t.Errorf("%+v, %s: warns %t, advises %t\n%.1500s%s", c, argument, warns, advises, stdout, stderr)
			}
		}
	}
}

// Istio's production guide federates pilot_xds, but not the memory of the process.
func TestCapacityWithoutMeasuredMemory(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		series := `[{"metric":{"namespace":"istio-system","pod":"istiod-5c4b8-bbbbb"},"value":[0,"27"]}]`
		if strings.Contains(r.FormValue("query"), "process_resident") {
			series = "[]"
		}
		fmt.Fprint(w, strings.Replace(noSeries, "[]", series, 1))
	}))
	defer server.Close()
	_, stdout, stderr := run(t, "capacity", "--demo", "--prometheus", server.URL)
	if !regexp.MustCompile(`bbbbb +27 +unknown`).MatchString(stdout) || strings.Contains(stdout, "less than two thirds") {
		t.Errorf("want unknown memory, and no conclusion from it:\n%s%s", stdout, stderr)
	}
}

func TestCapacityRemembersAReplacedPod(t *testing.T) {
	const sample = `{"metric":{"namespace":"istio-system","pod":"istiod-%s","instance":"%[1]s:15014"},"value":[0,"%d"]}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.FormValue("query")
		series := fmt.Sprintf(sample, "new-bbbbb", 27)
		isMemory := strings.Contains(query, "process_resident")
		if isMemory {
			series = fmt.Sprintf(sample, "new-bbbbb", 120<<20)
		}
		hasPastIstiods := strings.Contains(query, "last_over_time(pilot_info")
		if hasPastIstiods && (!isMemory || strings.Contains(query, "old-ccccc:15014")) {
			series += "," + fmt.Sprintf(sample, "old-ccccc", 2030<<20)
		}
		fmt.Fprint(w, strings.Replace(noSeries, "[]", "["+series+"]", 1))
	}))
	defer server.Close()
	status, stdout, stderr := run(t, "capacity", "--demo", "--prometheus", server.URL, "--fail-on", "tight")
	if status != 1 || !regexp.MustCompile(`(?s)2030 MiB +2048 MiB +tight.*replaced\s+pod\s+istiod-old-ccccc`).MatchString(stdout) {
		t.Errorf("want the high of the replaced pod, got exit code %d:\n%s%s", status, stdout, stderr)
	}
}
