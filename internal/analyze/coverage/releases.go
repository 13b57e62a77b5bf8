package coverage

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// checkNewerPatches warns of an upgrade to a patch release that is not known.
// Nothing shows a failure, so it must not block a security update.
func (c *Comparison) checkNewerPatches() {
	var before []mesh.Version
	for _, view := range c.Base.Mesh.Views {
		before = append(before, view.NewerPatches()...)
	}
	for _, view := range c.Head.Mesh.Views {
		for _, version := range view.NewerPatches() {
			if slices.Contains(before, version) {
				continue
			}
			text := mesh.NewerPatchText(version)
			c.addWarning(result.Ref{}, text+". Read Istio's release notes, or upgrade mesh-audit.")
			c.Diff.Gaps = slices.DeleteFunc(c.Diff.Gaps, func(g result.Gap) bool { return g.Text == text }) // the warning replaces it
		}
	}
}

// checkLoopbackKeyServers reports the JWT keys that istiod no longer fetches. The input does not show whether it got them before.
func (c *Comparison) checkLoopbackKeyServers() {
	blocked := c.Head.BlockedLoopbackFetches()
	if len(blocked) == 0 {
		return
	}
	before := c.Base.BlockedLoopbackFetches()
	for _, fetch := range blocked {
		isSame := func(old dataplane.SystemRequest) bool {
			return old.Object.Namespace == fetch.Object.Namespace && old.Object.Name == fetch.Object.Name && old.Field == fetch.Field
		}
		if !slices.ContainsFunc(before, isSame) {
			c.gaps.Add(effect.Unknown("loopback-key-server", fetch.Object,
				effect.Problem("istiod does not fetch JWT keys from the loopback address in %s.", fetch.Field).
					Explain("Without those keys, proxies reject every token of the issuer.").
					Next("Use another address, or set BLOCK_LOOPBACK_IN_JWKS_URIS=false in istiod.")))
		}
	}
}
