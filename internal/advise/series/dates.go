package series

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// dates reads the times of a table.
type dates struct {
	zone  *time.Location // of those that have none
	order order
}

// order is that of the numbers in dates with slashes.
type order int

const (
	notKnown order = iota
	dayMonth
	monthDay
)

var (
	// slashes finds such dates.
	slashes = regexp.MustCompile(`\b(\d{1,2})/(\d{1,2})/\d{4}`)

	// written is a date with a time, in what order ever: Grafana writes it as the browser's
	// language has it, the hour with 24, if its administrator chose that (packages/grafana-data
	// src/datetime/formats.ts).
	written = regexp.MustCompile(`^(\d{1,4})([-./]) ?(\d{1,2})[-./] ?(\d{1,4})\.?[T,]?[ \p{Zs}]*(\d{1,2}):(\d{2})(?::(\d{2})(?:\.\d+)?)?[ \p{Zs}]*(?i:([ap])\.?m\.?)?$`)
)

// orderOf tells the order from a number that is no month, or from the one that changes: the
// months of two days that follow each other seldom do.
func orderOf(text []byte) order {
	var first, second [32]bool
	changes := func(seen [32]bool) (many int, day bool) {
		for n, yes := range seen {
			if yes {
				many, day = many+1, day || n > 12
			}
		}
		return many, day
	}
	for _, found := range slashes.FindAllSubmatch(text, -1) {
		a, _ := strconv.Atoi(string(found[1]))
		b, _ := strconv.Atoi(string(found[2]))
		if a > 31 || b > 31 {
			return notKnown
		}
		first[a], second[b] = true, true
	}
	a, aIsDay := changes(first)
	b, bIsDay := changes(second)
	switch {
	case aIsDay && bIsDay:
		return notKnown
	case aIsDay, !bIsDay && a > 1 && b == 1:
		return dayMonth
	case bIsDay, b > 1 && a == 1:
		return monthDay
	}
	return notKnown
}

// moment reads a time: milliseconds or seconds since 1970, or a date with or without a zone.
func (d *dates) moment(text string) (ms int64, zone bool, err error) {
	if n, err := strconv.ParseFloat(text, 64); err == nil {
		switch {
		case strings.ContainsAny(text, "eE"):
			return 0, false, fmt.Errorf("timestamp %q was rounded by a spreadsheet; use the original Grafana export", text)
		case n > 1e11 && n < 1e14:
			return int64(n), true, nil
		case n > 1e8 && n <= 1e11:
			return int64(n * 1000), true, nil
		}
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return at.UnixMilli(), true, nil
	}
	found := written.FindStringSubmatch(text)
	if found == nil {
		return 0, false, fmt.Errorf("invalid timestamp %q; in Grafana, select \"Series joined by time\" and turn off \"Formatted data\"", text)
	}
	at, err := d.local(found)
	return at.UnixMilli(), false, err
}

// local is the time of what written found.
func (d *dates) local(found []string) (time.Time, error) {
	var n [8]int
	for i := range n {
		n[i], _ = strconv.Atoi(found[i+1])
	}
	year, month, day := n[0], n[2], n[3]
	switch {
	case len(found[1]) == 4:
	case len(found[4]) != 4:
		return time.Time{}, fmt.Errorf("timestamp %q needs a four-digit year; in Grafana, turn off \"Formatted data\"", found[0])
	case found[2] != "/" || d.order == dayMonth || n[0] == n[2]:
		year, month, day = n[3], n[2], n[0]
	case d.order == monthDay:
		year, month, day = n[3], n[0], n[2]
	default:
		return time.Time{}, fmt.Errorf("the day and month in %q are ambiguous; in Grafana, turn off \"Formatted data\"", found[0])
	}
	hour := n[4]
	switch strings.ToLower(found[8]) {
	case "p":
		if hour < 12 {
			hour += 12
		}
	case "a":
		hour %= 12
	}
	at := time.Date(year, time.Month(month), day, hour, n[5], n[6], 0, d.zone)
	if int(at.Month()) != month || at.Day() != day || hour > 23 || n[5] > 59 || n[6] > 59 {
		return time.Time{}, fmt.Errorf("invalid date or time %q", found[0])
	}
	return at, nil
}
