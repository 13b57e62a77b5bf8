// Package series reads time series from Prometheus range query responses and Grafana CSV exports.
package series

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// Series is one time series of a file.
type Series struct {
	Name   string            // of the metric; empty: of an expression, or a legend
	Labels map[string]string // empty with a legend
	Legend string            // what a column is called where that is no metric with labels; empty: nothing
	// Percent says that values were written as percentages. Here they are parts of 1.
	Percent bool
	Points  []Point // by time, one for each; what has no value is left out
}

// Point is a value at a time in milliseconds since 1970. It is never NaN or infinite.
type Point struct {
	Time  int64
	Value float64
}

// File is what was read of a file.
type File struct {
	Series []Series
	Zone   *time.Location // that was taken for times without one; nil: all have one
	Notes  []string       // what was left out; empty: nothing
}

// Read reads a file of either form; times without a zone are of the one given. The text may
// have a byte-order mark, and be UTF-16 then.
func Read(text []byte, zone *time.Location) (*File, error) {
	text, err := userfile.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("not a text file: %w", err)
	}
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return nil, errors.New("the file is empty")
	}
	var f *File
	if text[0] == '{' || text[0] == '[' {
		f, err = answers(text)
	} else {
		f, err = wide(text, zone)
	}
	if err != nil {
		return nil, err
	}
	for i := range f.Series {
		f.Series[i].Points = byTime(f.Series[i].Points)
	}
	if f.Series = slices.DeleteFunc(f.Series, func(s Series) bool { return len(s.Points) == 0 }); len(f.Series) == 0 {
		return nil, errors.New("the file contains no samples; check the query and its time range")
	}
	return f, nil
}

// byTime sorts points; of several at the same time the last counts.
func byTime(points []Point) []Point {
	slices.SortStableFunc(points, func(a, b Point) int { return cmp.Compare(a.Time, b.Time) })
	out := points[:0]
	for _, p := range points {
		if n := len(out); n > 0 && out[n-1].Time == p.Time {
			out[n-1] = p
			continue
		}
		out = append(out, p)
	}
	return out
}
