package explain

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/dev/meshtest"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

var (
	recordings = flag.String("recordings", "../../../testdata/envoy",
		"directory with the meshes and requests that conformance/bin/envoys recorded")
	agreement = flag.Float64("agreement", 100, "percentage of the recorded requests that must agree")
)

// recordedRequest is live.Request of the conformance module.
type recordedRequest struct {
	From, URL, Method, Client string
	Headers                   orderedHeader
	Observed                  struct {
		Status          int
		Flags, Clusters []string
		Details         []string
		Location        string
		GRPCStatus      string `json:"grpc-status"`
		AllowOrigin     string `json:"access-control-allow-origin"`
		Backend         *struct {
			App        string
			Host, Path string
			Headers    map[string]string
		}
	}
}

// orderedHeader keeps the order of the values of names that differ only in case.
type orderedHeader http.Header

func (h *orderedHeader) UnmarshalJSON(text []byte) error {
	decoder, header := json.NewDecoder(bytes.NewReader(text)), http.Header{}
	var words []string
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		if word, ok := token.(string); ok {
			words = append(words, word)
		}
	}
	for pair := range slices.Chunk(words, 2) {
		header.Add(pair[0], pair[1])
	}
	*h = orderedHeader(header)
	return nil
}

// TestEnvoyRecordings compares the simulation with what real Envoys did. No request that failed may be predicted to work.
func TestEnvoyRecordings(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(*recordings, "*", "observed.json"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s has no recordings: %v", *recordings, err)
	}
	total, different, falsePasses := 0, 0, 0
	for _, file := range files {
		requests, simulator := readRecording(t, file)
		for i := range requests {
			r := &requests[i]
			outcomes := r.simulate(t, simulator)
			if total++; slices.ContainsFunc(outcomes, func(o result.Outcome) bool { return r.difference(&o) == "" }) {
				continue
			}
			if different++; outcomes[0].Works && !r.worked() {
				falsePasses++
			}
			seen := r.Observed
			t.Logf("%s:%d: %s %s %s %.150s\n\tEnvoy: %d %v %v\n\tsimulation: %s (%s)", file, i+2, r.From, r.Method, r.URL, fmt.Sprint(r.Headers),
				seen.Status, seen.Flags, seen.Details, r.difference(&outcomes[0]), outcomes[0].Text)
		}
	}
	percent := 100 * float64(total-different) / float64(total)
	t.Logf("%d requests in %d meshes: %d differ (%.2f%% agree), %d false passes", total, len(files), different, percent, falsePasses)
	if percent < *agreement || falsePasses > 0 {
		t.Errorf("want %g%% agreement and no false pass", *agreement)
	}
}

func readRecording(t *testing.T, file string) (requests []recordedRequest, simulator *Calls) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &requests)
	}
	if err == nil {
		text, err = os.ReadFile(filepath.Join(filepath.Dir(file), "mesh.yaml"))
	}
	if err != nil {
		t.Fatal(err)
	}
	snap := meshtest.Load(t, string(text))[0]
	snap.Overrides.IstioVersion = "1.31.0" // of the generator in conformance/go.mod
	return requests, NewCalls(mesh.New(snap))
}

// simulate returns the possible outcomes of a request, worst first.
func (r *recordedRequest) simulate(t *testing.T, simulator *Calls) []result.Outcome {
	t.Helper()
	target, err := ParseTarget(r.URL)
	if err != nil {
		t.Fatal(err)
	}
	target.Method, target.Header = r.Method, http.Header(r.Headers)
	target.Client, _ = netip.ParseAddr(r.Client)
	namespace, name, _ := strings.Cut(r.From, "/")
	pod := simulator.ways.Network().Pod(dataplane.Source{Namespace: namespace, Pod: name, Workload: name})
	if pod == nil {
		t.Fatalf("the mesh has no workload %s", r.From)
	}
	answer, err := simulator.Explain(namespace, pod.Name, Question{Target: target, NoFix: true})
	if err != nil {
		t.Fatal(err)
	}
	outcomes := []result.Outcome{answer.Outcome}
	for i := range answer.Others {
		outcomes = append(outcomes, answer.Others[i].Outcome)
	}
	return outcomes
}

func (r *recordedRequest) worked() bool {
	seen := &r.Observed
	return seen.Backend != nil || seen.Status > 0 && seen.Status < http.StatusBadRequest && cmp.Or(seen.GRPCStatus, "0") == "0"
}

// difference describes the first part of an outcome that was not observed, or returns "".
func (r *recordedRequest) difference(o *result.Outcome) string {
	switch seen := &r.Observed; {
	case o.Reason == dataplane.ServerFirstStall && !r.worked(): // the simulation cannot know that the server speaks first
		return ""
	case !o.Judged:
		return "no verdict"
	case o.Works != r.worked() && o.Reason != dataplane.RedirectLoop: // the recorded client follows no redirects
		return fmt.Sprint("works: ", o.Works)
	case seen.Backend == nil && o.Status != seen.Status, seen.Backend != nil && o.Status != 0:
		return fmt.Sprint("status ", o.Status)
	case !o.Works && o.Flag != "" && len(seen.Flags) > 0 && !slices.Contains(seen.Flags, o.Flag):
		return "flag " + o.Flag
	case o.Location != seen.Location:
		return "location " + o.Location
	case o.CORS != nil && o.CORS.Allowed != (seen.AllowOrigin != ""):
		return fmt.Sprint("CORS allowed: ", o.CORS.Allowed)
	case seen.Backend == nil || len(o.AnsweredBy) == 0:
		return ""
	}
	var text string
	for i := range o.AnsweredBy {
		if text = r.backendDifference(&o.AnsweredBy[i]); text == "" {
			break
		}
	}
	return text
}

func (r *recordedRequest) backendDifference(a *result.Answer) string {
	seen, suffix := r.Observed.Backend, "|"+a.Subset+"|"+a.Service
	switch {
	case len(r.Observed.Clusters) > 0 && !slices.ContainsFunc(r.Observed.Clusters,
		func(c string) bool { return strings.HasSuffix(c, suffix) }):
		return "backend " + a.Service + " " + a.Subset
	case a.Request == nil || seen.Path == "":
		return ""
	case a.Request.Host != "" && a.Request.Host != seen.Host:
		return "host " + a.Request.Host
	case a.Request.Path != "" && a.Request.Path != credential.MaskLike(seen.Path, a.Request.Path):
		return "path " + a.Request.Path
	}
	for name, value := range a.Request.Headers {
		// The application does not echo these headers, and explain does not evaluate format strings.
		unrecorded := len(value) > 1024 || slices.Contains([]string{"authorization", "x-request-id", "x-forwarded-client-cert"}, name)
		if !unrecorded && !strings.Contains(value, "%") && credential.MaskLike(seen.Headers[name], value) != value {
			return "header " + name + ": " + value
		}
	}
	for name := range r.Headers {
		name = strings.ToLower(name)
		if _, predicted := a.Request.Headers[name]; !predicted && seen.Headers[name] != "" && a.Request.Path != "" &&
			!strings.HasPrefix(name, "x-forwarded-") {
			return "no header " + name
		}
	}
	return ""
}

// TestHiddenServicesStayReachable checks the promise of suggest on real Envoys: a call to a hidden Service arrives, as passthrough.
func TestHiddenServicesStayReachable(t *testing.T) {
	requests, _ := readRecording(t, filepath.Join(*recordings, "hidden-services", "observed.json"))
	arrived := map[string]bool{}
	for i := range requests {
		r := &requests[i]
		isHidden := !strings.Contains(r.URL, "//visible.")
		usedCluster := len(r.Observed.Clusters) > 0
		if r.Observed.Backend == nil || !strings.Contains(r.Observed.Backend.App, "agent") || usedCluster == isHidden {
			t.Errorf("%s: %+v", r.URL, r.Observed)
		} else if isHidden {
			scheme, _, _ := strings.Cut(r.URL, ":")
			arrived[scheme] = true
		}
	}
	if !arrived["http"] || !arrived["https"] || !arrived["tcp"] {
		t.Errorf("only these protocols arrived: %v", arrived)
	}
}

// A greeting arrives unless the connection passes through a wildcard listener that has a TLS or HTTP host.
func TestGreetingOfServerFirstProtocol(t *testing.T) {
	requests, simulator := readRecording(t, filepath.Join(*recordings, "server-first", "observed.json"))
	var hanging []string
	for i := range requests {
		r := &requests[i]
		if !r.worked() {
			hanging = append(hanging, r.URL)
		}
		o := r.simulate(t, simulator)[0]
		if stalls := o.Reason == dataplane.ServerFirstStall; o.Works != r.worked() || stalls == r.worked() {
			t.Errorf("%s: greeted: %t; simulation: %s", r.URL, r.worked(), o.Text)
		}
	}
	if want := []string{"tcp://hidden.infra:587", "tcp://hidden.infra:2525"}; !slices.Equal(hanging, want) {
		t.Errorf("no greeting from %v, want %v", hanging, want)
	}
}
