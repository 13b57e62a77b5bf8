package series

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/prometheus/common/model"
)

// answers reads Prometheus' answers to range queries, one after the other in a file.
func answers(text []byte) (*File, error) {
	all := &File{}
	for documents := json.NewDecoder(bytes.NewReader(text)); ; {
		var one json.RawMessage
		err := documents.Decode(&one)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, fmt.Errorf("invalid Prometheus response: %w", err)
		}
		f, err := matrix(one)
		if err != nil {
			return nil, err
		}
		all.Series, all.Notes = append(all.Series, f.Series...), append(all.Notes, f.Notes...)
	}
}

// matrix reads the answer of Prometheus' /api/v1/query_range, its data alone, or the list
// in it, which promtool prints.
func matrix(text []byte) (*File, error) {
	var answer struct {
		Status, Error string
		ResultType    string
		Result        json.RawMessage
		Data          struct {
			ResultType string
			Result     json.RawMessage
		}
		Warnings, Infos []string
	}
	list := json.RawMessage(text)
	if text[0] == '{' {
		if err := json.Unmarshal(text, &answer); err != nil {
			return nil, fmt.Errorf("invalid Prometheus response: %w", err)
		}
		kind := answer.Data.ResultType
		list = answer.Data.Result
		if answer.ResultType != "" {
			kind, list = answer.ResultType, answer.Result
		}
		switch {
		case answer.Error != "":
			return nil, fmt.Errorf("the query failed: %s", answer.Error)
		case kind == "":
			return nil, fmt.Errorf("invalid Prometheus response: resultType is missing (from Grafana, export CSV instead)")
		case kind != "matrix":
			return nil, fmt.Errorf("expected a range query result, but found a %s; use /api/v1/query_range or promtool query range", kind)
		}
	}
	var streams model.Matrix
	if err := json.Unmarshal(list, &streams); err != nil {
		return nil, fmt.Errorf("invalid Prometheus series: %w", err)
	}
	f := &File{}
	for _, w := range answer.Warnings {
		f.Notes = append(f.Notes, "Prometheus warned: "+w)
	}
	histograms := 0
	for _, stream := range streams {
		if stream == nil {
			continue
		}
		s := Series{Labels: map[string]string{}}
		for name, value := range stream.Metric {
			s.Labels[string(name)] = string(value)
		}
		s.Name = s.Labels[model.MetricNameLabel]
		delete(s.Labels, model.MetricNameLabel)
		for _, p := range stream.Values {
			s.add(int64(p.Timestamp), float64(p.Value))
		}
		if len(stream.Histograms) > 0 {
			histograms++
		}
		f.Series = append(f.Series, s)
	}
	if histograms > 0 {
		f.Notes = append(f.Notes, fmt.Sprintf("skipped %d histogram series", histograms))
	}
	return f, nil
}

func (s *Series) add(time int64, value float64) {
	if !math.IsNaN(value) && !math.IsInf(value, 0) {
		s.Points = append(s.Points, Point{time, value})
	}
}
