package lint

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
)

var tcpEntryTakesPort = &Rule{
	ID: "MA3001", Name: "tcp-entry-takes-port", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"ServiceEntry"},
	Run: func(p *Pass) {
		for i := range p.Audit.Scopes {
			s := &p.Audit.Scopes[i]
			for _, l := range s.Resources.LDS {
				p.takenPort(s, l)
			}
		}
	},
}

// takenPort looks for a listener of all addresses that serves HTTP and leads all the
// rest to one ServiceEntry without addresses.
func (p *Pass) takenPort(s *result.Scope, l *result.Resource) {
	port, ok := strings.CutPrefix(l.Name, "0.0.0.0_")
	if !ok || p.groups[s.ID][0].Kind != result.Sidecar {
		return
	}
	http, rest := false, ""
	for i := range l.Parts {
		for _, to := range l.Parts[i].To {
			http = http || strings.HasPrefix(to, "rds ")
			if cluster, ok := strings.CutPrefix(to, "cluster outbound|"); ok && l.Parts[i].Match != nil && (*l.Parts[i].Match == "" || *l.Parts[i].Match == "default") {
				rest = "outbound|" + cluster
			}
		}
	}
	if !http || rest == "" {
		return
	}
	host := envoy.ParseClusterName(rest).Host
	for _, svc := range p.Proxy(p.groups[s.ID][0]).View.ServicesByHost(host) {
		if svc.Entry == nil || svc.Resolution == mesh.Passthrough { // which leaves the address as it was called
			continue
		}
		var fixes []result.Fix
		for i, declared := range svc.Entry.Spec.GetPorts() {
			if strconv.Itoa(int(declared.GetNumber())) == port {
				fixes = []result.Fix{{Object: svc.Ref, Field: fmt.Sprintf("spec.ports[%d]", i), YAML: "protocol: HTTP"}}
			}
		}
		f := result.Finding{
			Fix:    fixes,
			Object: svc.Ref, Field: "spec.ports", Severity: result.SeverityWarning, Symptom: "wrong destination",
			Message: fmt.Sprintf("all non-HTTP traffic on port %s is sent to %s", port, host),
			Cause: fmt.Sprintf("The ServiceEntry declares the port as %s and has no addresses, so it matches every destination IP.",
				svc.Ports[0].Protocol),
		}
		blocksAll := func(part *result.Part) bool { return part.Name == "block_all" }
		if routes := named(s.Resources.RDS, port); routes != nil && xdslist.FirstPart(routes, blocksAll) != nil {
			f.Severity, f.Symptom = result.SeverityError, "HTTP 502 or traffic sent to the wrong destination"
			f.Cause += fmt.Sprintf(" In addition, HTTP requests to %s get a 502 response, because the host has no HTTP route.", host)
		}
		p.Report(f, p.groups[s.ID]...)
		return
	}
}
