package pushes

import (
	"cmp"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
)

// resourceOf returns one key for all changes of a resource.
func resourceOf(key pushlog.Key) pushlog.Key {
	if key.Kind == kindEndpoints || key.Kind == kindDNSName {
		key.Kind = kindService
	}
	return key
}

// minorResources returns the resources that share a row if no mesh shows which ones are short-lived.
// They are numerous in their kind and namespace, and none of them stands out.
func minorResources(log *pushlog.Log) map[pushlog.Key]bool {
	const (
		minResources = 10 // each also has at most this part of its group's lines
		maxToMedian  = 3
	)
	lines := map[pushlog.Key]int{}
	for push, n := range log.Pushes {
		for _, key := range append(push.Triggers(), push.Named) {
			lines[resourceOf(key)] += n
		}
	}
	groups := map[pushlog.Key][]pushlog.Key{}
	for key := range lines {
		group := pushlog.Key{Kind: key.Kind, Namespace: key.Namespace}
		groups[group] = append(groups[group], key)
	}
	minor := map[pushlog.Key]bool{}
	for _, keys := range groups {
		slices.SortFunc(keys, func(a, b pushlog.Key) int { return cmp.Compare(lines[a], lines[b]) })
		total := 0
		for _, key := range keys {
			total += lines[key]
		}
		limit := min(maxToMedian*lines[keys[len(keys)/2]], total/minResources)
		keys = slices.DeleteFunc(keys, func(key pushlog.Key) bool { return lines[key] > limit })
		for _, key := range keys {
			minor[key] = len(keys) >= minResources
		}
	}
	return minor
}
