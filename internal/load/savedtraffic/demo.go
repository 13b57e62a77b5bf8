package savedtraffic

import (
	_ "embed" // for the demo's metrics

	"github.com/mesh-audit/mesh-audit/audit/demo"
)

// demoMetrics has the calls of demo.Traffic with dates, so that the demo can show a backtest.
//
//go:embed demo.json
var demoMetrics []byte

// OfDemo returns the traffic file of a demo mesh.
func OfDemo(name string) ([]byte, error) {
	if name == "shop" {
		return demoMetrics, nil
	}
	return demo.Traffic(name)
}
