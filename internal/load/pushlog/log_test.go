package pushlog_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"

	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
)

type record struct {
	second  int
	message string
}

func (r record) time() string {
	return time.Date(2026, time.March, 1, 0, 0, r.second, 0, time.UTC).Format("2006-01-02T15:04:05.000000Z")
}

func (r record) text() string { return r.time() + "\tinfo\tads\t" + r.message }

func (r record) json() string {
	return fmt.Sprintf(`{"level":"info","time":%q,"scope":"ads","msg":%q}`, r.time(), r.message)
}

func push(number int, subject, flag string) string {
	return fmt.Sprintf("Push debounce stable[%d] 2 for %s: 100.2ms since last change, 1.5µs since last push, %s", number, subject, flag)
}

// pod logs a push to 10 proxies every second, for 60 seconds.
func pod(firstNumber, firstSecond int) (records []record) {
	for i := range 61 {
		at := firstSecond + i
		records = append(records, record{at, push(firstNumber+i, "config VirtualService/shop/cart and 1 more configs", "forced=false")},
			record{at, "XDS: Pushing Services:137 ConnectedEndpoints:10 Version:2026-03-01T00:00:00Z/7"},
			record{at, "LDS: PUSH for node:cart-0.shop resources:40 removed:0 size:49.5kB"})
	}
	return records
}

func join(records []record, format func(record) string) string {
	var text strings.Builder
	for _, r := range records {
		text.WriteString(format(r) + "\n")
	}
	return text.String()
}

func read(t *testing.T, files ...string) *pushlog.Log {
	t.Helper()
	log := &pushlog.Log{}
	for _, text := range files {
		if err := log.Read("istiod.log", strings.NewReader(text)); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.Check(); err != nil {
		t.Fatal(err)
	}
	return log
}

func gzipped(text string) string {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return out.String()
}

var cart = pushlog.Push{Named: pushlog.Key{Kind: "VirtualService", Namespace: "shop", Name: "cart"}, Keys: 2}

// collectedAt is the time at which a collector received a batch of lines.
const collectedAt = "2026-03-01T00:20:00Z"

func TestFormats(t *testing.T) {
	records := pod(100, 0)
	plain := join(records, record.text)
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(plain, "\n", "\r\n"))
	newestFirst := slices.Clone(records)
	slices.SortStableFunc(newestFirst, func(a, b record) int { return b.second - a.second })
	for name, text := range map[string]string{
		"text": plain, "JSON": join(records, record.json), "gzip": gzipped(plain), "UTF-16": wide,
		"CR": strings.ReplaceAll(plain, "\n", "\r"), "spaces": strings.ReplaceAll(plain, "\t", "    "),
		"escaped slashes": strings.ReplaceAll(join(records, record.json), "/", `\/`),
		"newest first":    join(newestFirst, record.text),
		"prefix": "\ufeff" + join(records, func(r record) string {
			return "[pod/istiod-debug-1/discovery] " + r.time() + " " + r.json()
		}),
		"CRI":            join(records, func(r record) string { return r.time() + " stdout F " + r.text() }),
		"late collector": join(records, func(r record) string { return collectedAt + " info " + r.text() }) + collectedAt + " a stack trace\n",
		"late collector, JSON": join(records, func(r record) string {
			return fmt.Sprintf(`{"time":%q,"log":%q}`, collectedAt, r.json())
		}),
		"late collector, sorted fields": join(records, func(r record) string {
			return fmt.Sprintf(`{"@timestamp":%q,"level":"info","msg":%q,"time":%q}`, collectedAt, r.message, r.time())
		}),
		"late collector, indented": join(records, func(r record) string {
			return fmt.Sprintf("{\n  \"time\": %q,\n  \"textPayload\": %q\n}", collectedAt, r.text())
		}),
		"Docker": join(records, func(r record) string {
			line, _ := json.Marshal(map[string]string{"log": r.text() + "\n", "stream": "stdout", "time": r.time()})
			return string(line)
		}),
	} {
		log := read(t, text)
		want := pushlog.Coverage{Seconds: 60, PodSeconds: 60, ProxySeconds: 600}
		if log.Pushes[cart] != 61 || log.Sent != (pushlog.Sent{Pushed: 61 * 49_500}) || log.Coverage() != want || len(log.Warnings) > 0 {
			t.Errorf("%s: got %+v with %+v", name, log, log.Coverage())
		}
	}
}

func TestCoverage(t *testing.T) {
	text := func(parts ...[]record) string { return join(slices.Concat(parts...), record.text) }
	interleaved := func(a, b []record) []record {
		all := slices.Concat(a, b)
		slices.SortStableFunc(all, func(a, b record) int { return a.second - b.second })
		return all
	}
	for name, c := range map[string]struct {
		files []string
		want  [2]float64 // Seconds and PodSeconds
	}{
		"two files":              {[]string{text(pod(100, 0)), text(pod(900, 0))}, [2]float64{60, 120}},
		"concatenated pods":      {[]string{text(pod(100, 0), pod(155, 0))}, [2]float64{60, 120}},
		"interleaved pods":       {[]string{text(interleaved(pod(100, 0), pod(900, 0)))}, [2]float64{60, 120}},
		"pods with equal counts": {[]string{text(interleaved(pod(100, 0), pod(100, 0)))}, [2]float64{60, 120}},
		"overlapping logs":       {[]string{text(pod(100, 0)), text(pod(130, 30))}, [2]float64{90, 90}},
		"overlap, newest first":  {[]string{text(pod(130, 30)), text(pod(100, 0))}, [2]float64{89, 89}},
		"restart":                {[]string{text(pod(100, 0), pod(1, 500))}, [2]float64{120, 120}},
		"missing rotated file":   {[]string{text(pod(100, 0), pod(900, 800))}, [2]float64{120, 120}},
		"rotated, newest first":  {[]string{text(pod(161, 61), pod(100, 0))}, [2]float64{120, 120}},
		"quiet start and end":    {[]string{text([]record{{0, "ready"}}, pod(100, 100), []record{{300, "idle"}})}, [2]float64{300, 300}},
	} {
		got := read(t, c.files...).Coverage()
		if got.Seconds != c.want[0] || got.PodSeconds != c.want[1] {
			t.Errorf("%s: got %+v, want %v", name, got, c.want)
		}
	}
}

func TestLines(t *testing.T) {
	log := read(t, join([]record{
		{0, push(1, "config ServiceEntry/a/b and 900 more configs", "forced=true")},
		{0, "XDS: Pushing Services:137 ConnectedEndpoints:0 Version:1"},
		{1, "CDS: PUSH request for node:a.b resources:3 removed:0 size:1.2MB cached:0/0"},
		{1, "EDS: PUSH INC for node:a.b resources:3 removed:0 size:512B empty:0"},
		{1, "SDS: PUSH for node:a.b resources:1 size:4.0kB"},
		{1, "WDS: PUSH for node:ztunnel.b resources:1 removed:0 size:200B"},
		{2, push(2, "reason tag:2 and global:1", "forced=true")},
		{2, "XDS: Pushing Services:137 ConnectedEndpoints:1 Version:2"},
		{3, push(3, "reason unknown:1", "full=true")},
		{4, push(4, "config ServiceEntry/a/b.a.svc.cluster.local", "full=false")},
	}, record.text)+"2026-03-01T00:00:05Z\tdebug\tdelta\tEDS: PUSH INC for node:a.b resources:3 size:9.0kB\n")
	want := map[pushlog.Push]int{
		{Reason: "tag", Forced: true}:                               1,
		{Reason: "unknown", Forced: true, Legacy: true, Full: true}: 1,
		{Named: pushlog.Key{Kind: "ServiceEntry", Namespace: "a", Name: "b.a.svc.cluster.local"}, Keys: 1, HasRepeats: true, Legacy: true}: 1,
	}
	if diff := cmp.Diff(want, log.Pushes); diff != "" {
		t.Errorf("the push during start-up must be omitted (-want +got):\n%s", diff)
	}
	if log.Sent != (pushlog.Sent{Pushed: 512, Requested: 1_200_000, Ambient: 200}) || len(log.Proxies["a.b"].Connections) != 1 {
		t.Errorf("got %+v and %+v", log.Sent, log.Proxies["a.b"])
	}
}

func TestDamagedLogs(t *testing.T) {
	plain := join(pod(100, 0), record.text)
	compressed := gzipped(plain)
	for text, want := range map[string]string{
		plain[:len(plain)-4]:                     "istiod.log:183: skipped an incomplete line.",
		strings.Replace(plain, " ", "\u00a0", 1): "istiod.log:1: skipped an incomplete line.",
		plain[30:]:                               "istiod.log:1: skipped an incomplete line.",
		compressed[:len(compressed)-4]:           "istiod.log is truncated after line 183.",
	} {
		if log := read(t, text); !slices.Equal(log.Warnings, []string{want}) || log.Pushes[cart] < 60 {
			t.Errorf("got %q and %d pushes, want %q", log.Warnings, log.Pushes[cart], want)
		}
	}
	for _, text := range []string{"", "2026-03-01T00:00:05Z\twarn\tads\tnothing\n", strings.ReplaceAll(plain, "\n", ",")} {
		log := &pushlog.Log{}
		if err := log.Read("x.log", strings.NewReader(text)); err != nil {
			t.Fatal(err)
		}
		err := log.Check()
		if err == nil || !strings.Contains(err.Error(), "x.log has no push lines") || !strings.Contains(err.Error(), "level") ||
			!strings.Contains(err.Error(), "--tail=-1") {
			t.Errorf("%.40q: got %v", text, err)
		}
	}
	err := new(pushlog.Log).Read("x.log", strings.NewReader("a\n"+strings.Repeat("a", 17<<20)))
	if err == nil || err.Error() != "x.log:2: the line is longer than 16 MiB" {
		t.Errorf("got %v", err)
	}
}

func TestExports(t *testing.T) {
	records := pod(100, 0)
	lines := strings.TrimSuffix(strings.ReplaceAll(join(records, record.json), "\n", ","), ",")
	var indented bytes.Buffer
	if err := json.Indent(&indented, []byte("["+lines+"]"), "", "  "); err != nil {
		t.Fatal(err)
	}
	nested := func(format string) string {
		return strings.ReplaceAll(strings.TrimSpace(join(records, func(r record) string { return fmt.Sprintf(format, r.text()) })), "\n", ",")
	}
	folded := join(records, func(r record) string {
		return "---\ntextPayload: \"" + strings.Replace(r.text(), " since last change", "\n  since last change", 1) + `"`
	})
	for _, c := range []struct{ text, want string }{
		{"[" + lines + "]", "jq -c '.[]' x.log"},
		{indented.String(), "jq -c '.[]' x.log"},
		{`{"events": [` + lines + "]}", "jq -c '.events[]' x.log"},
		{"[" + strings.Repeat(lines+",", 700) + "{}]", "jq -c '.[]' x.log"},
		{`{"results": [` + nested(`[{"field": "@timestamp", "value": "x"}, {"field": "@message", "value": %q}]`) + "]}", "'.results[]'"},
		{`{"tables": [{"columns": [{"name": "a"}, {"name": "b"}], "rows": [` + nested(`[1, %q]`) + "]}]}", "'.tables[].rows[]'"},
		{`{"data": {"result": [{"values": [` + nested(`["1", %q]`) + "]}]}}", "'.data.result[].values[]'"},
		{`{"@a": {"it's": [` + nested(`%q`) + "]}}", `'."@a"[]?[]'`},
		{folded, "yq -o=json -I=0 '.' x.log  # with the Go yq"},
		{folded, "yq -c '.' x.log  # with the Python yq"},
		{"events:\n" + strings.ReplaceAll(folded, "---\n", "- "), "yq -c '.events[]' x.log"},
	} {
		err := new(pushlog.Log).Read("x.log", strings.NewReader(c.text))
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "level") {
			t.Errorf("%.40q: got %v, want %s", c.text, err, c.want)
		}
	}
}

// TestSplit has two pods for an hour. In the last 10 minutes, they have 30 proxies each instead of 10.
func TestSplit(t *testing.T) {
	var files []string
	for _, first := range []int{100, 90_000} {
		var records []record
		for minute := range 60 {
			records = append(records, pod(first+60*minute, 60*minute)[:3*60]...)
		}
		for i := 3*50*60 + 1; i < len(records); i += 3 {
			records[i].message = strings.Replace(records[i].message, "Endpoints:10", "Endpoints:30", 1)
		}
		files = append(files, join(append(records, record{3600, "idle"}), record.text))
	}
	log := read(t, files...)
	slots := log.Slots()
	if len(slots) != 179 || slots[0].Pushes[cart] != 20 || slots[0].PodSeconds != 20 { // the slot that starts with the last line is empty
		t.Fatalf("got %d slots, starting with %+v", len(slots), slots[0])
	}
	earlier, recent := log.Split(slots[len(slots)-60].Start)
	for name, c := range map[string]struct {
		got              pushlog.Period
		seconds, proxies float64
	}{"earlier": {earlier, 3000, 20}, "recent": {recent, 600, 60}} {
		want := pushlog.Coverage{Seconds: c.seconds, PodSeconds: 2 * c.seconds, ProxySeconds: c.proxies * c.seconds}
		if c.got.Coverage != want || c.got.Pushes[cart] != int(want.PodSeconds) || c.got.Sent.Pushed != int64(want.PodSeconds)*49_500 {
			t.Errorf("%s: got %+v and %+v, want %+v", name, c.got.Coverage, c.got.Totals, want)
		}
	}
}

func TestConnectionsWithoutPushes(t *testing.T) {
	connect := func(second int, node string) record {
		return record{second, "CDS: PUSH request for node:" + node + " resources:3 removed:0 size:1.0kB"}
	}
	log := read(t, join([]record{
		{0, "LDS: PUSH for node:old.shop resources:1 size:1B"}, connect(0, "new.v1.shop"), connect(0, "loop.shop"),
		{5, "LDS: PUSH for node:new.v1.shop resources:1 size:1B"}, connect(10, "old.shop"), connect(60, "loop.shop"),
	}, record.text))
	for node, want := range map[string]bool{"old.shop": true, "loop.shop": true, "new.v1.shop": false} {
		if p := log.Proxies[node]; p.Reconnects() != want || p.Namespace != "shop" {
			t.Errorf("%s: got %+v, want reconnects = %t", node, p, want)
		}
	}
	if log.Coverage().Seconds != 60 || log.Sent.Requested != 4000 || len(log.Warnings) > 0 {
		t.Errorf("got %+v in %+v, with %q", log.Sent, log.Coverage(), log.Warnings)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(join(pod(1, 0)[:6], record.text))
	f.Add(join(append([]record{{0, "push triggered configs=[Secret/a/b] reasons=[secret]"}}, pod(7, 0)[:3]...), record.json))
	f.Add(`[{"time":"` + collectedAt + `","msg":"CDS: PUSH request for node:a.b resources:3 size:1.0kB"}]`)
	f.Add(`{"a": [{"b": ["Push debounce stable[1]", "Push debounce stable[2]"]}]}`)
	f.Fuzz(func(t *testing.T, text string) {
		log := &pushlog.Log{}
		if log.Read("fuzz", strings.NewReader(text)) != nil || log.Check() != nil {
			return
		}
		c := log.Coverage()
		if !(c.Seconds >= 1) || !(c.PodSeconds >= c.Seconds-1e-3) || math.IsNaN(c.ProxySeconds) || log.Sent.Pushed < 0 {
			t.Errorf("got %+v and %+v", c, log.Sent)
		}
		if slots := log.Slots(); len(slots) > 0 {
			earlier, recent := log.Split(slots[len(slots)/2].Start)
			if earlier.Sent.Pushed+recent.Sent.Pushed != log.Sent.Pushed || earlier.Sent.Requested < 0 {
				t.Errorf("%+v is split into %+v and %+v", log.Sent, earlier.Sent, recent.Sent)
			}
		}
	})
}
