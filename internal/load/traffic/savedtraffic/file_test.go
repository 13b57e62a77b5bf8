package savedtraffic

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

func watch(t *testing.T, name string) *userfile.Watched {
	t.Helper()
	watched, err := userfile.Watch(name)
	if err != nil {
		t.Fatal(err)
	}
	return watched
}

func saved(series ...string) string {
	return `{"status":"success","data":{"result":[` + strings.Join(series, ",") + `]}}`
}

func series(host, fields string) string {
	return `{"metric": {"mesh_audit_value": "days", "destination_service": "` + host + `"}, ` + fields + `}`
}

func TestSaveKeepsOlderRecords(t *testing.T) {
	name := filepath.Join(t.TempDir(), "traffic.json")
	if err := os.WriteFile(name, []byte("\ufeff"+saved(series("a", `"value":[0,"35"]`))), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, run := range []string{
		saved(series("a", `"days":"2026-01-01/2026-01-15"`), series("b", `"days":"2026-01-02"`)),
		saved(series("a", `"days":"2026-01-10/2026-01-24"`)),
		saved(series("a", `"days":"2026-02-01"`)),
	} {
		f, err := parseSaved([]byte(run))
		if err == nil {
			_, err = f.Save(watch(t, name), nil, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	const want = `{"formatVersion":5,"status":"success","data":{"resultType":"vector","result":[
{"metric":{"destination_service":"a","mesh_audit_value":"days"},"value":[0,"35"]},
{"metric":{"destination_service":"a","mesh_audit_value":"days"},"value":[0,"25"],"days":"2026-01-01/2026-01-24,2026-02-01"},
{"metric":{"destination_service":"b","mesh_audit_value":"days"},"value":[0,"1"],"days":"2026-01-02"}
]},"proxies":[
]}
`
	if got, _ := os.ReadFile(name); string(got) != want {
		t.Errorf("got\n%s", got)
	}
}

func TestSaveRefusesOtherFiles(t *testing.T) {
	for text, want := range map[string]string{
		"shop,web,cart\n":                                    "not a Prometheus query result",
		saved(`{"metric":{},"value":[0,"7"]}`):               "not written by --save-traffic",
		saved() + saved():                                    "not a Prometheus query result",
		`{"formatVersion":6,"data":[]}`:                      "Upgrade mesh-audit",
		saved(series("a", `"days":"2026-02-01/2026-01-01"`)): "is not a date",
	} {
		name := filepath.Join(t.TempDir(), "traffic.json")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := (&File{}).Save(watch(t, name), nil, nil)
		if after, _ := os.ReadFile(name); string(after) != text || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v and %s, want %q", text, err, after, want)
		}
	}
}

func TestPodPattern(t *testing.T) {
	long := strings.Repeat("a", 58)
	for pod, want := range map[string]string{
		"web-api-5d8f7c6b9d-x2x4z": "web-api-*-*", "report-29301120-b7k2m": "report-*-*", "agent-x2x4z": "agent-*",
		"kafka-0": "kafka-0", "web-admin": "web-admin", long + "x2x4z": long + "*****",
	} {
		if got := PodPattern(pod); got != want {
			t.Errorf("%s: got %s, want %s", pod, got, want)
		}
	}
}

// FuzzSaved checks that saving is stable, and that extending a file with itself changes nothing.
func FuzzSaved(f *testing.F) {
	f.Add(saved(series("a", `"days":"2026-01-01/2026-01-15,2026-03-01"`), series("a", `"value":[0,"3"]`)))
	f.Fuzz(func(t *testing.T, text string) {
		first, err := parseSaved([]byte(text))
		if err != nil {
			return
		}
		first.Extend(&File{})
		second, err := parseSaved(first.Bytes())
		if err != nil {
			t.Fatal(err)
		}
		second.Extend(first)
		if !bytes.Equal(first.Bytes(), second.Bytes()) {
			t.Errorf("first:\n%s\nsecond:\n%s", first.Bytes(), second.Bytes())
		}
	})
}
