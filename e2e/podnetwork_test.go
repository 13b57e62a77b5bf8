package e2e

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// podNetwork lets the API server's Service proxy and webhook calls reach servers on loopback, although endpoints cannot have
// a loopback address. It is an egress proxy, as Konnectivity is in a managed cluster.
type podNetwork struct {
	servers sync.Map // loopback addresses by pod or Service IP:PORT
	open    sync.Map // the connections to those servers
	flag    string   // for the API server
}

func startPodNetwork(t *testing.T) *podNetwork {
	dir, err := os.MkdirTemp(scratch, "") // t.TempDir can be too long for the path of a socket
	must(t, err)
	socket := filepath.Join(dir, "egress.sock")
	listener, err := net.Listen("unix", socket)
	must(t, err)
	n := &podNetwork{flag: "egress-selector-config-file=" + write(t, `apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections: [{name: cluster, connection: {proxyProtocol: HTTPConnect, transport: {uds: {udsName: `+socket+`}}}}]`)}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: n}}
	server.Start()
	t.Cleanup(server.Close)
	return n
}

// route gives a pod's address to another server. It ends all connections, because the API server would reuse them.
func (n *podNetwork) route(address, server string) {
	n.servers.Store(address, server)
	for connection := range n.open.Range {
		_ = connection.(net.Conn).Close()
	}
}

func (n *podNetwork) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	address := r.RequestURI
	if server, ok := n.servers.Load(address); ok {
		address = server.(string)
	}
	if !strings.HasPrefix(address, "127.0.0.1:") {
		http.NotFound(w, r)
		return
	}
	server, err := net.Dial("tcp", address)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer func() { _ = server.Close() }()
	n.open.Store(server, nil)
	defer n.open.Delete(server)
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer func() { _ = client.Close() }()
	fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}
