package install

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/imageref"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Resolved has the Istio version that a snapshot or saved report used for each version range and AKS revision.
// Another release of mesh-audit can resolve the same range differently.
type Resolved map[string]string

// Stored files record a resolution only in these two phrases of a gap. They are part of the file formats, so do not reword them.
var (
	rangePhrase = regexp.MustCompile(`Istio version ("(?:[^"\\]|\\.)*") is treated as (\d+\.\d+\.\d+);`)
	aksPhrase   = regexp.MustCompile(`the defaults of Istio ((\d+\.\d+)\.\d+) for the AKS add-on`)
)

func rangeNote(declared, version string) string {
	return fmt.Sprintf(" Istio version %q is treated as %s; use --istio-version to set the installed version.", declared, version)
}

func aksOrigin(version string) string {
	return "the defaults of Istio " + version + " for the AKS add-on"
}

// resolutionIn returns empty strings for a gap that records no resolution.
func resolutionIn(g *result.Gap) (declared, version string) {
	if match := rangePhrase.FindStringSubmatch(g.Text); match != nil {
		declared, _ = strconv.Unquote(match[1]) // empty in a damaged file
		return declared, match[2]
	}
	if match := aksPhrase.FindStringSubmatch(g.Text); match != nil {
		return match[2], match[1]
	}
	return "", ""
}

// withVersion replaces the resolution in a gap's text.
func withVersion(text, declared, from, to string) string {
	return strings.NewReplacer(rangeNote(declared, from), rangeNote(declared, to), aksOrigin(from), aksOrigin(to)).Replace(text)
}

func isOtherPatch(version, other string) bool {
	return other != "" && other != version && minorOf(other) == minorOf(version)
}

// Outdated returns the resolutions in the gaps of a stored file that differ from those of this release. It can be nil.
func Outdated(gaps []result.Gap) (outdated Resolved) {
	for i := range gaps {
		declared, stored := resolutionIn(&gaps[i])
		current, _ := resolveVersion(declared)
		if current == "" || current == stored {
			continue
		}
		if outdated == nil {
			outdated = Resolved{}
		}
		outdated[declared] = stored
	}
	return outdated
}

func (r Resolved) resolve(declared string) (version string, exact bool) {
	if stored, isStored := r[declared]; isStored {
		return stored, false
	}
	return resolveVersion(declared)
}

// UpdatePatches makes the analysis of a cluster use the patch releases that this release resolves its version ranges to.
// The resources keep their stored version, so they still equal those of the file.
func UpdatePatches(s *snapshot.Snapshot) {
	for i := range s.Gaps {
		gap := s.Gaps[i]
		declared, stored := resolutionIn(&gap)
		current, _ := resolveVersion(declared)
		if !isOtherPatch(stored, current) {
			continue
		}
		s.Gaps = slices.Clone(s.Gaps) // the lists can be shared
		s.Istiods = slices.Clone(s.Istiods)
		s.Gaps[i].Text = withVersion(gap.Text, declared, stored, current)
		for j := range s.Istiods {
			istiod := &s.Istiods[j]
			tag := imageref.Tag(istiod.Image)
			if istiod.Source == gap.Object.Source && (tag == stored || tag == "") {
				istiod.AnalyzedVersion = current
			}
		}
	}
}

// DefaultOfReport returns the default Istio version with which manifests equal a saved report, or "" for that of this release.
// An installation without a version has the default's minor version, but is not marked as assumed.
func DefaultOfReport(report *result.Audit) string {
	for i := range report.Mesh.ControlPlanes {
		plane := &report.Mesh.ControlPlanes[i]
		if plane.VersionAssumed || isOtherPatch(snapshot.DefaultVersion, plane.Version) {
			return plane.Version
		}
	}
	return ""
}
