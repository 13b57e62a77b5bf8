package accept

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/traffic"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// idleGap is a gap that earlier releases reported instead of simulating a workload at 0 replicas.
type idleGap struct {
	unanalyzed
	client *snapshot.Workload
	host   string // as observed; empty if the gap was about the client's service account
}

// UpgradeIdleClients returns copies of the files in which an entry for such a gap covers the client's simulated requests.
// head and seen can be nil.
func UpgradeIdleClients(files []*File, d *result.Diff, head *snapshot.Snapshot, seen *traffic.Seen, paths Paths) (upgraded []*File) {
	if head == nil || !slices.ContainsFunc(files, func(f *File) bool { return len(f.Unanalyzed) > 0 }) {
		return files
	}
	gaps := idleGaps(d, head, seen, paths)
	for _, f := range files {
		copied := *f
		copied.Requests = slices.Clone(f.Requests)
		copied.Unanalyzed = nil
		for _, stored := range f.Unanalyzed {
			isReplaced := false
			for i := range gaps {
				if gaps[i].matches(stored) {
					gaps[i].addEntries(&copied, stored, d, paths)
					isReplaced = stored.Digest == gaps[i].digest || stored.Message != "" // a bare name also covers other gaps
				}
			}
			if !isReplaced {
				copied.Unanalyzed = append(copied.Unanalyzed, stored)
			}
		}
		upgraded = append(upgraded, &copied)
	}
	return upgraded
}

func idleGaps(d *result.Diff, head *snapshot.Snapshot, seen *traffic.Seen, paths Paths) (gaps []idleGap) {
	byName := map[string][]*snapshot.Workload{}
	for i := range head.Workloads {
		if w := &head.Workloads[i]; isScaledToZero(w) {
			byName[w.Name] = append(byName[w.Name], w)
		}
	}
	earlier := &result.Diff{Inputs: d.Inputs, Head: d.Head}
	isAccount := func(f result.FieldChange) bool { return strings.Contains(strings.ToLower(f.Path), "serviceaccount") }
	for i := range d.Inputs {
		in := &d.Inputs[i]
		for _, w := range byName[in.Head.Name] {
			if w.Kind == in.Head.Kind && w.Namespace == in.Head.Namespace && slices.ContainsFunc(in.Fields, isAccount) {
				gaps = append(gaps, idleGap{client: w})
				earlier.Gaps = append(earlier.Gaps, effect.Unknown("unchecked-client", w.Ref(), effect.Message{}))
			}
		}
	}
	for i := 0; seen != nil && i < len(seen.Records()); i++ {
		r := &seen.Records()[i]
		for _, name := range r.Workloads {
			for _, w := range byName[name] {
				if r.Namespace == "" || r.Namespace == w.Namespace {
					gaps = append(gaps, idleGap{client: w, host: r.Host})
					earlier.Gaps = append(earlier.Gaps, idleTrafficGap(r))
				}
			}
		}
	}
	for i, u := range unanalyzedOf(earlier, paths)[:len(gaps)] { // the gaps come before the inputs
		gaps[i].unanalyzed = u
	}
	return gaps
}

func isScaledToZero(w *snapshot.Workload) bool {
	return w.Replicas == 0 && (w.Kind == "Deployment" || w.Kind == "StatefulSet")
}

// idleClientsIn returns the workloads at 0 replicas that a list of clients names by service account, as earlier releases did.
func idleClientsIn(from []string, workloads []snapshot.Workload) (clients []string) {
	for i := range workloads {
		w := &workloads[i]
		if isScaledToZero(w) && w.Template != nil && slices.Contains(from, w.Namespace+"/sa/"+cmp.Or(w.Template.ServiceAccount, "default")) {
			clients = append(clients, w.Namespace+"/"+w.Name)
		}
	}
	return clients
}

func idleTrafficGap(r *traffic.Record) result.Gap {
	file := result.Ref{Kind: "File", Name: r.Source.File, Source: r.Source}
	return effect.Unknown("traffic-idle-client", file,
		effect.Problem("%s %s", r.Host, strings.TrimPrefix(r.Namespace+"/"+r.Workloads[0], "/")))
}

// addEntries covers the results that replace the gap.
func (g *idleGap) addEntries(f *File, stored Name, d *result.Diff, paths Paths) {
	if g.client.Template == nil { // it still cannot be simulated
		gap := g.gap
		gap.Code = "traffic-unknown-client"
		current := unanalyzedOf(&result.Diff{Inputs: d.Inputs, Head: d.Head, Gaps: []result.Gap{gap}}, paths)[0].entry()
		current.Line = stored.Line
		f.Unanalyzed = append(f.Unanalyzed, current)
		return
	}
	client := g.client.Namespace + "/" + g.client.Name
	isClient := func(name string) bool { return matchesClient(client, name) }
	groups := d.ClientsByGroup()
	for i := range d.Calls {
		c := &d.Calls[i]
		// A digest identifies the reviewed edit. A message identifies only the host.
		isReviewed := stored.Message == "" || g.host == "" || strings.HasPrefix(hostOf(c)+".", g.host+".") || answeredBefore(c, g.host)
		if isReviewed && isAcceptable(c) && slices.ContainsFunc(groups[c.ClientGroup].Clients, isClient) {
			f.Requests = append(f.Requests, Request{Host: hostOf(c), From: []string{client}, Line: stored.Line})
		}
	}
}
