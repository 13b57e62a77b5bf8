package verify_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/mesh-audit/mesh-audit/internal/analyze/verify"
)

// forwardedPort is the kubelet's end of one port forward.
type forwardedPort struct{ data, errors httpstream.Stream }

// adminBehind returns a client of an API server that refuses WebSockets and exec, and calls kubelet for each port forward.
func adminBehind(t *testing.T, kubelet func(forwardedPort)) *verify.Admin {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || r.URL.Path != "/api/v1/namespaces/shop/pods/web/portforward" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		if _, err := httpstream.Handshake(r, w, []string{portforward.PortForwardProtocolV1Name}); err != nil {
			t.Error(err)
			return
		}
		streams := map[string]chan httpstream.Stream{
			corev1.StreamTypeData: make(chan httpstream.Stream, 1), corev1.StreamTypeError: make(chan httpstream.Stream, 1),
		}
		connection := spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(stream httpstream.Stream, _ <-chan struct{}) error {
			if port := stream.Headers().Get(corev1.PortHeader); port != "15000" {
				t.Errorf("forwarding to port %q", port)
			}
			streams[stream.Headers().Get(corev1.StreamType)] <- stream
			return nil
		})
		if connection == nil {
			t.Error("the client did not upgrade to SPDY")
			return
		}
		defer func() { _ = connection.Close() }()
		kubelet(forwardedPort{<-streams[corev1.StreamTypeData], <-streams[corev1.StreamTypeError]})
		<-connection.CloseChan()
	}))
	t.Cleanup(server.Close)
	admin, err := verify.NewAdmin(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	return admin
}

// answer sends the response to every request, and then closes the streams.
func (p forwardedPort) answer(response string) {
	for requests := bufio.NewReader(p.data); ; {
		if _, err := http.ReadRequest(requests); err != nil {
			break
		}
		_, _ = io.WriteString(p.data, response)
	}
	_, _ = p.data.Close(), p.errors.Close()
}

func TestPortForwardReadsChunkedResponses(t *testing.T) {
	admin := adminBehind(t, func(p forwardedPort) {
		const dump = `{"configs":[]}`
		p.answer(fmt.Sprintf("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(dump), dump))
	})
	if _, err := admin.Read(t.Context(), "shop", "web"); err != nil {
		t.Error(err)
	}
}

func TestPortForwardReportsTheCause(t *testing.T) {
	const refused = "failed to connect to localhost:15000: connection refused"
	for name, c := range map[string]struct {
		kubelet func(forwardedPort)
		want    string
	}{
		"data stream closed first": {func(p forwardedPort) {
			_ = p.data.Close()
			_, _ = io.WriteString(p.errors, refused)
			_ = p.errors.Close()
		}, refused},
		"data stream reset": {func(p forwardedPort) {
			_, _ = io.WriteString(p.errors, refused)
			_, _ = p.data.Reset(), p.errors.Reset()
		}, refused},
		"error status": {func(p forwardedPort) {
			p.answer("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 8\r\n\r\ndraining")
		}, "the proxy returned 503 Service Unavailable: draining"},
		"truncated response": {func(p forwardedPort) {
			_, _ = http.ReadRequest(bufio.NewReader(p.data))
			_, _ = io.WriteString(p.data, "HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\n{}")
			_, _ = p.data.Close(), p.errors.Close()
		}, "unexpected EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := adminBehind(t, c.kubelet).Read(t.Context(), "shop", "web")
			if err == nil || !strings.Contains(err.Error(), c.want+". Exec also failed") {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

func TestPortForwardStopsWhenCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	admin := adminBehind(t, func(p forwardedPort) {
		_, _ = http.ReadRequest(bufio.NewReader(p.data))
		cancel()
	})
	if _, err := admin.Read(ctx, "shop", "web"); err == nil || !strings.Contains(err.Error(), context.Canceled.Error()) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
}

func TestExecFallsBackToSPDY(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "refused "+r.Header.Get("Upgrade"), http.StatusBadRequest)
	}))
	defer server.Close()
	admin, err := verify.NewAdmin(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	_, err = admin.Read(t.Context(), "shop", "web")
	if _, exec, _ := strings.Cut(fmt.Sprint(err), "Exec also failed"); !strings.Contains(exec, "refused SPDY") {
		t.Errorf("got %v, want the response to a SPDY request", err)
	}
}
