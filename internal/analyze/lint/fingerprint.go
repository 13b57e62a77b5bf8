package lint

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

var pathSegment = regexp.MustCompile(`[^.\[\]]+`)

// addFingerprints identifies each finding inside a list by the content of its field, because the index can change.
// Baselines store the result, so its computation must not change.
func addFingerprints(snap *snapshot.Snapshot, findings []*finding) {
	objects := map[result.Ref][]any{}
	for _, f := range findings {
		if !listIndex.MatchString(f.Field) {
			continue
		}
		if _, isDecoded := objects[f.Object]; !isDecoded {
			objects[f.Object] = decodedObjects(snap, f.Object)
		}
		if value := valueInList(objects[f.Object][0], f.Field); value != nil {
			field := listIndex.ReplaceAllString(f.Field, "")
			f.Fingerprint = effect.Digest(field, value, f.subjects)
			for _, earlier := range objects[f.Object][1:] {
				f.earlierFingerprints = append(f.earlierFingerprints, effect.Digest(field, valueInList(earlier, f.Field), f.subjects))
			}
		}
	}
}

// withMaskedFingerprints converts the fingerprints of a baseline from a release with other masks, or none.
func withMaskedFingerprints(baseline []result.Finding, list []*finding) []result.Finding {
	masked := map[string]string{}
	for _, f := range list {
		for _, earlier := range f.earlierFingerprints {
			masked[earlier] = f.Fingerprint
		}
	}
	baseline = slices.Clone(baseline)
	for i := range baseline {
		baseline[i].Fingerprint = cmp.Or(masked[baseline[i].Fingerprint], baseline[i].Fingerprint)
	}
	return baseline
}

// decodedObjects returns a resource's spec field as generic JSON, followed by its forms without masks and with those of earlier formats.
func decodedObjects(snap *snapshot.Snapshot, ref result.Ref) (forms []any) {
	cluster := snap.OfCluster(ref.Cluster)
	text, _ := json.Marshal(cluster.SpecOf(snapshot.Key{Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}))
	add := func(form []byte) {
		var spec any
		_ = json.Unmarshal(form, &spec) // without a spec, no field has a value
		forms = append(forms, map[string]any{"spec": spec})
	}
	add(text)
	if plain := cluster.Credentials.RevealJSON(text); plain != nil {
		text = plain
		add(plain)
	}
	for format := snapshot.MaskedFormat; format < snapshot.CurrentMasksFormat; format++ {
		earlier := snapshot.EarlierMasker(format)
		if format > snapshot.MaskedFormat {
			earlier.Granted = cluster.Credentials
		}
		if masked := earlier.JSON(text); masked != nil {
			add(masked)
		}
	}
	return forms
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
