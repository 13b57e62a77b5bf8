package capacity

import (
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
)

// ScopeSizes has, by scope ID, the sizes in one proxy that depend on the number of pods.
type ScopeSizes map[string]scopeSize

type scopeSize struct {
	largestAssignment int64
	podBytes          int64 // other than EDS
}

// ScopeSizesOf measures the scopes of a prediction.
func ScopeSizesOf(a *result.Audit) ScopeSizes {
	isHeadless := map[string]bool{}
	for i := range a.Services {
		if svc := &a.Services[i]; svc.Headless && svc.Addresses > 0 {
			isHeadless[svc.Host] = true
		}
	}
	byScope := make(ScopeSizes, len(a.Scopes))
	for i := range a.Scopes {
		s := &a.Scopes[i]
		var largest, bytes int64
		for _, assignment := range s.Resources.EDS {
			largest = max(largest, assignment.Bytes)
		}
		for _, listener := range s.Resources.LDS {
			bytes += podListenerBytes(listener, isHeadless)
		}
		for _, record := range s.Resources.WDS {
			if hostxds.IsWorkload(record) {
				bytes += record.Bytes
			}
		}
		for _, table := range s.Resources.NDS {
			bytes += podNameBytes(table, s.Services)
		}
		byScope[s.ID] = scopeSize{largest, bytes}
	}
	return byScope
}

// podListenerBytes measures a listener for a pod of a headless Service, or the pods' filter chains in a shared listener.
func podListenerBytes(listener *result.Resource, isHeadless map[string]bool) (bytes int64) {
	isWildcard := strings.HasPrefix(listener.Name, "0.0.0.0_") || strings.HasPrefix(listener.Name, "[::]_")
	if isHeadless[listener.Service] && !isWildcard {
		return listener.Bytes
	}
	for _, chain := range listener.AllParts() {
		if isHeadless[chain.Service] && chain.Match != nil && strings.HasPrefix(*chain.Match, "dst:") {
			bytes += chain.Bytes
		}
	}
	return bytes
}

// podNameBytes estimates the pods' share of a DNS name table, in which each service has one name.
func podNameBytes(table *result.Resource, services int) int64 {
	if len(table.Parts) == 0 || table.Parts[0].Hosts == nil {
		return 0
	}
	names := int64(*table.Parts[0].Hosts)
	return table.Bytes * max(names-int64(services), 0) / max(names, 1)
}
