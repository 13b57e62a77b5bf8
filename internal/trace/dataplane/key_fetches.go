package dataplane

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	security "istio.io/api/security/v1beta1"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/filter"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// KeyFetches returns the requests with which each istiod reads JWT signing keys. If one fails, and no keys are cached,
// istiod sends a key that matches no token (Istio pilot/pkg/model/jwks_resolver.go).
func (n *Network) KeyFetches() (list []SystemRequest) {
	for _, view := range n.Mesh.Views {
		policies := appliedAuthentications(view)
		home := n.In(view.Home.RemoteName())
		if len(policies) == 0 || home.istiod(view).Pod == nil {
			continue
		}
		for _, policy := range policies {
			for i, rule := range policy.Spec.GetJwtRules() {
				address, field := keyAddress(view, rule)
				if r, ok := home.keyRequest(view, address); ok {
					list = append(list, SystemRequest{Request: r, Object: policy.Ref(), Field: fmt.Sprintf("spec.jwtRules[%d].%s", i, field)})
				}
			}
		}
	}
	return list
}

// BlockedLoopbackFetches returns the key URLs on a loopback address, which istiod refuses to read (BLOCK_LOOPBACK_IN_JWKS_URIS).
// The results have no Request.
func (n *Network) BlockedLoopbackFetches() (list []SystemRequest) {
	for _, view := range n.Mesh.Views {
		if !view.Flags.BlockLoopbackJWKS {
			continue
		}
		for _, policy := range appliedAuthentications(view) {
			for i, rule := range policy.Spec.GetJwtRules() {
				address, field := keyAddress(view, rule)
				u, err := url.Parse(address)
				if err == nil && (u.Hostname() == "localhost" || literalAddress(u.Hostname()).IsLoopback()) {
					list = append(list, SystemRequest{Object: policy.Ref(), Field: fmt.Sprintf("spec.jwtRules[%d].%s", i, field)})
				}
			}
		}
	}
	return list
}

// appliedAuthentications omits the resources that select no proxy, because istiod fetches keys only while it builds a listener.
func appliedAuthentications(view *mesh.View) (applied []*snapshot.Config[*security.RequestAuthentication]) {
	if view.Policies == nil || len(view.Policies.RequestAuthentications) == 0 {
		return nil
	}
	type target struct {
		proxy   *mesh.Proxy
		service *mesh.Service
	}
	targets := map[string][]target{} // by the namespace of the policies that can apply
	for _, p := range view.Proxies {
		targets[view.RootNamespace] = append(targets[view.RootNamespace], target{proxy: p})
		targets[p.Namespace] = append(targets[p.Namespace], target{proxy: p})
		for _, svc := range p.WaypointServices() {
			targets[svc.Namespace] = append(targets[svc.Namespace], target{p, svc})
		}
	}
	for _, policy := range view.Policies.RequestAuthentications {
		selects := func(t target) bool {
			return scope.AttachesForService(policy.Spec, policy.Namespace, t.proxy, t.service)
		}
		if slices.ContainsFunc(targets[policy.Namespace], selects) {
			applied = append(applied, policy)
		}
	}
	return applied
}

// keyAddress returns the first URL that istiod reads for a rule, and its field. Without a jwksUri, istiod uses OpenID discovery.
func keyAddress(view *mesh.View, rule *security.JWTRule) (address, field string) {
	_, byProxy := filter.JWKSCluster(view, rule.GetJwksUri())
	switch {
	case byProxy, rule.GetJwks() != "":
		return "", ""
	case rule.GetJwksUri() != "":
		return rule.GetJwksUri(), "jwksUri"
	}
	return strings.TrimSuffix(rule.GetIssuer(), "/") + "/.well-known/openid-configuration", "issuer"
}

var webPorts = map[Scheme]int{HTTP: 80, HTTPS: 443}

func (n *Network) keyRequest(view *mesh.View, address string) (Request, bool) {
	u, err := url.Parse(address)
	if err != nil || webPorts[Scheme(u.Scheme)] == 0 || u.Hostname() == "" {
		return Request{}, false
	}
	r := Request{Source: n.istiodSource(view), Scheme: Scheme(u.Scheme), Host: u.Hostname(), Path: u.RequestURI()}
	port, _ := strconv.Atoi(u.Port()) // 0 if the URL has none
	r.Port = cmp.Or(port, webPorts[r.Scheme])
	if r.Host == "localhost" || literalAddress(r.Host).IsValid() { // the input does not show what listens there
		return Request{}, false
	}
	if !strings.Contains(r.Host, ".") {
		r.Host = view.KubernetesHost(r.Host, view.Namespace)
	}
	answer := n.Resolve(n.Pod(r.Source), r.Host, r.Port)
	isServiceEntry := answer.Service == nil && answer.Registered != nil && !answer.Registered.Kubernetes
	return r, !isServiceEntry // istiod uses the real DNS record instead, which is unknown
}

// istiodSource names no pod if the input has none.
func (n *Network) istiodSource(view *mesh.View) Source {
	source := Source{Cluster: n.cluster}
	if peer := n.istiod(view); peer.Pod != nil {
		if pod := n.pods().find(peer.Pod.Namespace, peer.Pod.Name); pod != nil {
			source = pod.Source()
		}
	}
	source.System = Istiod
	return source
}

// BlocksKeyFetch reports whether configuration in the input makes one of the KeyFetches fail. A server that is missing or down
// is another problem.
func (p *Path) BlocksKeyFetch() bool {
	last := p.Last()
	if !p.Outcome.Failed() || last.Startup != nil || last.Hop == DNS {
		return false
	}
	isAtKnownProxy := last.Flow.At.InMesh() && !last.Flow.At.Placeholder()
	return isAtKnownProxy || last.Block != nil || p.Outcome.Reason == NoServicePort
}
