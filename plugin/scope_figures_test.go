package plugin_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func TestHostRowsAddUpToTheHeadline(t *testing.T) {
	for _, host := range []string{"kafka.data", "cart.shop", "invoice.billing", "api.payments.example"} {
		_, out, _ := run(t, "scope", "--demo", "--host", host, "-o", "json")
		var report result.HostReport
		err := json.Unmarshal([]byte(out), &report)
		if err != nil {
			t.Fatal(err)
		}
		var total int64
		for _, row := range report.Groups {
			total += row.TotalBytes
			proxies := int64(len(row.Proxies))
			if row.TotalBytes < proxies*row.MinBytes || row.TotalBytes > proxies*row.MaxBytes {
				t.Errorf("%s: the total is outside the row's range: %+v", host, row)
			}
		}
		if total != report.Cost.Total {
			t.Errorf("%s: the rows have %d bytes, and the headline %d", host, total, report.Cost.Total)
		}
	}
}

func TestNarrowScopeKeepsListenersAndClusters(t *testing.T) {
	for _, columns := range []string{"80", "100"} {
		t.Setenv("COLUMNS", columns)
		_, out, _ := run(t, "scope", "--demo")
		if !regexp.MustCompile(`\nPROXIES .* LISTENERS +CLUSTERS +BYTES/PROXY`).MatchString(out) {
			t.Errorf("at %s columns:\n%s", columns, out)
		}
	}
}

func TestDocumentedCommandListsEachProxysBytes(t *testing.T) {
	command := regexp.MustCompile(`kubectl mesh-audit (.*jsonpath.*)`).FindStringSubmatch(manualPages(t)["docs/scope.md"])
	_, got, errs := run(t, docArguments(command[1])...)
	_, document, _ := run(t, "scope", "--demo", "-o", "json")
	var audit result.Audit
	err := json.Unmarshal([]byte(document), &audit)
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	for _, p := range audit.Proxies {
		fmt.Fprintf(&want, "%s/%s %d\n", p.Namespace, p.Name, audit.GroupByID(p.Group).Bytes.Total)
	}
	if got == "" || got != want.String() {
		t.Errorf("got:\n%s%s\nwant:\n%s", got, errs, &want)
	}
}
