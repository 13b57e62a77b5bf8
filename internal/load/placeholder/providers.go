package placeholder

import (
	"cmp"
	"iter"
	"regexp"
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// provider is a CUSTOM policy's reference to an extension provider.
type provider struct {
	from result.Ref
	name string
}

// controlPlane contains the istiod settings that placeholders depend on.
type controlPlane struct {
	namespace, root, domain, ingressSelector string
	gatewaysByNamespace                      bool // PILOT_SCOPE_GATEWAY_TO_NAMESPACE
	views                                    []*mesh.View
	configKnown                              bool // the user supplied a mesh configuration
	installed                                bool // the input declares istiod
}

func findControlPlane(objects []load.Object, overrides snapshot.Overrides) controlPlane {
	var settings load.Result
	for _, o := range objects {
		_, isConfigMap := o.Obj.(*corev1.ConfigMap)
		if d, ok := o.Obj.(*appsv1.Deployment); isConfigMap || ok && snapshot.DiscoveryContainer(d) != nil {
			settings.Objects = append(settings.Objects, o)
		}
	}
	return controlPlaneOf(settings.Snapshot(), overrides)
}

// controlPlaneOf takes ownership of a snapshot with only istiod and its ConfigMaps.
func controlPlaneOf(snap *snapshot.Snapshot, overrides snapshot.Overrides) controlPlane {
	if snap.Overrides = overrides; len(snap.Istiods) > 0 {
		snap.Overrides.Revision = "" // so that there is always a view
	}
	views := mesh.New(snap).Views
	first := views[0]
	return controlPlane{
		namespace: first.Namespace, root: first.RootNamespace, domain: first.Domain, views: views,
		ingressSelector:     cmp.Or(first.Config.GetIngressSelector(), strings.TrimPrefix(first.Config.GetIngressService(), "istio-")),
		installed:           inventory.InstallsIstio(snap),
		gatewaysByNamespace: first.Flags.ScopeGatewayToNamespace,
		configKnown: overrides.MeshConfigYAML != "" || slices.ContainsFunc(snap.ConfigMaps, func(cm snapshot.ConfigMap) bool {
			return cm.Name != snapshot.CNIConfigMap && cm.Annotations[snapshot.AssumedAnnotation] == ""
		}),
	}
}

// addProviderService treats the Service of an authorization provider in use as a backend.
// Those of other providers are only callouts, but providerPorts adds their ports to the backends.
func (x *index) addProviderService(_ *resource, defined *meshconfig.MeshConfig_ExtensionProvider) {
	service, port, protocol := authorizerOf(defined)
	for _, used := range x.providers {
		if used.name == defined.GetName() && strings.Contains(service, ".") {
			x.addHost(service, reference{from: used.from, port: port, protocol: protocol, use: calloutUse})
		}
	}
}

// authorizerOf returns an empty host for a provider of another type.
func authorizerOf(p *meshconfig.MeshConfig_ExtensionProvider) (host string, port int32, protocol string) {
	withoutNamespace := func(service string) string { return service[strings.Index(service, "/")+1:] }
	if http := p.GetEnvoyExtAuthzHttp(); http != nil {
		return withoutNamespace(http.GetService()), int32(http.GetPort()), protocolHTTP
	}
	return withoutNamespace(p.GetEnvoyExtAuthzGrpc().GetService()), int32(p.GetEnvoyExtAuthzGrpc().GetPort()), protocolGRPC
}

const (
	authorizerHost = "unknown-authorizer.invalid"
	authorizerPort = 64999 // unusual, so that it shares no listener with a real Service
)

// meshConfig infers an unknown mesh configuration from the policies of the first revision. It defines the providers,
// because istiod denies every request for an undefined one.
func (x *index) meshConfig(first *index, providers []provider) []assumption {
	from, domain := first.trustDomain()
	if x.control.configKnown || len(providers) == 0 && domain == "" {
		return nil
	}
	var objects []runtime.Object
	var assumed []string
	settings := map[string]any{}
	if domain != "" {
		settings["trustDomain"], assumed = domain, append(assumed, "the trust domain is assumed to be "+domain+", as in this policy")
	}
	if len(providers) > 0 {
		var names []string
		for _, p := range providers {
			names = append(names, p.name)
		}
		slices.Sort(names)
		names = slices.Compact(names)
		var definitions []any
		for _, name := range names {
			service := map[string]any{"service": authorizerHost, "port": authorizerPort}
			definitions = append(definitions, map[string]any{"name": name, "envoyExtAuthzGrpc": service})
		}
		entry := &networkingv1.ServiceEntry{TypeMeta: istioType("ServiceEntry"), ObjectMeta: marked(x.control.root, "unknown-authorizer")}
		entry.Spec.Hosts, entry.Spec.Resolution = []string{authorizerHost}, networking.ServiceEntry_DNS
		entry.Spec.Ports = []*networking.ServicePort{{Name: protocolGRPC, Number: authorizerPort, Protocol: "GRPC"}}
		settings["extensionProviders"], objects, from = definitions, append(objects, entry), cmp.Or(from, providers[0].from)
		assumed = append(assumed, "these authorization providers are assumed to exist: "+strings.Join(names, ", "))
	}
	config, _ := yaml.Marshal(settings) // strings and numbers always encode
	for _, view := range x.control.views {
		name := strings.TrimSuffix("istio-"+view.Revision, "-"+mesh.DefaultRevision)
		if view.Istiod != nil {
			name = cmp.Or(view.Istiod.SharedMeshConfig(), name)
		}
		objects = append(objects, &corev1.ConfigMap{
			TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"},
			ObjectMeta: marked(view.Namespace, name), Data: map[string]string{"mesh": string(config)},
		})
	}
	return []assumption{assume(from, objects,
		"The mesh configuration is not in the input, so %s. Use --mesh-config to check that.", strings.Join(assumed, ", and "))}
}

var principalPattern = regexp.MustCompile(`/ns/([-a-z0-9]+)/sa/([-a-z0-9.]+)$`)

// trustDomain returns the only trust domain that the policies name, with one of those policies. cluster.local is an alias
// for any trust domain. If policies use it too, the other domain must name a namespace of this mesh.
func (x *index) trustDomain() (policy result.Ref, domain string) {
	usesAlias, isLocal := false, false
	for from, principal := range x.principals() {
		match := principalPattern.FindStringSubmatch(principal)
		if match == nil {
			continue
		}
		switch named := strings.TrimSuffix(principal, match[0]); {
		case named == "cluster.local":
			usesAlias = true
		case len(validation.IsDNS1123Subdomain(named)) > 0 || snapshot.Nearly(named, "cluster.local"):
		case domain != "" && named != domain:
			return result.Ref{}, ""
		default:
			policy, domain, isLocal = cmp.Or(policy, from), named, isLocal || len(x.podLabels[match[1]]) > 0
		}
	}
	if usesAlias && !isLocal {
		return result.Ref{}, ""
	}
	return policy, domain
}

// principals yields each principal that an authorization policy lists as a source.
func (x *index) principals() iter.Seq2[result.Ref, string] {
	return func(yield func(result.Ref, string) bool) {
		for _, p := range x.policies {
			spec, _ := p.spec.(*security.AuthorizationPolicy)
			for _, rule := range spec.GetRules() {
				for _, from := range rule.GetFrom() {
					for _, principal := range from.GetSource().GetPrincipals() {
						if !yield(p.ref, principal) {
							return
						}
					}
				}
			}
		}
	}
}
