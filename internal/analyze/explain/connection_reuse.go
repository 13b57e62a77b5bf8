package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// addConnectionReuse explains an observed 404 NR that only a browser's reused HTTP/2 connection gets.
func (x *explainer) addConnectionReuse(saw *result.Sighting, e *follow.End) {
	if saw == nil || saw.Explained {
		return
	}
	page := LookUp(saw.Code)
	if page == nil || page.Name != "NR" && page.Name != "404" {
		return
	}
	for _, other := range x.serversWithSameCertificate(e) {
		for _, host := range other.SNIHosts() {
			reused := x.request()
			reused.SNI = strings.Replace(host, "*", calls.Anything, 1)
			ends, err := x.ways.Trace(reused)
			if err == nil && follow.Worst(ends).Path.Outcome.Reason == dataplane.NoRoute {
				saw.Text = "a browser gets this response if it reuses its HTTP/2 connection to " + host + ". " + other.String() +
					" has the same certificate, but no route for this request. For details, run: kubectl mesh-audit lint MA3012"
				return
			}
		}
	}
}

// serversWithSameCertificate returns the other servers of a gateway port that present the certificate of a request's server.
func (x *explainer) serversWithSameCertificate(e *follow.End) []*scope.Server {
	if len(e.Rounds) == 0 || !x.pod().IsGateway() {
		return nil
	}
	r := &e.Rounds[0]
	routes := r.Branch.At(calls.Routes)
	if routes == nil || len(r.Call.TLS) == 0 {
		return nil
	}
	certificate := func(s *scope.Server) string {
		return cmp.Or(s.Spec.GetTls().GetCredentialName(), s.Spec.GetTls().GetServerCertificate())
	}
	servers := x.serversOn(r)
	i := slices.IndexFunc(servers, func(s *scope.Server) bool { return s.Route == routes.Name })
	if i < 0 || certificate(servers[i]) == "" {
		return nil
	}
	own := servers[i]
	return slices.DeleteFunc(servers, func(s *scope.Server) bool { return s == own || certificate(s) != certificate(own) })
}
