package dataplane

import (
	"cmp"
	"hash/maphash"
	"net/netip"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Fingerprint summarizes all paths from one client to one host and port, for any method, path and
// headers. Two clients, in the same mesh or in two meshes, get the same outcome for each of those
// requests if their digests are equal and they match the same conditions.
type Fingerprint struct {
	Digest     uint64       // comparable only within one process
	Conditions []*Condition // read-only; may contain duplicates

	relays []relay
}

// relay is a gateway, a waypoint or an external authorizer that requests can reach. Relays are inspected last,
// because they can form cycles.
type relay struct {
	cluster string
	gateway *Pod // nil for an authorizer
	address netip.AddrPort
	tunnel  calls.Tunnel // zero without HBONE; has no identity

	sni       string // of all connections that arrive; empty if it is not known
	forwarded bool   // the previous proxy adds no TLS of its own
}

// fingerprintCache holds the fingerprints that do not depend on the client.
type fingerprintCache struct {
	addresses  map[netip.AddrPort]*Fingerprint
	clusters   map[*calls.ClusterSurvey]*Fingerprint
	tunnels    map[relay]*Fingerprint
	gateways   map[relay]*Fingerprint
	conditions map[string]*Condition
	idleFlow   *Flow // reused by the next fingerprint
}

func newFingerprintCache() fingerprintCache {
	return fingerprintCache{
		addresses: map[netip.AddrPort]*Fingerprint{}, clusters: map[*calls.ClusterSurvey]*Fingerprint{},
		tunnels: map[relay]*Fingerprint{}, gateways: map[relay]*Fingerprint{}, conditions: map[string]*Condition{},
	}
}

// Fingerprint returns the fingerprint for the source, scheme, host and port of a request.
func (n *Network) Fingerprint(r Request) (Fingerprint, error) {
	var fp Fingerprint
	flow := n.fingerprints.idleFlow
	if n.fingerprints.idleFlow = nil; flow == nil {
		flow = &Flow{Request: &Request{}}
	}
	defer func() { n.fingerprints.idleFlow = flow }()
	*flow.Request = r
	hop, err := n.start(flow.Request, flow)
	if err != nil {
		return fp, err
	}
	hop.inspect(n.In(cmp.Or(r.Source.Cluster, r.Entry.Cluster)), flow, &fp)
	for i := 0; i < len(fp.relays); i++ { // the list grows
		next := fp.relays[i]
		n := n.In(next.cluster)
		if next.gateway == nil {
			n.inspectEndpoint(next.address, next.tunnel, &fp)
			continue
		}
		inspectOnce(n.fingerprints.gateways, next, &fp, func(fp *Fingerprint) {
			call := calls.Call{Via: calls.Direct, Destination: next.address, Tunnel: tunnelTo(next.tunnel)}
			if call.Tunnel != nil {
				call.Via = calls.Inbound
			}
			f := &Flow{Call: call, At: next.gateway}
			survey := n.Analyzer.SurveyServerName(n.EnvoyFor(f), &f.Call, next.sni)
			n.inspectEnvoy(f, &survey, fp)
			for i := range fp.relays {
				if fp.relays[i].forwarded && !survey.Terminates {
					fp.relays[i].sni = next.sni
				}
			}
		})
	}
	return fp, nil
}

// inspectAddress adds everything behind an address. The result is shared by all clients, so the
// hops receive a flow without Request and From, and must use conditions to test the client.
func (n *Network) inspectAddress(address netip.AddrPort, fp *Fingerprint) {
	inspectOnce(n.fingerprints.addresses, address, fp, func(fp *Fingerprint) {
		fp.add(uint64(address.Port()))
		hop, flow := n.connect(Flow{Call: calls.Call{Destination: address}})
		hop.inspect(n, flow, fp)
	})
}

func (n *Network) inspectEndpoints(groups []replicaGroup, fp *Fingerprint) {
	for _, group := range groups {
		addValue(fp, group.share)
		n.inspectEndpoint(group.endpoint.Address, tunnelOf(group.endpoint), fp)
	}
}

// inspectUpstream is like inspectEndpoints, but also records the SNI that gateways among the endpoints receive.
func (n *Network) inspectUpstream(cluster *calls.ClusterSurvey, groups []replicaGroup, fp *Fingerprint) {
	for i, group := range groups {
		var part Fingerprint
		n.inspectEndpoints(groups[i:i+1], &part)
		for j := range part.relays {
			if next := &part.relays[j]; next.gateway != nil && !group.endpoint.Tunnel.IsValid() {
				next.sni, next.forwarded = cluster.ServerName(group.endpoint), group.endpoint.TLS == nil
			}
		}
		fp.merge(&part)
	}
}

// inspectOnce adds a cached fingerprint, and computes it on first use.
func inspectOnce[K comparable](cache map[K]*Fingerprint, key K, fp *Fingerprint, compute func(*Fingerprint)) {
	part := cache[key]
	if part == nil {
		part = &Fingerprint{}
		compute(part)
		part.dropRepeatedConditions()
		cache[key] = part
	}
	fp.merge(part)
}

func (fp *Fingerprint) merge(part *Fingerprint) {
	fp.add(part.Digest)
	fp.addConditions(part.Conditions...)
	for _, next := range part.relays {
		fp.postpone(next)
	}
}

var seed = maphash.MakeSeed()

func (fp *Fingerprint) add(digest uint64) {
	fp.Digest = maphash.Comparable(seed, [2]uint64{fp.Digest, digest})
}

func (fp *Fingerprint) addText(texts ...string) {
	for _, text := range texts {
		fp.add(maphash.String(seed, text))
	}
}

// addValue adds a value, which must not point into a mesh.
func addValue[T comparable](fp *Fingerprint, value T) { fp.add(maphash.Comparable(seed, value)) }

func (fp *Fingerprint) addConditions(conditions ...*Condition) {
	if fp.Conditions == nil {
		fp.Conditions = slices.Clip(conditions)
	} else {
		fp.Conditions = append(fp.Conditions, conditions...)
	}
}

// dropRepeatedConditions keeps a cached fingerprint from growing with the endpoints behind it. With 1,200 nodes, that saves 50 MB.
func (fp *Fingerprint) dropRepeatedConditions() {
	if len(fp.Conditions) < 2 || edits.NoShortcuts {
		return
	}
	var distinct []*Condition
	seen := map[*Condition]bool{}
	for _, c := range fp.Conditions {
		if !seen[c] {
			seen[c] = true
			distinct = append(distinct, c)
		}
	}
	fp.Conditions = distinct
}

func (fp *Fingerprint) postpone(next relay) {
	position := slices.Index(fp.relays, next)
	if position < 0 {
		fp.relays = append(fp.relays, next)
	}
	addValue(fp, position)
}
