package lint

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var pathSegment = regexp.MustCompile(`[^.\[\]]+`)

// addFingerprints identifies each finding inside a list by the content of its field, because the index can change.
// Baselines store the result, so its computation must not change.
func addFingerprints(snap *snapshot.Snapshot, findings []*finding) {
	objects := map[result.Ref]any{}
	for _, f := range findings {
		if !listIndex.MatchString(f.Field) {
			continue
		}
		if _, isDecoded := objects[f.Object]; !isDecoded {
			objects[f.Object] = decodedObject(snap, f.Object)
		}
		if value := valueInList(objects[f.Object], f.Field); value != nil {
			field := listIndex.ReplaceAllString(f.Field, "")
			f.Fingerprint = effect.Digest(field, value, f.subjects)
			if plain := unmasked(value, snap.OfCluster(f.Object.Cluster).Credentials); plain != nil {
				f.unmaskedFingerprint = effect.Digest(field, plain, f.subjects)
			}
		}
	}
}

// unmasked returns generic JSON with its real credentials, or nil if it has none that are known.
func unmasked(value any, known *credential.Known) (plain any) {
	if !known.HasValues() {
		return nil
	}
	text, _ := json.Marshal(value) // it came from JSON
	if json.Unmarshal(known.RevealJSON(text), &plain) != nil {
		return nil
	}
	return plain
}

// withMaskedFingerprints converts the fingerprints of a baseline from a release that did not mask credentials.
func withMaskedFingerprints(baseline []result.Finding, list []*finding) []result.Finding {
	masked := map[string]string{}
	for _, f := range list {
		if f.unmaskedFingerprint != "" {
			masked[f.unmaskedFingerprint] = f.Fingerprint
		}
	}
	baseline = slices.Clone(baseline)
	for i := range baseline {
		baseline[i].Fingerprint = cmp.Or(masked[baseline[i].Fingerprint], baseline[i].Fingerprint)
	}
	return baseline
}

// decodedObject returns a resource's spec field as generic JSON, or nil.
func decodedObject(snap *snapshot.Snapshot, ref result.Ref) any {
	key := snapshot.Key{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}
	text, err := json.Marshal(snap.OfCluster(ref.Cluster).SpecOf(key))
	var spec any
	if err != nil || json.Unmarshal(text, &spec) != nil {
		return nil
	}
	return map[string]any{"spec": spec}
}

// valueInList returns the value of a field, or of its closest parent if the field is unset. It is nil unless a list contains that value.
func valueInList(value any, field string) (found any) {
	isInList := false
	for _, segment := range pathSegment.FindAllString(field, -1) {
		switch parent := value.(type) {
		case map[string]any:
			value = parent[segment]
		case []any:
			i, err := strconv.Atoi(segment)
			if err != nil || i < 0 || i >= len(parent) {
				return nil
			}
			value = parent[i]
			isInList = true
		}
		if isInList && value != nil {
			found = value
		}
	}
	return found
}
