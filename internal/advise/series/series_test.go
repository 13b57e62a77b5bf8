package series_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/advise/series"
)

// shown has each series as "name labels legend time=value…".
func shown(f *series.File) string {
	var out []string
	for _, s := range f.Series {
		text := fmt.Sprintf("%s%v%s", s.Name, s.Labels, s.Legend)
		for _, p := range s.Points {
			text += fmt.Sprintf(" %d=%g", p.Time/1000, p.Value)
		}
		out = append(out, text)
	}
	return strings.Join(out, "\n")
}

var cet = time.FixedZone("CET", 3600)

// TestRead has files as Prometheus (its documentation of /api/v1/query_range), promtool and
// Grafana (packages/grafana-data/src/utils/csv.ts) write them, and as spreadsheets save these.
func TestRead(t *testing.T) {
	const (
		answer = `{"metric":{"__name__":"pilot_xds","pod":"a"},"values":[[1700000000,"12"],[1700000015.5,"NaN"],[1700000030,"+Inf"],[1700000045,"13"]]},
			{"metric":{"pod":"b"},"values":[[1700000000,"NaN"]]}`
		two = "map[pod:a] 1700000000=1 1700000060=2\npilot_xdsmap[pod:b x:c, d] 1700000060=3"
	)
	for name, c := range map[string]struct{ text, want string }{
		"Prometheus":           {`{"status":"success","data":{"resultType":"matrix","result":[` + answer + `]},"warnings":["slow"]}`, "pilot_xdsmap[pod:a] 1700000000=12 1700000045=13"},
		"its data":             {`{"resultType":"matrix","result":[` + answer + `]}`, "pilot_xdsmap[pod:a] 1700000000=12 1700000045=13"},
		"promtool":             {"[" + answer + "]\n", "pilot_xdsmap[pod:a] 1700000000=12 1700000045=13"},
		"Grafana":              {"\ufeff\"Time\",\"{pod=\"\"a\"\"}\",\"pilot_xds{pod=\"\"b\"\", x=\"\"c, d\"\"}\"\r\n1700000000000,1,\r\n1700000060000,2,3", two},
		"for Excel":            {"\ufeffsep=;\r\n\"Time\";\"{pod=\"\"a\"\"}\";\"{__name__=\"\"pilot_xds\"\", pod=\"\"b\"\", x=\"\"c, d\"\"}\"\r\n1700000000000;1;null\r\n1700000060000;2;3", two},
		"formatted, a legend":  {"\"Time\",\"a\"\n2023-11-14 23:13:20,1.95 GiB\n2023-11-14 23:14:20,undefined\n2023-11-14 23:15:20,\"1,024.5 MiB\"", "map[]a 1700000000=2.0937965568e+09 1700000120=1.074266112e+09"},
		"formatted parts":      {"\"Time\",\"a\"\n2023-11-14T22:13:20Z,31.2%\n2023-11-14T22:14:20Z,2.5 K", "map[]a 1700000000=0.312 1700000060=2500"},
		"German Excel":         {"Time;a\n1700000000000;1.234,5\n1700000060000;0,25\n;\n", "map[]a 1700000000=1234.5 1700000060=0.25"},
		"several answers":      {"[" + answer + "]\n[" + `{"metric":{"pod":"c"},"values":[[1700000000,"7"]]}` + "]", "pilot_xdsmap[pod:a] 1700000000=12 1700000045=13\nmap[pod:c] 1700000000=7"},
		"in the United States": {"Time,a\n\"11/14/2023, 23:13:20 PM\",1\n\"11/15/2023, 00:13:20\u202fAM\",2", "map[]a 1700000000=1 1700003600=2"},
		"in Britain":           {"Time,a\n\"14/11/2023, 23:13:20\",1", "map[]a 1700000000=1"},
		"around the 3rd":       {"Time,a\n02/11/2023 23:13:20,1\n03/11/2023 00:13:20,2", "map[]a 1698963200=1 1698966800=2"},
		"in Germany":           {"Time,a\n\"14.11.2023, 23:13:20\",1", "map[]a 1700000000=1"},
		"in Japan":             {"Time,a\n2023/11/14 23:13:20,1", "map[]a 1700000000=1"},
		"decimal commas":       {"Time\ta\n1700000000\t0,6\n1700000060\t1.234", "map[]a 1700000000=0.6 1700000060=1234"},
		"time in last column":  {"a|Time\n2|1700000000", "map[]a 1700000000=2"},
		"title rows":           {"Export, March\n\nTime;a\n1700000000;2", "map[]a 1700000000=2"},
		"a single series":      {"Time,Value\n1700000000000,1", "map[] 1700000000=1"},
		"unsorted, with twins": {"Time,a\n1700000060,2\n1700000000,1\n1700000060,3\n", "map[]a 1700000000=1 1700000060=3"},
	} {
		f, err := series.Read([]byte(c.text), cet)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if have := shown(f); have != c.want {
			t.Errorf("%s:\n%s\nwant\n%s", name, have, c.want)
		}
	}
}

func TestReadErrors(t *testing.T) {
	for text, want := range map[string]string{
		"": "empty",
		`{"status":"error","errorType":"bad_data","error":"parse error"}`:                              "the query failed: parse error",
		`{"status":"success","data":{"resultType":"vector","result":[{"metric":{},"value":[1,"2"]}]}}`: "found a vector",
		`{"status":"success","data":{"resultType":"matrix","result":[]}}`:                              "contains no samples",
		`{"results":{"A":{"frames":[]}}}`:                                                              "from Grafana, export CSV",
		`[{"metric":{},"values":[[1,2]]}]`:                                                             "invalid Prometheus series",
		"apiVersion: v1\nkind: Pod\n":                                                                  "unknown format",
		"Series,Time,Value\na,1700000000000,1\n":                                                       `line 2: column 1: invalid value "a"`,
		"Time,a\n1.7E+12,1\n":                                                                          "rounded by a spreadsheet",
		"Time,a\n11/12/2023 22:13,1\n":                                                                 "are ambiguous",
		"Time,a\n13/14/2023 22:13,1\n":                                                                 "are ambiguous",
		"pilot_xds{app=\"istiod\", pod=\"a\"} =>\n12 @[1700000000]\n":                                  "not supported; query with -o json",
		"Time,a\n31.02.2023 22:13,1\n":                                                                 "invalid date or time",
		"Time,a\n14.11.23 22:13,1\n":                                                                   "four-digit year",
		"Time,a\n1700000000000,3 furlongs\n":                                                           `line 2: column 2: invalid value "3 fur`,
		"Time,a\n1700000000000,1,2\n":                                                                  "3 columns, but the header has 2",
		"Time,a\n1700000000000,\n":                                                                     "contains no samples",
	} {
		if _, err := series.Read([]byte(text), cet); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestAmbiguousNumber(t *testing.T) {
	_, err := series.Read([]byte("Time\ta\n1700000000\t1,234"), cet)
	if err == nil || !strings.Contains(err.Error(), `line 2: column 2: the number "1,234" is ambiguous`) {
		t.Errorf("got %v", err)
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte("Time,a\n11/14/2023 22:13:20 PM,1 GiB"))
	f.Add([]byte("sep=;\nTime;a\n1700000000000;1"))
	f.Add([]byte(`[{"metric":{"pod":"a"},"values":[[1700000000,"1"]]}]`))
	f.Fuzz(func(_ *testing.T, text []byte) { _, _ = series.Read(text, time.UTC) })
}
