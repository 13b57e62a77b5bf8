package lint

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

var portSniffed = &Rule{
	ID: "MA4004", Name: "port-sniffed", Severity: result.SeverityInfo, Since: "0.1.0",
	Needs: []string{"Service"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			sizes, ports := map[*mesh.Service]int64{}, map[sniffedPort]bool{}
			sumsOf := listenerSums(func(r *result.Resource) sniffedPort {
				svc, port := sniffed(view, r)
				return sniffedPort{svc, port}
			})
			costs := p.weighScopes(view, result.Sidecar, func(s *result.Scope) map[string]int64 {
				var total int64
				for port, bytes := range sumsOf(s) {
					sizes[port.service] += bytes
					ports[port] = true
					total += bytes
				}
				return map[string]int64{"sniffed": total}
			})
			if costs["sniffed"] == nil {
				continue
			}
			var worst *mesh.Service
			for _, svc := range view.Services { // in their order, so that the answer is always the same
				if sizes[svc] > 0 && (worst == nil || sizes[svc] > sizes[worst]) {
					worst = svc
				}
			}
			p.Report(result.Finding{
				Object: worst.Ref, Field: "spec.ports",
				Message: "ports that declare no protocol need dedicated listeners for protocol detection",
				Cause:   fmt.Sprintf("The listeners for ports without a protocol (%d in the mesh) make up %s.", len(ports), costs["sniffed"]),
			}, costs["sniffed"].groups...)
		}
	},
}

type sniffedPort struct {
	service *mesh.Service
	number  string
}

// sniffed is the service that a listener is for if the protocol of its port is found
// out; nil: it is declared.
func sniffed(view *mesh.View, r *result.Resource) (svc *mesh.Service, port string) {
	address, port, _ := strings.Cut(r.Name, "_")
	number, err := strconv.Atoi(port)
	if err != nil || r.Service == "" || address == "0.0.0.0" {
		return nil, ""
	}
	for _, svc := range view.ServicesByHost(r.Service) {
		if p := svc.Port(number); svc.Kubernetes && !svc.Headless() && p != nil && p.Protocol.IsAuto() {
			return svc, port
		}
	}
	return nil, ""
}
