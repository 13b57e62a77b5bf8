package suggest

import (
	"fmt"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// verifier compares a changed mesh with the current one, for the hosts and requests that the change must keep.
type verifier struct {
	*invocation
	*evidence
	unproxied      map[string][]string // the observed hosts of clients without an Envoy, by "namespace/workload"
	outbound       outboundIndex
	changedNetwork *dataplane.Network // see networkAfter
}

func newVerifier(r *invocation, ev *evidence) *verifier {
	v := &verifier{invocation: r, evidence: ev, unproxied: map[string][]string{}}
	elsewhere := ev.workloadsOfOtherPrimaries()
	for _, o := range ev.dependencies.Observations() {
		name := clientName(*o.Record)
		if elsewhere[name] || len(ev.clientsWithProxy(&o)) > 0 {
			continue
		}
		for _, record := range o.Records {
			v.unproxied[name] = append(v.unproxied[name], record.Host)
		}
	}
	return v
}

// freeCaches makes room for the plan's later steps, which have their own verifiers.
func (v *verifier) freeCaches() {
	v.outbound = outboundIndex{}
	v.changedNetwork = nil
	v.network = networkOf(v.current)
	v.base = v.newAuditedModel(v.current)
}

func networkOf(c *audit.Computation) *dataplane.Network {
	n := dataplane.FromAudit(c.Mesh(), c.Audit)
	n.IgnoreStartup() // a proxy that starts to fit its memory limit is no reason to reject a change
	return n
}

// networkAfter returns the network of a changed mesh. The checks of one change share it.
func (v *verifier) networkAfter(changed *audit.Computation) *dataplane.Network {
	if v.changedNetwork == nil || v.changedNetwork.Mesh != changed.Mesh() {
		v.changedNetwork = networkOf(changed)
		v.changedNetwork.ShareCaches(v.network)
	}
	return v.changedNetwork
}

// compareRequests runs diff's comparison on the requests that a change must keep: the gateways' routes, and the requests to
// the hosts that the drafts' clients and ambient pods need. Requests to an added host are meant to change.
// It calls reject with the draft of the client, if there is one.
func (v *verifier) compareRequests(changed *audit.Computation, drafts []*draft, reject func(*draft, *reach.Difference)) error {
	hosts, draftOf := map[*mesh.Proxy][]string{}, map[*mesh.Proxy]*draft{}
	for _, d := range drafts {
		shared := sortedKeys(d.needs) // the first running client represents the others
		for _, c := range d.clients {
			own := slices.DeleteFunc(slices.Concat(shared, sortedKeys(c.observed)), d.missing.has)
			for _, proxy := range c.proxies {
				hosts[proxy], draftOf[proxy], shared = own, d, nil
			}
		}
	}
	options := reach.Options{Progress: v.counter("tracing known requests", "destinations")}
	comparison := reach.Compare(v.network, v.networkAfter(changed), options)
	return comparison.DifferencesFor(v.ctx, func(c *reach.Client) []string {
		pod := c.Pods[reach.Base]
		if pod.Ambient {
			return v.unproxied[pod.Namespace+"/"+pod.Workload()]
		}
		return hosts[pod.Proxy()]
	}, func(d *reach.Difference) {
		if d.NewFault != nil || !d.Before.Equal(&d.After) {
			reject(draftOf[d.Client.Pods[reach.Base].Proxy()], d)
		}
	})
}

// verifyRequests rejects the drafts that change the outcome of a request.
func (p *proposer) verifyRequests(drafts []*draft, applied *audit.Computation) error {
	return p.verifier.compareRequests(applied, drafts, func(own *draft, diff *reach.Difference) {
		for _, d := range drafts {
			if !d.rejected && (d == own || own == nil && passesThrough(diff, d.target.namespace)) {
				p.reject(d, differenceText(diff))
			}
		}
	})
}

func passesThrough(d *reach.Difference, namespace string) bool {
	return slices.ContainsFunc(slices.Concat(d.Before.Paths, d.After.Paths), func(p dataplane.Path) bool {
		return slices.ContainsFunc(p.Steps, func(s *dataplane.Step) bool { return s.Flow.At != nil && s.Flow.At.Namespace == namespace })
	})
}

func differenceText(d *reach.Difference) string {
	from := d.Client.Sources[reach.Base]
	return fmt.Sprintf("Requests from %s/%s to %s:%d would have a different outcome.",
		from.Namespace, from.Workload, d.Destination.Name(), d.Request.Port)
}
