package plugin_test

import (
	"cmp"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
)

// savedCallsCommand implements "saved-calls FILE AGE CLIENT[,NAME.NAMESPACE]...", which writes 35 days of saved traffic
// whose last day was AGE days ago. A client without a host is only scraped.
// With "AGE+DAYS", the file has that many days. A host with several dots is external. "HOST,N" omits the call from the last N days.
func savedCallsCommand(ts *testscript.TestScript, _ bool, args []string) {
	number := func(text, fallback string) int {
		n, err := strconv.Atoi(cmp.Or(text, fallback))
		ts.Check(err)
		return n
	}
	age, days, _ := strings.Cut(args[1], "+")
	last := time.Now().UTC().AddDate(0, 0, -number(age, "0"))
	first := last.AddDate(0, 0, 1-number(days, "35"))
	series := func(idleDays int, labels map[string]string) savedtraffic.Series {
		metric, err := json.Marshal(labels)
		ts.Check(err)
		return savedtraffic.Series{Metric: metric, Days: timeline.Days(first, last.AddDate(0, 0, -idleDays))}
	}
	var file savedtraffic.File
	for _, call := range args[2:] {
		client, host, hasHost := strings.Cut(call, ",")
		namespace, workload, _ := strings.Cut(client, "/")
		file.Proxies = append(file.Proxies, series(0, map[string]string{"namespace": namespace, "pod": workload + "-*-*"}))
		host, idleDays, _ := strings.Cut(host, ",")
		if strings.Count(host, ".") == 1 {
			host += ".svc.cluster.local"
		}
		if hasHost {
			file.Data.Result = append(file.Data.Result, series(number(idleDays, "0"), map[string]string{
				"reporter": "source", "request_protocol": "http", "source_workload_namespace": namespace, "source_workload": workload,
				"destination_service": host,
			}))
		}
	}
	name := ts.MkAbs(args[0])
	ts.Check(os.MkdirAll(filepath.Dir(name), 0o777))
	ts.Check(os.WriteFile(name, file.Bytes(), 0o666))
}

// serveCallsCommand implements "serve-calls FILE". It sets $PROMETHEUS to a server that has the series of a saved file on every day.
func serveCallsCommand(t *testing.T) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, _ bool, args []string) {
		file, err := savedtraffic.Open(ts.MkAbs(args[0]))
		ts.Check(err)
		for _, proxy := range file.Proxies {
			proxy.Metric = append([]byte(`{"component":"proxy",`), proxy.Metric[1:]...)
			file.Data.Result = append(file.Data.Result, proxy)
		}
		ts.Setenv("PROMETHEUS", fakePrometheus(t, respondWith(http.StatusOK, string(file.Bytes()))))
	}
}
