package gate

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

var limitUnits = []struct {
	suffix string
	bytes  float64
}{
	{"Ki", 1 << 10}, {"Mi", 1 << 20}, {"Gi", 1 << 30}, // as in a Kubernetes resource limit
	{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"kB", 1e3}, {"KB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"B", 1},
}

// parseLimit reads "10%", "200KiB", "5MB" or a number of bytes.
func parseLimit(text string) (func(result.Growth) bool, error) {
	if strings.HasSuffix(text, "%") {
		limit, err := parseAmount(text, "%")
		if err != nil {
			return nil, err
		}
		return func(g result.Growth) bool {
			if g.Base == 0 {
				return g.Head > 0
			}
			return g.Percent() > limit
		}, nil
	}
	limit, err := ParseBytes(text)
	if err != nil {
		return nil, err
	}
	return func(g result.Growth) bool { return float64(g.Delta()) > limit }, nil
}

// ParseBytes reads "200KiB", "5MB" or a number of bytes.
func ParseBytes(text string) (float64, error) {
	for _, unit := range limitUnits {
		if strings.HasSuffix(text, unit.suffix) {
			amount, err := parseAmount(text, unit.suffix)
			return amount * unit.bytes, err
		}
	}
	return parseAmount(text, "")
}

func parseAmount(text, unit string) (float64, error) {
	n, err := strconv.ParseFloat(strings.TrimSpace(strings.TrimSuffix(text, unit)), 64)
	if err != nil || n < 0 || math.IsNaN(n) || n > 1e18 {
		return 0, fmt.Errorf("invalid amount %q: specify a percentage such as 10%% or a size in B, kB, MB, GB, KiB, MiB or GiB", text)
	}
	return n, nil
}
