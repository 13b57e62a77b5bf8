package lint

import (
	"fmt"
	"slices"

	meshconfig "istio.io/api/mesh/v1alpha1"
	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/lib/yamltext"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// A CUSTOM policy whose provider istiod cannot use becomes a denial of all that its rules
// match (Istio pilot/pkg/security/authz/builder/builder.go); one whose cluster a proxy lacks
// fails each check, which Envoy answers with 403 (extensions/filters/http/ext_authz).
var authorizerMissing = &Rule{
	ID: "MA1021", Name: "authorizer-missing", Severity: result.SeverityError, Since: "0.1.0",
	Needs: []string{"AuthorizationPolicy", "ConfigMap", "Service", "ServiceEntry"},
	Run: func(p *Pass) {
		for _, view := range p.Mesh.Views {
			if view.Policies == nil {
				continue
			}
			for _, policy := range view.Policies.AuthorizationPolicies {
				if policy.Spec.GetAction() == security.AuthorizationPolicy_CUSTOM && !policy.IsDryRun() && len(policy.Spec.GetRules()) > 0 {
					p.authorizer(view, policy)
				}
			}
		}
	},
}

// authorizer looks for the provider of a policy, and for its cluster at each proxy.
func (p *Pass) authorizer(view *mesh.View, policy *authorizationPolicy) {
	touched := p.guarded(view, policy, result.Sidecar, result.Router, result.Waypoint)
	if len(touched) == 0 {
		return
	}
	name := policy.Spec.GetProvider().GetName()
	f := result.Finding{Object: policy.Ref(), Field: "spec.provider", Symptom: "403"}
	provider := authorizerOf(view, name)
	if provider == nil {
		if !p.hasMeshConfig(view) {
			p.NotJudged(f.Object, "cannot check authorization provider %s because the mesh configuration is not in the input", name)
			return
		}
		f.Message = fmt.Sprintf("authorization provider %s not found", name)
		f.Cause = "The mesh configuration does not define this provider, so all requests that match the policy are denied."
		f.Fix = otherAuthorizer(view, policy)
		p.Report(f, touched...)
		return
	}
	host := provider.Host
	if len(view.ServicesByHost(host)) == 0 {
		if !p.holds(host) {
			p.NotJudged(f.Object, "authorization service %s is not defined in the input", host)
			return
		}
		f.Message = fmt.Sprintf("authorization service %s not found", host)
		f.Cause = fmt.Sprintf("Authorization provider %s sends its checks to this missing service, "+
			"so all requests that match the policy are denied.", name)
		if c := p.Causes.Unread(view, host); c.Word == cause.NamespaceUnread {
			f.Cause += " " + sentence(c.Text)
			f.Fix = p.Causes.Edits(&c, cause.Site{Proxy: p.Proxy(touched[0]), Host: host})
		}
		p.Report(f, touched...).missing = missingHost(host)
		return
	}
	if provider.Effect == dataplane.CheckSkipped {
		f.Severity = result.SeverityWarning
		f.Symptom = provider.Consequence()
		touched = slices.DeleteFunc(slices.Clone(touched), func(g *result.Group) bool { return p.omits(g, host) }) // see MA3008
	}
	p.withoutAuthorizer(name, provider.Cluster, f, touched)
}

// hasMeshConfig reports that the input has the mesh config of a view: else istiod's defaults are taken.
func (p *Pass) hasMeshConfig(view *mesh.View) bool {
	snap := p.Mesh.Snapshot
	return snap.Overrides.MeshConfigYAML != "" || slices.ContainsFunc(snap.ConfigMaps, func(cm snapshot.ConfigMap) bool {
		return cm.Namespace == view.Namespace && cm.Data["mesh"] != "" && cm.Annotations[snapshot.AssumedAnnotation] == ""
	})
}

// withoutAuthorizer tells of proxies that lack the cluster of their provider.
func (p *Pass) withoutAuthorizer(name, cluster string, f result.Finding, groups []*result.Group) {
	for s, at := range p.scopes() {
		here := slices.DeleteFunc(slices.Clone(groups), func(g *result.Group) bool { return g.Scope != s.ID })
		if len(here) == 0 || named(s.Resources.CDS, cluster) != nil || !p.ask(at.View) {
			continue
		}
		causes := p.Causes.NoCluster(at, cluster, 0)
		if len(causes) == 0 {
			continue
		}
		c, of := &causes[0], f
		service := envoy.ParseClusterName(cluster)
		of.Message = fmt.Sprintf("authorization provider %s is unreachable at %s:%d", name, service.Host, service.Port)
		of.Cause = sentence(c.Text)
		if c.Word == cause.UnknownPort {
			of.Cause = definedPorts(at.View, service.Host, c.Object)
		}
		if c.Word != cause.UnknownPort && !c.Object.IsZero() {
			of.Object, of.Field = c.Object, c.Field
			of.Message = fmt.Sprintf("authorization service %s is not visible to the proxies that need it", service.Host)
			of.Cause = fmt.Sprintf("%s sends authorization checks to this service. %s", refText(f.Object), sentence(c.Text))
			of.Fix = p.Causes.Edits(c, cause.Site{Proxy: at, Cluster: envoy.ParseClusterName(cluster), Host: envoy.ParseClusterName(cluster).Host})
		}
		p.Report(of, here...)
	}
}

// authorizerOf is the external authorizer that the mesh config has by a name; nil: none.
func authorizerOf(view *mesh.View, name string) *dataplane.Callout {
	for _, provider := range view.Config.GetExtensionProviders() {
		if found := asAuthorizer(provider); found != nil && provider.GetName() == name {
			return found
		}
	}
	return nil
}

func asAuthorizer(provider *meshconfig.MeshConfig_ExtensionProvider) *dataplane.Callout {
	if provider.GetEnvoyExtAuthzHttp() == nil && provider.GetEnvoyExtAuthzGrpc() == nil {
		return nil
	}
	return new(dataplane.ProviderOf(provider))
}

// otherAuthorizer names the provider that may be meant: the only one, or one of nearly the
// same name.
func otherAuthorizer(view *mesh.View, policy *authorizationPolicy) []result.Fix {
	var names []string
	for _, provider := range view.Config.GetExtensionProviders() {
		if asAuthorizer(provider) != nil {
			names = append(names, provider.GetName())
		}
	}
	for _, name := range names {
		if len(names) == 1 || snapshot.Nearly(name, policy.Spec.GetProvider().GetName()) {
			return []result.Fix{{Object: policy.Ref(), Field: "spec.provider", YAML: yamltext.Sprintf("name: %s", name)}}
		}
	}
	return nil
}
