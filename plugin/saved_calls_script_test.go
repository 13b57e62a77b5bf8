package plugin_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mesh-audit/mesh-audit/internal/load/savedtraffic"
	"github.com/mesh-audit/mesh-audit/internal/shared/timeline"
)

// savedCallsCommand implements "saved-calls FILE AGE CLIENT[,NAME.NAMESPACE]...", which writes 35 days of saved traffic
// whose last day was AGE days ago. A client without a host is only scraped.
func savedCallsCommand(ts *testscript.TestScript, _ bool, args []string) {
	age, err := strconv.Atoi(args[1])
	ts.Check(err)
	last := time.Now().UTC().AddDate(0, 0, -age)
	series := func(labels map[string]string) savedtraffic.Series {
		metric, err := json.Marshal(labels)
		ts.Check(err)
		return savedtraffic.Series{Metric: metric, Days: timeline.Days(last.AddDate(0, 0, -34), last)}
	}
	var file savedtraffic.File
	for _, call := range args[2:] {
		client, host, hasHost := strings.Cut(call, ",")
		namespace, workload, _ := strings.Cut(client, "/")
		file.Proxies = append(file.Proxies, series(map[string]string{"namespace": namespace, "pod": workload + "-*-*"}))
		if hasHost {
			file.Data.Result = append(file.Data.Result, series(map[string]string{
				"reporter": "source", "request_protocol": "http", "source_workload_namespace": namespace, "source_workload": workload,
				"destination_service": host + ".svc.cluster.local",
			}))
		}
	}
	name := ts.MkAbs(args[0])
	ts.Check(os.MkdirAll(filepath.Dir(name), 0o777))
	ts.Check(os.WriteFile(name, file.Bytes(), 0o666))
}
