package input

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/install"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// undetectedDeletions warns of a directory that is applied on top of another, which is valid but probably not intended.
func (s *Sides) undetectedDeletions() []result.Warning {
	hasBaseDirectory := isDirectory(s.Base) && namesPath(s.Base)
	if s.Head != "" || s.Prune != nil || !hasBaseDirectory || s.Kustomize == "" && !slices.ContainsFunc(s.Filenames, isDirectory) {
		return nil
	}
	return []result.Warning{{
		Text: "Deleted resources are not detected, because the -f and -k manifests are applied on top of --base. " +
			"To compare two complete directories, use --head instead.",
	}}
}

// replacedClusters warns of each --remote path that replaces a snapshot's cluster on both sides, which hides that cluster's changes.
func (c *comparison) replacedClusters(base *Mesh) (warnings []result.Warning) {
	for _, remote := range c.Remotes {
		saved := base.Snapshot != nil && slices.ContainsFunc(base.Snapshot.Remotes, func(r snapshot.Remote) bool { return r.Name == remote.Name })
		if sets := c.remoteSets(); saved && remote.Path != "" && sets[0][remote.Name]() == sets[1][remote.Name]() {
			warnings = append(warnings, result.Warning{Text: fmt.Sprintf(
				"Changes in cluster %s are not detected, because the manifests from --remote are used both before and after the change. "+
					"To compare %s with the snapshot, use --head-remote %[1]s=%[2]s instead.", remote.Name, remote.Path)})
		}
	}
	return warnings
}

// resetSettings warns of the base's settings that --mesh-config omits.
func (c *comparison) resetSettings(base *Mesh) []result.Warning {
	if c.Istiod.MeshConfig == "" || base.Snapshot == nil {
		return nil
	}
	if text := install.ResetWarning(base.Snapshot, base.Snapshot.Overrides.MeshConfigYAML, c.forHead.MeshConfigYAML); text != "" {
		return []result.Warning{{Text: text}}
	}
	return nil
}

// unappliedFlags warns of the values files that istiod's release might have to list.
func unappliedFlags(head *snapshot.Snapshot) (warnings []result.Warning) {
	for i := range head.Gaps {
		if gap := &head.Gaps[i]; gap.Code == placeholder.UnappliedFlagsCode {
			warnings = append(warnings, result.Warning{Source: gap.Object.Source, Text: gap.Text})
		}
	}
	return warnings
}
