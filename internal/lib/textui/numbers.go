package textui

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Bytes formats a configuration size in units of 1000, as istiod's metrics count.
func Bytes(n int64) string {
	if n < 1000 && n > -1000 {
		return fmt.Sprintf("%d B", n)
	}
	value := float64(n) / 1000
	for _, unit := range []string{"kB", "MB", "GB"} {
		if value < 999.95 && value > -999.95 {
			return fmt.Sprintf("%.1f %s", value, unit)
		}
		value /= 1000
	}
	return fmt.Sprintf("%.1f TB", value)
}

// Number formats an integer with thousands separators.
func Number(n int) string {
	text := strconv.Itoa(n)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Count formats a number with the singular or plural of its noun.
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return Number(n) + " " + many
}

// Memory formats an amount of memory in units of 1024, as Kubernetes limits count.
func Memory(n int64) string {
	switch size := max(n, -n); {
	case size < 1<<20:
		return fmt.Sprintf("%.0f KiB", float64(n)/(1<<10))
	case size < 10<<20:
		return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
	case size < 10<<30:
		return fmt.Sprintf("%.0f MiB", float64(n)/(1<<20))
	case size < 1<<40:
		return fmt.Sprintf("%.1f GiB", float64(n)/(1<<30))
	}
	return fmt.Sprintf("%.1f TiB", float64(n)/(1<<40))
}

// BytesBeside is like Bytes, but has enough digits to show whether the size is below, at or above a limit.
func BytesBeside(n, limit int64) string {
	_, unit, _ := strings.Cut(Bytes(n), " ")
	scale := math.Pow10(3 * slices.Index([]string{"B", "kB", "MB", "GB", "TB"}, unit))
	if scale == 1 {
		return Bytes(n)
	}
	return DecimalBeside(float64(n)/scale, float64(limit)/scale) + " " + unit
}

// DecimalBeside formats a number with one decimal, or with as many as show how it compares with a limit.
func DecimalBeside(value, limit float64) string {
	for decimals := 1; ; decimals++ {
		text := strconv.FormatFloat(value, 'f', decimals, 64)
		shown, _ := strconv.ParseFloat(text, 64)
		if cmp.Compare(shown, limit) == cmp.Compare(value, limit) {
			return text
		}
	}
}
