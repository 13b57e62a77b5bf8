package traffic_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

// tenDayLog has two requests that are ten days apart, in the text or the JSON format.
func tenDayLog(layout string, asJSON bool) string {
	const cluster = "outbound|80||cart.shop.svc.cluster.local"
	format := `[pod/web-0/istio-proxy] [%s] "GET / HTTP/1.1" 200 - via_upstream - "-" 0 2 1 1 "-" "curl" "id" "cart" "10.0.0.2:80" ` +
		cluster + " 10.0.0.1:4000 10.96.0.2:80 10.0.0.1:4001 - default\n"
	if asJSON {
		format = `[pod/web-0/istio-proxy] {"start_time":%q,"upstream_cluster":"` + cluster + `"}` + "\n"
	}
	start := time.Date(2026, time.March, 1, 12, 0, 0, 0, time.UTC)
	return fmt.Sprintf(format, start.Format(layout)) + fmt.Sprintf(format, start.AddDate(0, 0, 10).Format(layout))
}

func periodOfLog(t *testing.T, data []byte) time.Duration {
	t.Helper()
	seen := &traffic.Seen{}
	if err := seen.Read(bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}
	return seen.WindowsOf(func(traffic.Record) bool { return true })[0].Length
}

func TestLogTimestamps(t *testing.T) {
	for _, layout := range []string{
		"2006-01-02T15:04:05.000Z", "2006-01-02T15:04:05-0700", "2006-01-02T15:04:05.000-0700", "2006-01-02T15:04:05-07:00",
		"2006-01-02 15:04:05", "2006/01/02T15:04:05-0700", "02/Jan/2006:15:04:05 -0700",
	} {
		for _, asJSON := range []bool{false, true} {
			if got := periodOfLog(t, []byte(tenDayLog(layout, asJSON))); got != 240*time.Hour {
				t.Errorf("%s, JSON %t: the period is %s", layout, asJSON, got)
			}
		}
	}
}

func TestCompressedLog(t *testing.T) {
	var file bytes.Buffer
	for line := range strings.Lines(tenDayLog(time.RFC3339, false)) { // as from: cat a.gz b.gz
		member := gzip.NewWriter(&file)
		fmt.Fprint(member, line)
		if err := member.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if got := periodOfLog(t, file.Bytes()); got != 240*time.Hour {
		t.Errorf("the period is %s", got)
	}
	err := new(traffic.Seen).Read(bytes.NewReader(file.Bytes()[:file.Len()-10]))
	if err == nil || !strings.Contains(err.Error(), "gzip") {
		t.Errorf("a truncated file gives %v", err)
	}
}
