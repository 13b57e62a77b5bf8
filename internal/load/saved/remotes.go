package saved

import (
	"errors"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// file codes the local cluster, followed by the remote clusters.
func (c *coder) file(m *Mesh) {
	c.mesh(m)
	c.unanalyzed(m)
	c.manifests(m)
	if c.format < 9 {
		return
	}
	previous := ""
	list(c, &m.Snapshot.Remotes, func(c *coder, remote *snapshot.Remote) {
		if c.word(&remote.Name); remote.Name <= previous {
			c.fail(errors.New("the snapshot's list of remote clusters is invalid"))
		}
		if previous = remote.Name; c.reading() {
			remote.Snapshot = &snapshot.Snapshot{}
		}
		c.mesh(&Mesh{Snapshot: remote.Snapshot})
	})
}

// cluster codes the name of an object's cluster.
func (c *coder) cluster(name *string) {
	if c.format >= 9 {
		c.word(name)
	}
}
