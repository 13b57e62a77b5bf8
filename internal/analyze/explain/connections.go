package explain

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/lists"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
	"github.com/mesh-audit/mesh-audit/internal/trace/netpol"
)

// connections returns the connections that leave a pod along the path. It omits the one from a sidecar to its own application.
func (x *explainer) connections(e *follow.End) (out []result.HopConnection) {
	for i := range e.Rounds {
		r := &e.Rounds[i]
		up, cluster := r.Branch.Upstream, envoy.ParseClusterName(r.Branch.Outcome.Cluster)
		if up == nil || len(up.Endpoints) == 0 || i > 0 && r.Proxy.Kind == mesh.SidecarProxy {
			continue
		}
		endpoint := endpointOf(e, i)
		if passesTLS(e, i) {
			continue
		}
		o := up.Origination(endpoint)
		c := result.HopConnection{
			From: nameOf(r.Proxy), To: net.JoinHostPort(cmp.Or(cluster.Host, x.target.Host), strconv.Itoa(cmp.Or(cluster.Port, x.target.Port))),
			TLS: result.TLS{
				Mode: o.Mode, SNI: o.SNI, TrustRoots: secretSource(o.TrustRoots), SubjectAltNames: o.SubjectAltNames,
				ClientCertificate: secretSource(o.ClientCertificate), Application: len(up.Request.TLS) > 0,
			},
		}
		if o.Mode == "ISTIO_MUTUAL" {
			c.TLS.ClientCertificate = r.Proxy.Identity()
		}
		describeTunnel(&c, e, i, &endpoint)
		out = append(out, c)
	}
	return out
}

// endpointOf returns the endpoint that the proxy of a round connects to. Automatic mTLS differs between the endpoints of a cluster.
func endpointOf(e *follow.End, round int) calls.Endpoint {
	for _, step := range e.Path.Steps {
		f := step.Flow
		fromZtunnel := f.Origin == nil && round == 0 && f.AtAmbientGateway()
		if fromZtunnel || f.EastWest && f.Origin != nil && f.Origin.Envoy.Upstream == e.Rounds[round].Branch.Upstream {
			return *f.Endpoint
		}
	}
	endpoints := e.Rounds[round].Branch.Upstream.Endpoints
	return endpoints[max(0, slices.IndexFunc(endpoints, func(to calls.Endpoint) bool {
		if round+1 < len(e.Rounds) {
			return to.Address == e.Rounds[round+1].Call.Destination
		}
		return to.TLS == nil && to.Tunnel.IsValid() == (e.Path.Last().Flow.Tunnel != nil)
	}))]
}

var secretSources = strings.NewReplacer(
	"ROOTCA", "the mesh CA", calls.SystemRoots, "the system CAs", "file-root:", "file ", "file-cert:", "file ",
	"kubernetes://", "Secret ", "kubernetes-gateway://", "Secret ", "configmap://", "ConfigMap ",
)

// secretSource describes where the certificate with an SDS name comes from.
func secretSource(name string) string {
	name, _, _ = strings.Cut(name, "~") // the private key's file follows
	return secretSources.Replace(strings.TrimSuffix(name, "-cacert"))
}

func tlsText(tls *result.TLS) string {
	if tls == nil {
		return "plaintext"
	}
	if tls.Application {
		return "application TLS"
	}
	return cmp.Or(map[string]string{"DISABLE": "plaintext", "SIMPLE": "TLS"}[tls.Mode], "mutual TLS")
}

// notes lists what an outcome depends on that could not be checked.
func (x *explainer) notes(ends []follow.End) (out []string) {
	for i := range ends {
		for _, note := range x.pickerNotes(&ends[i]) {
			out = lists.AppendNew(out, note)
		}
		if ends[i].Outcome.Fate > calls.PassedOn {
			continue
		}
		if note := redirectNote(&ends[i].Path); note != "" {
			out = lists.AppendNew(out, note)
		}
		for _, note := range x.calloutNotes(&ends[i]) {
			out = lists.AppendNew(out, note)
		}
		for _, c := range x.connections(&ends[i]) {
			if c.TLS.TrustRoots == "" || c.TLS.Mode == "ISTIO_MUTUAL" {
				continue
			}
			host, _, _ := net.SplitHostPort(c.To) // the port is the service's, which can differ from the server's
			note := "The certificate of " + host + " cannot be checked by mesh-audit. The certificate must be trusted by " + c.TLS.TrustRoots
			if len(c.TLS.SubjectAltNames) > 0 {
				note += " and valid for " + strings.Join(c.TLS.SubjectAltNames, " or ")
			}
			out = lists.AppendNew(out, note+".")
		}
	}
	if x.mesh.Snapshot.AnyNetworkPoliciesUnread() {
		out = append(out, netpol.UnreadNote)
	}
	return out
}
