package migrate

import (
	"cmp"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// earlierPatches has the patch release that each minor version meant up to format 21, if it now means another.
var earlierPatches = map[string]string{"1.30": "1.30.8", "1.31": "1.31.4", "1.32": "1.32.0"}

// EarlierPatch returns the patch release that a version such as "1.32" meant to earlier builds. It is empty if the meaning is the same.
func EarlierPatch(version string) string { return earlierPatches[strings.TrimPrefix(version, "v")] }

// keepVersions fixes the Istio versions that a file in format 21 or less leaves to the build that reads it.
func keepVersions(o *snapshot.Overrides) {
	o.IstioVersion = cmp.Or(EarlierPatch(o.IstioVersion), o.IstioVersion)
	o.DefaultVersion = "1.32.0"
}
