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
	return sizeChange(c.out, c.head.Audit, direction, func(g *result.DiffGroup) bool {
		size := g.Growth()
		delta := direction * size.Delta()
		return delta >= largeBytes && 100*delta >= largePercent*size.Base
	})
}

// GrowthOf describes the growth of the selected groups, whatever its size. It returns nil if none of their real proxies grows.
func GrowthOf(d *result.Diff, head *result.Audit, selects func(*result.DiffGroup) bool) *result.SizeChange {
	return sizeChange(d, head, 1, func(g *result.DiffGroup) bool { return g.Growth().Delta() > 0 && selects(g) })
}

func sizeChange(d *result.Diff, head *result.Audit, direction int64, selects func(*result.DiffGroup) bool) *result.SizeChange {
	out := &result.SizeChange{}
	var most *result.DiffGroup
	for i := range d.Groups {
		g := &d.Groups[i]
		if g.Idle || g.BaseAssumed || g.HeadAssumed || !selects(g) {
			continue
		}
		size := g.Growth()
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
	out.Inputs = bytecause.Of(d, out)
	refs := map[string][]result.Ref{} // by host
	for i := range head.Services {
		s := &head.Services[i]
		refs[s.Host] = append(refs[s.Host], s.Ref)
	}
	for _, host := range bytecause.Main(bytesByHost(d, most.ID), direction) {
		for _, ref := range refs[host] {
			if !ref.IsZero() && !slices.Contains(out.Services, ref) {
				out.Services = append(out.Services, ref)
			}
		}
	}
	return out
}

// bytesByHost adds up the changes of one group. It omits what policies change, and the services that a Sidecar starts
// or stops importing, because those services are not the cause.
func bytesByHost(d *result.Diff, group string) map[string]int64 {
	byHost := map[string]int64{}
	inputs := map[string]*result.Input{}
	for i := range d.Inputs {
		inputs[d.Inputs[i].ID] = &d.Inputs[i]
	}
	isSidecarEdit := func(id string) bool { return isSidecar(*inputs[id]) }
	isPolicyEdit := func(id string) bool { return slices.Contains(namespaced, inputs[id].Ref().Kind) }
	isImportEdited := map[string]bool{}
	for _, change := range bytecause.ChangesOf(d, group) {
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
