package lint

import (
	"encoding/json"
	"regexp"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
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
			f.Fingerprint = effect.Digest(listIndex.ReplaceAllString(f.Field, ""), value, f.subjects)
		}
	}
}

// decodedObject returns a resource's spec field as generic JSON, or nil.
func decodedObject(snap *snapshot.Snapshot, ref result.Ref) any {
	key := snapshot.Key{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}
	text, err := json.Marshal(snap.OfCluster(ref.Cluster).SpecOf(key))
	if unmasked := snap.OfCluster(ref.Cluster).Credentials.RevealJSON(text); unmasked != nil {
		text = unmasked
	}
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
