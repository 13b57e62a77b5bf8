package change

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// ofClient returns the inputs that can affect a workload's requests to any host: its own Sidecar, workload, Namespace and so on.
// The paths of other kinds of clients have all their suspects.
func (x *suspectIndex) ofClient(client *reach.Client) []string {
	if client.Kind != reach.Workload {
		return nil
	}
	ids, known := x.byClient[client.ID]
	if !known {
		ids = distinct(slices.Concat(x.ofPod(client.Pods[reach.Base], asClient), x.ofPod(client.Pods[reach.Head], asClient)))
		x.byClient[client.ID] = ids
	}
	return ids
}

// ofPod returns the inputs that affect a pod in one of some roles.
func (x *suspectIndex) ofPod(pod *dataplane.Pod, roles role) []string {
	ids := slices.Concat(x.workloadsOf(pod), x.selecting(pod.Namespace, pod.Labels, roles))
	if roles&asServer != 0 {
		for _, target := range pod.Proxy().Targets { // any of them can declare the protocol of a port
			ids = append(ids, x.byObject[keyOf(target.Service.Ref)]...)
		}
	}
	return ids
}

// selecting returns the inputs that affect the pods with some labels in a namespace.
func (x *suspectIndex) selecting(namespace string, labels map[string]string, roles role) []string {
	ids := slices.Clone(x.byObject[namespaceKey(namespace)])
	for _, home := range append(slices.Clip(x.roots), namespace) {
		for _, in := range x.bySelector[home].Candidates(func(label string) string { return labels[label] }) {
			if in.roles&roles != 0 && (len(in.selector) == 0 || snapshot.Selects(in.selector, labels)) {
				ids = append(ids, in.id)
			}
		}
	}
	return ids
}

// pathSuspects are the suspects that all clients of a request share.
type pathSuspects struct {
	*suspectIndex
	ids        []string
	namespaces []string // that the paths involve
	hosts      map[string]bool
}

// onPaths returns the inputs that can affect a request after it has left its client, in either mesh.
func (x *suspectIndex) onPaths(v *verdict) *pathSuspects {
	s := &pathSuspects{suspectIndex: x, ids: slices.Clone(x.everywhere), hosts: map[string]bool{}}
	s.addHost(v.Request.Host)
	s.addHost(v.Destination.Request.Host)
	s.addHost(v.Request.Header.Get("Host"))
	if v.Client.Kind != reach.Workload && v.Client.Kind != reach.AnonymousPod {
		s.ids = append(s.ids, x.atGateways...)
	}
	for side, summary := range []*reach.Summary{&v.Before, &v.traced} {
		client := v.Client.Pods[side]
		if client != nil && v.Client.Kind != reach.Workload {
			s.addPod(client, asClient|asServer)
			client = nil
		}
		for i := range summary.Paths {
			s.addPath(&summary.Paths[i], client)
		}
	}
	s.ids = distinct(s.ids)
	return s
}

// addPath skips the client's own pod, which can be nil.
func (s *pathSuspects) addPath(p *dataplane.Path, client *dataplane.Pod) {
	if p == nil {
		return
	}
	for _, step := range p.Steps {
		pod, roles := step.Flow.At, asServer
		isClient := pod == client && step.Flow.Via != calls.Inbound && step.Flow.Endpoint == nil
		s.addHost(step.Backend().Host)
		if !isClient || strings.HasPrefix(step.Object.Kind, "Service") {
			s.addObject(step.Object)
		}
		if step.Route != nil && step.Route.Waypoint != nil {
			s.ids = slices.Concat(s.ids, s.byObject[step.Route.Waypoint.Key()], s.atGateways)
		}
		if step.Envoy != nil {
			for i := range step.Envoy.Effects.Checks {
				s.addHost(envoy.ParseClusterName(step.Envoy.Effects.Checks[i].Cluster).Host)
				roles |= asClient
			}
		}
		if callout := cmp.Or(step.Callout, step.Flow.Request.Callout); callout != nil {
			s.addHost(callout.Host)
			roles |= asClient
		}
		if step.Startup != nil || step.Rejection != nil || step.Check != nil || client == nil && step.Flow.From == nil {
			roles |= asClient
		}
		if step.Startup != nil && !isClient {
			s.addObject(step.Startup.Object)
		}
		if pod != nil && !isClient {
			s.addPod(pod, roles)
		}
		if from := step.Flow.From; from != nil && from != client {
			s.addPod(from, asClient)
		}
		s.addPath(step.Check, nil)
	}
	s.addPath(p.Target, client)
}

func (s *pathSuspects) addObject(ref result.Ref) {
	s.ids = append(s.ids, s.byObject[keyOf(ref)]...)
	s.namespaces = append(s.namespaces, ref.Namespace)
}

func (s *pathSuspects) addPod(pod *dataplane.Pod, roles role) {
	s.ids = append(s.ids, s.ofPod(pod, roles)...)
	s.namespaces = append(s.namespaces, pod.Namespace)
	if pod.IsGateway() || pod.IsWaypoint() {
		s.ids = append(s.ids, s.atGateways...)
	}
}

func (s *pathSuspects) addHost(host string) {
	host = strings.ToLower(host)
	if host == "" || s.hosts[host] {
		return
	}
	s.hosts[host] = true
	s.ids = append(s.ids, s.byHost[host]...)
	for _, wildcard := range s.wildcards {
		if hostname.Overlap(host, wildcard) {
			s.ids = append(s.ids, s.byHost[wildcard]...)
		}
	}
	for _, view := range s.views {
		for _, svc := range view.ServicesByHost(host) {
			s.addService(svc)
		}
	}
}

// addService covers the policies for a Service whose pods the request does not reach, and those that its waypoint enforces.
func (s *pathSuspects) addService(svc *mesh.Service) {
	s.ids = append(s.ids, s.selecting(svc.Namespace, svc.Selector, asServer)...)
	s.namespaces = append(s.namespaces, svc.Namespace)
}

func distinct(ids []string) []string {
	slices.Sort(ids)
	return slices.Compact(ids)
}
