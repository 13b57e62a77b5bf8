package hostreport

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/hostxds"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

// ReportName describes which proxies have the cluster and the listener with a name. The error says why nothing in the mesh
// explains the name. Both results are nil if the name is not that of a cluster or listener.
func (r *Reporter) ReportName(typed string) (reports []*result.HostReport, err error) {
	names := r.resolve(typed)
	if slices.Contains(bootstrapNames, typed) && !slices.ContainsFunc(names, r.isSent) {
		return nil, fmt.Errorf("istiod does not send %s: this listener or cluster is in Envoy's bootstrap configuration", typed)
	}
	for _, name := range names {
		report, err := r.reportResource(name)
		if err != nil {
			return nil, err
		}
		reports = append(reports, report)
	}
	return reports, nil
}

func (r *Reporter) reportResource(name result.EnvoyName) (*result.HostReport, error) {
	isSent := r.isSent(name)
	out := &result.HostReport{APIVersion: result.APIVersion, Kind: result.KindHostReport, Resource: &name, Objects: []result.Ref{}}
	if name.Type == "cds" {
		out.Host = envoy.ParseClusterName(name.Name).Host
	}
	if !isSent {
		if err := r.checkKnown(name, out.Host); err != nil {
			return nil, err
		}
	}
	sources := &sources{isListed: map[result.Ref]bool{}, isRead: map[*result.Resource]bool{}}
	var configs map[string]*hostxds.Config
	if out.Host != "" {
		configs = r.configsOf(out.Host)
	}
	r.tabulate(out, func(view *mesh.View) answerer {
		x := &nameExplainer{
			Reporter: r, view: view, name: name, host: out.Host, sources: sources,
			configs: configs, hosts: map[string]*explainer{}, reasons: map[string]reason{}, readers: map[string]*hostxds.Reader{},
		}
		x.users = r.servicesOn(view, name)
		if !isSent {
			x.addRelated()
		}
		return x.answerFor
	})
	out.Objects = append(out.Objects, sources.list...)
	if out.Selected != nil {
		out.Selected.Objects = out.Objects
	}
	return out, nil
}

// checkKnown returns an error if no resource of the mesh has the host, port or address in a name.
func (r *Reporter) checkKnown(name result.EnvoyName, host string) error {
	if name.Type == "lds" {
		return r.checkListener(name)
	}
	if host == "" && strings.HasPrefix(name.Name, "inbound|") {
		return fmt.Errorf("no proxy has cluster %s: %s", name.Name, noInboundPort)
	}
	if host == "" {
		return fmt.Errorf("no proxy has cluster %s. The cluster of a service has the form outbound|PORT|SUBSET|HOST", name.Name)
	}
	found, _ := r.Find(host)
	if found == host {
		return nil
	}
	if alike := audit.Alike(r.mesh, host); found == "" && len(alike) > 0 {
		found = alike[0]
	}
	hint := ""
	if found != "" {
		hint = ". Did you mean " + strings.TrimSuffix(name.Name, host) + found + "?"
	}
	return fmt.Errorf("no proxy has cluster %s: no Service, ServiceEntry or route defines the host%s", name.Name, hint)
}

// sources collects the resources that a cluster or listener is built from, in the order of their appearance.
type sources struct {
	list     []result.Ref
	isListed map[result.Ref]bool
	isRead   map[*result.Resource]bool
}

func (s *sources) add(object result.Ref) {
	if !object.IsZero() && !s.isListed[object] {
		s.isListed[object] = true
		s.list = append(s.list, object)
	}
}

// nameExplainer answers for one cluster or listener in one istiod revision.
type nameExplainer struct {
	*Reporter
	view    *mesh.View
	name    result.EnvoyName
	host    string          // in the name of a cluster
	users   []*mesh.Service // see servicesOn
	sources *sources
	configs map[string]*hostxds.Config // of that host, by group
	readers map[string]*hostxds.Reader // of the users, by host
	hosts   map[string]*explainer
	reasons map[string]reason // why a scope lacks the resource
}

func (x *nameExplainer) explainerOf(host string) *explainer {
	if x.hosts[host] == nil {
		x.hosts[host] = x.newExplainer(x.view, host)
	}
	return x.hosts[host]
}

func (x *nameExplainer) configOf(host string, g *result.Group) *hostxds.Config {
	if host == x.host {
		return x.configs[g.ID]
	}
	if x.readers[host] == nil {
		x.readers[host] = hostxds.NewReader(x.audit, host)
	}
	return x.readers[host].Of(g)
}

// addRelated lists the resources with the host, port or address of a name that no proxy has.
func (x *nameExplainer) addRelated() {
	for _, d := range x.definitionsOf(x.view, x.host) {
		x.sources.add(d.object)
	}
	for _, svc := range x.users {
		x.sources.add(svc.Ref)
	}
}

func (x *nameExplainer) answerFor(p *mesh.Proxy, g *result.Group) *answer {
	resource := x.resourceIn(g, x.name)
	if resource == nil {
		return x.answerForLacking(p, g)
	}
	row := &answer{HostGroup: result.HostGroup{Knows: true, Bytes: hostxds.SizeIn(g, x.name.Type, resource)}}
	*row.Counts.Of(x.name.Type) = 1
	*row.Receives.Of(x.name.Type) = row.Bytes
	row.Because.Text = "istiod generates it for the proxy"
	if main := x.mainReason(resource); main != nil {
		row.Because = causeOf(main)
		row.rule = main.Rule
	}
	row.Service = x.serviceFor(p, resource.Service)
	if x.name.Type == "lds" {
		row.Conflicts = x.conflictsIn(g)
	} else if len(resource.Parts) > 0 {
		row.Rule = resource.Parts[0].By
	}
	x.sources.add(row.Service)
	x.addSources(p, g, resource)
	return row
}

// mainReason returns the first reason, or nil. For a listener of several services, it prefers one that is not about a single service.
func (x *nameExplainer) mainReason(resource *result.Resource) *result.Reason {
	if len(resource.Because) == 0 {
		return nil
	}
	position := 0
	if x.name.Type == "lds" && resource.Service == "" {
		position = slices.IndexFunc(resource.Because, func(id result.ReasonID) bool {
			kind := x.audit.Reasons[id].Object.Kind
			return kind != "Service" && kind != "ServiceEntry"
		})
	}
	return &x.audit.Reasons[resource.Because[max(position, 0)]]
}

// serviceFor returns the resource that defines a host for a proxy. It is zero for an unknown or empty host.
func (x *nameExplainer) serviceFor(p *mesh.Proxy, host string) result.Ref {
	if services := x.view.ServicesByHost(host); len(services) == 1 { // an explainer for each of many hosts would be slow
		return services[0].Ref
	}
	return x.explainerOf(host).serviceOf(p)
}

// addSources omits the Sidecars that import the resource, because the rows name them.
func (x *nameExplainer) addSources(p *mesh.Proxy, g *result.Group, resource *result.Resource) {
	for _, part := range resource.AllParts() {
		for _, target := range part.To {
			if name, isRoutes := strings.CutPrefix(target, "rds "); isRoutes {
				x.addRouteSources(p, x.resourceIn(g, result.EnvoyName{Type: "rds", Name: name}))
			}
		}
	}
	if x.sources.isRead[resource] {
		return
	}
	x.sources.isRead[resource] = true
	for _, part := range resource.AllParts() {
		x.sources.add(x.serviceFor(p, part.Service))
		x.sources.add(part.By)
	}
	for _, id := range resource.Because {
		if object := x.audit.Reasons[id].Object; object.Kind != "Sidecar" {
			x.sources.add(object)
		}
	}
}

// addRouteSources adds the services that share a sidecar's HTTP listener. routes can be nil.
func (x *nameExplainer) addRouteSources(p *mesh.Proxy, routes *result.Resource) {
	if routes == nil || p.Kind != mesh.SidecarProxy || x.sources.isRead[routes] {
		return
	}
	x.sources.isRead[routes] = true
	bind, _ := parseListener(x.name.Name)
	for _, virtualHost := range xdslist.Listed(routes) {
		// istiod also adds the routes of services without that port to port 80.
		if bind.Port() != 80 || !x.isUnused(routes.Name, virtualHost) {
			x.sources.add(x.serviceFor(p, virtualHost.Service))
		}
	}
}

func (x *nameExplainer) conflictsIn(g *result.Group) (conflicts []result.ListenerConflict) {
	for _, e := range x.excludedIn(g.Scope) {
		if e.Listener != x.name.Name || e.Winner == e.Subject {
			continue
		}
		if c := (result.ListenerConflict{Winner: e.Winner, Loser: e.Subject, Because: causeOf(&e.Reason)}); !slices.Contains(conflicts, c) {
			conflicts = append(conflicts, c)
		}
	}
	return conflicts
}
