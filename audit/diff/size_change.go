package diff

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/shared/xdslist"
)

// A large change of a proxy's configuration reaches both limits.
const (
	largePercent = 10
	largeBytes   = 15_000
)

// largeChange returns the growth of existing proxies if direction is 1, and their reduction if it is -1. It returns nil if that is small.
func (c *comparer) largeChange(direction int64) *result.SizeChange {
	out := &result.SizeChange{}
	var most *result.DiffGroup
	for i := range c.out.Groups {
		g := &c.out.Groups[i]
		size := g.Growth()
		delta := direction * size.Delta()
		if g.Idle || delta < largeBytes || 100*delta < largePercent*size.Base {
			continue
		}
		out.Groups = append(out.Groups, g.ID)
		out.Proxies += len(g.Proxies)
		out.TotalBytes += size.Delta() * int64(len(g.Proxies))
		if most == nil || float64(direction)*(size.Percent()-most.Growth().Percent()) > 0 {
			most = g
		}
	}
	if most == nil {
		return nil
	}
	_, name, _ := strings.Cut(most.Workload, "/")
	out.Workload = most.Namespace + "/" + cmp.Or(name, most.Proxies[0])
	out.Bytes = most.Growth()
	byInput, byHost := c.bytesByCause(most.ID, direction)
	c.creditScaling(byInput, byHost, direction)
	out.Inputs = largestFirst(byInput)
	for _, host := range largestFirst(byHost) {
		for _, s := range c.head.services[host] {
			if !s.Ref.IsZero() && !slices.Contains(out.Services, s.Ref) {
				out.Services = append(out.Services, s.Ref)
			}
		}
	}
	return out
}

// bytesByCause adds up the changes of one group. The hosts omit what policies change, and the services that a Sidecar starts
// or stops importing, because those services are not the cause.
func (c *comparer) bytesByCause(group string, direction int64) (byInput, byHost map[string]int64) {
	audiences := map[string]bool{}
	for _, a := range c.out.Audiences {
		audiences[a.ID] = slices.Contains(a.Groups, group)
	}
	var changes []result.Change
	for i := range c.out.Changes {
		if audiences[c.out.Changes[i].Audience] {
			changes = append(changes, c.out.Changes[i])
		}
	}
	byInput = map[string]int64{}
	byHost = map[string]int64{}
	isSidecarEdit := func(id string) bool { return isSidecar(c.out.Inputs[c.inputs.index[id]]) }
	isPolicyEdit := func(id string) bool {
		return !isSidecarEdit(id) && slices.Contains(namespaced, c.out.Inputs[c.inputs.index[id]].Ref().Kind)
	}
	isImportEdited := map[string]bool{}
	for change := range xdslist.Expand(changes) {
		bytes := direction * (change.LeastBytes + change.MostBytes) / 2
		for _, id := range change.Inputs {
			byInput[id] += bytes / int64(len(change.Inputs))
		}
		if change.Type == "cds" && slices.ContainsFunc(change.Inputs, isSidecarEdit) {
			isImportEdited[change.Service] = true
		}
		if !slices.ContainsFunc(change.Inputs, isPolicyEdit) {
			byHost[change.Service] += bytes
		}
	}
	maps.DeleteFunc(byHost, func(host string, _ int64) bool { return host == "" || isImportEdited[host] })
	return byInput, byHost
}

// creditScaling ranks a scaled workload above its headless Service. If that is edited too, the changes name only the Service.
func (c *comparer) creditScaling(byInput, byHost map[string]int64, direction int64) {
	scales := func(f result.FieldChange) bool {
		before, _ := strconv.Atoi(cmp.Or(f.Before, "1"))
		after, _ := strconv.Atoi(cmp.Or(f.After, "1"))
		return f.Path == "spec.replicas" && direction*int64(after-before) > 0
	}
	for i := range c.out.Inputs {
		in := &c.out.Inputs[i]
		if !slices.ContainsFunc(in.Fields, scales) {
			continue
		}
		var bytes int64
		for _, host := range c.headlessHosts(objectOf(in.Ref())) {
			bytes += byHost[host]
		}
		if bytes > 0 {
			byInput[in.ID] = max(byInput[in.ID], bytes+1)
		}
	}
}

// largestFirst returns the keys with at least a twentieth of the largest value, if that is positive.
func largestFirst(bytes map[string]int64) []string {
	keys := slices.SortedFunc(maps.Keys(bytes), func(a, b string) int {
		return cmp.Or(cmp.Compare(bytes[b], bytes[a]), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
	for i, key := range keys {
		if bytes[key] <= 0 || 20*bytes[key] < bytes[keys[0]] {
			return keys[:i]
		}
	}
	return keys
}
