package wds

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// List is all resources of one type, as a report shows them.
type List struct {
	Resources []*result.Resource // sorted by name
	Bytes     int64
	// ByService and Rest add up to Bytes. A workload is divided equally between its services.
	ByService map[mesh.HostNamespace]int64
	Rest      int64
}

// Options select the optional fields of a result.Resource.
type Options struct {
	Digests bool
	Reasons *[]result.Reason // the reasons are appended here; nil: resources have none
}

// Lister measures the resources of a Config. It is not safe for concurrent use.
type Lister struct {
	Options
	config  *Config
	buffer  []byte
	reasons map[result.Reason]result.ReasonID
}

// NewLister returns a Lister for a configuration.
func NewLister(c *Config, o Options) *Lister {
	return &Lister{Options: o, config: c, reasons: map[result.Reason]result.ReasonID{}}
}

// Workloads returns the WDS resources of an Envoy proxy that uses metadata discovery.
func (l *Lister) Workloads() *List { return l.workloads(func(size int) int { return size }) }

// Addresses returns the WDS resources of ztunnel.
func (l *Lister) Addresses() *List {
	list := l.workloads(addressSize)
	for _, s := range l.config.Services {
		encoded := s.Marshal()
		r := &result.Resource{
			Name: s.name, Bytes: int64(addressSize(len(encoded))), Service: s.Hostname, Digest: l.digest(encoded), Message: s,
			Because: l.waypointReason(l.because(nil, "ZT-3", s.Source.Ref(), "istiod sends every service to every ztunnel"), s.Waypoint),
		}
		list.add(r, ServicePorts{Service: s})
	}
	slices.SortFunc(list.Resources, func(a, b *result.Resource) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Authorizations returns the WADS resources of ztunnel.
func (l *Lister) Authorizations() *List {
	list := &List{}
	for _, a := range l.config.Authorizations {
		source, text := result.Ref{}, "istiod generates this ztunnel policy to enforce the PeerAuthentication mode STRICT"
		if a.Source != nil {
			source, text = a.Source.Ref(), "istiod sends every AuthorizationPolicy without targetRefs to every ztunnel"
		}
		encoded := a.Marshal()
		list.add(&result.Resource{
			Name: a.ResourceName(), Bytes: int64(len(encoded)), Digest: l.digest(encoded), Message: a, Because: l.because(nil, "ZT-5", source, text),
		})
	}
	return list
}

func (l *Lister) workloads(wrappedSize func(int) int) *List {
	all := l.config.Workloads
	list, resources := &List{ByService: map[mesh.HostNamespace]int64{}}, make([]result.Resource, len(all))
	var because []result.ReasonID
	for i, w := range all {
		if l.Reasons != nil && (i == 0 || w.Template != all[i-1].Template) {
			because = l.workloadReasons(w)
		}
		l.buffer = w.AppendTo(l.buffer[:0])
		r := &resources[i]
		*r = result.Resource{Name: w.UID, Bytes: int64(wrappedSize(len(l.buffer))), Because: because, Message: w}
		if len(w.Services) == 1 {
			r.Service = w.Services[0].Service.Hostname
		}
		if l.Digests { // without the name, so that diff recognizes a synthesized pod after an unrelated template change
			unnamed := *w
			unnamed.UID, unnamed.Name = "", ""
			r.Digest = l.digest(unnamed.AppendTo(l.buffer[:0]))
		}
		list.add(r, w.Services...)
	}
	return list
}

func (list *List) add(r *result.Resource, services ...ServicePorts) {
	list.Resources, list.Bytes = append(list.Resources, r), list.Bytes+r.Bytes
	left := r.Bytes
	for i, served := range services {
		share := left / int64(len(services)-i)
		list.ByService[mesh.HostNamespace{Host: served.Service.Hostname, Namespace: served.Service.Namespace}] += share
		left -= share
	}
	list.Rest += left
}

func (l *Lister) digest(encoded []byte) result.Digest {
	if !l.Digests {
		return 0
	}
	sum := sha256.Sum256(encoded)
	return result.Digest(max(1, binary.BigEndian.Uint64(sum[:])))
}

// workloadReasons names the object that defines a workload, followed by the objects that the workload lists.
func (l *Lister) workloadReasons(w *Workload) []result.ReasonID {
	source := w.Source.Ref()
	if w.NetworkGateway != nil {
		ids := l.because(nil, "AMC-5", w.Services[0].Service.Source.Ref(), "the Service is global, and has workloads in network "+w.Network)
		return l.because(ids, "AMC-4", source, "this east-west gateway leads to network "+w.Network)
	}
	if source.Kind == snapshot.GatewayKind {
		return l.because(nil, "AMC-4", source, "this east-west gateway leads to network "+w.Network)
	}
	if w.Pod != nil {
		source.Kind, source.Name = mesh.OwnerOf(w.Pod)
	}
	ids := l.because(nil, "ZT-2", source, "istiod sends this proxy every workload in the mesh")
	for _, served := range w.Services {
		ids = l.because(ids, "ZT-2", served.Service.Source.Ref(), "the workload is an endpoint of this service")
	}
	for _, name := range w.AuthorizationPolicies {
		if policy := findByName(l.config.Authorizations, name); policy != nil && policy.Source != nil {
			ids = l.because(ids, "ZT-5", policy.Source.Ref(), "the policy selects this workload")
		}
	}
	return l.waypointReason(ids, w.Waypoint)
}

func (l *Lister) waypointReason(ids []result.ReasonID, waypoint *GatewayAddress) []result.ReasonID {
	if waypoint == nil {
		return ids
	}
	return l.because(ids, "WP-2", waypoint.Gateway.Ref(), "the istio.io/use-waypoint label selects this waypoint")
}

// because appends a reason to ids.
func (l *Lister) because(ids []result.ReasonID, rule string, object result.Ref, text string) []result.ReasonID {
	if l.Reasons == nil {
		return nil
	}
	reason := result.Reason{Rule: rule, Object: object, Text: text}
	id, found := l.reasons[reason]
	if !found {
		id = result.ReasonID(len(*l.Reasons))
		l.reasons[reason], *l.Reasons = id, append(*l.Reasons, reason)
	}
	return append(ids, id)
}
