package diff

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/results/bytecause"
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
	out.Inputs = bytecause.Of(c.out, out)
	for _, host := range bytecause.Main(c.bytesByHost(most.ID), direction) {
		for _, s := range c.head.services[host] {
			if !s.Ref.IsZero() && !slices.Contains(out.Services, s.Ref) {
				out.Services = append(out.Services, s.Ref)
			}
		}
	}
	return out
}

// bytesByHost adds up the changes of one group. It omits what policies change, and the services that a Sidecar starts
// or stops importing, because those services are not the cause.
func (c *comparer) bytesByHost(group string) map[string]int64 {
	byHost := map[string]int64{}
	isSidecarEdit := func(id string) bool { return isSidecar(c.out.Inputs[c.inputs.index[id]]) }
	isPolicyEdit := func(id string) bool {
		return !isSidecarEdit(id) && slices.Contains(namespaced, c.out.Inputs[c.inputs.index[id]].Ref().Kind)
	}
	isImportEdited := map[string]bool{}
	for _, change := range bytecause.ChangesOf(c.out, group) {
		if change.Type == "cds" && slices.ContainsFunc(change.Inputs, isSidecarEdit) {
			isImportEdited[change.Service] = true
		}
		if !slices.ContainsFunc(change.Inputs, isPolicyEdit) {
			byHost[change.Service] += (change.LeastBytes + change.MostBytes) / 2
		}
	}
	maps.DeleteFunc(byHost, func(host string, _ int64) bool { return host == "" || isImportEdited[host] })
	return byHost
}
