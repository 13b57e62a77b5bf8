package settings

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/input"
)

// knownHostKey lists hosts for --allow-network=known. A comparison always reads it from the base,
// so that a change cannot choose where mesh-audit connects.
const knownHostKey = "known-host"

// setKnownHosts adds the base's known hosts. It must run after sides.BaseInput is set.
func (c *comparison) setKnownHosts(sides *input.Sides, typed map[string]bool) {
	sides.Rendering.KnownHosts = slices.Concat(sides.Rendering.KnownHosts, c.Base.values[knownHostKey])
	if sides.BaseInput != nil {
		sides.BaseInput.Rendering.KnownHosts = sides.Rendering.KnownHosts
	}
	if !c.baseDescribesNothing() {
		return
	}
	// Without settings of its own, the base is rendered with the head's, which can name any host.
	sides.BaseUsesHeadSettings = len(c.Head.Releases) > 0 || slices.ContainsFunc(renderingKeys, func(key string) bool {
		return !typed[key] && c.Head.values[key] != nil
	})
}
