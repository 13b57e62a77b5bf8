package lint

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/explain"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// This rule has no knowledge of its own: the table of causes in package explain decides which failures are mistakes, and why they occur.
var alwaysFails = &Rule{
	ID: "MA1070", Name: "requests-always-fail", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry", "DestinationRule", "VirtualService", "Pod", "EndpointSlice"},
	Run: func(p *Pass) {
		type blamed struct {
			object result.Ref
			field  string
		}
		found := map[blamed]*finding{}
		check := func(r probe, clients ...*sharingScopes) {
			paths, _ := p.Ways.Network().Trace(r.Request) // most requests succeed, and need no rounds
			if len(paths) == 0 || slices.ContainsFunc(paths, func(path dataplane.Path) bool { return !path.Outcome.Failed() }) {
				return
			}
			worst := follow.Worst(p.trace(&r))
			causes := explain.Mistake(p.Ways, &worst)
			if len(causes) == 0 {
				return
			}
			c := causes[0]
			key := blamed{cmp.Or(c.Object, p.Causes.Owner(worst.Last().Proxy.Pod)), c.Field}
			if found[key] == nil {
				found[key] = p.Report(result.Finding{
					Object: key.object, Field: c.Field, Symptom: symptom(worst.Outcome), Cause: sentence(c.Text),
					Message: "requests to " + r.url() + " always fail",
				})
				found[key].fallback = true
			}
			found[key].touched[r.group] = true
			for _, sharing := range clients {
				for _, g := range sharing.groups {
					found[key].touched[g] = true
				}
			}
		}
		for r := range p.gatewayProbes {
			check(r)
		}
		for _, sample := range p.serviceSamples() {
			check(sample.probe, sample.clients...)
		}
		for _, r := range p.waypointSamples() {
			check(r)
		}
		p.reportClusterLocalEntries()
	},
}

// reportClusterLocalEntries covers the ServiceEntries that lose their cluster, and therefore have no sample.
func (p *Pass) reportClusterLocalEntries() {
	found := map[result.Ref]*finding{} // one setting affects many hosts
	for s, client := range p.scopes() {
		if client.Kind != mesh.SidecarProxy || len(client.View.Config.GetServiceSettings()) == 0 {
			continue
		}
		isClusterLocal := client.View.ClusterLocalHosts()
		for _, svc := range p.Causes.Scope(client).Services {
			if svc.Entry == nil || len(svc.Ports) == 0 || !isClusterLocal(svc.Host) {
				continue
			}
			cluster := envoy.OutboundCluster(svc.Ports[0].Number, "", svc.Host)
			if named(s.Resources.CDS, cluster) != nil || !p.ask(client.View) {
				continue
			}
			causes := p.Causes.NoCluster(client, cluster, 0)
			if len(causes) == 0 || causes[0].Word != cause.ClusterLocal {
				continue
			}
			c := causes[0]
			if found[c.Object] == nil {
				found[c.Object] = p.Report(result.Finding{
					Object: c.Object, Field: c.Field, Symptom: "503 NC", Cause: sentence(c.Text), Message: "requests to " + svc.Host + " always fail",
				})
			}
			for _, g := range p.groups[s.ID] {
				found[c.Object].touched[g] = true
			}
			break
		}
	}
}

// serviceSample is a request to a service port that stands for those of several groups of sidecars.
type serviceSample struct {
	probe
	clients []*sharingScopes
}

// sharingScopes are scopes with the same lists of clusters and endpoints, and so with the same samples.
type sharingScopes struct{ groups []*result.Group }

// serviceSamples returns a request to each service port for each way in which sidecars connect to it.
func (p *Pass) serviceSamples() (samples []*serviceSample) {
	type way struct {
		view                   *mesh.View
		clientCluster, network string
	}
	known := map[way]*sampledClusters{}
	type clusterLists struct {
		way
		clusters, endpoints **result.Resource // the first elements; scopes without a Sidecar share the lists
	}
	byLists := map[clusterLists]*sharingScopes{}
	for s, client := range p.scopes() {
		if client.Kind != mesh.SidecarProxy || client.Pod.Placeholder() || len(s.Resources.CDS) == 0 {
			continue
		}
		lists := clusterLists{way: way{view: client.View, clientCluster: client.Cluster, network: client.Network}, clusters: &s.Resources.CDS[0]}
		if len(s.Resources.EDS) > 0 {
			lists.endpoints = &s.Resources.EDS[0]
		}
		if known := byLists[lists]; known != nil {
			known.groups = append(known.groups, p.groups[s.ID]...)
			continue
		}
		sharing := &sharingScopes{slices.Clone(p.groups[s.ID])}
		byLists[lists] = sharing
		if known[lists.way] == nil {
			known[lists.way] = &sampledClusters{byKey: map[[2]string]*sampledCluster{}}
		}
		for cluster, slot := range known[lists.way].in(s) {
			if !slot.isKnown {
				*slot = sampleSlot{p.sampleOf(client, p.groups[s.ID][0], envoy.ParseClusterName(cluster)), true}
				samples = append(samples, slot.sample)
			}
			if slot.sample != nil {
				slot.sample.clients = append(slot.sample.clients, sharing)
			}
		}
	}
	return slices.DeleteFunc(samples, func(sample *serviceSample) bool { return sample == nil })
}

// sampleOf returns nil for a service that workloads are not expected to call.
func (p *Pass) sampleOf(client *mesh.Proxy, g *result.Group, to envoy.ClusterName) *serviceSample {
	if p.focus.skipsService(client, to.Host, to.Port) {
		return nil
	}
	svc := p.Causes.Service(client, to.Host)
	if svc == nil || svc.Port(to.Port) == nil || isSystemService(client.View, svc) || p.isPlaceholder(svc.Ref) || p.ofGateway(svc) {
		return nil
	}
	return &serviceSample{probe: probe{group: g, Request: dataplane.Request{
		Source: p.Ways.Network().PodOf(client).Source(), Scheme: dataplane.SchemeOf(svc.Port(to.Port).Protocol),
		Host: strings.Replace(to.Host, "*", calls.Anything, 1), Port: to.Port,
	}}}
}

// waypointSamples returns a request from an ambient client to each service port that has a waypoint.
// ztunnel applies no routes or traffic policies, so the other ports of ambient clients need no sample.
func (p *Pass) waypointSamples() (samples []probe) {
	for _, view := range p.Mesh.Views {
		for i := 0; view.Ambient != nil && i < len(view.Ambient.Services); i++ {
			if svc := view.Ambient.Services[i]; !p.isPlaceholder(svc.Ref) {
				samples = append(samples, p.waypointProbes(view, svc)...)
			}
		}
	}
	return samples
}
