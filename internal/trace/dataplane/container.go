package dataplane

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// containerHop is the application that receives a request, in a pod or outside the cluster. It
// succeeds unless the input shows that the port or the protocol is wrong.
type containerHop struct{}

// application is what the input shows about the process behind a port.
type application struct {
	hasSidecar      bool // the pod has a sidecar that could capture the port
	lacksSidecar    bool // the pod is known to have none
	untranslated    bool // see Network.untranslatedPorts
	stallsPlaintext bool // see stallsPlaintext
	declaresPort    bool
	declaresOthers  bool
	withoutMTLS     Reason // see Network.plaintextAtVM
}

func (containerHop) forward(n *Network, f *Flow) []branch {
	app := n.application(f)
	problem := app.problem(f)
	if n.misdirected(f) {
		problem = OriginalDestination
	} else if f.leavesForAllocatedAddress() {
		problem = AllocatedAddress
	}
	branches := finish(Step{}, problem)
	outcome := &branches[0].step.Outcome
	switch outcome.Reason {
	case MTLSWithoutSidecar, MTLSToExternalHost, TLSToPlaintextPort, OriginalDestination, AllocatedAddress:
		outcome.Flag = "UF"
	case MalformedHTTP2:
		outcome.Status = http.StatusBadRequest // some servers only reset the stream
	case HeadlessTargetPort:
		if (f.Origin != nil || f.Proxied) && f.Protocol != calls.TCP && len(f.TLS) == 0 {
			outcome.Status = http.StatusServiceUnavailable
		}
	default:
		if outcome.Succeeded() && (app.declaresPort || app.declaresOthers) {
			outcome.ContainerPort = int(f.Destination.Port())
		}
	}
	return branches
}

func (containerHop) inspect(n *Network, f *Flow, fp *Fingerprint) {
	addValue(fp, n.application(f))
}

func (n *Network) application(f *Flow) application {
	pod, port := f.At, int(f.Destination.Port())
	app := application{untranslated: n.untranslatedPorts()[f.Destination]}
	if pod == nil {
		app.withoutMTLS = n.plaintextAtVM(f)
	}
	if pod == nil || port == 0 || pod.HasProxy() && IsAgentPort(port) { // port 0 is a Unix socket
		return app
	}
	app.hasSidecar, app.lacksSidecar = pod.HasProxy(), pod.Pod.Proxy == nil && !pod.HostNetwork && !pod.mayBeInjected
	app.stallsPlaintext = stallsPlaintext(pod, port)
	app.declaresPort, app.declaresOthers = DeclaresPort(pod.Pod, port)
	return app
}

// problem returns why the application cannot be expected to handle a flow, or "" if it can.
func (app application) problem(f *Flow) Reason {
	var expected expectations
	layers, meshTLS := len(f.TLS), false
	if f.Origin != nil {
		expected = expectationsOf(f.From.view, f.Origin.Outcome.Cluster)
		meshTLS = calls.OfMesh(f.Endpoint.TLS) && (!f.Proxied || layers > len(f.Origin.Envoy.Upstream.Request.TLS))
	}
	if meshTLS {
		layers--
	}
	switch origination := originationProblem(f); {
	case app.withoutMTLS != "" && !meshTLS && (layers == 0 || !f.TLS[0].Certificate):
		return app.withoutMTLS
	case meshTLS && f.Proxied:
		return MTLSNotTerminated
	case meshTLS && app.hasSidecar:
		return MTLSToExcludedPort
	case meshTLS && app.lacksSidecar:
		return MTLSWithoutSidecar
	case meshTLS && expected.outsideMesh && !mayBeOtherMesh(f.Endpoint):
		return MTLSToExternalHost
	case layers > 1:
		return DoubleTLS
	case origination != "":
		return origination
	case (expected.stalls || app.stallsPlaintext && f.plaintextToSidecar()) && f.Protocol == calls.TCP && layers == 0:
		return ServerFirstStall
	case app.untranslated:
		return HeadlessTargetPort
	case sendsPlaintextHTTP(f) && (expected.tls || expected.external && endpointPort(f.Endpoint) == 443):
		return PlaintextToTLSPort
	case f.ForbiddenHeader() != "":
		return MalformedHTTP2
	case f.Protocol == calls.HTTP2 && f.Header.Get("Upgrade") != "":
		return UpgradeOverHTTP2
	case app.declaresOthers && !app.declaresPort:
		return UndeclaredPort
	}
	return ""
}

// expectations is what a service's definition says about its servers.
type expectations struct {
	tls      bool // the port is declared as TLS or HTTPS
	external bool // MESH_EXTERNAL
	stalls   bool // see StallsOnDetection
	// outsideMesh marks external servers that are found by DNS. istiod disables automatic mTLS for
	// them, but not the ISTIO_MUTUAL mode of a DestinationRule (Istio cluster_tls.go).
	outsideMesh bool
}

func expectationsOf(view *mesh.View, cluster string) expectations {
	backend := backendOf(cluster)
	services := view.ServicesByHost(backend.Host)
	e := expectations{outsideMesh: len(services) > 0}
	for _, svc := range services {
		e.outsideMesh = e.outsideMesh && svc.Entry != nil && svc.External && svc.Resolution != mesh.ClientSideLB
		if port := svc.Port(backend.Port); port != nil {
			e.tls, e.external = e.tls || port.Protocol.IsTLS(), e.external || svc.External
			e.stalls = e.stalls || StallsOnDetection(view, svc, port)
		}
	}
	return e
}

// mayBeOtherMesh reports whether an endpoint can belong to a mesh with the same root certificate:
// it has a custom SNI, or uses the port of east-west gateways.
func mayBeOtherMesh(e *calls.Endpoint) bool {
	const eastWestPort = 15443
	return !strings.HasPrefix(e.TLS.GetSni(), "outbound_.") || endpointPort(e) == eastWestPort
}

// endpointPort also works for an endpoint that has a DNS name instead of an address.
func endpointPort(e *calls.Endpoint) uint32 {
	return e.Message.GetEndpoint().GetAddress().GetSocketAddress().GetPortValue()
}

// sendsPlaintextHTTP reports whether a proxy sent HTTP with no TLS other than the mesh's own.
func sendsPlaintextHTTP(f *Flow) bool {
	if f.Origin == nil {
		return false
	}
	sent := &f.Origin.Envoy.Upstream.Request
	return sent.Protocol != calls.TCP && len(sent.TLS) == 0 && (f.Endpoint.TLS == nil || calls.OfMesh(f.Endpoint.TLS))
}

// auxiliaryPortNames mark ports that manifests often declare without declaring the main port.
var auxiliaryPortNames = []string{"metric", "prom", "health", "probe", "admin", "debug"}

// DeclaresPort reports whether a pod's containers declare a port, and whether they declare any
// other application port. Declarations are optional, but most pods that have some have all.
func DeclaresPort(pod *snapshot.Pod, port int) (declared, others bool) {
	if pod == nil || pod.HostNetwork {
		return false, false
	}
	for _, p := range pod.Ports {
		if p.Port == port {
			declared = true
		} else if p.Container != "istio-proxy" {
			others = others || !slices.ContainsFunc(auxiliaryPortNames, func(word string) bool { return strings.Contains(p.Name, word) })
		}
	}
	return declared, others
}

// untranslatedPorts returns the pod ports that clients of a headless Service connect to in vain.
// Nothing translates the port of such a Service to its targetPort.
func (n *Network) untranslatedPorts() map[netip.AddrPort]bool {
	x := n.services()
	if x.untranslated != nil {
		return x.untranslated
	}
	x.untranslated = map[netip.AddrPort]bool{}
	namespaces := map[string]bool{}
	for _, svc := range x.all {
		if !svc.Headless() {
			continue
		}
		namespaces[svc.Namespace] = true
		for _, record := range svc.addressRecords() {
			pod := n.pods().byAddress[record.Address.Addr()]
			for _, port := range svc.Spec.Ports {
				if pod == nil || !slices.ContainsFunc(pod.Ports, func(p snapshot.ContainerPort) bool { return p.Port == int(port.Port) }) {
					x.untranslated[netip.AddrPortFrom(record.Address.Addr(), uint16(port.Port))] = true
				}
			}
		}
	}
	for namespace := range namespaces {
		for _, svc := range x.byNamespace[namespace] {
			for i := range svc.Spec.Ports {
				for _, target := range svc.endpoints(&svc.Spec.Ports[i]) {
					delete(x.untranslated, target.Address)
				}
			}
		}
	}
	return x.untranslated
}
