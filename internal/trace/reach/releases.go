package reach

import (
	"context"

	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// ReleaseDependent returns a test for the destinations whose requests can have other outcomes if proxies run another release of Envoy
// with the same configuration. It returns nil if there are none. The comparison must have finished, with Options.WatchReleases.
func (c *Comparison) ReleaseDependent() func(*Destination) bool {
	switch {
	case c.versionReads() > c.releaseReads: // of system clients, or of probes, which decide whether a pod can send any request
		return func(*Destination) bool { return true }
	case len(c.readsRelease) == 0:
		return nil
	}
	return func(d *Destination) bool { return c.readsRelease[d.hostPort()] }
}

func (c *Comparison) versionReads() int {
	return c.Networks[Base].Analyzer.VersionReads() + c.Networks[Head].Analyzer.VersionReads()
}

// recordReads attributes the reads since an earlier result of versionReads to a destination.
func (c *Comparison) recordReads(d *Destination, earlier int) {
	if reads := c.versionReads() - earlier; reads > 0 {
		c.readsRelease[d.hostPort()], c.releaseReads = true, c.releaseReads+reads
	}
}

// probe searches the requests of a group that is the same in both meshes, only to see whether they depend on a release.
func (c *Comparison) probe(ctx context.Context, d *Destination, client *Client) error {
	head, source := c.Networks[Head], client.Sources[Head]
	e := explorer{
		networks: []*dataplane.Network{head, head}, sources: []dataplane.Source{source, source}, destination: d, budget: c.options.Budget,
		visit: func(*Trace) {}, limited: func(Limit) {},
	}
	err := e.run(ctx)
	if !e.succeeded && len(e.foreignHosts) > 0 { // a comparison would also try those hosts; see addHostHeaders
		c.readsRelease[d.hostPort()] = true
	}
	return err
}
