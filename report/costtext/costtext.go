// Package costtext contains the sentences that the text and HTML reports of scope share.
package costtext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// Headline states the total size and memory.
func Headline(a *result.Audit) string {
	t := a.Mesh.Totals
	text := receivers(a) + " " + textui.Bytes(t.Bytes) + " of configuration"
	switch {
	case t.MemoryBytes == 0:
		return text + "."
	case t.Connections == 1:
		text += " and needs"
	default:
		text += " and need"
	}
	return text + " at least " + textui.Memory(t.MemoryBytes) + " of memory."
}

// receivers counts the proxies, and how many of them are gateways that the input lacks.
func receivers(a *result.Audit) string {
	assumed := 0
	for i := range a.Proxies {
		if a.Proxies[i].AssumedGateway {
			assumed++
		}
	}
	switch all := a.Mesh.Totals.Connections; assumed {
	case 0:
		return textui.Count(all, "proxy receives", "proxies receive")
	case all:
		return textui.Count(all, "assumed gateway receives", "assumed gateways receive")
	default:
		return textui.Number(all) + " proxies, including " + textui.Count(assumed, "assumed gateway", "assumed gateways") + ", receive"
	}
}

// Kinds counts the resources of a kind, as in "60 AuthorizationPolicies".
func Kinds(n int, kind string) string {
	kind, _, _ = strings.Cut(kind, ".")
	plural := kind + "s"
	if strings.HasSuffix(kind, "s") {
		plural = kind + "es"
	} else if strings.HasSuffix(kind, "y") && !strings.HasSuffix(kind, "ay") {
		plural = strings.TrimSuffix(kind, "y") + "ies"
	}
	return textui.Count(n, kind, plural)
}

// Name identifies a resource, or several merged ones.
func Name(r *result.ResourceCost) string {
	if r.Namespaces > 0 {
		return Kinds(r.Merged, r.Object.Kind) + " in " + textui.Number(r.Namespaces) + " namespaces"
	}
	if r.Merged > 0 {
		return Kinds(r.Merged, r.Object.Kind) + " in " + r.Object.Namespace
	}
	kind, _, _ := strings.Cut(r.Object.Kind, ".")
	return kind + " " + r.Object.Namespace + "/" + result.InCluster(r.Object.Name, r.Object.Cluster)
}

// RankedName is like Name, for a row of a ranking. It marks assumed resources, and the remainder,
// which follows the rows of its kind whatever its size.
func RankedName(list []result.ResourceCost, i int) string {
	r := &list[i]
	switch {
	case isRemainder(list, i):
		return strings.Replace(Kinds(r.Merged, r.Object.Kind), " ", " other ", 1)
	case r.Assumed == 0:
		return Name(r)
	case r.Assumed < r.Merged:
		return Name(r) + " (" + textui.Number(r.Assumed) + " assumed)"
	}
	return Name(r) + " (assumed)"
}

// Share formats a percentage.
func Share(part, total int64) string {
	if part > 0 && 100*part < total {
		return "<1%"
	}
	return fmt.Sprintf("%.0f%%", 100*float64(part)/float64(max(total, 1)))
}

// KindTotal is the configuration that one kind of resource causes, or that no resource causes.
type KindTotal struct {
	Name  string
	Bytes int64
}

// TotalsByKind divides all bytes between the kinds of resources. The last entry has the rest.
func TotalsByKind(c *result.Costs) (list []KindTotal) {
	var kinds []string
	counts, totals := map[string]int{}, map[string]int64{}
	for i := range c.Resources {
		kind := c.Resources[i].Object.Kind
		if counts[kind]++; counts[kind] == 1 {
			kinds = append(kinds, kind)
		}
		totals[kind] += c.Resources[i].Total
	}
	slices.SortStableFunc(kinds, func(x, y string) int { return cmp.Compare(totals[y], totals[x]) })
	for _, kind := range kinds {
		list = append(list, KindTotal{Kinds(counts[kind], kind), totals[kind]})
	}
	var other int64
	for _, bytes := range c.Other {
		other += bytes
	}
	pods := c.Other[result.OtherPods]
	if pods > 0 {
		list = append(list, KindTotal{"the list of all pods (WDS)", pods})
	}
	return append(list, KindTotal{"shared or built in", other - pods})
}

// ByKind is TotalsByKind as a sentence.
func ByKind(c *result.Costs) string {
	list := TotalsByKind(c)
	text := "In total: "
	for _, kind := range list[:len(list)-1] {
		text += textui.Bytes(kind.Bytes) + " for " + kind.Name + ", "
	}
	rest := list[len(list)-1]
	return text + textui.Bytes(rest.Bytes) + " " + rest.Name + "."
}

// OutsideMesh states what the namespaces without proxies cause. It returns "" if that is less than 10% of the total.
func OutsideMesh(c *result.Costs, total int64) string {
	const named = 3
	var names []string
	var caused int64
	for _, n := range c.Namespaces {
		if n.OutsideMesh {
			names, caused = append(names, n.Name), caused+n.Caused
		}
	}
	if caused == 0 || 10*caused < total {
		return ""
	}
	subject := textui.Count(len(names), "namespace without proxies causes", "namespaces without proxies cause")
	list := strings.Join(names[:min(len(names), named)], ", ")
	if len(names) > named {
		list += " and " + textui.Number(len(names)-named) + " more"
	}
	remedy := "discoverySelectors"
	if c.Sidecars > 0 {
		remedy = "Sidecars or discoverySelectors"
	}
	return fmt.Sprintf("%s %s (%s): %s. %s can exclude the Services that the mesh does not use.",
		subject, textui.Bytes(caused), Share(caused, total), list, remedy)
}

// Namespaces explains the table of namespaces.
const Namespaces = "A namespace's proxies receive configuration. Its Services, routes and policies cause configuration, " +
	"also in the proxies of other namespaces."

// NextStep returns the advice that ends a report, and the subcommand that it introduces. Either can be empty.
func NextStep(a *result.Audit, hasUnfitTraffic bool) (advice, command string) {
	// The Sidecars and settings of suggest mainly shrink sidecars and gateways.
	isReducible := func(g result.Group) bool { return g.Kind == result.Sidecar || g.Kind == result.Router }
	switch {
	case !ScopingHelps(a.Proxies):
		return "", ""
	case !slices.ContainsFunc(a.Groups, isReducible):
		return "To reduce this, exclude unused namespaces with meshConfig.discoverySelectors.", ""
	case hasUnfitTraffic:
		return "suggest cannot use this traffic data. For an estimate without it, run:", "suggest --declared-only"
	}
	return "To reduce this, run:", "suggest"
}

// Warning describes a message that is near or above its gRPC limit.
func Warning(m *result.LargeMessage) string {
	proxies := m.Example
	if m.Proxies > 1 {
		proxies += " and " + textui.Count(m.Proxies-1, "more proxy", "more proxies")
	}
	size := fmt.Sprintf("about %s, or %s of the %s gRPC limit", textui.Memory(m.Bytes), Share(m.Bytes, m.Limit), textui.Memory(m.Limit))
	if !m.Request {
		return "The " + strings.ToUpper(m.Type) + " response to " + proxies + " is " + size + ". A proxy cannot receive a larger response."
	}
	where := "istiod and on these proxies"
	if m.Kind == result.Ztunnel {
		where = "istiod"
	}
	return "The " + strings.ToUpper(m.Type) + " request from " + proxies + " is " + size +
		". Above this limit, a proxy cannot reconnect. Check that " + xdslist.RequestLimitVariable + " is raised on " + where + "."
}

// AssumedSidecars introduces the table of the sidecars that represent workloads missing from the input.
const AssumedSidecars = "The input lacks the workloads of these namespaces, so one sidecar is assumed for each. " +
	"Services outside the input add to these sizes. To include them, use --on."
