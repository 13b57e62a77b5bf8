// Package savedtraffic reads, merges and writes the files of --save-traffic.
//
// A file is a response of the Prometheus query API with additional fields, so one decoder reads both.
// Format 1 has no version field, and only counts the days of each series. Format 2 has their dates, and the scraped proxies.
// Format 3 adds the series with ActivityLabel. Format 4 has them for passthrough to a named host too, and adds StreamProtocol.
// Format 5 adds Grew.
package savedtraffic

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// Version is the format that Bytes writes.
const Version = 5

// The value of a series with this label is the number of days on which it has samples.
const (
	DaysLabel = "mesh_audit_value"
	DaysValue = "days"
)

// File is a saved traffic file, or another Prometheus query result.
type File struct {
	FormatVersion int
	Status, Error string
	Warnings      []string
	IsPartial     bool // set by VictoriaMetrics
	// SomeClients is true if the query selected series by their client, so a scraped proxy can lack its own series.
	SomeClients bool
	Data        struct{ Result []Series }
	// Proxies have the labels cluster, namespace and pod. In a pod's name, asterisks replace the generated parts.
	Proxies []Series
}

// Series is a time series.
type Series struct {
	Metric json.RawMessage // the labels, which need several times less memory as text than as a map
	Value  []any           // of an instant query: the timestamp and the value
	Values [][1]float64    // of a range query: only the timestamps
	Days   timeline.Set
}

// Labels decodes the labels of the series.
func (s *Series) Labels() (labels map[string]string, err error) {
	if s.Metric != nil {
		err = json.Unmarshal(s.Metric, &labels)
	}
	if err != nil {
		return nil, fmt.Errorf("not a Prometheus query result: %w", err)
	}
	return labels, nil
}

// DayCount returns the value of a series that counts days, or 0 if it is not such a number.
func (s *Series) DayCount() int {
	if !s.Days.IsZero() {
		return int(s.Days.Length() / timeline.Day)
	}
	if len(s.Value) != 2 {
		return 0
	}
	count, _ := strconv.ParseUint(fmt.Sprint(s.Value[1]), 10, 16)
	return int(count)
}

// Parse reads a successful query result, or the bare list of series that promtool prints.
func Parse(text []byte) (*File, error) {
	f := &File{}
	var target any = f
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
		target = &f.Data.Result
		f.Status = "success"
	}
	err := json.Unmarshal(text, target)
	switch {
	case f.FormatVersion > Version:
		return nil, fmt.Errorf("the traffic file has format %d, but this release reads only formats up to %d. Upgrade mesh-audit",
			f.FormatVersion, Version)
	case err != nil:
		return nil, fmt.Errorf("not a Prometheus query result: %w", err)
	case f.Status == "":
		return nil, errors.New("unrecognized JSON: expected a Prometheus query result, a Kiali graph or access logs")
	case f.Status != "success":
		return nil, fmt.Errorf("the Prometheus query has status %q: %s", f.Status, f.Error)
	}
	return f, nil
}

// Bytes writes one sorted line for each series, so that the changes to a committed file are easy to review.
func (f *File) Bytes() []byte {
	out := &bytes.Buffer{}
	fmt.Fprintf(out, `{"formatVersion":%d,"status":"success",`, Version)
	if len(f.Warnings) > 0 {
		warnings, _ := json.Marshal(f.Warnings) // strings always have an encoding
		fmt.Fprintf(out, `"warnings":%s,`, warnings)
	}
	if f.SomeClients {
		out.WriteString(`"someClients":true,`)
	}
	out.WriteString(`"data":{"resultType":"vector","result":[`)
	writeSeries(out, f.Data.Result)
	out.WriteString("\n" + `]},"proxies":[`)
	writeSeries(out, f.Proxies)
	out.WriteString("\n]}\n")
	return out.Bytes()
}

func writeSeries(out *bytes.Buffer, list []Series) {
	slices.SortFunc(list, func(a, b Series) int {
		return cmp.Or(bytes.Compare(a.Metric, b.Metric), cmp.Compare(a.Days.Length(), b.Days.Length()))
	})
	for i := range list {
		s := &list[i]
		if i > 0 {
			out.WriteByte(',')
		}
		fmt.Fprintf(out, "\n"+`{"metric":%s,"value":[0,"%d"]`, s.Metric, s.DayCount())
		if days, _ := s.Days.MarshalText(); len(days) > 0 {
			fmt.Fprintf(out, `,"days":%q`, days)
		}
		out.WriteByte('}')
	}
}
