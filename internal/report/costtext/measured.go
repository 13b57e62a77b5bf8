package costtext

import (
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

// MeasuredMemory compares the measured proxies with their estimates. It is empty if no proxy was measured.
func MeasuredMemory(proxies []result.Proxy) string {
	var count int
	var measured, estimated int64
	for i := range proxies {
		if m := &proxies[i].Memory; m.MeasuredBytes > 0 {
			count++
			measured += m.MeasuredBytes
			estimated += m.StartBytes
		}
	}
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("In the last hour, %s used up to %s, compared with an estimate of %s.",
		textui.Count(count, "measured proxy", "measured proxies"), textui.Memory(measured), textui.Memory(estimated))
}
