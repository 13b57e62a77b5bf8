//go:build linux

// Package live runs a mesh on real proxies, with istiod's configuration and Istio's iptables rules. Each pod has a network
// namespace. The calling process is their router, and must itself run in namespaces that have no way out: see Isolate.
package live

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// routerAddress is the default gateway of every host.
const routerAddress = "198.18.0.1"

// Isolate makes a command run in new network, mount and process namespaces. All its children end with it.
func Isolate(cmd *exec.Cmd) *exec.Cmd {
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL,
	}
	return cmd
}

// becomeRouter refuses to change a network that the process shares with others.
func becomeRouter() error {
	interfaces, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 || os.Getpid() != 1 {
			return errors.New("a live mesh must run in its own namespaces")
		}
	}
	if err := unix.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		return fmt.Errorf("mounting /proc: %w", err)
	}
	return errors.Join(ip("link set lo up", "addr add "+routerAddress+"/32 dev lo"), sysctl("ip_forward", "1"))
}

func sysctl(name, value string) error {
	return os.WriteFile("/proc/sys/net/ipv4/"+name, []byte(value), 0o600)
}

func run(input, program string, args ...string) error {
	cmd := exec.CommandContext(context.Background(), program, args...)
	cmd.Stdin = strings.NewReader(input)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, output)
	}
	return nil
}

func ip(commands ...string) error { return run(strings.Join(commands, "\n")+"\n", "ip", "-batch", "-") }

// host is a network namespace. One thread stays in it, and creates the host's sockets and processes.
type host struct {
	address string
	tasks   chan func()
}

// newHost connects a new namespace to the router through the given device.
func newHost(device, address string) (*host, error) {
	h := &host{address: address, tasks: make(chan func())}
	go func() {
		runtime.LockOSThread()
		for task := range h.tasks {
			task()
		}
	}()
	var thread int
	if err := h.do(func() error { thread = unix.Gettid(); return unix.Unshare(unix.CLONE_NEWNET) }); err != nil {
		return nil, err
	}
	if err := ip(fmt.Sprintf("link add name %s type veth peer name eth0 netns %d", device, thread),
		"addr add "+routerAddress+"/32 dev "+device, "link set "+device+" up", "route add "+address+"/32 dev "+device); err != nil {
		return nil, err
	}
	return h, h.do(func() error {
		return errors.Join(sysctl("ip_unprivileged_port_start", "0"), ip("link set lo up", "link set eth0 up",
			"addr add "+address+"/32 dev eth0", "route add default via "+routerAddress+" dev eth0 onlink"))
	})
}

// do runs a function in the host's namespace.
func (h *host) do(task func() error) error {
	done := make(chan error)
	h.tasks <- func() { done <- task() }
	return <-done
}

// dial connects from the host to a literal address.
func (h *host) dial(ctx context.Context, address string) (conn net.Conn, err error) {
	err = h.do(func() error {
		conn, err = new(net.Dialer).DialContext(ctx, "tcp4", address)
		return err
	})
	return conn, err
}

// replaceResolver makes proxies resolve only the given names, which map to addresses.
func replaceResolver(dir string, names map[string]string) error {
	var hosts strings.Builder
	for name, address := range names {
		fmt.Fprintln(&hosts, address, name)
	}
	for file, text := range map[string]string{"hosts": hosts.String(), "resolv.conf": "nameserver " + routerAddress + "\n"} {
		own := filepath.Join(dir, file)
		if err := errors.Join(writeShared(own, []byte(text)), unix.Mount(own, "/etc/"+file, "", unix.MS_BIND, "")); err != nil {
			return fmt.Errorf("replacing /etc/%s: %w", file, err)
		}
	}
	return nil
}

// writeShared writes a file that Envoy's user can read.
func writeShared(name string, content []byte) error {
	return os.WriteFile(name, content, 0o644) //nolint:gosec // test data only
}
