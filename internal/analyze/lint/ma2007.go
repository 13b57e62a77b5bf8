package lint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

var egressHostWithoutMatch = &Rule{
	ID: "MA2007", Name: "egress-host-without-match", Severity: result.SeverityWarning, Since: "0.1.0",
	Needs: []string{"Service", "ServiceEntry", "VirtualService"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			e := &egressLines{pass: p, view: view, known: map[string]bool{}}
			for _, s := range view.Sidecars {
				if s.Namespace == view.RootNamespace {
					continue // "./" is the client's own namespace there
				}
				for i, listener := range s.Spec.GetEgress() {
					for j, line := range listener.GetHosts() {
						e.check(s, fmt.Sprintf("spec.egress[%d].hosts[%d]", i, j), line, listener.GetHosts(), int(listener.GetPort().GetNumber()))
					}
				}
			}
		}
	},
}

// egressLines judges lines "namespace/host" of Sidecars.
type egressLines struct {
	pass  *Pass
	view  *mesh.View
	known map[string]bool // by line with its namespace and port
}

func (e *egressLines) check(s *sidecarConfig, field, line string, hosts []string, port int) {
	namespace, host, ok := strings.Cut(line, "/")
	if namespace == "." {
		namespace = s.Namespace
	}
	if e.view.Behaviours.EgressExclusions && strings.HasPrefix(namespace, "~") {
		return // an exclusion imports nothing
	}
	if !ok || namespace == "~" || host == "~" || namespace == e.view.RootNamespace && host == "*" {
		return // the usual line for istiod and the gateways, whatever is there
	}
	key := fmt.Sprintf("%s/%s %d", namespace, host, port)
	matches, judged := e.known[key]
	if !judged {
		matches = e.matches(namespace, host, port)
		e.known[key] = matches
	}
	if matches || namespace == "default" && host == dependency.APIServer(e.view) {
		return
	}
	meant, surely := e.meant(namespace, host)
	if !e.pass.whole() && !surely && !e.holds(namespace) || meant == "" && e.pass.madeElsewhere(namespace) ||
		e.isUsedElsewhere(namespace, host, surely) {
		e.pass.NotJudged(s.Ref(), "egress host %s matches no service in the input", line)
		return
	}
	message, hint := "egress host "+line+" matches no service", ""
	if port != 0 {
		message += fmt.Sprintf(" with port %d", port)
	}
	var fixes []result.Fix
	if meant != "" && port == 0 {
		hint = didYouMean(meant)
		listener, _, _ := strings.Cut(field, ".hosts")
		fixes = []result.Fix{{Object: s.Ref(), Field: listener, YAML: "hosts: " + list(hosts, line, meant)}}
	}
	reported := e.pass.Report(result.Finding{Object: s.Ref(), Field: field, Message: message, Cause: hint, Fix: fixes})
	if meant == "" && e.view.OfCluster(host) {
		reported.missing = missingHost(host)
	}
}

// matches reports a service or VirtualService that the line imports (SC-9, SC-11).
func (e *egressLines) matches(namespace, host string, port int) bool {
	covers := func(name string) bool { return hostname.Overlap(name, host) }
	return slices.ContainsFunc(e.view.Services, func(s *mesh.Service) bool {
		if namespace != "*" && s.Namespace != namespace {
			return false
		}
		// An ExternalName alias is imported through the namespace of its target (SC-13).
		named := covers(s.Host) || slices.ContainsFunc(s.Aliases, func(a mesh.AliasName) bool { return covers(a.Host) })
		return named && (port == 0 || s.Port(port) != nil)
	}) || slices.ContainsFunc(e.view.VirtualServices, func(vs *mesh.VirtualService) bool {
		return (namespace == "*" || vs.Namespace == namespace) && slices.ContainsFunc(vs.Spec.GetHosts(), covers)
	})
}

// isUsedElsewhere reports a Service that the input lacks, although a workload names it or an ExternalName Service points to it.
func (e *egressLines) isUsedElsewhere(namespace, host string, mistyped bool) bool {
	hosts := e.pass.dependencies.Hosts(e.view)
	if e.pass.whole() {
		return false
	}
	pointsThere := func(alias *mesh.Service) bool { return hosts.NamespaceOf(hosts.UndefinedTarget(alias)) == namespace }
	if services := e.view.ServicesByHost(host); services != nil {
		return slices.ContainsFunc(services, pointsThere)
	}
	isTarget := slices.ContainsFunc(e.view.Services, func(alias *mesh.Service) bool { return hosts.UndefinedTarget(alias) == host })
	return !mistyped && hosts.NamespaceOf(host) == namespace && (isTarget || len(e.pass.dependencies.Clients(host)) > 0)
}

// holds reports that the input has services of a namespace.
func (e *egressLines) holds(namespace string) bool {
	return slices.ContainsFunc(e.view.Services, func(s *mesh.Service) bool { return s.Namespace == namespace })
}

// meant is a line for the service that may be meant: surely one of that host name in another
// namespace, or that of which the line is a typing error, else one of the same first name; empty:
// there is none.
func (e *egressLines) meant(namespace, host string) (line string, surely bool) {
	first, _, _ := strings.Cut(host, ".")
	for _, s := range e.view.Services {
		switch name, _, _ := strings.Cut(s.Host, "."); {
		case s.Host == host || snapshot.Nearly(s.Namespace+"/"+s.Host, namespace+"/"+host):
			return s.Namespace + "/" + s.Host, true
		case host == "*" && snapshot.Nearly(s.Namespace, namespace):
			return s.Namespace + "/*", true
		case name == first && first != "*" && line == "" && e.mayMean(s, namespace, host):
			line = s.Namespace + "/" + s.Host
		}
	}
	return line, false
}

// mayMean reports whether a line can stand for a service with the same first name. See mesh.View.Nearest for other namespaces.
func (e *egressLines) mayMean(svc *mesh.Service, namespace, host string) bool {
	namesNamespace := strings.Contains(host, ".") && strings.HasPrefix(svc.Host, host+".")
	return e.view.Whole || svc.Namespace == namespace || namesNamespace
}
