package pushes

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
	"github.com/mesh-audit/mesh-audit/internal/shared/textui"
)

const (
	// ownRowShare is the fraction of the requested bytes from which a namespace has its own row.
	ownRowShare = 0.1
	// namingShare is the fraction of a row's bytes from which a pod, workload or namespace gives the row its name.
	namingShare = 0.9
)

// connectionGroup identifies a row of requested configuration. The small namespaces share the one without a namespace.
type connectionGroup struct {
	reason    requestReason
	namespace string
}

// connectionRows groups the proxies that requested configuration.
func (w *Workload) connectionRows() (rows []*row) {
	requests := w.period.Requests
	proxies := slices.SortedFunc(maps.Keys(requests), func(a, b *pushlog.Proxy) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Pod, b.Pod))
	})
	groupOf := func(p *pushlog.Proxy) connectionGroup {
		return connectionGroup{w.clients.byProxy[p].reason, p.Namespace}
	}
	bytes := map[connectionGroup]int64{}
	for _, p := range proxies {
		bytes[groupOf(p)] += requests[p].Bytes
	}
	var groups []connectionGroup
	members := map[connectionGroup][]*pushlog.Proxy{}
	for _, p := range proxies {
		group := groupOf(p)
		if group.reason == subscription || float64(bytes[group]) < ownRowShare*float64(w.period.Sent.Requested) {
			group.namespace = ""
		}
		if members[group] == nil {
			groups = append(groups, group)
		}
		members[group] = append(members[group], p)
	}
	for _, group := range groups {
		rows = append(rows, w.connectionRow(group.reason, members[group]))
	}
	return rows
}

func (w *Workload) connectionRow(reason requestReason, proxies []*pushlog.Proxy) *row {
	r := &row{cause: &cause{connections: &Connections{Pods: len(proxies), Reconnecting: reason == reconnection}}}
	pods, workloads, namespaces := map[string]int64{}, map[string]int64{}, map[string]int64{}
	for _, p := range proxies {
		c, requests := w.clients.byProxy[p], w.period.Requests[p]
		r.lines += requests.Connections
		r.addWeight(c.effect, w.forMesh(requests.Bytes))
		pods[p.Namespace+"/"+p.Pod] += requests.Bytes
		workloads[c.workload.String()] += requests.Bytes
		namespaces[p.Namespace] += requests.Bytes
	}
	r.changes = w.forMesh(int64(r.lines))
	r.connections.Namespaces = largestFirst(namespaces)
	r.connections.Workloads = largestFirst(workloads)
	count := textui.Count(len(proxies), "pod", "pods")
	switch reason {
	case subscription:
		r.connections = nil
		r.label = "Subscriptions of connected proxies"
		r.why = count + " requested the endpoints or routes of new clusters and listeners"
		return r
	case reconnection:
		r.label = "Reconnections "
		r.why = count + " connected again after a restart or a closed connection, and received all configuration each time"
	case newPod:
		r.label = "Connections from new pods "
		r.why = count + " connected once, and received all configuration"
	}
	pod, workload, namespace := dominant(pods), dominant(workloads), dominant(namespaces)
	switch {
	case pod != "" && reason == reconnection:
		r.label += "of pod " + pod
	case workload != "":
		r.label += "of " + workload
	case namespace != "":
		r.label += "in namespace " + namespace
		r.why += ": " + textui.Examples(r.connections.Workloads, 3)
	default:
		r.label += "in " + textui.Count(len(namespaces), "namespace", "namespaces")
		r.why += ": " + textui.Examples(r.connections.Namespaces, 3)
	}
	return r
}

func largestFirst(bytes map[string]int64) []string {
	return slices.SortedFunc(maps.Keys(bytes), func(a, b string) int { return cmp.Or(cmp.Compare(bytes[b], bytes[a]), cmp.Compare(a, b)) })
}

// dominant returns the name that accounts for nearly all bytes, or "".
func dominant(bytes map[string]int64) string {
	var total int64
	for _, n := range bytes {
		total += n
	}
	largest := largestFirst(bytes)[0]
	if float64(bytes[largest]) < namingShare*float64(total) {
		return ""
	}
	return largest
}
