package verdict

import (
	"encoding/json"
	"reflect"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// alignUnmaskedReport edits a saved report whose digests cover other masks or none, so that masking is no difference.
func alignUnmaskedReport(saved *result.Audit, other *input.Mesh, options audit.Options) error {
	if saved == nil || saved.ObjectsFormat >= snapshot.CurrentMasksFormat {
		return nil
	}
	if other.Report != nil {
		alignReports(saved, other.Report)
		return nil
	}
	earlier, earlierValues := other.Snapshot.MaskedAs(saved.ObjectsFormat)
	if !other.Snapshot.AllCredentials().With(earlierValues).HasValues() {
		return nil
	}
	options.SharedRoutes, options.Messages = false, false // a saved report has complete copies
	masked, err := audit.Compute(other.Snapshot, options)
	if err != nil {
		return err
	}
	unmasked, err := audit.Compute(earlier, options)
	if err != nil {
		return err
	}
	for i, o := range unmasked.Audit.Objects {
		masked.Audit.Objects[i].UnmaskedDigest = o.Digest
	}
	adoptObjectDigests(saved, masked.Audit)
	adoptSettingDigests(saved, unmasked.Audit, masked.Audit)
	from, to := proxyDigests(unmasked.Audit), proxyDigests(masked.Audit)
	translated := map[result.Digest]result.Digest{}
	for i := 0; len(from) == len(to) && i < len(from); i++ {
		translated[*from[i]] = *to[i]
	}
	for _, digest := range proxyDigests(saved) {
		if replacement, found := translated[*digest]; found {
			*digest = replacement
		}
	}
	return nil
}

// alignReports cannot predict anything. It takes the digests of the newer report if no resource differs.
func alignReports(saved, newer *result.Audit) {
	wasMasked := func(o result.Object) bool { return o.UnmaskedDigest != "" }
	if newer.ObjectsFormat <= saved.ObjectsFormat || !slices.ContainsFunc(saved.Objects, wasMasked) {
		return
	}
	adoptObjectDigests(saved, newer)
	isSame := slices.EqualFunc(saved.Objects, newer.Objects, func(a, b result.Object) bool {
		return a.Digest == b.Digest || a.Assumed && b.Assumed && a.Kind == "Pod" // its manifests are also compared
	})
	own, others := proxyDigests(saved), proxyDigests(newer)
	for i := 0; isSame && len(own) == len(others) && i < len(own); i++ {
		*own[i] = *others[i]
	}
}

func adoptObjectDigests(saved, current *result.Audit) {
	for was, is := range xdslist.Merge(saved.Objects, current.Objects, xdslist.CompareObjects) {
		if was != nil && is != nil && (was.Digest == is.UnmaskedDigest || was.UnmaskedDigest != "" && isSameJSON(was.Content, is.Content)) {
			was.Digest = is.Digest
		}
	}
}

func adoptSettingDigests(saved, unmasked, masked *result.Audit) {
	for i, plane := range unmasked.Mesh.ControlPlanes {
		for _, stored := range saved.Mesh.ControlPlanes {
			for setting, digest := range plane.MeshConfig {
				if stored.MeshConfig[setting] == digest {
					stored.MeshConfig[setting] = masked.Mesh.ControlPlanes[i].MeshConfig[setting]
				}
			}
		}
	}
}

func isSameJSON(a, b json.RawMessage) bool {
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}

// proxyDigests returns the digests of all xDS resources and their parts, in the order of the report.
func proxyDigests(a *result.Audit) (digests []*result.Digest) {
	add := func(resources *result.Resources) {
		for _, xdsType := range result.Types {
			for _, r := range *resources.Of(xdsType) {
				digests = append(digests, &r.Digest)
				for j := range r.Parts {
					digests = append(digests, &r.Parts[j].Digest)
				}
			}
		}
	}
	for i := range a.Scopes {
		add(&a.Scopes[i].Resources)
	}
	for i := range a.Groups {
		add(&a.Groups[i].Resources)
	}
	return digests
}
