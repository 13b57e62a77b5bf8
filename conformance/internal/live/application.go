//go:build linux

package live

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	// probeHeader identifies a request in the access logs.
	probeHeader = "x-probe"
	// echoHeader returns a Backend to the client. A header also works for HEAD requests, gRPC and upgrades.
	echoHeader = "x-echo"
	// AuthorizerHeader is in every response of the application, so that it can act as an external authorizer that adds a header.
	AuthorizerHeader = "x-user"
	// maxEchoed is the length of the longest header value that is echoed.
	maxEchoed = 1024
)

// Backend is a request as an application received it. Only App is set for a TCP connection.
type Backend struct {
	App     string            `json:"app"`
	Host    string            `json:"host,omitempty"`
	Path    string            `json:"path,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`
}

// application accepts HTTP/1.1, HTTP/2 and raw TCP on every port, each with or without TLS or a PROXY protocol header.
type application struct {
	name        string
	certificate tls.Certificate
	web         chan net.Conn
}

func (a *application) start(h *host, ports []int32) error {
	server := &http.Server{Handler: a, Protocols: &http.Protocols{}, ReadHeaderTimeout: time.Minute}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(connections(a.web)) }() // ends with the process
	return h.do(func() error {
		for _, port := range ports {
			listener, err := net.ListenTCP("tcp4", &net.TCPAddr{Port: int(port)})
			if err != nil {
				return err
			}
			serve := a.detect
			if greetsFirst(strconv.Itoa(int(port))) {
				serve = a.greet
			}
			go func() {
				for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
					go serve(conn)
				}
			}()
		}
		return nil
	})
}

// greetsFirst reports the SMTP ports, on which the application speaks first and a TCP client sends nothing.
func greetsFirst(port string) bool { return port == "25" || port == "587" || port == "2525" }

func (a *application) greet(conn net.Conn) {
	_ = json.NewEncoder(conn).Encode(Backend{App: a.name}) // the client notices a failure
	_ = conn.Close()
}

func (a *application) detect(raw net.Conn) {
	const tlsHandshake = 0x16
	conn := &peekedConn{raw, bufio.NewReader(raw)}
	switch start, err := conn.reader.Peek(4); {
	case err != nil:
	case start[0] == tlsHandshake:
		a.detect(tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{a.certificate}, MinVersion: tls.VersionTLS12}))
		return
	case string(start) == "PROX":
		if _, err := conn.reader.ReadString('\n'); err == nil {
			a.detect(conn)
			return
		}
	case start[0] != 0:
		a.web <- conn
		return
	default:
		if _, err := conn.reader.ReadString('\n'); err == nil {
			_ = json.NewEncoder(conn).Encode(Backend{App: a.name}) // the client notices a failure
		}
	}
	_ = raw.Close()
}

// ServeHTTP echoes the request.
func (a *application) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	seen := Backend{App: a.name, Host: r.Host, Path: r.RequestURI, Headers: map[string]string{}}
	for name, values := range r.Header {
		name, value := strings.ToLower(name), strings.Join(values, ",")
		if name != probeHeader && name != "x-request-id" && name != "x-forwarded-client-cert" && len(value) <= maxEchoed {
			seen.Headers[name] = value
		}
	}
	text, _ := json.Marshal(seen) // it has only strings
	w.Header().Set(echoHeader, string(text))
	w.Header().Set(AuthorizerHeader, "alice")
	if protocol := r.Header.Get("Upgrade"); protocol != "" {
		w.Header().Set("Connection", "Upgrade")
		w.Header().Set("Upgrade", protocol)
		w.WriteHeader(http.StatusSwitchingProtocols)
	} else if r.ProtoMajor == 2 {
		w.Header().Set("Grpc-Status", "0")
	}
}

type peekedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c *peekedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }

// connections is a net.Listener for connections that were already accepted.
type connections chan net.Conn

func (c connections) Accept() (net.Conn, error) { return <-c, nil }
func (connections) Close() error                { return nil }
func (connections) Addr() net.Addr              { return &net.TCPAddr{} }
