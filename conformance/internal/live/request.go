//go:build linux

package live

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	requestLimit = 30 * time.Second
	concurrency  = 8
	// greetingLimit exceeds Envoy's default timeout for listener filters, 15 seconds.
	greetingLimit = 17 * time.Second
)

// Request is a request in the terms of "mesh-audit explain", with its result.
type Request struct {
	From   string `json:"from"` // a workload; a gateway means its external client
	URL    string `json:"url"`  // SCHEME://HOST:PORT/PATH, with http, https, grpc or tcp
	Method string `json:"method,omitempty"`
	// Headers are sent in the order of their names. Names that differ in case repeat a header.
	Headers  map[string]string `json:"headers,omitempty"`
	Client   string            `json:"client,omitempty"` // ClientAddress, for a gateway
	Observed Observed          `json:"observed"`
}

// Observed is what the client, the backend and the access logs show.
type Observed struct {
	Status      int      `json:"status"` // 0: there is no response
	Flags       []string `json:"flags"`
	Details     []string `json:"details"`
	Clusters    []string `json:"clusters"`
	Location    string   `json:"location,omitempty"`
	GRPCStatus  string   `json:"grpc-status,omitempty"`
	AllowOrigin string   `json:"access-control-allow-origin,omitempty"`
	Backend     *Backend `json:"backend,omitempty"`
}

// Send sends requests and sets their Observed fields. It can be called once.
func (m *Mesh) Send(ctx context.Context, requests []Request) error {
	errs, slots := make([]error, len(requests)), make(chan struct{}, concurrency)
	probes := make([]int, len(requests))
	var group sync.WaitGroup
	for i := range requests {
		slots <- struct{}{}
		group.Go(func() {
			defer func() { <-slots }()
			for _, probes[i] = range []int{i, i + len(requests), i + 2*len(requests)} { // a busy machine can cause a timeout
				if errs[i] = m.send(ctx, &requests[i], probes[i]); requests[i].Observed.Status != http.StatusGatewayTimeout {
					break
				}
			}
		})
	}
	group.Wait()
	// An invalid HTTP/2 request closes a connection that other requests share, so each failure is repeated alone.
	for i := range requests {
		if seen := &requests[i].Observed; errs[i] == nil && (seen.Status > http.StatusNotFound && seen.Status != http.StatusGatewayTimeout ||
			cmp.Or(seen.GRPCStatus, "0") != "0" || seen.Status == 0 && seen.Backend == nil) {
			probes[i] = i + 3*len(requests)
			errs[i] = m.send(ctx, &requests[i], probes[i])
		}
	}
	time.Sleep(time.Second) // lets Envoy flush its logs
	logs, err := m.accessLogs()
	for i := range requests {
		requests[i].Observed.addLog(logs[strconv.Itoa(probes[i])])
	}
	return errors.Join(append(errs, err)...)
}

// ContainerLogs returns the access logs that the mesh's own configuration enables, as kubectl logs --prefix prints them.
func (m *Mesh) ContainerLogs() (logs []byte, err error) {
	for _, p := range m.pods {
		text, err := os.ReadFile(m.file(p, ".access.stdout"))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		for line := range bytes.Lines(text) {
			logs = fmt.Appendf(logs, "[pod/%s/istio-proxy] %s", p.Name, line)
		}
	}
	return logs, nil
}

func (m *Mesh) accessLogs() (map[string][]logEntry, error) {
	byProbe := map[string][]logEntry{}
	for _, p := range m.pods {
		text, err := os.ReadFile(m.file(p, ".access"))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		for line := range bytes.Lines(text) {
			var entry logEntry
			if err := json.Unmarshal(line, &entry); err != nil {
				return nil, fmt.Errorf("the access log of %s: %w", p.id(), err)
			}
			byProbe[entry.Probe] = append(byProbe[entry.Probe], entry)
		}
	}
	return byProbe, nil
}

func (o *Observed) addLog(entries []logEntry) {
	o.Flags, o.Details, o.Clusters = []string{}, []string{}, []string{}
	for _, e := range entries {
		o.Flags = append(o.Flags, strings.FieldsFunc(e.Flags, func(c rune) bool { return c == ',' || c == '-' })...)
		details, _, _ := strings.Cut(e.Details, "|") // the rest is a long TLS error
		if o.Details = append(o.Details, details); strings.HasPrefix(e.Cluster, "outbound") {
			o.Clusters = append(o.Clusters, e.Cluster)
		}
	}
}

// route returns the host that sends a request, and the address that it connects to.
func (m *Mesh) route(from, name, port string) (*host, string, error) {
	p, err := m.pod(from)
	if err != nil {
		return nil, "", err
	}
	if p.proxy != nil && p.proxy.Kind == "router" {
		for _, svc := range m.services {
			if selects(svc, p) {
				return m.outside, net.JoinHostPort(svc.Spec.ClusterIP, port), nil
			}
		}
		return nil, "", fmt.Errorf("gateway %s has no Service", from)
	}
	address := cmp.Or(m.names[name+"."+p.Namespace+".svc.cluster.local"], m.names[name+".svc.cluster.local"], m.names[name], InternetAddress)
	return p.host, net.JoinHostPort(address, port), nil
}

// send returns an error only for a request that it cannot send. A failed connection is a result.
func (m *Mesh) send(ctx context.Context, r *Request, probe int) error {
	scheme, rest, _ := strings.Cut(r.URL, "://")
	authority, path, _ := strings.Cut(rest, "/")
	name, port, _ := strings.Cut(authority, ":")
	client, address, err := m.route(r.From, name, cmp.Or(port, map[string]string{"http": "80", "https": "443"}[scheme]))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	r.Observed = Observed{}
	if conn, err := client.dial(ctx, address); err == nil {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		header := map[string]string{probeHeader: strconv.Itoa(probe)}
		maps.Copy(header, r.Headers)
		switch scheme {
		case "tcp":
			if greetsFirst(port) {
				r.Observed.Backend = awaitGreeting(conn)
			} else {
				r.Observed.Backend = exchangeTCP(conn)
			}
		case "grpc":
			r.Observed.addResponse(exchangeGRPC(ctx, conn, rest, header))
		case "https":
			secure := tls.Client(conn, &tls.Config{ServerName: name, InsecureSkipVerify: true}) //nolint:gosec // a throwaway certificate
			r.Observed.addResponse(exchangeHTTP(secure, cmp.Or(r.Method, http.MethodGet), authority, "/"+path, header))
		default:
			r.Observed.addResponse(exchangeHTTP(conn, cmp.Or(r.Method, http.MethodGet), authority, "/"+path, header))
		}
	}
	return nil
}

// response is the status and the headers of a response. The zero value means that there is none.
type response struct {
	status int
	header http.Header
}

func (o *Observed) addResponse(r response) {
	o.Status, o.Location, o.GRPCStatus = r.status, r.header.Get("Location"), r.header.Get("Grpc-Status")
	o.AllowOrigin = r.header.Get("Access-Control-Allow-Origin")
	// A denial by an external authorizer has the authorizer's headers.
	if backend := (&Backend{}); json.Unmarshal([]byte(r.header.Get(echoHeader)), backend) == nil && r.status <= http.StatusOK {
		o.Backend = backend
	}
}

func awaitGreeting(conn net.Conn) (backend *Backend) {
	if conn.SetReadDeadline(time.Now().Add(greetingLimit)) != nil || json.NewDecoder(conn).Decode(&backend) != nil {
		return nil
	}
	return backend
}

func exchangeTCP(conn net.Conn) (backend *Backend) {
	if _, err := io.WriteString(conn, "\x00\x01 bytes that are not HTTP\n"); err != nil || json.NewDecoder(conn).Decode(&backend) != nil {
		return nil
	}
	return backend
}

// exchangeHTTP writes the request itself, because net/http does not send invalid ones.
func exchangeHTTP(conn net.Conn, method, authority, path string, header map[string]string) response {
	text := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: %s\r\n", method, path, authority)
	for _, name := range slices.Sorted(maps.Keys(header)) {
		text += name + ": " + header[name] + "\r\n"
	}
	_, _ = io.WriteString(conn, text+"\r\n") // a server can respond before it has read everything
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return response{}
	}
	_ = conn.Close() // otherwise closing the body waits for its end
	_ = r.Body.Close()
	return response{r.StatusCode, r.Header}
}

func exchangeGRPC(ctx context.Context, conn net.Conn, target string, header map[string]string) response {
	transport := &http.Transport{Protocols: &http.Protocols{}, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return conn, nil
	}}
	transport.Protocols.SetUnencryptedHTTP2(true)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+target, http.NoBody)
	if err != nil {
		return response{}
	}
	request.Header.Set("Content-Type", "application/grpc")
	for _, name := range slices.Sorted(maps.Keys(header)) {
		request.Header.Add(name, header[name])
	}
	r, err := transport.RoundTrip(request)
	if err != nil {
		return response{}
	}
	_ = r.Body.Close()
	return response{r.StatusCode, r.Header}
}

// get returns a page that a proxy serves in the host's namespace.
func (h *host) get(ctx context.Context, url string) (string, error) {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
		return h.dial(ctx, address)
	}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return "", err
	}
	r, err := (&http.Client{Transport: transport, Timeout: requestLimit}).Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = r.Body.Close() }()
	text, err := io.ReadAll(r.Body)
	return string(text), err
}
