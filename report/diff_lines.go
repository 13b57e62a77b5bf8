package report

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
)

// all yields the changes that a report describes. The configuration of unseen.AnyService counts as one change.
func (b *block) all(yield func(*result.Change) bool) {
	previous := ""
	for c := range b.expanded {
		isAnyService := unseen.IsAnyService(c.Service, "")
		isRepeated := isAnyService && c.Service == previous
		isOnlyPort := !isAnyService && unseen.IsAnyService("", c.Resource) && (c.Service == "" || c.Part == nil || c.Type == "lds")
		if isRepeated || isOnlyPort {
			continue
		}
		previous = c.Service
		if !yield(c) {
			return
		}
	}
}

// withoutAddress describes the change of a service's listener without the listener's IP address. It is the same for each pod
// of a headless Service. For any other change, it returns "".
func withoutAddress(c *result.Change) string {
	if c.Type != "lds" || c.Service == "" || c.Kind == result.Moved {
		return ""
	}
	host, port, _ := strings.Cut(c.Resource, "_")
	address, err := netip.ParseAddr(strings.Trim(host, "[]"))
	if err != nil || address.IsUnspecified() {
		return ""
	}
	general := *c
	general.Resource = "for " + c.Service + ":" + port
	return describe(&general)
}

// linesOf describes each change of a block. The listeners for the pods of a headless Service share a line.
func (v *diffView) linesOf(b *block) []string {
	type key struct {
		general string
		only    *result.Change
	}
	keyOf := func(c *result.Change) key {
		if general := withoutAddress(c); general != "" {
			return key{general: general}
		}
		return key{only: c}
	}
	return mapped(groupBy(slices.Collect(b.all), keyOf), func(alike []*result.Change) string {
		if len(alike) == 1 {
			return describe(v.shownChange(alike[0]))
		}
		return withoutAddress(alike[0]) + " (for each of " + withCommas(len(alike)) + " addresses)"
	})
}

// mergeReplicas joins the entries of one workload. Each pod of a headless Service has its own, because it lacks the listener for itself.
func mergeReplicas(list []result.OneSided) []result.OneSided {
	keyOf := func(one result.OneSided) string {
		return fmt.Sprint([]any{one.Kind, one.Namespace, one.Workload, oneSidedName(&one), one.Inputs, one.Idle, one.Accepted})
	}
	return mapped(groupBy(list, keyOf), func(alike []result.OneSided) result.OneSided {
		merged := slices.MaxFunc(alike, func(x, y result.OneSided) int { return cmp.Compare(x.Bytes.Total, y.Bytes.Total) })
		merged.Proxies = slices.Concat(mapped(alike, func(one result.OneSided) []string { return one.Proxies })...)
		return merged
	})
}
