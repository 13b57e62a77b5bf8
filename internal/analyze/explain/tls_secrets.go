package explain

import (
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/tlssecret"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// missingSecrets are the TLS Secrets that proxies use and that no manifest provides.
type missingSecrets struct {
	misplaced  []tlssecret.Mismatch // as lint reports them
	unprovided []tlssecret.Use
}

func findMissingSecrets(m *mesh.Mesh) *missingSecrets {
	s := &missingSecrets{tlssecret.Misplaced(m), tlssecret.Unprovided(m)}
	if len(s.misplaced) > 0 {
		inv := inventory.Of(m)
		s.misplaced = slices.DeleteFunc(s.misplaced, func(found tlssecret.Mismatch) bool { return found.MayBeManaged(inv) })
	}
	return s
}

// qualify corrects a successful outcome that needs one of the Secrets. As in diff, a misplaced Secret is not
// a definite failure, because something outside the input might create it.
func (s *missingSecrets) qualify(e *result.Explanation, ends []follow.End) {
	if !e.Outcome.Works || len(s.misplaced)+len(s.unprovided) == 0 {
		return
	}
	requested := secretsOn(ends)
	for _, m := range s.misplaced {
		if requested.include(m.Use) {
			e.Outcome = result.Outcome{
				Fate: dataplane.Unknown.String(), Reason: dataplane.NotModeled, Share: 1, Notes: e.Outcome.Notes,
				Text: "depends on TLS Secret " + m.Secret() + ", which no manifest provides. Without it, the TLS handshake fails",
			}
			source := m.Source.Object
			kind, _, _ := strings.Cut(source.Kind, ".")
			e.Why = []result.Cause{{Object: m.Object, Field: m.Field, Text: m.Cause(kind + " " + source.Namespace + "/" + source.Name)}}
			e.Others = nil
			return
		}
	}
	if i := slices.IndexFunc(s.unprovided, requested.include); i >= 0 {
		e.Outcome.Text += ", assuming that TLS Secret " + s.unprovided[i].Secret() + ", which no manifest provides, exists"
	}
}

// requestedSecrets are the SDS resources that proxies need to terminate and originate TLS.
type requestedSecrets map[*mesh.Proxy][]string

func secretsOn(ends []follow.End) requestedSecrets {
	requested := requestedSecrets{}
	for i := range ends {
		for _, step := range ends[i].Path.Steps {
			if f := step.Flow; f.Origin != nil && f.Endpoint != nil {
				requested.add(f.Origin.Flow.At.Proxy(), f.Endpoint.TLS.GetCommonTlsContext())
			}
		}
		for step := range ends[i].Path.Proxies() {
			for _, choice := range step.Envoy.Steps {
				chain, isChain := choice.Message.(*listenerv3.FilterChain)
				var server tlsv3.DownstreamTlsContext
				if isChain && chain.GetTransportSocket().GetTypedConfig().UnmarshalTo(&server) == nil {
					requested.add(step.Flow.At.Proxy(), server.GetCommonTlsContext())
				}
			}
		}
	}
	return requested
}

func (r requestedSecrets) add(proxy *mesh.Proxy, tls *tlsv3.CommonTlsContext) {
	r[proxy] = append(r[proxy], tls.GetCombinedValidationContext().GetValidationContextSdsSecretConfig().GetName())
	for _, certificate := range tls.GetTlsCertificateSdsSecretConfigs() {
		r[proxy] = append(r[proxy], certificate.GetName())
	}
}

func (r requestedSecrets) include(use tlssecret.Use) bool {
	for proxy, names := range r {
		if slices.ContainsFunc(names, func(name string) bool { return use.IsRequested(proxy, name) }) {
			return true
		}
	}
	return false
}
