package series

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// wide reads the CSV that Grafana downloads of a panel with "Series joined by time"
// (Grafana packages/grafana-data/src/utils/csv.ts): a column with times, then one for
// each series.
func wide(text []byte, zone *time.Location) (*File, error) {
	if header := headerLine.FindIndex(text[:min(len(text), 4096)]); header != nil && !bytes.HasPrefix(text, []byte("sep=")) {
		// Title rows become blank lines, which keeps the line numbers.
		text = append(bytes.Repeat([]byte("\n"), bytes.Count(text[:header[0]], []byte("\n"))), text[header[0]:]...)
	}
	comma, text := delimiter(text)
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma, r.LazyQuotes, r.FieldsPerRecord = comma, true, -1
	header, err := r.Read()
	if err != nil {
		return nil, fmt.Errorf("invalid CSV: %w", err)
	}
	if strings.HasSuffix(strings.TrimSpace(header[len(header)-1]), "=>") {
		return nil, errors.New("promtool's text output is not supported; query with -o json")
	}
	if len(header) < 2 {
		return nil, errors.New("unknown format: expected Prometheus JSON, or CSV with a time column and one column per series")
	}
	t := table{dates: dates{zone: zone, order: orderOf(text)}, f: &File{}}
	t.timeColumn = max(0, slices.IndexFunc(header, timeHeader.MatchString))
	for _, name := range header {
		t.f.Series = append(t.f.Series, titled(name)) // the time column stays empty, and is dropped
	}
	var rows [][]string
	var lines []int
	for {
		row, err := r.Read()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("invalid CSV: %w", err)
		}
		for i := range row {
			if row[i] = strings.TrimSpace(row[i]); i != t.timeColumn {
				t.notation.observe(number.FindString(row[i]))
			}
		}
		line, _ := r.FieldPos(0)
		rows, lines = append(rows, row), append(lines, line)
	}
	for i, row := range rows {
		if err := t.row(row); err != nil {
			return nil, fmt.Errorf("line %d: %w", lines[i], err)
		}
	}
	if t.noZone {
		t.f.Zone = zone
	}
	return t.f, nil
}

// delimiter tells what is between columns, and drops the line that tells Excel.
func delimiter(text []byte) (rune, []byte) {
	first, rest, _ := bytes.Cut(bytes.TrimLeft(text, "\n"), []byte("\n"))
	if sep, ok := strings.CutPrefix(strings.TrimSpace(string(first)), "sep="); ok && len(sep) == 1 {
		return rune(sep[0]), rest
	}
	quoted := false
	for _, c := range first {
		switch {
		case c == '"':
			quoted = !quoted
		case !quoted && strings.IndexByte(";,\t|", c) >= 0:
			return rune(c), text // the column of times has a plain name
		}
	}
	return ',', text
}

// table is a CSV on its way.
type table struct {
	f          *File
	timeColumn int
	notation   notation
	dates      dates
	noZone     bool
}

func (t *table) row(row []string) error {
	if strings.TrimSpace(strings.Join(row, "")) == "" {
		return nil
	}
	if len(row) <= t.timeColumn {
		return errors.New("the CSV row has no timestamp")
	}
	at, zone, err := t.dates.moment(row[t.timeColumn])
	if err != nil {
		return err
	}
	t.noZone = t.noZone || !zone
	if len(row) > len(t.f.Series) && strings.Join(row[len(t.f.Series):], "") != "" {
		return fmt.Errorf("the CSV row has %d columns, but the header has %d", len(row), len(t.f.Series))
	}
	for i, cell := range row {
		if i == t.timeColumn {
			continue
		}
		value, known, err := quantity(cell, t.notation)
		if err != nil {
			return fmt.Errorf("column %d: %w", i+1, err)
		}
		if known {
			t.f.Series[i].add(at, value)
			t.f.Series[i].Percent = t.f.Series[i].Percent || strings.HasSuffix(cell, "%")
		}
	}
	return nil
}

var (
	headerLine = regexp.MustCompile(`(?m)^"?Time"?[,;\t|]`)
	timeHeader = regexp.MustCompile(`(?i)^\s*(time|timestamp|date)\s*$`)
	number     = regexp.MustCompile(`^[-+]?[0-9][0-9.,]*(?:[eE][-+]?[0-9]+)?`)
	metric     = regexp.MustCompile(`^([a-zA-Z_:][a-zA-Z0-9_:]*)? ?\{(.*)\}$`)
	label      = regexp.MustCompile(`([a-zA-Z_][a-zA-Z0-9_.]*)="((?:[^"\\]|\\.)*)"`)
)

// units are those of Grafana's formatted values of memory, counts, parts and CPU time
// (packages/grafana-data/src/valueFormats/categories.ts).
var units = map[string]float64{
	"": 1, "K": 1e3, "Mil": 1e6, "Bil": 1e9, "%": 0.01,
	"B": 1, "kB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12,
	"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40,
	"s": 1, "ms": 1e-3, "µs": 1e-6, "ns": 1e-9, "cores": 1,
}

// quantity reads a value as it is, or formatted with a unit; not known: there is none.
func quantity(text string, marks notation) (value float64, known bool, err error) {
	switch strings.ToLower(text) {
	case "", "null", "undefined", "nan", "-", "no data", "na", "n/a", "∞", "-∞", "infinity", "-infinity", "+inf", "-inf", "inf":
		return 0, false, nil
	}
	digits := number.FindString(text)
	unit, ok := units[strings.TrimSpace(text[len(digits):])]
	if digits, err = marks.normalize(digits); err != nil {
		return 0, false, err
	}
	value, err = strconv.ParseFloat(digits, 64)
	if !ok || err != nil {
		return 0, false, fmt.Errorf("invalid value %q; in Grafana, select \"Series joined by time\" and turn off \"Formatted data\"", text)
	}
	return value * unit, true, nil
}

// unnamed is what Grafana calls a series without a name.
const unnamed = "Value"

// titled is a series of which the column is called so: a metric with labels, or a legend.
func titled(name string) Series {
	name = strings.TrimSpace(name)
	found := metric.FindStringSubmatch(name)
	if name == unnamed {
		return Series{}
	}
	if found == nil {
		return Series{Legend: name}
	}
	s := Series{Name: found[1], Labels: map[string]string{}}
	for _, l := range label.FindAllStringSubmatch(found[2], -1) {
		s.Labels[l[1]] = l[2]
	}
	if s.Name == unnamed {
		s.Name = ""
	}
	if name, ok := s.Labels["__name__"]; ok {
		s.Name = name
		delete(s.Labels, "__name__")
	}
	return s
}
