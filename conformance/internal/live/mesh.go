//go:build linux

package live

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	sds "github.com/envoyproxy/go-control-plane/envoy/service/secret/v3"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	corev1 "k8s.io/api/core/v1"

	"github.com/mesh-audit/mesh-audit/conformance/internal/mesh"
	"github.com/mesh-audit/mesh-audit/conformance/internal/sent"
)

const (
	// ClientAddress is the address of the client outside the cluster.
	ClientAddress = "203.0.113.7"
	// InternetAddress serves all hosts outside the cluster, on ports 80 and 443.
	InternetAddress = "192.0.2.10"
	proxyUser       = 1337
	startLimit      = 90 * time.Second
)

// Options name the programs that run a mesh.
type Options struct {
	Envoy    string   // the path of the binary
	IPTables []string // the command that runs istio-iptables
	Dir      string   // an empty directory for sockets and logs
	Ztunnel  string   // the path of the binary
	CNIRules string   // the file with the iptables rules of an ambient pod
	Workers  int      // 0 means 2
}

// Mesh is a running mesh. It stops when the process exits.
type Mesh struct {
	Options
	withoutLogs       bool // they take memory
	authority         *authority
	pods              []*pod
	services          []*corev1.Service
	names             map[string]string // DNS names and their addresses
	outside, internet *host
}

type pod struct {
	*corev1.Pod
	*host
	proxy  *sent.Proxy // nil: it has none
	server *xdsServer
	envoy  *exec.Cmd
	cni    *net.UnixConn // of a ztunnel; it must stay open
}

func (p *pod) id() string { return p.Namespace + "/" + p.Name }

// Start runs the Pods and Services among some objects. It returns when every proxy is ready.
func Start(ctx context.Context, o Options, objects []mesh.Object, proxies []*sent.Proxy) (m *Mesh, err error) {
	m = &Mesh{Options: o, names: map[string]string{}}
	if err := m.prepare(); err != nil {
		return nil, err
	}
	if err := m.addHosts(objects, proxies); err != nil {
		return nil, err
	}
	if err := errors.Join(m.addServices(objects), replaceResolver(o.Dir, m.names), m.serveDNS(),
		m.startApplication("internet", m.internet, 80, 443)); err != nil {
		return nil, err
	}
	for _, p := range m.pods {
		if err := m.startPod(ctx, p); err != nil {
			return nil, fmt.Errorf("pod %s: %w", p.id(), err)
		}
	}
	for _, p := range m.pods {
		if err := m.waitUntilReady(ctx, p); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// prepare sets up the router, the CA and a directory in which Envoy's user can run the binary and write logs.
func (m *Mesh) prepare() (err error) {
	if err := becomeRouter(); err != nil {
		return err
	}
	if m.authority, err = newAuthority(); err != nil || m.Envoy == "" {
		return err
	}
	reachable := filepath.Join(m.Dir, "envoy")
	if err := errors.Join(os.Chmod(m.Dir, 0o777), writeShared(reachable, nil), //nolint:gosec // test data only
		syscall.Mount(m.Envoy, reachable, "", syscall.MS_BIND, "")); err != nil {
		return fmt.Errorf("mounting %s: %w", m.Envoy, err)
	}
	m.Envoy = reachable
	return nil
}

func (m *Mesh) addHosts(objects []mesh.Object, proxies []*sent.Proxy) (err error) {
	if m.outside, err = newHost("outside", ClientAddress); err != nil {
		return err
	}
	if m.internet, err = newHost("internet", InternetAddress); err != nil {
		return err
	}
	for _, o := range objects {
		if o.Kind != "Pod" {
			continue
		}
		p := &pod{Pod: &corev1.Pod{}}
		if err := json.Unmarshal(o.JSON, p.Pod); err != nil {
			return fmt.Errorf("%s: %w", o, err)
		}
		for _, proxy := range proxies {
			if proxy.Name == p.id() {
				p.proxy = proxy
			}
		}
		if p.host, err = newHost(fmt.Sprint("pod", len(m.pods)), p.Status.PodIP); err != nil {
			return fmt.Errorf("%s: %w", o, err)
		}
		m.pods = append(m.pods, p)
	}
	return nil
}

// addServices does the work of kube-proxy and DNS. A Service leads to the first pod that it selects, and needs numeric target ports.
func (m *Mesh) addServices(objects []mesh.Object) error {
	rules := []string{"*nat"}
	for _, o := range objects {
		var entry struct{ Spec struct{ Hosts []string } }
		if o.Kind == "ServiceEntry" && json.Unmarshal(o.JSON, &entry) == nil {
			for _, name := range entry.Spec.Hosts {
				m.names[name] = InternetAddress
			}
		}
		if o.Kind != "Service" {
			continue
		}
		svc := &corev1.Service{}
		if err := json.Unmarshal(o.JSON, svc); err != nil {
			return fmt.Errorf("%s: %w", o, err)
		}
		m.services = append(m.services, svc)
		name := svc.Name + "." + svc.Namespace + ".svc.cluster.local"
		for _, p := range m.pods {
			if m.names[name] != "" || !selects(svc, p) {
				continue
			}
			if m.names[name] = svc.Spec.ClusterIP; svc.Spec.ClusterIP == corev1.ClusterIPNone {
				m.names[name] = p.address
				continue
			}
			for _, port := range svc.Spec.Ports {
				rules = append(rules, fmt.Sprintf("-A PREROUTING -p tcp -d %s --dport %d -j DNAT --to-destination %s:%d",
					svc.Spec.ClusterIP, port.Port, p.address, cmp.Or(port.TargetPort.IntVal, port.Port)))
			}
		}
	}
	return run(strings.Join(append(rules, "COMMIT\n"), "\n"), "iptables-restore")
}

func selects(svc *corev1.Service, p *pod) bool {
	for key, value := range svc.Spec.Selector {
		if p.Labels[key] != value {
			return false
		}
	}
	return svc.Namespace == p.Namespace && len(svc.Spec.Selector) > 0
}

func (m *Mesh) startApplication(name string, h *host, ports ...int32) error {
	chain, err := m.authority.issue("")
	if err != nil {
		return err
	}
	certificate, err := tls.X509KeyPair(chain, m.authority.keyPEM)
	if err != nil {
		return err
	}
	return (&application{name, certificate, make(chan net.Conn)}).start(h, ports)
}

func (m *Mesh) startPod(ctx context.Context, p *pod) error {
	var ports []int32
	for _, container := range p.Spec.Containers {
		for _, port := range container.Ports {
			if container.Name != "istio-proxy" {
				ports = append(ports, port.ContainerPort)
			}
		}
	}
	if err := m.startApplication(p.id(), p.host, ports...); err != nil || p.proxy == nil {
		return err
	}
	if p.proxy.Kind == "ztunnel" {
		return m.startZtunnel(ctx, p)
	}
	if p.proxy.Kind == "sidecar" {
		if err := p.do(func() error { return run("", m.IPTables[0], append(m.IPTables[1:], captureFlags(p.Annotations)...)...) }); err != nil {
			return err
		}
	}
	return m.startEnvoy(ctx, p)
}

// captureFlags returns the arguments of istio-iptables, as Istio's injection template does.
func captureFlags(annotations map[string]string) []string {
	setting := func(name, fallback string) string {
		if value, set := annotations["traffic.sidecar.istio.io/"+name]; set {
			return value
		}
		return fallback
	}
	return []string{
		"-p", "15001", "-z", "15006", "-u", fmt.Sprint(proxyUser), "-m", "REDIRECT",
		"-i", setting("includeOutboundIPRanges", "*"), "-x", setting("excludeOutboundIPRanges", ""),
		"-b", setting("includeInboundPorts", "*"), "-d", strings.TrimSuffix("15090,15021,15020,"+setting("excludeInboundPorts", ""), ","),
		"-q", setting("includeOutboundPorts", ""), "-o", setting("excludeOutboundPorts", ""),
	}
}

// file returns the path of one of a pod's files.
func (m *Mesh) file(p *pod, extension string) string {
	return filepath.Join(m.Dir, p.address+extension)
}

func (m *Mesh) startEnvoy(ctx context.Context, p *pod) error {
	all := &discovery.DeltaDiscoveryResponse{}
	accessLog := m.file(p, ".access")
	if m.withoutLogs {
		accessLog = ""
	}
	if err := errors.Join(proto.Unmarshal(p.proxy.Resources, all), adapt(all, accessLog)); err != nil {
		return err
	}
	p.server = &xdsServer{resources: all.GetResources(), secret: func(name string) (*anypb.Any, error) {
		return m.authority.secret(name, p.proxy.Identity)
	}}
	socket, err := net.ListenUnix("unix", &net.UnixAddr{Name: m.file(p, ".sock")})
	if err != nil {
		return err
	}
	server := grpc.NewServer()
	discovery.RegisterAggregatedDiscoveryServiceServer(server, p.server)
	sds.RegisterSecretDiscoveryServiceServer(server, p.server)
	go func() { _ = server.Serve(socket) }() // ends with the process

	bootstrap, err := adaptBootstrap(p.proxy.Bootstrap, m.file(p, ".sock"))
	if err != nil {
		return err
	}
	log, err := os.Create(m.file(p, ".log"))
	if err = errors.Join(err, writeShared(m.file(p, ".json"), bootstrap), os.Chown(m.file(p, ".sock"), proxyUser, proxyUser)); err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	p.envoy = exec.CommandContext(ctx, m.Envoy, "-c", m.file(p, ".json"), "--disable-hot-restart", "--allow-unknown-static-fields",
		"--concurrency", fmt.Sprint(cmp.Or(m.Workers, 2)), "--file-flush-interval-msec", "100", "-l", "warning")
	p.envoy.Env, p.envoy.Stderr = []string{}, log
	p.envoy.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: proxyUser, Gid: proxyUser}}
	return p.do(p.envoy.Start)
}

func (m *Mesh) waitUntilReady(ctx context.Context, p *pod) error {
	url, ready := "http://127.0.0.1:15000/ready", "LIVE"
	if p.cni != nil {
		url, ready = "http://127.0.0.1:15021/healthz/ready", "ready"
	}
	for start := time.Now(); p.proxy != nil; time.Sleep(100 * time.Millisecond) {
		if text, err := p.get(ctx, url); err == nil && strings.HasPrefix(text, ready) {
			break
		}
		if time.Since(start) > startLimit {
			return fmt.Errorf("the proxy of %s is not ready after %s:\n%s", p.id(), startLimit, m.logTail(p))
		}
	}
	return nil
}

func (m *Mesh) logTail(p *pod) string {
	log, err := os.ReadFile(m.file(p, ".log"))
	if err != nil {
		return err.Error()
	}
	const tail = 4 << 10
	return string(log[max(0, len(log)-tail):])
}

// Rejections returns the errors with which proxies rejected their configuration.
func (m *Mesh) Rejections() (errs []string) {
	for _, p := range m.pods {
		if p.server != nil {
			p.server.mutex.Lock()
			errs = append(errs, p.server.rejections...)
			p.server.mutex.Unlock()
		}
	}
	return errs
}

// pod returns the first pod whose "namespace/name" starts with a name, such as that of its workload.
func (m *Mesh) pod(name string) (*pod, error) {
	for _, p := range m.pods {
		if p.id() == name || strings.HasPrefix(p.id(), name+"-") {
			return p, nil
		}
	}
	return nil, fmt.Errorf("the mesh has no pod %s", name)
}
