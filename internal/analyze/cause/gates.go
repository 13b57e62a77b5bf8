package cause

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// asked are the gates of many subjects of one proxy.
type asked struct {
	of       *mesh.Proxy
	subjects map[string]bool
	gates    []scope.Exclusion
	exact    map[string][]int          // places in gates, by subject in lower case
	wild     []int                     // places of those whose subject is a wildcard
	hosts    map[string][]result.Cause // see keptBy
}

// Gates are what kept the subjects from a proxy.
func (f *Finder) Gates(p *mesh.Proxy, subjects []string) []scope.Exclusion {
	return f.about(p, subjects).among(subjects)
}

// Ask finds out what kept many subjects from a proxy at once, for the questions that follow:
// each alone costs as much.
func (f *Finder) Ask(p *mesh.Proxy, subjects []string) { f.asked = f.ask(p, subjects) }

// about has the gates of some subjects: those that were asked for before, or these alone.
func (f *Finder) about(p *mesh.Proxy, subjects []string) *asked {
	if known := f.asked; known != nil && known.of == p && !slices.ContainsFunc(subjects, func(name string) bool { return !known.subjects[name] }) {
		return known
	}
	return f.ask(p, subjects)
}

func (f *Finder) ask(p *mesh.Proxy, subjects []string) *asked {
	out := &asked{of: p, subjects: map[string]bool{}, exact: map[string][]int{}, hosts: map[string][]result.Cause{}}
	for _, name := range subjects {
		out.subjects[name] = true
	}
	// What is turned away is many times what is sent: only where it tells something
	// is it asked for.
	out.gates = f.ways.Exclusions(p, func(subject string) bool {
		return out.subjects[strings.ToLower(subject)] || strings.HasPrefix(subject, "*") && slices.ContainsFunc(subjects, func(name string) bool { return Covers(subject, name) })
	})
	for i, e := range out.gates {
		if strings.HasPrefix(e.Subject, "*") {
			out.wild = append(out.wild, i)
		} else {
			subject := strings.ToLower(e.Subject)
			out.exact[subject] = append(out.exact[subject], i)
		}
	}
	return out
}

// among are the gates of some of the subjects, in their order.
func (a *asked) among(subjects []string) []scope.Exclusion {
	var places []int
	for _, name := range subjects {
		places = append(places, a.exact[name]...)
		for _, i := range a.wild {
			if Covers(a.gates[i].Subject, name) {
				places = append(places, i)
			}
		}
	}
	slices.Sort(places)
	places = slices.Compact(places)
	out := make([]scope.Exclusion, len(places))
	for n, i := range places {
		out[n] = a.gates[i]
	}
	return out
}

// keptBy are the causes, other than DestinationRules, that keep a cluster of a host from a
// proxy. They are the host's where no gate is of the cluster: thousands of clusters may
// have one host.
func (f *Finder) keptBy(p *mesh.Proxy, host, cluster string) []result.Cause {
	subjects := []string{host, cluster}
	known := f.about(p, subjects)
	causes := func() []result.Cause {
		return Of(known.among(subjects), func(r *result.Reason) bool { return !ofRules(r) })
	}
	if len(known.exact[cluster]) > 0 {
		return causes()
	}
	if _, found := known.hosts[host]; !found {
		known.hosts[host] = causes()
	}
	return known.hosts[host]
}

func ofRules(r *result.Reason) bool { return strings.HasPrefix(r.Rule, "DR-") }

// HiddenRoutes returns a cause for each VirtualService that a Gateway server would use, if exportTo did not hide it from the gateway.
func (f *Finder) HiddenRoutes(gateway *mesh.Proxy, server *scope.Server, wanted func(*mesh.VirtualService) bool) (out []result.Cause) {
	visible := f.ways.Sender(gateway.View).Scoper().GatewayVirtualServices(gateway.Namespace, server.GatewayName())
	for _, vs := range gateway.View.VirtualServices {
		if !wanted(vs) || !slices.Contains(vs.Spec.GetGateways(), server.GatewayName()) || slices.Contains(visible, vs) {
			continue
		}
		if len(server.Common(vs)) > 0 {
			out = append(out, Of(f.Gates(gateway, vs.Spec.GetHosts()), func(r *result.Reason) bool {
				return r.Object == vs.Ref() && r.Word == "exportTo"
			})...)
		}
	}
	return out
}
