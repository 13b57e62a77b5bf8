// Package podport connects to a port of a pod through the API server's port forwarding.
//
// It uses the streams directly. client-go's forwarder would open a local port, which gives every
// process on the machine access to the pod, and it only logs the kubelet's errors.
package podport

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
)

// Dial opens one TCP connection through the URL of a pod's portforward subresource.
// The connection has no deadlines. Closing it ends its reads.
func Dial(ctx context.Context, config *rest.Config, subresource *url.URL, port int32) (net.Conn, error) {
	connection, err := upgrade(ctx, config, subresource)
	if err != nil {
		return nil, err
	}
	c := &conn{connection: connection}
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err := c.open(port); err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// upgrade connects to the pod's portforward subresource with WebSocket, or with SPDY if that is refused.
func upgrade(ctx context.Context, config *rest.Config, url *url.URL) (httpstream.Connection, error) {
	transport, upgrader, err := spdy.RoundTripperFor(config)
	if err != nil {
		return nil, err
	}
	webSocket, err := portforward.NewSPDYOverWebsocketDialerForStreaming(url, config)
	if err != nil {
		return nil, err
	}
	fallback := spdy.NewDialerForStreaming(upgrader, &http.Client{Transport: transport}, http.MethodPost, url)
	dialer := portforward.NewFallbackDialerForStreaming(webSocket, fallback, WebSocketRefused)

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

// WebSocketRefused reports whether the API server, or a proxy in front of it, did not accept a WebSocket.
func WebSocketRefused(err error) bool {
	return httpstream.IsUpgradeFailure(err) || httpstream.IsHTTPSProxyError(err)
}

type conn struct {
	connection httpstream.Connection
	data       httpstream.Stream
	// kubeletError returns the text of the error stream when that stream ends.
	kubeletError func() []byte
}

// open creates the error stream and the data stream that the port forwarding protocol requires.
func (c *conn) open(port int32) error {
	create := func(streamType string) (httpstream.Stream, error) {
		headers := http.Header{}
		headers.Set(corev1.StreamType, streamType)
		headers.Set(corev1.PortHeader, strconv.Itoa(int(port)))
		headers.Set(corev1.PortForwardRequestIDHeader, "0")
		return c.connection.CreateStream(headers)
	}
	errorStream, err := create(corev1.StreamTypeError)
	if err != nil {
		return err
	}
	_ = errorStream.Close() // Closes only the sending side.
	c.kubeletError = sync.OnceValue(func() []byte {
		text, _ := userfile.ReadRawStream(errorStream, userfile.Data)
		return text
	})
	go c.kubeletError() // An unread error would block the data stream.
	c.data, err = create(corev1.StreamTypeData)
	return c.cause(err)
}

// cause returns the kubelet's reason for a failure of the data stream, or err if the kubelet gives none.
func (c *conn) cause(err error) error {
	if err == nil {
		return nil
	}
	if c.data != nil {
		_ = c.data.Reset() // Unread data would block the error stream.
	}
	if text := c.kubeletError(); len(text) > 0 {
		return errors.New(string(text))
	}
	return err
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.data.Read(p)
	return n, c.cause(err)
}

func (c *conn) Write(p []byte) (int, error) {
	n, err := c.data.Write(p)
	return n, c.cause(err)
}

func (c *conn) Close() error { return c.connection.Close() }

func (*conn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (*conn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (*conn) SetDeadline(time.Time) error      { return os.ErrNoDeadline }
func (*conn) SetReadDeadline(time.Time) error  { return os.ErrNoDeadline }
func (*conn) SetWriteDeadline(time.Time) error { return os.ErrNoDeadline }
