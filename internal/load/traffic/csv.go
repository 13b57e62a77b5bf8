package traffic

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// columnNames are the accepted headers of each column, most specific first.
var columnNames = []struct {
	label   string
	aliases []string
}{
	{labelNamespace, []string{"source_namespace", "client_namespace", "namespace", "ns"}},
	{labelWorkload, []string{"client_workload", "workload", "client", "source", "caller"}},
	{labelHost, []string{"destination_host", "host", "hostname", "destination", "service"}},
	{labelService, nil},
	{labelServiceNamespace, []string{"destination_namespace"}},
	{labelReporter, nil},
	{columnMethod, []string{"request_method"}},
	{columnPath, []string{"request_path", "request_url_path", "url_path"}},
}

// Optional columns that Istio's metrics do not have.
const (
	columnMethod = "method"
	columnPath   = "path"
)

// layout maps labels to column indexes.
type layout struct {
	columns map[string]int
	width   int
}

var (
	defaultLayout = layout{map[string]int{labelNamespace: 0, labelWorkload: 1, labelHost: 2}, 3}
	wordBreaks    = regexp.MustCompile(`[\s_-]+`)
	namespaceName = regexp.MustCompile(`^[a-z0-9-]*$`)
	methodName    = regexp.MustCompile(`^[A-Z_-]*$`)
	workloadName  = regexp.MustCompile(`^[a-z0-9._-]*$`)
)

type row struct {
	line      int
	cells     []string // trimmed, in lower case, without trailing empty cells
	written   []string // the cells in their original case
	endsEmpty bool
}

func (s *Seen) readCSV(text []byte) error {
	rows, err := splitRows(text, separatorOf(text))
	if err != nil {
		return fmt.Errorf("the traffic file must be Prometheus or Kiali JSON, an access log, or valid CSV. Reading it as CSV failed: %w", err)
	}
	current, found := defaultLayout, false
	firstHeader := slices.IndexFunc(rows, row.isHeader)
	for i, row := range rows {
		if row.isHeader() {
			if current, err = row.layout(); err != nil {
				return fmt.Errorf("line %d: %w", row.line, err)
			}
			continue
		}
		record, err := current.record(row)
		switch {
		case err == nil:
			found = true
			s.add(record, sighting{})
		case i < firstHeader && len(row.cells) < defaultLayout.width, i == 0 && strings.HasPrefix(row.cells[0], "sep="):
			// a title, or Excel's separator hint
		case i < firstHeader:
			return fmt.Errorf("line %d: unexpected text above the CSV header, which is on line %d. Remove the text, because the header must be a "+
				"single row", row.line, rows[firstHeader].line)
		case firstHeader < 0 && !found:
			return fmt.Errorf("line %d: %w. The traffic file must be Prometheus or Kiali JSON, an access log, "+
				"or CSV with the header namespace,workload,host",
				row.line, err)
		default:
			return fmt.Errorf("line %d: %w", row.line, err)
		}
	}
	if !found {
		return errors.New("the file has no traffic records")
	}
	return nil
}

// separatorOf returns the separator that splits the most lines into at least three cells.
func separatorOf(text []byte) rune {
	best, most := ',', 0
	for _, separator := range ",;\t|" {
		n := 0
		for line := range bytes.Lines(text) {
			if line[0] != '#' && bytes.Count(line, []byte{byte(separator)}) >= 2 {
				n++
			}
		}
		if n > most {
			best, most = separator, n
		}
	}
	return best
}

func splitRows(text []byte, separator rune) (rows []row, err error) {
	reader := csv.NewReader(bytes.NewReader(text))
	reader.Comma, reader.Comment, reader.FieldsPerRecord, reader.TrimLeadingSpace = separator, '#', -1, separator != '\t'
	for {
		cells, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		width, written := 0, slices.Clone(cells)
		for i := range cells {
			if cells[i] = strings.ToLower(strings.TrimSpace(cells[i])); cells[i] != "" {
				width = i + 1
			}
		}
		if line, _ := reader.FieldPos(0); width > 0 {
			rows = append(rows, row{line, cells[:width], written, width < len(cells)})
		}
	}
}

// isHeader requires a word that is implausible in data: "ns,client,service" could be a record.
func (r row) isHeader() bool {
	if !slices.ContainsFunc(r.cells, func(c string) bool { return strings.HasSuffix(c, "namespace") || strings.HasSuffix(c, "workload") }) {
		return false
	}
	columns, _ := r.columns()
	return len(columns) >= 2
}

// columns finds the known headers. repeated is one that appears more than once.
func (r row) columns() (columns map[string]int, repeated string) {
	headers := make([]string, len(r.cells))
	for i, cell := range r.cells {
		headers[i] = wordBreaks.ReplaceAllString(cell, "")
	}
	columns = map[string]int{}
	for _, column := range columnNames {
		for _, name := range append([]string{column.label}, column.aliases...) {
			if i := slices.Index(headers, strings.ReplaceAll(name, "_", "")); i >= 0 {
				if columns[column.label] = i; slices.Contains(headers[i+1:], headers[i]) {
					repeated = name
				}
				break
			}
		}
	}
	return columns, repeated
}

func (r row) layout() (layout, error) {
	columns, repeated := r.columns()
	lacks := func(label string) bool { _, ok := columns[label]; return !ok }
	switch {
	case repeated != "":
		return layout{}, fmt.Errorf("the CSV header has more than one %s column", repeated)
	case lacks(labelNamespace):
		return layout{}, errors.New("the CSV header has no column named namespace or " + labelNamespace)
	case lacks(labelWorkload):
		return layout{}, errors.New("the CSV header has no column named workload or " + labelWorkload)
	case lacks(labelHost) && lacks(labelService):
		return layout{}, errors.New("the CSV header has no column named host or " + labelHost)
	}
	return layout{columns, len(r.cells)}, nil
}

func (l layout) record(r row) (Record, error) {
	if len(r.cells) == defaultLayout.width-1 && r.endsEmpty && l.columns[labelHost] == len(r.cells) {
		return Record{}, errors.New("the host is empty")
	}
	if len(r.cells) > l.width || len(r.cells) < defaultLayout.width {
		return Record{}, fmt.Errorf("expected %d columns, found %d", l.width, len(r.cells))
	}
	labels := map[string]string{}
	for label, i := range l.columns {
		if i < len(r.cells) {
			labels[label] = r.cells[i]
		}
	}
	first, name, _ := strings.Cut(labels[labelWorkload], "/") // as in deployment/web
	labels[labelWorkload] = cmp.Or(name, first)
	record := recordOf(labels)
	record.Source.Line = r.line
	path := labels[columnPath]
	if path != "" {
		path = strings.TrimSpace(r.written[l.columns[columnPath]])
	}
	switch record.request = requestOf(labels[columnMethod], path); {
	case record.request.Path == "" && !slices.Contains([]string{"", "-", "*", unknown}, path):
		return record, fmt.Errorf("the path %.80q does not start with /", path)
	case !methodName.MatchString(record.request.Method):
		return record, fmt.Errorf("%.80q is not an HTTP method. Use one row for each method", record.request.Method)
	case !namespaceName.MatchString(record.Namespace):
		return record, fmt.Errorf("%.80q is not a namespace name", record.Namespace)
	case !workloadName.MatchString(record.Workloads[0]):
		return record, fmt.Errorf("%.80q is not a workload name", record.Workloads[0])
	}
	_, _, err := parseHost(record.Host)
	return record, err
}
