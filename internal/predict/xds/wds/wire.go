package wds

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

// encoder appends protobuf fields. Like proto3, it omits singular scalars that are zero.
type encoder []byte

func (e *encoder) number(field protowire.Number, value uint32) {
	if value != 0 {
		*e = protowire.AppendVarint(protowire.AppendTag(*e, field, protowire.VarintType), uint64(value))
	}
}

// flag also encodes an enum with the values 0 and 1.
func (e *encoder) flag(field protowire.Number, value bool) {
	if value {
		e.number(field, 1)
	}
}

func (e *encoder) text(field protowire.Number, value string) {
	if value != "" {
		e.texts(field, value)
	}
}

func (e *encoder) texts(field protowire.Number, values ...string) {
	for _, value := range values {
		*e = protowire.AppendString(protowire.AppendTag(*e, field, protowire.BytesType), value)
	}
}

func (e *encoder) ip(field protowire.Number, ip netip.Addr) {
	*e = protowire.AppendBytes(protowire.AppendTag(*e, field, protowire.BytesType), ip.AsSlice())
}

func (e *encoder) message(field protowire.Number, body func()) {
	*e = protowire.AppendTag(*e, field, protowire.BytesType)
	start := len(*e)
	body()
	var length [binary.MaxVarintLen64]byte
	*e = slices.Insert(*e, start, protowire.AppendVarint(length[:0], uint64(len(*e)-start))...)
}

func (e *encoder) packed(field protowire.Number, values []uint32) {
	if len(values) == 0 {
		return
	}
	e.message(field, func() {
		for _, value := range values {
			*e = protowire.AppendVarint(*e, uint64(value))
		}
	})
}

// addressSize returns the size of the istio.workload.Address that wraps a Workload or Service of the given size.
func addressSize(size int) int { return 1 + protowire.SizeBytes(size) }

// Marshal returns the message's wire format.
func (w *Workload) Marshal() []byte { return w.AppendTo(nil) }

// AppendTo appends the message's wire format to buffer.
func (w *Workload) AppendTo(buffer []byte) []byte {
	e := encoder(buffer)
	e.text(1, w.Name)
	e.text(2, w.Namespace)
	for _, ip := range w.Addresses {
		e.ip(3, ip)
	}
	e.text(4, w.Network)
	e.flag(5, w.HBONE)
	e.text(6, w.TrustDomain)
	e.text(7, w.ServiceAccount)
	e.gateway(8, w.Waypoint)
	e.text(9, w.Node)
	e.text(10, w.CanonicalName)
	e.text(11, w.CanonicalRevision)
	e.number(12, w.WorkloadType)
	e.text(13, w.WorkloadName)
	e.flag(14, w.NativeTunnel)
	e.texts(16, w.AuthorizationPolicies...)
	e.flag(17, w.Unhealthy)
	e.text(18, w.ClusterID)
	e.networkGateway(19, w.NetworkGateway)
	e.text(20, w.UID)
	e.text(21, w.Hostname)
	for _, served := range w.Services {
		e.message(22, func() {
			e.text(1, served.Service.ResourceName())
			e.message(2, func() { e.ports(1, served.Ports) })
		})
	}
	if tunnel := w.ApplicationTunnel; tunnel != nil {
		e.message(23, func() {
			e.flag(1, tunnel.ProxyProtocol)
			e.number(2, tunnel.Port)
		})
	}
	if w.Locality != nil {
		e.message(24, func() {
			e.text(1, w.Locality.Region)
			e.text(2, w.Locality.Zone)
			e.text(3, w.Locality.Subzone)
		})
	}
	e.flag(25, w.HostNetwork)
	if w.Capacity > 0 {
		e.message(27, func() { e.number(1, w.Capacity) })
	}
	return e
}

// Marshal returns the message's wire format.
func (s *Service) Marshal() []byte {
	var e encoder
	e.text(1, s.Name)
	e.text(2, s.Namespace)
	e.text(3, s.Hostname)
	for _, address := range s.AllAddresses() {
		e.networkAddress(4, address.Network, address.Prefix)
	}
	e.ports(5, s.Ports)
	e.texts(6, s.SubjectAltNames...)
	e.gateway(7, s.Waypoint)
	if lb := s.LoadBalancing; lb.Mode != 0 || lb.AllowUnhealthy {
		e.message(8, func() {
			e.packed(1, lb.RoutingPreference)
			e.number(2, uint32(lb.Mode))
			e.flag(3, lb.AllowUnhealthy)
		})
	}
	e.number(9, uint32(s.IPFamilies))
	e.flag(11, s.Canonical)
	e.flag(12, s.IngressUseWaypoint)
	for _, weighted := range s.WeightedWaypoints {
		e.message(13, func() {
			e.gateway(1, weighted.Destination)
			e.number(2, weighted.Weight)
		})
	}
	e.flag(14, s.NamespaceOnly)
	return e
}

func (e *encoder) ports(field protowire.Number, ports []Port) {
	for _, port := range ports {
		e.message(field, func() {
			e.number(1, port.ServicePort)
			e.number(2, port.TargetPort)
			e.number(3, uint32(port.AppProtocol))
		})
	}
}

func (e *encoder) networkAddress(field protowire.Number, network string, prefix netip.Prefix) {
	e.message(field, func() {
		e.text(1, network)
		e.ip(2, prefix.Addr())
		if !prefix.IsSingleIP() { // an optional field, so /0 is encoded too
			*e = protowire.AppendVarint(protowire.AppendTag(*e, 3, protowire.VarintType), uint64(prefix.Bits()))
		}
	})
}

func (e *encoder) gateway(field protowire.Number, g *GatewayAddress) {
	if g != nil {
		e.gatewayAddress(field, g, mesh.HBONEPort)
	}
}

func (e *encoder) networkGateway(field protowire.Number, g *mesh.AmbientGateway) {
	if g == nil {
		return
	}
	ip, _ := netip.ParseAddr(g.Address) // not valid for a DNS name
	e.gatewayAddress(field, &GatewayAddress{Namespace: g.Namespace, Hostname: g.Address, Network: g.Network, Address: ip}, g.TunnelPort())
}

func (e *encoder) gatewayAddress(field protowire.Number, g *GatewayAddress, port int) {
	e.message(field, func() {
		e.number(3, uint32(port)) // protobuf-go writes a oneof after the other fields
		if g.Address.IsValid() {
			e.networkAddress(2, g.Network, netip.PrefixFrom(g.Address, g.Address.BitLen()))
			return
		}
		e.message(1, func() {
			e.text(1, g.Namespace)
			e.text(2, g.Hostname)
		})
	})
}

// Marshal returns the message's wire format.
func (a *Authorization) Marshal() []byte {
	var e encoder
	e.text(1, a.Name)
	e.text(2, a.Namespace)
	e.number(3, uint32(a.Scope))
	e.flag(4, a.Deny)
	for _, group := range a.Groups {
		e.message(5, func() {
			for _, rules := range group {
				e.message(1, func() { e.rules(rules) })
			}
		})
	}
	e.flag(6, a.DryRun)
	return e
}

func (e *encoder) rules(rules Rules) {
	for i := range rules {
		m := &rules[i]
		e.message(2, func() {
			e.patterns(1, m.Namespaces)
			e.patterns(2, m.NotNamespaces)
			e.patterns(3, m.Principals)
			e.patterns(4, m.NotPrincipals)
			e.prefixes(5, m.SourceIPs)
			e.prefixes(6, m.NotSourceIPs)
			e.prefixes(7, m.DestinationIPs)
			e.prefixes(8, m.NotDestinationIPs)
			e.packed(9, m.DestinationPorts)
			e.packed(10, m.NotDestinationPorts)
			e.accounts(11, m.ServiceAccounts)
			e.accounts(12, m.NotServiceAccounts)
		})
	}
}

func (e *encoder) patterns(field protowire.Number, patterns []StringMatch) {
	for _, pattern := range patterns {
		e.message(field, func() { e.texts(protowire.Number(pattern.Type), pattern.Value) })
	}
}

func (e *encoder) prefixes(field protowire.Number, prefixes []netip.Prefix) {
	for _, prefix := range prefixes {
		e.message(field, func() {
			e.ip(1, prefix.Addr())
			e.number(2, uint32(prefix.Bits()))
		})
	}
}

func (e *encoder) accounts(field protowire.Number, accounts []ServiceAccountMatch) {
	for _, account := range accounts {
		e.message(field, func() {
			e.text(1, account.Namespace)
			e.text(2, account.ServiceAccount)
		})
	}
}
