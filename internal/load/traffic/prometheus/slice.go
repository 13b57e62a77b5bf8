package prometheus

import (
	"context"
	"slices"
	"time"

	promv1 "github.com/prometheus/client_golang/api/prometheus/v1"
)

// slice is the part of a day's data that one query reads.
type slice struct {
	*subject
	offset, length time.Duration // the slice ends offset before the end of the day
	selector       Selector

	splits, timeouts int // the failures that led to this slice
}

const (
	// probeLength is a period short enough to show whether a slice has too many series, or only too many samples.
	probeLength = 45 * time.Minute
	minLength   = 5 * time.Minute
	// These limits end the attempts if a server rejects every query.
	maxSplits   = 20
	maxTimeouts = 5
)

func (c *Client) end(age int, s slice) time.Time {
	return c.now.Add(-time.Duration(age)*day - s.offset)
}

// split returns two slices that together cover a rejected slice, or nil if smaller queries would not help.
func (c *Client) split(ctx context.Context, age int, s slice, reason failure) []slice {
	s.splits++
	switch reason {
	case timedOut:
		s.timeouts++
	case tooLarge:
	default:
		return nil
	}
	if s.splits > maxSplits || s.timeouts > maxTimeouts {
		return nil
	}
	if reason == tooLarge && !c.acceptsShorter(ctx, age, s) {
		if halves := c.splitSeries(ctx, age, s); halves != nil {
			return halves
		}
	}
	if s.length < 2*minLength {
		return nil
	}
	later, earlier := s, s
	later.length = (s.length / 2).Truncate(time.Second)
	earlier.offset, earlier.length = s.offset+later.length, s.length-later.length
	return []slice{later, earlier}
}

func (c *Client) acceptsShorter(ctx context.Context, age int, s slice) bool {
	if s.length <= probeLength {
		return false
	}
	found := false
	for _, query := range s.queries(s.selector, probeLength) {
		series, _, err := c.query(ctx, query, c.end(age, s))
		if err != nil {
			return false
		}
		found = found || len(series) > 0
	}
	return found
}

// splitSeries divides a slice by the first label that has several values. The second half is the complement
// of the first, so no series is lost if the server lists too few values, or if another day has other values.
func (c *Client) splitSeries(ctx context.Context, age int, s slice) []slice {
	call, end := c.exchange, c.end(age, s)
	for _, label := range s.splitLabels {
		values, _, _, err := promv1.NewAPI(&call).LabelValues(ctx, label, s.metrics.selectors(s.selector), end.Add(-s.length), end)
		if err != nil {
			return nil // some managed services do not list values for a selector
		}
		pattern := halvingPattern(values)
		if pattern == "" {
			continue
		}
		first, second := s, s
		first.selector = s.selector.with(label, "=~", pattern)
		second.selector = s.selector.with(label, "!~", pattern)
		if first.hasLongQuery() && !s.hasLongQuery() {
			return nil
		}
		return []slice{first, second}
	}
	return nil
}

func (s slice) hasLongQuery() bool {
	return slices.ContainsFunc(s.queries(s.selector, s.length), isTooLong)
}
