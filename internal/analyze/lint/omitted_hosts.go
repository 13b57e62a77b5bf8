package lint

import (
	"slices"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// omittedHost is a host in use that the Sidecar of a group does not import. MA3008 and MA3013 report it.
type omittedHost struct {
	dependency.Omission
	group   *result.Group
	client  string
	sidecar result.Ref
}

// findOmittedHosts runs the check of suggest --check on the audited proxies.
func (p *Pass) findOmittedHosts() (list []omittedHost) {
	var groups []*result.Group
	namespaces := map[string]bool{} // a fix is tried on only a few proxies
	for g := range p.sidecars() {
		if p.Audit.ScopeByID(g.Scope).By.Kind == "Sidecar" {
			groups = append(groups, g)
			namespaces[g.Namespace] = true
		}
	}
	if len(groups) == 0 {
		return nil
	}
	check := p.dependencies.NewSidecarCheck(p.dependencies.ObservationsOf(func(c dependency.Client) bool { return namespaces[c.Namespace] }))
	scopeOf := func(proxy *mesh.Proxy) *scope.Scope { return p.scoper(proxy.View).For(proxy) }
	absent := map[string][]dependency.AbsentOmission{} // by namespace; those that are not reported yet
	for namespace := range namespaces {
		absent[namespace] = check.OmittedFromAbsent(namespace, scopeOf)
	}
	for _, g := range groups {
		proxy := p.Proxy(g)
		client := dependency.ClientOf(proxy.Pod)
		if !check.HasHosts(client) && len(absent[g.Namespace]) == 0 {
			continue
		}
		s := scopeOf(proxy)
		for _, r := range check.Omitted(client, proxy, s) {
			list = append(list, omittedHost{r, g, p.nameOf(g), s.Sidecar.Ref()})
		}
		var others []dependency.AbsentOmission
		for _, o := range absent[g.Namespace] {
			if s.Sidecar == nil || o.Sidecar.Key() != s.Sidecar.Key() {
				others = append(others, o)
			} else if o.Alternative == nil {
				list = append(list, omittedHost{o.Omission, g, o.Client.String(), s.Sidecar.Ref()})
			}
		}
		absent[g.Namespace] = others
	}
	return slices.DeleteFunc(list, func(o omittedHost) bool { return o.Excuse == dependency.Ended || o.Excuse == dependency.Harmless })
}

func (p *Pass) omittedHosts() []omittedHost {
	if p.omitted == nil {
		p.omitted = sync.OnceValue(p.findOmittedHosts)
	}
	return p.omitted()
}

// omission returns a finding with the effect of a missing import and, if a Sidecar's host list is the cause, its fix.
// The severity is an error if requests fail.
func (p *Pass) omission(g *result.Group, host string) result.Finding {
	f := result.Finding{
		Severity: result.SeverityWarning, Message: "Sidecar does not import " + host,
		Symptom: "requests bypass mesh routing and mTLS, or are blocked",
	}
	proxy := p.Proxy(g)
	found := follow.Named(proxy, host)
	if len(found) == 0 || len(found[0].Ports) == 0 || !p.mayTrace() {
		return f
	}
	svc := found[0]
	f.Message = "Sidecar does not import " + svc.Host
	end, err := p.Ways.Call(proxy, callTo(proxy, svc))
	if err == nil && follow.Worst(end).Outcome.Fate >= calls.Refused {
		f.Severity = result.SeverityError
		f.Symptom = symptom(follow.Worst(end).Outcome)
	} else if !p.leadsToHost(p.Audit.ScopeByID(g.Scope), svc.Host) {
		f.Symptom = "requests pass through without mTLS or routing rules"
	}
	if !p.ask(proxy.View) {
		return f
	}
	if causes := p.Causes.TurnedAway(proxy, svc.Host); len(causes) > 0 && causes[0].Object.Kind == "Sidecar" {
		f.Object, f.Field = causes[0].Object, causes[0].Field
		f.Fix = p.Causes.Edits(&causes[0], siteOf(proxy, svc))
	}
	return f
}
