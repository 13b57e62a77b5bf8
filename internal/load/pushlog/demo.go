package pushlog

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// Demo returns an invented log of five minutes for the demo mesh "shop". It omits the lines with sizes.
func Demo() io.Reader {
	changes := []struct {
		everySeconds, events int
		keys                 string
	}{
		{20, 2, "ServiceEntry/data/kafka.data.svc.cluster.local and 1 more configs"},
		{150, 1, "VirtualService/shop/storefront"},
		{2, 1, "Endpoints/shop/cart.shop.svc.cluster.local"},
		{15, 1, "Endpoints/shop/catalog.shop.svc.cluster.local"},
	}
	var log strings.Builder
	start, number := time.Date(2026, time.January, 1, 12, 0, 0, 0, time.UTC), 100
	fmt.Fprintln(&log, start.Format(time.RFC3339))
	for second := 1; second <= 300; second++ {
		at := start.Add(time.Duration(second) * time.Second).Format(time.RFC3339)
		for _, c := range changes {
			if second%c.everySeconds == 0 {
				number++
				fmt.Fprintf(&log, "%s\tinfo\tads\tPush debounce stable[%d] %d for config %s: 100ms since last change, 100ms since last push, "+
					"forced=false\n", at, number, c.events, c.keys)
			}
		}
	}
	return strings.NewReader(log.String())
}
