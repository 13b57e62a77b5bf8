package dependency

import (
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/ignore"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic/timeline"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
)

// Excuse is the reason why an omitted host fails no check.
type Excuse int

// The excuses. If the records of a host have different ones, the first applies.
const (
	NoExcuse     Excuse = iota
	Acknowledged        // the Sidecar's mesh-audit/ignore annotation has an entry for the client and the host
	Harmless            // the passthrough traffic is answered, and loses neither TLS nor a route
	Ended               // the passthrough or black hole traffic has stopped
)

// EndedAfter is longer than the pause of a weekly job.
const EndedAfter = 8 * timeline.Day

// Omission is the use of a host that a Sidecar omits.
type Omission struct {
	Record
	Excuse Excuse
	// Explanation is the reason in the annotation, if the omission is Acknowledged.
	Explanation string
	// NeedsByteCount is true if the traffic is Harmless provided that it gets responses, which its log lines do not show.
	NeedsByteCount bool

	alike []Omission // all uses of the host that have this excuse
}

// ByPort returns one use for each port of the host that has the same excuse. It returns only o if the data shows no port.
func (o Omission) ByPort() []Omission {
	uses := slices.DeleteFunc(slices.Clone(o.alike), func(use Omission) bool { return use.Port == 0 })
	if len(uses) == 0 {
		return []Omission{o}
	}
	slices.SortStableFunc(uses, func(a, b Omission) int { return a.Port - b.Port })
	return slices.CompactFunc(uses, func(a, b Omission) bool { return a.Port == b.Port })
}

// UsesOf returns the records with the same excuse that an acknowledgment of a port would cover.
func (o Omission) UsesOf(port int) (uses []Record) {
	for i := range o.alike {
		if use := &o.alike[i]; use.Port == port || use.Port == 0 {
			uses = append(uses, use.Record)
		}
	}
	return uses
}

// Acknowledgment returns the entry of a Sidecar's annotations for an observed host. An entry can name the host or its address.
func (c *SidecarCheck) Acknowledgment(annotations map[string]string, proxy *mesh.Proxy, r Record) (ignore.Entry, bool) {
	annotation := annotations[result.IgnoreAnnotation]
	if annotation == "" {
		return ignore.Entry{}, false
	}
	destinations := []string{r.Host, r.Name, r.Address}
	if svc := c.Unscoped(proxy).Service(r.Host); svc != nil {
		destinations = append(destinations, svc.AddressesFor(proxy)...)
	}
	for _, destination := range destinations {
		entry, found := ignore.Find(annotation, r.Client.String(), destination, r.Port, r.End)
		if found && entry.Destination != ignore.Unknown {
			return entry, true
		}
	}
	return ignore.Entry{}, false
}

// weigh decides on one of the records of an omitted host. Only observed traffic can have an excuse.
func (c *SidecarCheck) weigh(r Record, all []Record, proxy *mesh.Proxy, s *scope.Scope) Omission {
	o := Omission{Record: r}
	if r.Kind != Observed {
		return o
	}
	entry, isAcknowledged := c.Acknowledgment(s.Sidecar.Annotations, proxy, r)
	showsAnswer := func(other Record) bool {
		isCurrent := other.Quiet <= r.Quiet+timeline.Day
		return other.Answered && isCurrent && (other.Port == r.Port || other.Port == 0 || r.Port == 0)
	}
	switch {
	case isAcknowledged:
		o.Excuse = Acknowledged
		o.Explanation = entry.Reason
	case !r.Passthrough, r.Undated:
	case r.Quiet >= EndedAfter:
		o.Excuse = Ended
	case !passesThrough(s), c.needsProxy(proxy, r, ""):
	case slices.ContainsFunc(all, showsAnswer):
		o.Excuse = Harmless
	case r.ResponseUnknown:
		o.NeedsByteCount = true
		if c.answered[r.Client] {
			o.Excuse = Harmless
		}
	}
	return o
}

// withoutEchoes drops a server's plaintext records if the client reports passthrough traffic to it. They show the same requests,
// but last as long as the server's pod.
func withoutEchoes(ofHost []Record) []Record {
	if !slices.ContainsFunc(ofHost, func(r Record) bool { return r.Passthrough && !r.FromServer() }) {
		return ofHost
	}
	return slices.DeleteFunc(ofHost, func(r Record) bool { return r.FromServer() && r.OnlyPlaintext })
}

func passesThrough(s *scope.Scope) bool {
	policy := s.OutboundPolicy
	return policy == nil || policy.GetMode() != networking.OutboundTrafficPolicy_REGISTRY_ONLY && policy.GetEgressProxy() == nil
}

// needsProxy reports whether importing a host would add mutual TLS, a route or a DestinationRule's TLS, or whether that is unknown.
// Tunnels and the PROXY protocol count too. address is the one that the client connects to, or "" if it is unknown.
func (c *SidecarCheck) needsProxy(proxy *mesh.Proxy, r Record, address string) bool {
	all := c.Unscoped(proxy)
	svc := all.Service(r.Host)
	isUnknown := svc == nil || IsPlaceholder(svc.Service)
	if isUnknown || svc.Resolution == mesh.Alias || redirects(svc.Service, address) {
		return true
	}
	matchesHost := func(pattern string) bool { return hostname.Overlap(pattern, r.Host) }
	if importsRoute(all, func(vs *mesh.VirtualService) bool { return slices.ContainsFunc(vs.Spec.GetHosts(), matchesHost) }) {
		return true
	}
	var policy *networking.TrafficPolicy
	if rule := all.DestinationRule(svc.Service, proxy); rule != nil {
		policy = rule.Spec.GetTrafficPolicy()
	}
	if policy.GetProxyProtocol() != nil || policy.GetTunnel() != nil {
		return true
	}
	return slices.ContainsFunc(svc.Ports, func(port mesh.Port) bool {
		if r.Port != 0 && r.Port != port.Number {
			return false
		}
		if tls := tlsOf(policy, port.Number); tls != nil {
			return tls.GetMode() != networking.ClientTLSSettings_DISABLE
		}
		return mightUseMutualTLS(proxy.View, svc.Service, port)
	})
}

// redirects reports a ServiceEntry that sends traffic to another address or port than the client uses.
func redirects(svc *mesh.Service, address string) bool {
	if svc.Entry == nil {
		return false
	}
	spec := svc.Entry.Spec
	changesPort := func(p *networking.ServicePort) bool {
		return p.GetTargetPort() != 0 && p.GetTargetPort() != p.GetNumber()
	}
	isOtherEndpoint := func(e *networking.WorkloadEntry) bool {
		return e.GetAddress() != svc.Host && e.GetAddress() != address || len(e.GetPorts()) > 0
	}
	hasOtherEndpoint := slices.ContainsFunc(spec.GetEndpoints(), isOtherEndpoint) || spec.GetWorkloadSelector() != nil
	return hasOtherEndpoint || slices.ContainsFunc(spec.GetPorts(), changesPort)
}

// tlsOf returns a port's settings, which replace those of the whole rule.
func tlsOf(policy *networking.TrafficPolicy, port int) *networking.ClientTLSSettings {
	for _, settings := range policy.GetPortLevelSettings() {
		if int(settings.GetPort().GetNumber()) == port {
			return settings.GetTls()
		}
	}
	return policy.GetTls()
}

func mightUseMutualTLS(view *mesh.View, svc *mesh.Service, port mesh.Port) bool {
	endpoints := view.Endpoints.Of(svc.Host, svc.Namespace)
	if len(endpoints) == 0 {
		return len(svc.Selector) > 0 // its pods are not in the input
	}
	return slices.ContainsFunc(endpoints, func(e mesh.Endpoint) bool {
		hasSidecarTLS := e.MTLS && view.MTLSMode(e.Namespace, e.Labels, e.Port) != mesh.MTLSDisable
		return e.PortName == port.Name && (hasSidecarTLS || e.HBONE || e.Ambient)
	})
}
