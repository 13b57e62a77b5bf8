package traffic

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
)

// ReadFiles reads traffic files in the formats of Seen.Read. It returns nil if there are no files.
func ReadFiles(names []string) (*Seen, error) {
	if len(names) == 0 {
		return nil, nil
	}
	s := &Seen{}
	for _, name := range names {
		data, err := userfile.ReadRaw(nil, name, userfile.Data)
		if err != nil {
			return nil, err
		}
		if err := s.parse(name, data); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return s, nil
}

// Read adds the records of one file. It detects these formats:
//   - Prometheus query results for istio_requests_total or istio_tcp_connections_opened_total, as JSON
//   - a Kiali workload graph, as JSON
//   - Istio access logs, as text or JSON, with the pod name from kubectl logs --prefix or a log collector
//   - ztunnel's access logs, as text or JSON
//   - CSV with a namespace, a workload and a host in each row, and optionally a method and a path
//
// The file can be compressed with gzip. A file without records is an error.
func (s *Seen) Read(text io.Reader) error { return s.ReadNamed("", text) }

// ReadNamed is like Read. Reports show the name as the source of the records.
func (s *Seen) ReadNamed(name string, text io.Reader) error {
	all, err := userfile.ReadRawStream(text, userfile.Data)
	if err != nil {
		return err
	}
	return s.parse(name, all)
}

var (
	jsonStart = regexp.MustCompile(`^\s*(\[\s*)?\{`)
	logSign   = regexp.MustCompile(
		`(?m)^\[pod/|upstream_cluster\\?"\s*:|" (outbound\||inbound\||PassthroughCluster|BlackHoleCluster)|src\.addr[=\\"]`)
)

// gzipMagic starts a gzip file (RFC 1952).
const gzipMagic = "\x1f\x8b"

// decode returns the text of a file. Log rotation and log archives compress their files.
func decode(data []byte) ([]byte, error) {
	if !bytes.HasPrefix(data, []byte(gzipMagic)) {
		return userfile.Decode(data)
	}
	stream, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		data, err = userfile.ReadStream(stream, userfile.Data)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot decompress the gzip file: %w", err)
	}
	return data, nil
}

func (s *Seen) parse(file string, data []byte) error {
	text, err := decode(data)
	if err != nil {
		return err
	}
	s.sources = append(s.sources, &source{FileWindow: FileWindow{File: file}})
	s.coverage = nil
	err = s.readText(text)
	if err != nil {
		return cmp.Or(savedtraffic.FindConflict(text), err)
	}
	return nil
}

func (s *Seen) readText(text []byte) error {
	if jsonStart.Match(text) {
		var first struct{ Elements, Status, Data json.RawMessage }
		err := json.NewDecoder(bytes.NewReader(text)).Decode(&first)
		if err == nil && (first.Elements != nil || first.Status != nil && first.Data != nil) || !logSign.Match(text) {
			return s.readJSON(text)
		}
	}
	if logSign.Match(text) {
		return s.readLogs(text)
	}
	return s.readCSV(text)
}

// readJSON reads one or more API responses: users append the TCP query to the HTTP query.
func (s *Seen) readJSON(text []byte) error {
	s.current().format = metricsFormat
	decoder, total, empty := json.NewDecoder(bytes.NewReader(text)), 0, true
	for {
		var value json.RawMessage
		err := decoder.Decode(&value)
		switch {
		case errors.Is(err, io.EOF) && total == 0 && empty:
			return errors.New("the Prometheus query returned no series. Check that this Prometheus server scrapes the Istio proxies")
		case errors.Is(err, io.EOF) && total == 0:
			return errors.New("no series in the Prometheus result has the required labels source_workload_namespace, " +
				"source_workload and destination_service")
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("invalid JSON: %w", err)
		}
		var graph struct{ Elements json.RawMessage }
		var complete, series int
		if json.Unmarshal(value, &graph) == nil && graph.Elements != nil {
			complete, err = s.readKiali(value)
		} else {
			complete, series, err = s.readPrometheus(value)
		}
		if err != nil {
			return err
		}
		total, empty = total+complete, empty && series == 0
	}
}
