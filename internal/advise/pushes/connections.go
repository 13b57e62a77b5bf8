package pushes

import (
	"cmp"
	"maps"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load/pushlog"
)

const (
	// ownRowShare is the fraction of the requested bytes from which a namespace, or a pod in a loop, has its own row.
	ownRowShare = 0.1
	// loopConnections is the number of connections from which a pod is in a loop.
	loopConnections = 5
	// namingShare is the fraction of a row's bytes from which a workload or namespace gives the row its name.
	namingShare = 0.9
)

// connectionGroup identifies a row of requested configuration. The small namespaces share the one without a namespace.
type connectionGroup struct {
	reason    requestReason
	namespace string
	loop      *pushlog.Proxy // nil unless the row is that of one pod
}

// connectionRows groups the proxies that requested configuration.
func (w *Workload) connectionRows() (rows []*row) {
	requests := w.period.Requests
	proxies := slices.SortedFunc(maps.Keys(requests), func(a, b *pushlog.Proxy) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Pod, b.Pod))
	})
	isLarge := func(bytes int64) bool { return float64(bytes) >= ownRowShare*float64(w.period.Sent.Requested) }
	groupOf := func(p *pushlog.Proxy) connectionGroup {
		group := connectionGroup{reason: w.reasonOf(p), namespace: p.Namespace}
		if group.reason == scheduledReconnection {
			return connectionGroup{reason: scheduledReconnection}
		}
		if requests[p].Connections >= loopConnections && isLarge(requests[p].Bytes) {
			group.loop = p
		}
		return group
	}
	bytes := map[connectionGroup]int64{}
	for _, p := range proxies {
		bytes[groupOf(p)] += requests[p].Bytes
	}
	var groups []connectionGroup
	members := map[connectionGroup][]*pushlog.Proxy{}
	for _, p := range proxies {
		group := groupOf(p)
		if group.reason == subscription || !isLarge(bytes[group]) {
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
	r := &row{cause: &cause{connections: &Connections{Pods: len(proxies), Reconnecting: reason != newPod}}}
	// New pods and groups of pods are a sample of those on all istiod pods. One reconnecting pod has no counterparts there.
	isOnePod := reason == reconnection && len(proxies) == 1
	scale := w.forMesh(1)
	if isOnePod {
		scale = w.period.PodSeconds / w.period.Seconds
	}
	workloads, namespaces := map[string]int64{}, map[string]int64{}
	for _, p := range proxies {
		c, requests := w.clients.byProxy[p], w.period.Requests[p]
		r.lines += requests.Connections
		r.addWeight(c.effect, scale*float64(requests.Bytes))
		w.requestScales[p] = scale
		if requests.Connections > 0 {
			w.connected[c.pricedAs()] = true
		}
		workloads[c.workload.String()] += requests.Bytes
		namespaces[p.Namespace] += requests.Bytes
	}
	r.changes = scale * float64(r.lines)
	r.connections.Namespaces = largestFirst(namespaces)
	r.connections.Workloads = largestFirst(workloads)
	count := textui.Count(len(proxies), "pod", "pods")
	switch reason {
	case subscription:
		r.connections = nil
		r.label = "Subscriptions of connected proxies"
		r.why = count + " requested the endpoints or routes of new clusters and listeners"
		return r
	case scheduledReconnection:
		r.connections.Scheduled = true
		r.label = "Reconnections at the maximum connection age"
		r.why = w.schedule.explain(count)
		return r
	case reconnection:
		r.label = "Reconnections "
		r.why = count + " connected again after a restart or a closed connection, and received all configuration each time"
	case newPod:
		r.label = "Connections from new pods "
		r.why = count + " connected once, and received all configuration"
	}
	workload, namespace := dominant(workloads), dominant(namespaces)
	switch {
	case isOnePod:
		r.label += "of pod " + proxies[0].Namespace + "/" + proxies[0].Pod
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

// Connects reports whether pods of a workload connected in the period.
func (w *Workload) Connects(namespace, workload string) bool {
	return w.connected[workloadName{namespace, workload}]
}

// ConnectsUnknown reports whether pods of a workload that the mesh lacks connected from a namespace.
func (w *Workload) ConnectsUnknown(namespace string) bool { return w.Connects(namespace, anyPod) }

// NewPodShares returns the fraction of the traffic that the first connections of pods cause, by namespace.
func (w *Workload) NewPodShares() map[string]float64 {
	bytes := map[string]int64{}
	for p, requests := range w.period.Requests {
		if w.clients.byProxy[p].reason == newPod {
			bytes[p.Namespace] += requests.Bytes
		}
	}
	shares, total := map[string]float64{}, max(1, w.estimate())
	for namespace, n := range bytes {
		shares[namespace] = w.forMesh(n) / w.period.PodSeconds / total
	}
	return shares
}
