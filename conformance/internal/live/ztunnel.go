//go:build linux

package live

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/miekg/dns"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"
	ca "istio.io/api/security/v1alpha1"
	"istio.io/istio/pkg/zdsapi"
)

// attempts makes it unlikely (0.006%) that random load balancing misses one of three endpoints.
const attempts = 24

// startZtunnel runs a ztunnel in in-pod mode, as Istio's chart does.
func (m *Mesh) startZtunnel(ctx context.Context, p *pod) error {
	istiod, err := m.serveZtunnel(p)
	if err != nil {
		return err
	}
	socket, root := m.file(p, ".sock"), m.file(p, ".pem")
	cni, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: socket})
	if err != nil {
		return err
	}
	log, err := os.Create(m.file(p, ".log"))
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, m.Ztunnel, "proxy", "ztunnel")
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, []string{
		"XDS_ADDRESS=" + istiod, "CA_ADDRESS=" + istiod, "XDS_ROOT_CA=" + root, "CA_ROOT_CA=" + root, "INPOD_UDS=" + socket,
		"NODE_NAME=" + p.Spec.NodeName, "POD_NAME=" + p.Name, "POD_NAMESPACE=" + p.Namespace, "INSTANCE_IP=" + p.address, "RUST_LOG=warn",
	}
	if err := errors.Join(writeShared(root, m.authority.rootPEM), p.do(cmd.Start), log.Close()); err != nil {
		return err
	}
	if err := m.enrollPods(p, cni); err != nil {
		return fmt.Errorf("%w\n%s", err, m.logTail(p))
	}
	return nil
}

// serveZtunnel serves a ztunnel's configuration and certificates, and returns the server's URL.
func (m *Mesh) serveZtunnel(p *pod) (string, error) {
	all, address := &discovery.DeltaDiscoveryResponse{}, net.ParseIP(routerAddress)
	chain, err := m.authority.sign(&x509.Certificate{IPAddresses: []net.IP{address}})
	if err = errors.Join(err, proto.Unmarshal(p.proxy.Resources, all)); err != nil {
		return "", err
	}
	certificate, err := tls.X509KeyPair(chain, m.authority.keyPEM)
	if err != nil {
		return "", err
	}
	listener, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: address})
	if err != nil {
		return "", err
	}
	p.server = &xdsServer{resources: all.GetResources()}
	server := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&certificate)))
	discovery.RegisterAggregatedDiscoveryServiceServer(server, p.server)
	ca.RegisterIstioCertificateServiceServer(server, m.authority)
	go func() { _ = server.Serve(listener) }() // ends with the process
	return "https://" + listener.Addr().String(), nil
}

// enrollPods does the work of istio-cni: it redirects the ambient pods of a node, and passes their namespaces to its ztunnel.
func (m *Mesh) enrollPods(ztunnel *pod, listener *net.UnixListener) (err error) {
	deadline := time.Now().Add(startLimit)
	if err := listener.SetDeadline(deadline); err != nil {
		return err
	}
	if ztunnel.cni, err = listener.AcceptUnix(); err != nil {
		return err
	}
	if err := errors.Join(ztunnel.cni.SetDeadline(deadline), receiveZDS(ztunnel.cni, &zdsapi.ZdsHello{})); err != nil {
		return err
	}
	for _, p := range m.pods {
		if p.Spec.NodeName == ztunnel.Spec.NodeName && p.Annotations["ambient.istio.io/redirection"] == "enabled" {
			if err := p.do(func() error { return m.enroll(p, ztunnel.cni) }); err != nil {
				return err
			}
		}
	}
	done := &zdsapi.WorkloadRequest_SnapshotSent{SnapshotSent: &zdsapi.SnapshotSent{}}
	return sendZDS(ztunnel.cni, &zdsapi.WorkloadRequest{Payload: done}, nil)
}

// enroll must run in the pod's namespace.
func (m *Mesh) enroll(p *pod, conn *net.UnixConn) error {
	golden, err := os.ReadFile(m.CNIRules)
	if err != nil {
		return err
	}
	namespace, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	rules := strings.NewReplacer("iptables-save\n", "", "ip6tables-save\n", "", "* ", "*").Replace(string(golden)) + "\n"
	info := &zdsapi.WorkloadInfo{Name: p.Name, Namespace: p.Namespace, ServiceAccount: p.Spec.ServiceAccountName}
	add := &zdsapi.WorkloadRequest_Add{Add: &zdsapi.AddWorkload{Uid: p.id(), WorkloadInfo: info}}
	return errors.Join(run(rules, "iptables-restore", "--noflush"),
		ip("route add local 0.0.0.0/0 dev lo table 100", "rule add fwmark 0x111/0xfff lookup 100 priority 32764"),
		sendZDS(conn, &zdsapi.WorkloadRequest{Payload: add}, unix.UnixRights(int(namespace.Fd()))), namespace.Close())
}

func sendZDS(conn *net.UnixConn, request *zdsapi.WorkloadRequest, rights []byte) error {
	message, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	if _, _, err := conn.WriteMsgUnix(message, rights, nil); err != nil {
		return err
	}
	response := &zdsapi.WorkloadResponse{}
	if err := receiveZDS(conn, response); err != nil || response.GetAck().GetError() == "" {
		return err
	}
	return errors.New(response.GetAck().GetError())
}

func receiveZDS(conn *net.UnixConn, message proto.Message) error {
	buffer := make([]byte, 4<<10)
	n, err := conn.Read(buffer)
	return errors.Join(err, proto.Unmarshal(buffer[:n], message))
}

// serveDNS runs the cluster's DNS server, to which ztunnel forwards the names that it does not know.
func (m *Mesh) serveDNS() error {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.ParseIP(routerAddress), Port: 53})
	if err != nil {
		return err
	}
	answer := func(w dns.ResponseWriter, query *dns.Msg) {
		reply, q := new(dns.Msg).SetReply(query), query.Question[0]
		if address := m.names[strings.TrimSuffix(q.Name, ".")]; address == "" {
			reply.Rcode = dns.RcodeNameError
		} else if q.Qtype == dns.TypeA {
			reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: q.Qtype, Class: q.Qclass}, A: net.ParseIP(address)}}
		}
		_ = w.WriteMsg(reply) // the client notices a failure
	}
	go func() { _ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(answer)) }() // ends with the process
	return nil
}

// lookup resolves a fully qualified name through the host's iptables rules.
func (h *host) lookup(name string) (addresses []string, err error) {
	if net.ParseIP(name) != nil {
		return []string{name}, nil
	}
	err = h.do(func() error {
		reply, _, err := (&dns.Client{Timeout: requestLimit}).Exchange(new(dns.Msg).SetQuestion(name+".", dns.TypeA), routerAddress+":53")
		if err != nil {
			return err
		}
		for _, record := range reply.Answer {
			if a, ok := record.(*dns.A); ok {
				addresses = append(addresses, a.A.String())
			}
		}
		return nil
	})
	return addresses, err
}

// Connect opens several connections from a pod to tcp://HOST:PORT. It returns the distinct results: a pod, an address or "failed".
func (m *Mesh) Connect(ctx context.Context, from, url string) (results []string, err error) {
	p, err := m.pod(from)
	if err != nil {
		return nil, err
	}
	name, port, _ := strings.Cut(strings.TrimPrefix(url, "tcp://"), ":")
	addresses, err := p.lookup(name)
	if len(addresses) == 0 {
		return []string{"failed"}, err
	}
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	for i := range attempts {
		result := "failed"
		if conn, err := p.dial(ctx, net.JoinHostPort(addresses[i%len(addresses)], port)); err == nil {
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			if backend := exchangeTCP(conn); backend != nil {
				result = strings.Replace(backend.App, "internet", InternetAddress, 1)
			}
		}
		results = append(results, result)
	}
	slices.Sort(results)
	return slices.Compact(results), ctx.Err()
}
