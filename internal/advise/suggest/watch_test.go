package suggest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The end-to-end tests run the alerts with promtool.
func TestWatchQueryHasTheSelectorsOfTheAlerts(t *testing.T) {
	rules, err := os.ReadFile("../../../deploy/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	selectors := func(text string) []string {
		found := regexp.MustCompile(`istio_\w+\{.*?\}`).FindAllString(strings.Join(strings.Fields(text), " "), -1)
		slices.Sort(found)
		return slices.Compact(found)
	}
	countsResponses := func(selector string) bool {
		return strings.HasPrefix(selector, "istio_tcp_sent_bytes_total") || strings.Contains(selector, `response_flags=~"-|"`)
	}
	got := slices.DeleteFunc(selectors(string(rules)), countsResponses)
	if want := selectors(watchQuery); len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the alerts select\n%s\nbut the query selects\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
