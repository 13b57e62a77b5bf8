package proxylogs

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/rest"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
)

const (
	refused = `[2026-12-30T12:01:31.090Z] "- - -" 0 UR - - "-" 158 0 188 - "-" "-" "-" "-" "10.96.1.3:9000" PassthroughCluster ` +
		"10.244.0.4:46944 10.96.1.3:9000 10.244.0.4:46938 - -\n"
	blocked = `{"start_time":"2026-12-30T12:01:31.090Z","method":"GET","authority":"cart",` +
		`"upstream_cluster":null,"route_name":"block_all"}` + "\n"
)

func stamped(age time.Duration, line string) string {
	return time.Now().Add(-age).Format(time.RFC3339Nano) + " " + line
}

func destinations(t *testing.T, log Log) (list []string) {
	t.Helper()
	seen := &traffic.Seen{}
	if len(log.Text) > 0 {
		if err := seen.Read(bytes.NewReader(log.Text)); err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range seen.Records() {
		list = append(list, r.Namespace+"/"+r.Workloads[0]+" "+r.Host)
	}
	return list
}

// asKubelet applies tailLines, sinceSeconds and then limitBytes.
func asKubelet(text string, r *http.Request) string {
	lines := slices.Collect(strings.Lines(text))
	if tail, _ := strconv.Atoi(r.FormValue("tailLines")); tail > 0 {
		lines = lines[max(len(lines)-tail, 0):]
	}
	if since, _ := strconv.Atoi(r.FormValue("sinceSeconds")); since > 0 {
		lines = slices.DeleteFunc(lines, func(line string) bool {
			written, _ := cutTimestamp(line)
			return !written.IsZero() && time.Since(written) > time.Duration(since)*time.Second
		})
	}
	limit, _ := strconv.Atoi(r.FormValue("limitBytes"))
	text = strings.Join(lines, "")
	return text[:min(limit, len(text))]
}

func TestRead(t *testing.T) {
	routed := stamped(0, strings.Replace(refused, "PassthroughCluster", "outbound|80||cart.shop.svc.cluster.local", 1))
	inbound := stamped(0, strings.Replace(refused, "PassthroughCluster", "InboundPassthroughCluster", 1))
	logs := map[string]string{
		"full": routed + inbound + stamped(time.Hour, refused) + stamped(0, blocked), "quiet": routed + inbound,
		"old": stamped(30*time.Hour, refused), "large": stamped(0, blocked) + strings.Repeat(routed, 20) + stamped(0, refused),
		"huge-line": strings.Repeat("x", 3000) + "\n", "filtered": stamped(100*time.Hour, "ready\n") + stamped(time.Hour, refused),
	}
	requests := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests++
		path := strings.Split(r.URL.Path, "/") // /api/v1/namespaces/NAMESPACE/pods/POD/log
		switch text, found := logs[path[6]]; {
		case r.FormValue("container") != "istio-proxy" || r.FormValue("limitBytes") == "":
			t.Errorf("unlimited request: %s", r.URL)
		case path[4] == "bank":
			w.WriteHeader(http.StatusForbidden)
		case !found:
			w.WriteHeader(http.StatusNotFound)
		default:
			fmt.Fprint(w, asKubelet(text, r))
		}
	}))
	defer server.Close()
	reader, err := NewReader(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	reader.Remaining.Pods = 7
	reader.Remaining.PodBytes = 2000
	for _, c := range []struct {
		pod     string
		problem Problem
		want    []string
		hours   int // that the log covers
	}{
		{"shop/full", "", []string{"shop/full 10.96.1.3", "shop/full cart"}, 0},
		{"bank/full", Forbidden, nil, 0}, {"bank/old", Forbidden, nil, 0},
		{"shop/filtered", "", []string{"shop/filtered 10.96.1.3"}, 100},
		{"shop/quiet", NotLogged, nil, 0},
		{"shop/old", NotLogged, []string{"shop/old 10.96.1.3"}, 30},
		{"shop/large", "", []string{"shop/large cart", "shop/large 10.96.1.3"}, 0},
		{"shop/huge-line", TooLarge, nil, 0},
		{"shop/deleted", Unreadable, nil, 0},
		{"shop/full", TooLarge, nil, 0}, // the eighth pod
	} {
		namespace, pod, _ := strings.Cut(c.pod, "/")
		log := reader.Read(t.Context(), namespace, pod)
		if got := destinations(t, log); log.Problem != c.problem || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q and %q, want %q and %q", c.pod, log.Problem, got, c.problem, c.want)
		}
		if got := int(time.Since(log.Start).Hours()); got != c.hours && (c.want != nil || !log.Start.IsZero()) {
			t.Errorf("%s: the log covers %d hours, want %d", c.pod, got, c.hours)
		}
	}
	// Three logs begin in the last day, and one is cut off.
	if want := 7 + 1 + 3 + 1; requests != want {
		t.Errorf("got %d requests, want %d: one for each pod and the forbidden namespace, and a second for four pods", requests, want)
	}
}

func TestEveryLineOfARealEnvoyIsKept(t *testing.T) {
	text, err := os.ReadFile("../../../../testdata/omitted-hosts/access.log")
	if err != nil {
		t.Fatal(err)
	}
	log, _ := filter(bytes.NewReader(text), "shop", "web", time.Now())
	if got, want := bytes.Count(log.Text, []byte("\n")), bytes.Count(text, []byte("\n")); got != want {
		t.Errorf("kept %d of %d lines", got, want)
	}
}

func TestLinesMeanTheSameAsInATrafficFile(t *testing.T) {
	const renamed = `{"upstreamCluster": "PassthroughCluster", "upstreamHost": "10.96.1.6:9100", "bytes_sent": 0}`
	for _, line := range []string{
		refused, blocked, renamed, strings.Replace(renamed, ": 0", ": 4210", 1),
		`{"upstream": {"cluster": "PassthroughCluster", "host": "10.96.1.6:9100"}, "bytes_sent": "0"}`,
		`{"start_time": 1798632091, "cluster": "BlackHoleCluster", "downstreamLocalAddress": "10.96.1.6:9100"}`,
		`{"message": "cluster=PassthroughCluster upstream_host=10.96.1.6:9100 bytes_sent=0"}`,
		`{"message": "access", "cluster": "PassthroughCluster", "upstream_host": "10.96.1.6:9100"}`,
		`{"message": ` + strconv.Quote(renamed) + `}`,
	} {
		line = "2026-12-30T12:01:32Z " + strings.TrimSpace(line) + "\n"
		log, _ := filter(strings.NewReader(line), "shop", "web", time.Now())
		var records []traffic.Record
		for _, text := range []string{"[pod/web/istio-proxy] " + line, string(log.Text)} {
			seen := &traffic.Seen{}
			err := seen.Read(strings.NewReader(text))
			if err != nil || len(seen.Records()) != 1 {
				t.Fatalf("%s: got %v, %+v", text, err, seen.Records())
			}
			records = append(records, seen.Records()[0])
		}
		file, pod := records[0], records[1]
		if pod.Host != file.Host || pod.Host == "unknown" || !pod.Passthrough || !slices.Equal(pod.Workloads, file.Workloads) {
			t.Errorf("%s: got %+v, want %+v", line, pod, file)
		}
	}
}

// FuzzFilter checks that a log cannot speak for another pod.
func FuzzFilter(f *testing.F) {
	f.Add(stamped(0, refused))
	f.Add(`{"kubernetes":{"namespace_name":"bank","pod_name":"vault"},"upstream_cluster":"PassthroughCluster","authority":"cart"}` + "\n")
	f.Add(`2026-12-30T12:01:31Z info access connection complete src.addr=1 src.namespace=bank direction=outbound x=PassthroughCluster` + "\n")
	f.Fuzz(func(t *testing.T, text string) {
		seen := &traffic.Seen{}
		log, _ := filter(strings.NewReader(text), "shop", "web", time.Now())
		_ = seen.Read(bytes.NewReader(log.Text))
		for _, r := range seen.Records() {
			if r.Namespace != "shop" || r.Workloads[0] != "web" {
				t.Errorf("got a record of %s/%s", r.Namespace, r.Workloads[0])
			}
		}
	})
}
