package verify

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/podport"
)

// forwardTimeout limits each request through a port forward.
const forwardTimeout = time.Minute

// forward queries Envoy through a port forward.
func (a *Admin) forward(ctx context.Context, namespace, pod string) (*Actual, error) {
	connection, err := podport.Dial(ctx, a.config, a.pod(namespace, pod, "portforward").URL(), a.port)
	if err != nil {
		return nil, err
	}
	defer func() { _ = connection.Close() }()
	port := &forwardedPort{connection: connection, number: a.port, responses: bufio.NewReader(connection)}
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

// forwardedPort is one HTTP connection to a port of a pod. It cannot be used after a request has failed.
type forwardedPort struct {
	connection net.Conn
	number     int32
	responses  *bufio.Reader
}

func (p *forwardedPort) get(ctx context.Context, query string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://localhost:%d/%s", p.number, query), nil)
	if err != nil {
		return nil, err
	}
	if err := request.Write(p.connection); err != nil {
		return nil, err
	}
	response, err := http.ReadResponse(p.responses, request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := userfile.ReadRawStream(response.Body, userfile.Data)
	if err != nil {
		_ = p.connection.Close() // Otherwise, closing the body would read the rest of it.
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the proxy returned %s: %s", response.Status, bytes.TrimSpace(text[:min(len(text), 200)]))
	}
	return text, nil
}
