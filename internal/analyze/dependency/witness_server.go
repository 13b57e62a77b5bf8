package dependency

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// serverIsWitness reports whether the proxy that receives a request from the client would have recorded it.
func (w *Witnesses) serverIsWitness(r Request, step *dataplane.Step) bool {
	pod := step.Flow.At
	kind := w.kindAt(r, step)
	kind.Inbound = !pod.IsGateway()
	return w.evidenceOf(pod, kind).ShowsAbsence() && w.showsAbsence(step, kind)
}

// showsAbsence reports whether a reporting server has no series that might include a request without naming its client and host.
func (w *Witnesses) showsAbsence(step *dataplane.Step, kind traffic.Kind) bool {
	pod := step.Flow.At
	if pod.IsGateway() { // it reports itself as the client
		host := step.Backend().Host
		return host != "" && !w.seen.Called(host, []string{WorkloadName(pod)})
	}
	hosts := w.serverHosts(step)
	if !namesService(step, hosts) && w.base.Coverage().HasUnnamedTraffic(pod.Proxy(), kind) {
		return false
	}
	hasUnknownClient := func(host string) bool { return w.seen.Called(host, []string{traffic.UnknownClient}) }
	return namesClient(step.Flow) || !slices.ContainsFunc(hosts, hasUnknownClient)
}

// namesClient reports whether a connection has the client's mesh identity.
func namesClient(f *dataplane.Flow) bool {
	return f.Tunnel != nil || f.Request.Source.Principal != "" || f.Endpoint != nil && calls.OfMesh(f.Endpoint.TLS)
}

// namesService reports whether a server's series has a Service. ztunnel guesses it from the port, if only one Service has that port
// (github.com/istio/ztunnel, guess_inbound_service in src/proxy.rs).
func namesService(step *dataplane.Step, hosts []string) bool {
	if step.Envoy == nil {
		return len(hosts) == 1
	}
	return len(hosts) > 0 && !strings.HasPrefix(step.Envoy.Outcome.Cluster, "InboundPassthrough")
}

type podPort struct {
	pod  *dataplane.Pod
	port int
}

// serverHosts returns the services under which a server's proxy can report a request.
func (w *Witnesses) serverHosts(step *dataplane.Step) []string {
	pod := step.Flow.At
	switch {
	case pod.IsGateway():
		return nil
	case pod.IsWaypoint() && step.Backend().Host != "":
		return []string{step.Backend().Host}
	}
	key := podPort{pod, int(step.Flow.Destination.Port())}
	hosts, known := w.servicesAt[key]
	if !known {
		hosts = w.findServicesAt(key)
		w.servicesAt[key] = hosts
	}
	return hosts
}

func (w *Witnesses) findServicesAt(at podPort) (hosts []string) {
	proxy := at.pod.Proxy()
	if at.pod.HasProxy() {
		for _, target := range proxy.Targets {
			if target.TargetPort == at.port {
				hosts = append(hosts, target.Service.Host)
			}
		}
		return hosts
	}
	leadsThere := func(e mesh.Endpoint) bool { return e.Port == at.port && slices.Contains(proxy.IPs, e.Address) }
	for _, svc := range w.base.Hosts(proxy.View).ByNamespace[proxy.Namespace] {
		if slices.ContainsFunc(proxy.View.Endpoints.Of(svc.Host, svc.Namespace), leadsThere) {
			hosts = append(hosts, svc.Host)
		}
	}
	return hosts
}
