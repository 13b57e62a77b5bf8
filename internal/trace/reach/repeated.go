package reach

import (
	"hash/maphash"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// A comparison of slightly different meshes mostly repeats an earlier one. It need not explore an external host for which every
// client has the same fingerprints as before. This relies on nothing but the contract of dataplane.Fingerprint.
// With 360 nodes and a Pending pod, it saves 5% of the CPU time of the diff of suggested Sidecars.

var signatureSeed = maphash.MakeSeed()

// signatures sums up the fingerprints of all clients for each host that is no Service.
type signatures struct {
	byHost map[string]uint64
	tags   []uint64 // by Client.ID; 0 for a client that the earlier comparison lacks
}

// newSignatures identifies the clients by what they are, because their IDs can differ between comparisons.
func (c *Comparison) newSignatures() signatures {
	s := signatures{byHost: map[string]uint64{}, tags: make([]uint64, len(c.Clients))}
	var earlierTags []uint64
	if c.options.Earlier != nil {
		earlierTags = slices.Sorted(slices.Values(c.options.Earlier.signatures.tags))
	}
	for _, client := range c.Clients {
		if client.Kind != Workload {
			continue
		}
		pod := client.Pods[Head]
		tag := pod.Attributes() + maphash.Comparable(signatureSeed, pod.Location().Locality)
		if _, isKnown := slices.BinarySearch(earlierTags, tag); isKnown || c.options.Earlier == nil {
			s.tags[client.ID] = tag
		}
	}
	return s
}

// add records the fingerprints that some clients have for a destination.
func (s signatures) add(d *Destination, digests [2]uint64, clients Set) {
	if d.Service != "" {
		return
	}
	term := struct {
		port    int
		scheme  dataplane.Scheme
		digests [2]uint64
		clients uint64
	}{port: d.Request.Port, scheme: d.Request.Scheme, digests: digests}
	for id := range clients.All {
		term.clients += s.tags[id]
	}
	s.byHost[d.Request.Host] += maphash.Comparable(signatureSeed, term)
}

// dropRepeated removes the destinations whose differences are those of Options.Earlier, and adds their hosts to Repeated.
func (c *Comparison) dropRepeated() error {
	if c.options.Earlier == nil || c.options.Exhaustive {
		return nil
	}
	needed := map[string]bool{}
	for _, d := range c.destinations {
		if d.Service != "" || d.client != nil { // other searches also read the results for a gateway
			needed[d.Request.Host] = true
			continue
		}
		if _, err := c.grouper.groups(d); err != nil {
			return err
		}
	}
	c.Repeated = map[string]bool{}
	for host, signature := range c.signatures.byHost {
		if !needed[host] && signature == c.options.Earlier.signatures.byHost[host] {
			c.Repeated[host] = true
		}
	}
	c.destinations = slices.DeleteFunc(c.destinations, func(d *Destination) bool { return c.Repeated[d.Request.Host] })
	return nil
}
