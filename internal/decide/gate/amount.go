package gate

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

var limitUnits = []struct {
	suffix string
	bytes  float64
}{
	{"Ki", 1 << 10}, {"Mi", 1 << 20}, {"Gi", 1 << 30}, // as in a Kubernetes resource limit
	{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"kB", 1e3}, {"KB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"B", 1},
}

// setAmount reads "10%", "200KiB", "5MB" or a number of bytes.
func (l *limit) setAmount(text string) (err error) {
	l.isPercent = strings.HasSuffix(text, "%")
	switch {
	case l.isPercent && l.isCeiling:
		return errors.New("specify a size, as in size>200kB. To limit growth by a percentage, use bytes>" + text)
	case l.isPercent:
		l.amount, err = parseAmount(text, "%")
	default:
		l.amount, err = ParseBytes(text)
	}
	return err
}

// ParseBytes reads "200KiB", "5MB" or a number of bytes.
func ParseBytes(text string) (float64, error) {
	for _, unit := range limitUnits {
		if strings.HasSuffix(text, unit.suffix) {
			amount, err := parseAmount(text, unit.suffix)
			return math.Round(amount * unit.bytes), err // 4.1 * 1e6 is just below a whole number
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
