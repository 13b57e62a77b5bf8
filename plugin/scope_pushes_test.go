package plugin_test

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/advise/pushes"
	"github.com/mesh-audit/mesh-audit/internal/advise/suggest"
	"github.com/mesh-audit/mesh-audit/plugin"
)

// pushLogDir has what TestPushes in e2e recorded from a real istiod, without and with the suggested Sidecars.
const pushLogDir = "../testdata/pushlog/"

type measuredPushes struct{ Bytes, ExporterChanges, SecretChanges float64 }

func recordedPushes(t *testing.T) (mesh string, open, scoped measuredPushes) {
	t.Helper()
	var runs map[string]measuredPushes
	if err := json.Unmarshal([]byte(readText(t, pushLogDir+"measured.json")), &runs); err != nil {
		t.Fatal(err)
	}
	return savedAs(t, "mesh.json", []byte(decompressed(t, pushLogDir+"mesh.json.gz"))), runs["open"], runs["scoped"]
}

func decompressed(t *testing.T, name string) string {
	t.Helper()
	r, err := gzip.NewReader(strings.NewReader(readText(t, name)))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func decodedRun[T any](t *testing.T, args ...string) (report T) {
	t.Helper()
	status, out, errs := run(t, append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(out), &report); err != nil || status != plugin.ExitOK {
		t.Fatalf("exit code %d, %v\n%s", status, err, errs)
	}
	return report
}

// asIstio130 rewrites a log in the earlier format. Endpoints have the kind ServiceEntry, and a push is full if it logs listeners.
func asIstio130(log string) string {
	pushLines := strings.Split(log, "Push debounce")
	for i, text := range pushLines {
		full := "full=false"
		if line, _, _ := strings.Cut(text, "\n"); strings.Contains(line, "/exporter.") || strings.Contains(text, "LDS: PUSH") {
			full = "full=true"
		}
		pushLines[i] = strings.NewReplacer("forced=false", full, "config Endpoints/", "config ServiceEntry/").Replace(text)
	}
	return strings.Join(pushLines, "Push debounce")
}

func TestRecordedPushes(t *testing.T) {
	mesh, open, _ := recordedPushes(t)
	log := decompressed(t, pushLogDir+"open.log.gz")
	original := decodedRun[pushes.Report](t, "scope", "-f", mesh, "--pushes", pushLogDir+"open.log.gz")
	realRate := open.Bytes / original.Seconds
	rewrite := func(pattern, replacement string) string {
		return regexp.MustCompile(pattern).ReplaceAllString(log, replacement)
	}
	for name, text := range map[string]string{
		"as recorded": log,
		"JSON":        rewrite(`(?m)^(\S+)\t(\w+)\t(\w+)\t(.*)$`, `{"level":"$2","time":"$1","scope":"$3","msg":"$4"}`),
		"Istio 1.30":  asIstio130(log),
		// One pod has the even proxies, and the other has the odd ones.
		"two pods": strings.ReplaceAll(
			regexp.MustCompile(`(?m)^(.)`).ReplaceAllString(rewrite(`(?m)^.*node:service-\d\d[02468].*\n`, ""), "[pod/a/discovery] $1")+
				regexp.MustCompile(`(?m)^(.)`).ReplaceAllString(rewrite(`(?m)^.*node:service-\d\d[13579].*\n`, ""), "[pod/b/discovery] $1"),
			"ConnectedEndpoints:48", "ConnectedEndpoints:24"),
		"restart":   log + rewrite(`(?m)^\d{4}`, "2100"),
		"truncated": log[20 : len(log)-30],
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := decodedRun[pushes.Report](t, "scope", "-f", mesh, "--pushes", savedAs(t, "istiod.log", []byte(text)))
			headline, estimate := float64(r.BytesPerSecond)/realRate, float64(r.EstimatedBytesPerSecond)/realRate
			if first := r.Causes[0]; first.Name != "Service monitoring/exporter" || !first.Headless {
				t.Errorf("the first cause is %+v, want the headless Service", first)
			}
			if math.Abs(headline-1) > 0.15 || estimate < 0.6 || estimate > 1.5 || r.Proxies != 48 {
				t.Errorf("the headline is %.2f times istiod's metric, and the estimate %.2f times, for %d proxies", headline, estimate, r.Proxies)
			}
		})
	}
}

func TestRecordedPushesWithSidecars(t *testing.T) {
	mesh, open, scoped := recordedPushes(t)
	log, sidecars, saved := pushLogDir+"open.log.gz", pushLogDir+"sidecars.yaml", 1-scoped.Bytes/open.Bytes

	proposed := decodedRun[suggest.Report](t, "suggest", "-f", mesh, "--declared-only", "--pushes", log)
	promised := float64(proposed.Selected.Saving.PushBytesPerSecond) / float64(*proposed.PushBytesPerSecond)
	applied := decodedRun[pushes.Report](t, "scope", "--on", mesh, "-f", sidecars, "--pushes", log)
	priced := 1 - float64(*applied.AfterBytesPerSecond)/float64(applied.BytesPerSecond)
	if math.Abs(promised-saved) > 0.1 || math.Abs(priced-saved) > 0.1 {
		t.Errorf("istiod sent %.2f less, but suggest promises %.2f and scope --on %.2f", saved, promised, priced)
	}
	if len(proposed.Ranking) < 2 || proposed.Ranking[1].Name != "exportTo on monitoring/exporter" {
		t.Errorf("want exportTo on the headless Service after the Sidecars, got %+v", proposed.Ranking)
	}

	exact := decodedRun[pushes.Report](t, "scope", "-f", mesh, "-f", sidecars, "--pushes", pushLogDir+"scoped.log.gz")
	// istiod's work queue can merge two updates of an EndpointSlice into one event, so the log has the reference for those.
	exporterEvents := float64(strings.Count(decompressed(t, pushLogDir+"scoped.log.gz"), "reasons=[headlessendpoint]"))
	if scoped.ExporterChanges-exporterEvents > 1 {
		t.Errorf("istiod logged %g of %g changes", exporterEvents, scoped.ExporterChanges)
	}
	changes := map[string]float64{"Service monitoring/exporter": exporterEvents, "Secret monitoring/token": scoped.SecretChanges}
	for name, want := range changes {
		if !slices.ContainsFunc(exact.Causes, func(c pushes.Cause) bool { return c.Name == name && c.Changes == want }) {
			t.Errorf("the debug lines must show %g changes of %s: %+v", want, name, exact.Causes[:3])
		}
	}
}

// TestRecordedJobs uses what TestPushesOfJobs in e2e recorded: a Job's pod connects every second.
func TestRecordedJobs(t *testing.T) {
	const dir = "../testdata/pushlog-jobs/"
	var runs map[string]measuredPushes
	if err := json.Unmarshal([]byte(readText(t, dir+"measured.json")), &runs); err != nil {
		t.Fatal(err)
	}
	mesh, log := savedAs(t, "mesh.json", []byte(decompressed(t, dir+"mesh.json.gz"))), dir+"open.log.gz"
	applied := decodedRun[pushes.Report](t, "scope", "--on", mesh, "-f", dir+"sidecars.yaml", "--pushes", log)
	if first := applied.Causes[0]; first.Name != "Connections from new pods of batch/report" || first.Connections.Pods != 60 {
		t.Errorf("the first cause is %+v, want the Jobs", first)
	}
	// The run "suggested" has the 12 Sidecars of the namespaces with running pods.
	proposed := decodedRun[suggest.Report](t, "suggest", "-f", mesh, "--declared-only", "--pushes", log, "--top", "12")
	warning := "New pods in namespace batch cause about 65%"
	if !strings.Contains(strings.Join(proposed.Warnings, " "), warning) {
		t.Errorf("got %q, want %s", proposed.Warnings, warning)
	}
	all := decodedRun[suggest.Report](t, "suggest", "-f", mesh, "--declared-only", "--pushes", log)
	share := float64(all.Selected.Saving.PushBytesPerSecond) / float64(*all.PushBytesPerSecond)
	if len(all.Proposals) != 13 || len(all.Warnings) > 0 || math.Abs(share-(1-runs["all"].Bytes/runs["open"].Bytes)) > 0.1 {
		t.Errorf("want a Sidecar for the Jobs too, but %d save %.2f, with the warnings %q", len(all.Proposals), share, all.Warnings)
	}
	for name, promised := range map[string]float64{
		"all":       1 - float64(*applied.AfterBytesPerSecond)/float64(applied.BytesPerSecond),
		"suggested": float64(proposed.Selected.Saving.PushBytesPerSecond) / float64(*proposed.PushBytesPerSecond),
	} {
		if saved := 1 - runs[name].Bytes/runs["open"].Bytes; math.Abs(promised-saved) > 0.1 {
			t.Errorf("with %s Sidecars, istiod sent %.2f less, but the promise is %.2f", name, saved, promised)
		}
	}
}

// TestPushesReportLeadsWithThePresent has an hour in which one route changes, and two minutes in which a Service changes more often.
func TestPushesReportLeadsWithThePresent(t *testing.T) {
	var text strings.Builder
	for second, number := 0, 100; second <= 3720; second++ {
		key := "ServiceEntry/shop/cart.shop.svc.cluster.local"
		if second < 3600 {
			key = "VirtualService/shop/storefront"
		}
		if second >= 3600 || second%10 == 0 {
			number++
			fmt.Fprintf(&text, "%s\tinfo\tads\tPush debounce stable[%d] 1 for config %s: 1s since last change, 1s since last push, forced=false\n",
				time.Unix(1_800_000_000+int64(second), 0).UTC().Format(time.RFC3339), number, key)
		}
	}
	log := savedAs(t, "istiod.log", []byte(text.String()))
	const kubeconfig = "{apiVersion: v1, kind: Config, current-context: a, contexts: [{name: b, context: {cluster: b}}]}"
	for input, c := range map[string]struct {
		status int
		cause  string
	}{
		"--demo": {plugin.ExitOK, "Service shop/cart causes about 100%"},
		"--kubeconfig=" + savedAs(t, "empty", nil):                {plugin.ExitOK, "The most frequent cause is Service shop/cart"},
		"--kubeconfig=" + savedAs(t, "wrong", []byte(kubeconfig)): {plugin.ExitUnread, "The most frequent cause is Service shop/cart"},
	} {
		status, out, errs := run(t, "scope", "--pushes", log, input)
		lines := strings.Split(out+"\n\n\n", "\n")
		leads := strings.Contains(lines[0], "121 pushes in the last 120 seconds") && strings.HasPrefix(lines[1], c.cause)
		hasHistory := strings.HasPrefix(lines[2], "The 60 minutes before") && strings.Contains(lines[2], "shop/storefront")
		if status != c.status || !leads || !hasHistory {
			t.Errorf("%s: exit code %d\n%s%s", input, status, out, errs)
		}
	}
}

// TestPushesHeadline has logs of 30 minutes. A route changes between two of their seconds.
func TestPushesHeadline(t *testing.T) {
	const route, endpoints = "VirtualService/shop/storefront", "Endpoints/shop/cart.shop.svc.cluster.local"
	noMesh := "--kubeconfig=" + savedAs(t, "empty", nil)
	for want, c := range map[string]struct {
		input                      string
		from, to, endpointInterval int
	}{
		"VirtualService shop/storefront went from 0 to 20 per minute": {noMesh, 1500, 1800, 1},
		"VirtualService shop/storefront went from 20 to 0 per minute": {noMesh, 0, 1500, 1},
		"That is almost no traffic":                                   {"--demo", 0, 600, 1800},
	} {
		var text strings.Builder
		number := 100
		push := func(second int, key string) {
			number++
			fmt.Fprintf(&text, "%s\tinfo\tads\tPush debounce stable[%d] 1 for config %s: 1s since last change, 1s since last push, forced=false\n",
				time.Unix(1_800_000_000+int64(second), 0).UTC().Format(time.RFC3339), number, key)
		}
		for second := range 1801 {
			if second%c.endpointInterval == 0 {
				push(second, endpoints)
			}
			if second >= c.from && second < c.to && second%3 == 0 {
				push(second, route)
			}
		}
		_, out, errs := run(t, "scope", "--pushes", savedAs(t, "istiod.log", []byte(text.String())), c.input)
		if !strings.HasPrefix(strings.Split(out+"\n", "\n")[1], want) || strings.Contains(out, "To reduce this") {
			t.Errorf("want %q on the second line, got\n%s%s", want, out, errs)
		}
	}
}

func TestPushesUsage(t *testing.T) {
	quiet := savedAs(t, "quiet.log", []byte("2026-03-01T00:00:00Z\twarn\tads\tnothing\n"))
	for args, want := range map[string]string{
		"scope --demo --pushes " + quiet:          "log level",
		"suggest --demo --pushes " + quiet:        "has no push lines",
		"scope --demo --pushes missing.log":       "missing.log",
		"scope --demo --pushes demo shop/cart":    "accepts no pod or workload",
		"scope --demo --pushes demo -o html":      "cannot be combined with -o html",
		"scope --demo=ambient --pushes demo":      "requires --demo=shop",
		"scope -f - --pushes -":                   "cannot both read standard input",
		"suggest --demo --pushes demo --check":    "cannot be combined with --check",
		"scope --demo --pushes demo --by service": "cannot be combined with --by",
	} {
		if status, _, errs := run(t, strings.Fields(args)...); status != plugin.ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: want exit code 2 and %q, got %d and %s", args, want, status, errs)
		}
	}
}
