package capacity_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/advise/capacity"
)

func TestCopiedScrape(t *testing.T) {
	scrape, err := capacity.ParseScrape("pod", []byte("# TYPE pilot_info gauge  \npilot_info 1 \npilot_xds 12"))
	if err != nil || scrape.Connections != 12 {
		t.Errorf("got %+v, %v", scrape, err)
	}
}

// FuzzParseInput checks that the parsers of metrics, scenarios and events do not panic, and that a scenario has only finite numbers.
func FuzzParseInput(f *testing.F) {
	f.Add("# TYPE pilot_xds gauge\npilot_xds{version=\"1.31.0\"} 12\nprocess_resident_memory_bytes 1e8\n")
	f.Add("proxies=+50%,services=x2,memory=4Gi,cpu=500m,replicas=3")
	f.Add("proxies=NaN")
	f.Add("scale=5,lose=1,restart,connections=+10%")
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = capacity.ParseScrape("f", []byte(text))
		_, _ = capacity.ParseEvent(text)
		scenario, err := capacity.ParseWhatIf(text)
		if fields := fmt.Sprintf("%#v", scenario); err == nil && (strings.Contains(fields, ":NaN") || strings.Contains(fields, ":+Inf")) {
			t.Errorf("accepted %s", fields)
		}
	})
}
