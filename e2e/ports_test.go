package e2e

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"sync/atomic"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

// A server binds its port seconds after the test chose it. Meanwhile, the kernel can give any ephemeral port to another
// socket, so servers use lower ports. By default, the ephemeral range starts at 32768 on Linux and at 49152 on macOS.
const (
	firstServerPort = 20000
	serverPortCount = 10000
)

var portsTried atomic.Int64

// nextServerAddress returns an unused HOST:PORT on the loopback interface.
func nextServerAddress(ctx context.Context) (string, error) {
	offset := int64(os.Getpid()) * 997 // keeps concurrent test processes apart
	var lastErr error
	for range serverPortCount {
		port := firstServerPort + (offset+portsTried.Add(1))%serverPortCount
		address := fmt.Sprint("127.0.0.1:", port)
		listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
		if err == nil {
			return address, listener.Close()
		}
		lastErr = err
	}
	return "", fmt.Errorf("find an unused port: %w", lastErr)
}

func serverAddress(t testing.TB) string {
	t.Helper()
	address, err := nextServerAddress(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return address
}

// assignAddresses sets the addresses of etcd and the API server. envtest would choose ephemeral ports, and keep them when it retries.
func assignAddresses(plane *envtest.ControlPlane) error {
	etcdAddress, err := nextServerAddress(context.Background())
	if err != nil {
		return err
	}
	plane.Etcd = &envtest.Etcd{URL: &url.URL{Scheme: "http", Host: etcdAddress}}
	apiAddress, err := nextServerAddress(context.Background())
	if err != nil {
		return err
	}
	server := plane.GetAPIServer()
	server.Address, server.Port, err = net.SplitHostPort(apiAddress)
	return err
}

func TestServerAddressesAreDistinctAndNotEphemeral(t *testing.T) {
	const firstEphemeralPort = 32768 // the default of net.ipv4.ip_local_port_range
	seen := map[int]bool{}
	for range 50 {
		address, err := net.ResolveTCPAddr("tcp", serverAddress(t))
		if err != nil {
			t.Fatal(err)
		}
		if seen[address.Port] || address.Port >= firstEphemeralPort {
			t.Fatalf("port %d is repeated or ephemeral", address.Port)
		}
		seen[address.Port] = true
	}
}
