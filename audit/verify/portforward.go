package verify

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
)

// forwardTimeout limits each request through a port forward.
const forwardTimeout = time.Minute

// forward queries Envoy through a port forward.
//
// It uses the streams directly. client-go's forwarder would open a local port, which gives every
// process on the machine access to the admin interface, and it only logs the kubelet's errors.
func (a *Admin) forward(ctx context.Context, namespace, pod string) (*Actual, error) {
	connection, err := a.dial(ctx, namespace, pod)
	if err != nil {
		return nil, err
	}
	defer func() { _ = connection.Close() }()
	port := &forwardedPort{connection: connection, number: a.port}
	return ask(fmt.Sprintf("Envoy in pod %s/%s", namespace, pod), func(query string) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
		defer cancel()
		// Streams have no deadlines. Closing the connection ends their reads.
		defer context.AfterFunc(ctx, func() { _ = connection.Close() })()
		text, err := port.get(ctx, query)
		if err != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
		return text, nil
	})
}

// dial connects to the pod's portforward subresource with WebSocket, or with SPDY if that is refused.
func (a *Admin) dial(ctx context.Context, namespace, pod string) (httpstream.Connection, error) {
	url := a.pod(namespace, pod, "portforward").URL()
	transport, upgrader, err := spdy.RoundTripperFor(a.config)
	if err != nil {
		return nil, err
	}
	webSocket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(url, a.config)
	if err != nil {
		return nil, err
	}
	fallback := spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: transport}, http.MethodPost, url)
	dialer := portforward.NewFallbackDialerForStreaming(webSocket, fallback, webSocketRefused)

	type result struct {
		connection httpstream.Connection
		err        error
	}
	dialed := make(chan result)
	go func() { // Dial takes no context.
		connection, _, err := dialer.Dial(portforward.PortForwardProtocolV1Name)
		select {
		case dialed <- result{connection, err}:
		case <-ctx.Done():
			if err == nil {
				_ = connection.Close()
			}
		}
	}()
	select {
	case r := <-dialed:
		return r.connection, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// webSocketRefused reports whether the API server, or a proxy in front of it, did not accept a WebSocket.
func webSocketRefused(err error) bool {
	return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
}

// forwardedPort is one HTTP connection to a port of a pod. The first request opens it.
// It cannot be used after a request has failed.
type forwardedPort struct {
	connection httpstream.Connection
	number     int32

	data      httpstream.Stream
	responses *bufio.Reader
	// kubeletError receives the text of the error stream when that stream ends.
	kubeletError chan []byte
}

// open creates the error stream and the data stream that the port forwarding protocol requires.
func (p *forwardedPort) open() error {
	create := func(streamType string) (httpstream.Stream, error) {
		headers := http.Header{}
		headers.Set(corev1.StreamType, streamType)
		headers.Set(corev1.PortHeader, strconv.Itoa(int(p.number)))
		headers.Set(corev1.PortForwardRequestIDHeader, "0")
		return p.connection.CreateStream(headers)
	}
	errorStream, err := create(corev1.StreamTypeError)
	if err != nil {
		return err
	}
	_ = errorStream.Close() // Closes only the sending side.
	p.kubeletError = make(chan []byte, 1)
	go func() {
		text, _ := userfile.ReadRawStream(errorStream, userfile.Data)
		p.kubeletError <- text
	}()
	if p.data, err = create(corev1.StreamTypeData); err != nil {
		return p.cause(err)
	}
	p.responses = bufio.NewReader(p.data)
	return nil
}

// cause returns the kubelet's reason for a failure of the data stream, or err if the kubelet gives none.
func (p *forwardedPort) cause(err error) error {
	if p.data != nil {
		_ = p.data.Reset() // Unread data would block the error stream.
	}
	if text := <-p.kubeletError; len(text) > 0 {
		return errors.New(string(text))
	}
	return err
}

func (p *forwardedPort) get(ctx context.Context, query string) ([]byte, error) {
	if p.data == nil {
		if err := p.open(); err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://localhost:%d/%s", p.number, query), nil)
	if err != nil {
		return nil, err
	}
	if err := request.Write(p.data); err != nil {
		return nil, p.cause(err)
	}
	response, err := http.ReadResponse(p.responses, request)
	if err != nil {
		return nil, p.cause(err)
	}
	defer func() { _ = response.Body.Close() }()
	text, err := userfile.ReadRawStream(response.Body, userfile.Data)
	if err != nil {
		_ = p.data.Reset() // Otherwise, closing the body would read the rest of it.
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the proxy returned %s: %s", response.Status, bytes.TrimSpace(text[:min(len(text), 200)]))
	}
	return text, nil
}
