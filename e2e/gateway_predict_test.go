package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	echo "sigs.k8s.io/gateway-api/conformance/echo-basic/grpcechoserver"
	suitegrpc "sigs.k8s.io/gateway-api/conformance/utils/grpc"
	"sigs.k8s.io/gateway-api/conformance/utils/roundtripper"
)

// predictedGateways responds to the suite's requests with the outcome of explain, and emulates the suite's echo backend.
type predictedGateways struct {
	api                  client.Client
	kubeconfig, snapshot string

	mu       sync.Mutex
	random   *rand.Rand
	lastUse  time.Time
	outcomes map[string]*predictedOutcome // for the current snapshot
	requests map[string]bool              // of the current test
	gateways map[string]string            // pod by load balancer address
	backends map[string]corev1.ObjectReference
}

// predictedOutcome is the part of explain's outcome that a response is built from.
type predictedOutcome struct {
	Judged                                   bool
	Status                                   int
	GRPCStatus, Text, Location, Timeout      string
	ResponseHeaders, AppendedResponseHeaders map[string]string
	RemovedResponseHeaders                   []string
	AnsweredBy                               []predictedBackend
	Retries                                  struct {
		Attempts      int
		PerTryTimeout string
		Codes         []int
	}
}

type predictedBackend struct {
	Service string
	Weight  float64
	Request struct {
		Host, Path, SNI string
		Headers         map[string]string
	}
	pod corev1.ObjectReference
}

func newPredictedGateways(t *testing.T, c *cluster, api client.Client) *predictedGateways {
	return &predictedGateways{api: api, kubeconfig: c.kubeconfig, snapshot: filepath.Join(t.TempDir(), "mesh.snap")}
}

func (p *predictedGateways) reset() {
	p.lastUse, p.requests, p.random = time.Time{}, map[string]bool{}, rand.New(rand.NewPCG(1, 1))
}

// refresh reads the cluster again after a pause. The suite waits a second before it retries a request.
func (p *predictedGateways) refresh(ctx context.Context) error {
	if time.Since(p.lastUse) < 200*time.Millisecond {
		return nil
	}
	if out, err := exec.Command(plugin(), "snapshot", "--kubeconfig", p.kubeconfig, "-o", p.snapshot).CombinedOutput(); err != nil {
		return fmt.Errorf("snapshot: %w: %s", err, out)
	}
	p.outcomes, p.gateways, p.backends = map[string]*predictedOutcome{}, map[string]string{}, map[string]corev1.ObjectReference{}
	var services corev1.ServiceList
	var endpoints discoveryv1.EndpointSliceList
	err := errors.Join(p.api.List(ctx, &services), p.api.List(ctx, &endpoints))
	for _, s := range services.Items {
		for _, ingress := range s.Status.LoadBalancer.Ingress {
			p.gateways[ingress.IP] = s.Namespace + "/" + s.Name
		}
	}
	for _, s := range endpoints.Items {
		if len(s.Endpoints) > 0 && s.Endpoints[0].TargetRef != nil {
			p.backends[s.Labels[discoveryv1.LabelServiceName]+"."+s.Namespace+".svc.cluster.local"] = *s.Endpoints[0].TargetRef
		}
	}
	return err
}

// predict returns the outcome of a request, and samples one of its weighted backends. The backend is nil if the proxy responds.
func (p *predictedGateways) predict(t *testing.T, to *url.URL, h http.Header, args ...string) (*predictedOutcome, *predictedBackend,
	error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.refresh(t.Context()); err != nil {
		return nil, nil, err
	}
	defer func() { p.lastUse = time.Now() }()
	args = append([]string{"explain", p.gateways[to.Hostname()], to.String(), "-f", p.snapshot, "--istio-version=1.31.0", "-ojson"}, args...)
	for _, name := range slices.Sorted(maps.Keys(h)) {
		if value := strings.Join(h[name], ","); value != "" && !strings.EqualFold(name, "x-jitter") { // random, and matched by no route
			args = append(args, "-H", name+": "+value)
		}
	}
	key := strings.Join(args, " ")
	if p.requests[key] = true; p.outcomes[key] == nil {
		out, err := exec.Command(plugin(), args...).Output() // a failing request has exit code 1
		var report struct {
			Call    struct{ Path string }
			Outcome predictedOutcome
		}
		if invalid := json.Unmarshal(out, &report); invalid != nil {
			return nil, nil, fmt.Errorf("%s: %w", key, errors.Join(err, invalid))
		}
		t.Logf("explain: %s", report.Outcome.Text)
		report.Outcome.unmaskQuery(report.Call.Path, to.RawQuery)
		p.outcomes[key] = &report.Outcome
	}
	o, sample := p.outcomes[key], p.random.Float64()
	for _, backend := range o.AnsweredBy {
		if sample -= backend.Weight; sample < 0 {
			backend.pod = p.backends[backend.Service]
			return o, &backend, nil
		}
	}
	if !o.Judged || o.Status == 0 {
		return nil, nil, errors.New(o.Text)
	}
	return o, nil, nil
}

// unmaskQuery restores the request's query where a backend receives it unchanged. Reports mask random values, such as a UUID.
func (o *predictedOutcome) unmaskQuery(reportedPath, query string) {
	_, masked, _ := strings.Cut(reportedPath, "?")
	for i := range o.AnsweredBy {
		request := &o.AnsweredBy[i].Request
		if path, isUnchanged := strings.CutSuffix(request.Path, "?"+masked); isUnchanged {
			request.Path = path + "?" + query
		}
	}
}

// CaptureRoundTrip implements roundtripper.RoundTripper.
func (p *predictedGateways) CaptureRoundTrip(r roundtripper.Request) (*roundtripper.CapturedRequest, *roundtripper.CapturedResponse,
	error) {
	if name := r.T.Name(); strings.Contains(name, "with_mismatched") || strings.Contains(name, "content_of_a_ConfigMap") {
		r.T.Skip(needsCertificates)
	}
	header, args := http.Header{"Host": {r.Host}}, []string{"-X", r.Method, "--sni", r.ServerName}
	maps.Copy(header, r.Headers)
	if r.GetClientCertificateHook != nil {
		if _, err := r.GetClientCertificateHook(nil); err != nil {
			return nil, nil, err
		}
		args = append(args, "--client-cert")
	}
	o, backend, err := p.predict(r.T, &r.URL, header, args...)
	if err != nil {
		return nil, nil, err
	}
	request := &roundtripper.CapturedRequest{Method: r.Method, Headers: map[string][]string{}}
	response := &roundtripper.CapturedResponse{StatusCode: o.Status, Headers: o.responseHeaders(backend)}
	if backend != nil {
		request.Host, request.Path, request.TLS.ServerName = backend.Request.Host, backend.Request.Path, backend.Request.SNI
		request.Namespace, request.Pod, response.StatusCode = backend.pod.Namespace, backend.pod.Name, o.backendStatus(r.URL.Query())
		for name, value := range backend.Request.Headers {
			request.Headers[http.CanonicalHeaderKey(name)] = []string{value}
		}
	}
	to, err := url.Parse(o.Location)
	if err == nil && o.Location != "" {
		response.RedirectRequest = &roundtripper.RedirectRequest{Scheme: to.Scheme, Host: to.Hostname(), Port: to.Port(), Path: to.Path}
	}
	return request, response, err
}

// responseHeaders applies the predicted changes to the headers that the request asks the echo backend to set.
func (o *predictedOutcome) responseHeaders(backend *predictedBackend) http.Header {
	h := http.Header{}
	for pair := range strings.SplitSeq(cmp.Or(backend, &predictedBackend{}).Request.Headers["x-echo-set-header"], ",") {
		if name, value, ok := strings.Cut(pair, ":"); ok {
			h.Add(name, value)
		}
	}
	for _, name := range o.RemovedResponseHeaders {
		h.Del(name)
	}
	for name, value := range o.ResponseHeaders {
		h.Set(name, value)
	}
	for name, value := range o.AppendedResponseHeaders {
		h.Add(name, value)
	}
	return h
}

// backendStatus plays the delays and failures that the query asks for against the predicted timeout and retries.
// Absent values parse as zero.
func (o *predictedOutcome) backendStatus(query url.Values) int {
	delay, _ := time.ParseDuration(query.Get("delay"))
	timeout, _ := time.ParseDuration(cmp.Or(o.Retries.PerTryTimeout, o.Timeout))
	failures, _ := strconv.Atoi(query.Get("succeedAfter"))
	status, _ := strconv.Atoi(query.Get("responseCode"))
	switch {
	case timeout > 0 && delay > timeout:
		return http.StatusGatewayTimeout
	case failures > 0 && (failures > o.Retries.Attempts || !slices.Contains(o.Retries.Codes, status)):
		return status
	}
	return http.StatusOK
}

// SendRPC implements the suite's gRPC client. It reads only the request from the test case.
func (p *predictedGateways) SendRPC(t *testing.T, address string, c suitegrpc.ExpectedResponse, _ time.Duration) (*suitegrpc.Response,
	error) {
	to := &url.URL{Scheme: "grpc", Host: address, Path: "/gateway_api_conformance.echo_basic.grpcecho.GrpcEcho/Echo"}
	if c.EchoTwoRequest != nil {
		to.Path += "Two"
	} else if c.EchoThreeRequest != nil {
		to.Path += "Three"
	}
	metadata := cmp.Or(c.RequestMetadata, &suitegrpc.RequestMetadata{})
	header := http.Header{"Host": {metadata.Authority}}
	for name, value := range metadata.Metadata {
		header.Set(name, value)
	}
	o, backend, err := p.predict(t, to, header)
	if err != nil {
		return nil, err
	}
	response := &suitegrpc.Response{}
	if backend == nil {
		return response, response.Code.UnmarshalJSON([]byte(strconv.Quote(o.GRPCStatus)))
	}
	response.Response = &echo.EchoResponse{Assertions: &echo.Assertions{
		FullyQualifiedMethod: backend.Request.Path, Context: &echo.Context{Namespace: backend.pod.Namespace, Pod: backend.pod.Name},
	}}
	return response, nil
}

// Close implements the suite's gRPC client.
func (*predictedGateways) Close() {}
