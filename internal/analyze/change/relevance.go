package change

import (
	"net/http"
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/reach"
)

// applySelection keeps the requests that a selected workload sends, or that a selected proxy
// handles differently.
func (c *classifier) applySelection(v *verdict) {
	if c.selected == nil {
		return
	}
	for _, s := range []*reach.Summary{&v.Before, &v.After} {
		if last := s.Worst.Last(); last.Authorization != nil && c.selected.has(last.Flow.At) {
			return
		}
		for step := range s.Worst.Proxies() {
			decides := step == s.Worst.Last() || len(step.Envoy.Perhaps) > 0
			if decides && step.Flow.Via != calls.Outbound && c.selected.has(step.Flow.At) {
				return
			}
		}
	}
	v.Clients = v.Clients.Intersect(c.selectedClients)
}

// skipSystemPods removes the pods of Kubernetes and of istiod, which do not call applications unless they name them.
func (c *classifier) skipSystemPods(v *verdict) {
	if v.Clients.Overlaps(c.systemPods) {
		v.Clients = v.Clients.Without(c.systemPods.Without(c.witnesses.Declared(v.request(), c.systemPods)))
	}
}

func (c *classifier) isSystemNamespace(name string) bool {
	isRoot := func(view *mesh.View) bool { return view.RootNamespace == name }
	return name == "kube-system" || slices.ContainsFunc(c.Networks[reach.Head].Mesh.Views, isRoot)
}

// staysInMesh reports whether the clients are workloads that have a sidecar or ztunnel in both meshes.
func (v *verdict) staysInMesh() bool { return v.Client.StaysInMesh() }

// skipSelfRequests removes the workloads behind the destination's own Service. A workload that keeps
// its name and its sidecar remains, because it stands for similar clients that the input may lack.
// So does a renamed workload if it is the only client of a removed Service, and a workload that names its peers.
func (c *classifier) skipSelfRequests(v *verdict) {
	leavesPod := !v.Before.Worst.StaysInPod() && !v.After.Worst.StaysInPod()
	typical := v.staysInMesh() && leavesPod
	if v.Client.Kind != reach.Workload || v.Destination.Named && leavesPod || typical && !v.Clients.Overlaps(c.renamed) {
		return
	}
	for _, network := range c.Networks {
		svc := network.In(v.Request.Source.Cluster).Service(v.Destination.Namespace, v.Destination.Service)
		if svc == nil {
			continue
		}
		for _, pod := range network.Backends(svc) {
			own := reach.SetOf(c.byWorkload[workloadName(pod)]...)
			if typical {
				own = own.Intersect(c.renamed)
			}
			others := v.Clients.Without(own)
			if typical && others.Empty() && v.After.Worst.Outcome.Reason == dataplane.NoSuchHost {
				return
			}
			v.Clients = others
		}
	}
}

// skipControlPlane ignores requests to istiod. Proxies connect to it without using their own listeners.
func (c *classifier) skipControlPlane(v *verdict) {
	if v.Client.Kind == reach.System {
		return
	}
	for _, network := range c.Networks {
		for _, view := range network.Mesh.Views {
			if slices.ContainsFunc(view.ServicesByHost(v.Destination.Request.Host), view.LeadsToIstiod) {
				v.category = ignored
			}
		}
	}
}

// skipExpectedRerouting ignores changes that follow from a workload joining or leaving the mesh,
// or from a sidecar learning about a server that it already reached by passthrough.
func (*classifier) skipExpectedRerouting(v *verdict) {
	if v.category != rerouted && v.category != passthrough || v.lostProtection != "" {
		return
	}
	pods, before, after := v.Client.Pods, v.Before.Worst.Last().Flow.At, v.After.Worst.Last().Flow.At
	injected := v.Client.Kind == reach.Workload && pods[reach.Base].InMesh() != pods[reach.Head].InMesh()
	imported := increased(v.After.Passthrough(), v.Before.Passthrough()) &&
		before != nil && after != nil && workloadName(before) == workloadName(after)
	if injected || imported || v.Client.Kind == reach.NamedPrincipal {
		v.category = ignored
	}
}

// weighUnknownHost handles requests from sidecars to hosts that the mesh does not know. Nearly every
// application uses external HTTPS services. That a service takes over any other port is unlikely to matter.
func (*classifier) weighUnknownHost(v *verdict) {
	const httpsPort = 443
	if v.Destination.Pattern != "*" || v.Request.Source.External {
		return
	}
	takenOver := func(working, failing *reach.Summary) bool {
		isHTTPS := v.Request.Port == httpsPort && v.Request.Scheme == dataplane.TLS
		return failing.Worst.Backend().Host != "" && working.Worst.Backend().Host == "" && !isHTTPS
	}
	// A service that captures a whole port is reported under its own name, unless it forwards each
	// connection to its original destination: then the unknown host really was reachable.
	borrowed := func(s *reach.Summary) bool { return s.Worst.Backend().Host != "" && !s.Worst.UsesEgressProxy() }
	forwarded := func(s *reach.Summary) bool {
		svc := s.Worst.BackendService()
		return svc != nil && !svc.Kubernetes && svc.Resolution == mesh.Passthrough
	}
	switch {
	case v.category == broken && takenOver(&v.Before, &v.After) && borrowed(&v.After):
		v.category = unused
		v.madeUp = true
	case v.category == fixed && takenOver(&v.After, &v.Before) && borrowed(&v.Before):
		v.category = ignored
	case v.category == broken && forwarded(&v.Before):
	case v.category != fixed && borrowed(&v.Before), v.category != broken && borrowed(&v.After):
		v.category = ignored
	}
}

// weighInternalName handles a request from outside the cluster for a cluster-local name that no Service has. istiod expands
// a short host to such a name, but no client can resolve it.
func (c *classifier) weighInternalName(v *verdict) {
	if v.category != broken || !v.Request.Source.External {
		return
	}
	for _, view := range c.Networks[reach.Base].Mesh.Views {
		if !view.OfCluster(v.Request.Host) || len(view.ServicesByHost(v.Request.Host)) > 0 {
			return
		}
	}
	v.category = unused
}

// weighMissingPort handles a port that a Service has in neither mesh. A request to it can work by
// accident, if a VirtualService routes the host and another Service opens a listener on the port.
// It is no accident if the VirtualService matches on that port.
func (c *classifier) weighMissingPort(v *verdict) {
	if v.Request.Source.External || v.Client.Kind == reach.System || v.Destination.Named || v.Destination.Ports != [2]*mesh.Port{} {
		return
	}
	isService := false
	for _, network := range c.Networks {
		for _, view := range network.Mesh.Views {
			for _, svc := range view.ServicesByHost(v.Request.Host) {
				if !svc.Kubernetes || svc.Headless() || svc.Resolution == mesh.Alias || routesPort(view, svc.Host, v.Request.Port) {
					return
				}
				isService = true
			}
		}
	}
	if isService && v.category == broken {
		v.category = unused
		v.madeUp = true
	} else if isService && v.category == fixed {
		v.category = ignored
	}
}

// routesPort reports whether a VirtualService has a route for sidecars that names a port of a host.
func routesPort(view *mesh.View, host string, port int) bool {
	forSidecars := func(gateways []string) bool { return len(gateways) == 0 || slices.Contains(gateways, "mesh") }
	for _, vs := range view.VirtualServices {
		if !slices.Contains(vs.Spec.GetHosts(), host) || !forSidecars(vs.Spec.GetGateways()) {
			continue
		}
		for _, route := range vs.Spec.GetHttp() {
			for _, match := range route.GetMatch() {
				if int(match.GetPort()) == port && forSidecars(match.GetGateways()) {
					return true
				}
			}
		}
	}
	return false
}

// weighNewHeadlessPort handles a port that is added to a headless Service, or removed from it, and that its
// pods do not listen on. Without the declaration, requests go to the same closed port of the same pods.
// If the port replaces another one, clients are expected to move to it.
func (c *classifier) weighNewHeadlessPort(v *verdict) {
	without, with := reach.Base, &v.After
	if v.category == fixed {
		without, with = reach.Head, &v.Before
	}
	if with.Worst.Outcome.Reason != dataplane.HeadlessTargetPort || v.Destination.Ports[without] != nil {
		return
	}
	var services [2]*dataplane.Service
	for side, network := range c.Networks {
		services[side] = network.In(v.Request.Source.Cluster).Service(v.Destination.Namespace, v.Destination.Service)
		if services[side] == nil {
			return
		}
	}
	for _, port := range services[without].Spec.Ports {
		if number := int(port.Port); services[without].Port(number) != nil && services[1-without].Port(number) == nil {
			return
		}
	}
	v.category = ignored
}

// weighSpelling handles a request with an unnormalized path, or with a default port in its Host header.
// No client loses anything if the usual spelling already failed: the change closes a bypass. No
// protection is lost if a path is now normalized to one that was already allowed.
func (c *classifier) weighSpelling(v *verdict) {
	usual, differs := v.UsualRequest()
	if !differs || v.category != broken && v.category != fixed || v.lostProtection != "" {
		return
	}
	before, ok := trace(c.Networks[reach.Base], usual)
	switch {
	case !ok:
	case v.category == broken && before.AlwaysFails():
		v.category = unused
	case v.category == fixed && usual.Path != v.Request.Path && before.Failed() < reach.Epsilon:
		v.category = ignored
	}
}

// weighTargetedDenial handles a DENY rule that blocks exactly what it names, where the search made up
// the request only because the rule names it: an address, a principal outside the input, or TRACE.
func (c *classifier) weighTargetedDenial(v *verdict) {
	if v.category != broken || v.After.Worst.DenyingRule() == "" {
		return
	}
	if v.Request.Method != http.MethodTrace && v.Client.Kind == reach.NamedPrincipal && c.keepAssumedPrincipals(v) {
		return
	}
	if v.Request.Method == http.MethodTrace || v.Client.Kind == reach.NamedPrincipal {
		v.category = unused
		return
	}
	if call := v.Request.Call(); v.Request.Source.External && call.CameFrom() != calls.Caller {
		elsewhere := v.Client.Request(v.Request, reach.Head)
		elsewhere.Source.Address, elsewhere.Header = calls.Caller, call.From(calls.Caller).Header
		if s, ok := trace(c.Networks[reach.Head], elsewhere); ok && s.Failed() < reach.Epsilon {
			v.category = unused
		}
	}
}

// weighAnonymousClient handles clients without a sidecar that the input does not contain. It keeps
// the changes in how a server treats plaintext. They are failures if an observed client outside the input is affected.
func (c *classifier) weighAnonymousClient(v *verdict) {
	if v.Client.Kind != reach.AnonymousPod || v.lostProtection != "" {
		return
	}
	last := v.After.Worst.Last()
	if v.category != broken || last.Envoy == nil && last.Authorization == nil || last.Flow.Via != calls.Inbound || last.Flow.Origin != nil {
		v.category = ignored
		return
	}
	if c.standIns != nil && v.Request.Source.Address == calls.Caller {
		v.outsiders = c.standIns.affectedClients(v.Destination.Name())
	}
	if len(v.outsiders) == 0 {
		v.category = unused
	}
}

// trace summarizes a request. It returns false if the mesh does not have the client.
func trace(network *dataplane.Network, r dataplane.Request) (reach.Summary, bool) {
	paths, err := network.Trace(r)
	if err != nil {
		return reach.Summary{}, false
	}
	return reach.Summarize(paths), true
}
