package podport_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/mesh-audit/mesh-audit/internal/load/podport"
)

// describeStreams accepts only SPDY, and writes the type and port of each stream to that stream.
func describeStreams(w http.ResponseWriter, r *http.Request) {
	if _, err := httpstream.Handshake(r, w, []string{portforward.PortForwardProtocolV1Name}); err != nil {
		return
	}
	spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(stream httpstream.Stream, accepted <-chan struct{}) error {
		go func() {
			<-accepted
			fmt.Fprint(stream, stream.Headers().Get(corev1.StreamType), " of ", stream.Headers().Get(corev1.PortHeader))
			_ = stream.Close()
		}()
		return nil
	})
}

func TestDataPrecedesTheKubeletError(t *testing.T) {
	routes := http.NewServeMux()
	routes.HandleFunc("POST /", describeStreams)
	server := httptest.NewServer(routes)
	defer server.Close()
	address := &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}
	conn, err := podport.Dial(t.Context(), &rest.Config{Host: server.URL}, address, 9090)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if data, err := io.ReadAll(conn); string(data) != "data of 9090" || fmt.Sprint(err) != "error of 9090" {
		t.Errorf("got %q, %v", data, err)
	}
}
