package dataplane

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	meshconfig "istio.io/api/mesh/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/patchcontext"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
)

// Callout is a connection that a proxy itself opens, to an extension provider, a filter's service, a JWKS host or an endpoint picker.
// Envoy finds the cluster by name. Unlike an application's request, a callout cannot become passthrough traffic.
type Callout struct {
	Cluster string
	Host    string // empty unless istiod generates the cluster for a service
	Port    int
	Role    string        // such as "rate limit service" or "tracing provider otel"
	Effect  CalloutEffect // of a missing cluster

	Provider string     // the name of an extension provider
	Source   result.Ref // otherwise, the resource that makes the proxy call the host
	Field    string

	// Dormant is true if no EnvoyFilter in the input enables the filter for a route, so that it calls nothing yet.
	Dormant bool
	// Traced is true if the requests that need the callout already follow it to its server.
	Traced bool
	// IsPicker is true for the endpoint picker of an InferencePool. The routes to an alpha pool do not refer to its cluster.
	IsPicker bool

	direct Backend // set for google_grpc, which resolves a name instead of using a cluster; Cluster is then its target_uri
	scheme Scheme
	filter *blockingFilter // nil unless tracing can decide which requests fail
}

// CalloutEffect is what happens if a proxy lacks the cluster of a callout.
type CalloutEffect string

// The effects, as they appear in messages.
const (
	RequestsFail      CalloutEffect = "requests fail"
	TokensRejected    CalloutEffect = "requests with a JWT fail with 401"
	ListenersRejected CalloutEffect = "Envoy rejects listeners and requests fail"
	CheckSkipped      CalloutEffect = "the check is skipped"
	ScriptAborted     CalloutEffect = "the rest of the script is skipped"
	TelemetryLost     CalloutEffect = "telemetry is lost"
	MirrorLost        CalloutEffect = "mirrored requests are dropped"
	PoolRequestsFail  CalloutEffect = "requests to the pool fail"
	PickerSkipped     CalloutEffect = "requests to the pool are balanced without the picker"
	UnknownEffect     CalloutEffect = "requests fail or a check is skipped"
)

// Consequence describes the effect, with the response status if that is known.
func (c *Callout) Consequence() string {
	if c.Dormant && c.Effect == RequestsFail {
		return "requests fail once a route uses the filter"
	}
	if c.filter != nil {
		return fmt.Sprint(c.Effect, " with ", c.filter.failure.Status)
	}
	return string(c.Effect)
}

func (c *Callout) String() string {
	if c.Source.IsZero() {
		return c.Role
	}
	kind, _, _ := strings.Cut(c.Source.Kind, ".") // without the API group
	return c.Role + " of " + kind + " " + c.Source.Namespace + "/" + c.Source.Name
}

// IsKnown reports whether the callout has a host, and that host is not a placeholder for an unknown one.
func (c *Callout) IsKnown(view *mesh.View) bool {
	isPlaceholder := func(svc *mesh.Service) bool { return svc.Entry != nil && svc.Entry.Placeholder() }
	return c.Host != "" && !slices.ContainsFunc(view.ServicesByHost(c.Host), isPlaceholder)
}

// HasTLSPort reports whether the callout's service declares its port as TLS or HTTPS.
func (c *Callout) HasTLSPort(view *mesh.View) bool { return expectationsOf(view, c.Cluster).tls }

// InBootstrap reports whether Istio's bootstrap template can define the cluster (tools/packaging/common/envoy_bootstrap.json).
func (c *Callout) InBootstrap() bool {
	return slices.Contains([]string{
		"agent", "prometheus_stats", "sds-grpc", "xds-grpc", "zipkin", "lightstep", "datadog_agent", "envoy_metrics_service",
		"envoy_accesslog_service",
	}, c.Cluster)
}

// Request returns the proxy's request, without a source.
func (c *Callout) Request() Request {
	if c.direct.Host != "" {
		return Request{Scheme: GRPC, Host: c.direct.Host, Port: c.direct.Port, Path: "/", Callout: c}
	}
	return Request{Scheme: cmp.Or(c.scheme, HTTP), Host: cmp.Or(c.Host, c.Cluster), Port: c.Port, Path: "/", Callout: c}
}

// Callouts lists what the proxies of a mesh call themselves. diff, explain, lint and suggest all read this list.
// It is safe for concurrent use. Proxies share each *Callout, which must not be modified.
type Callouts map[*mesh.View]*viewCallouts

type viewCallouts struct {
	providers map[*meshconfig.MeshConfig_ExtensionProvider]*Callout
	declared  map[string][]declaredCallout // by the namespace of the resource
	pools     []*Pool
}

// declaredCallout is a callout of the proxies that a resource selects.
type declaredCallout struct {
	*Callout
	policy  scope.Policy
	context networking.EnvoyFilter_PatchContext
}

// NewCallouts returns an empty map if no proxy can have a callout.
func NewCallouts(m *mesh.Mesh) Callouts {
	all := Callouts{}
	for _, view := range m.Views {
		v := &viewCallouts{providers: indexProviders(view), declared: map[string][]declaredCallout{}, pools: findPools(view)}
		for _, d := range slices.Concat(patchCallouts(view), pluginCallouts(view), jwksCallouts(view)) {
			v.declared[d.Source.Namespace] = append(v.declared[d.Source.Namespace], d)
		}
		if len(v.providers)+len(v.declared)+len(v.pools) > 0 {
			all[view] = v
		}
	}
	return all
}

// Of returns the callouts of a proxy. It includes those of a patch that matches nothing; see Network.Uses.
func (all Callouts) Of(proxy *mesh.Proxy) []*Callout {
	if all[proxy.View] == nil {
		return nil
	}
	return append(all[proxy.View].providerCallouts(proxy), all.OfFilters(proxy)...)
}

// OfFilters is like Of, without the extension providers.
func (all Callouts) OfFilters(proxy *mesh.Proxy) (list []*Callout) {
	v := all[proxy.View]
	if v == nil || len(v.declared)+len(v.pools) == 0 {
		return nil
	}
	add := func(namespace string, svc *mesh.Service) {
		for _, d := range v.declared[namespace] {
			applies := patchcontext.Selects(d.context, proxy.Kind) && scope.AttachesForService(d.policy, namespace, proxy, svc)
			if applies && !slices.Contains(list, d.Callout) {
				list = append(list, d.Callout)
			}
		}
	}
	add(proxy.View.RootNamespace, nil)
	add(proxy.Namespace, nil)
	for _, svc := range proxy.WaypointServices() {
		add(svc.Namespace, svc)
	}
	for _, pool := range all.Pools(proxy) {
		if pool.Picker != nil {
			list = append(list, pool.Picker)
		}
	}
	return list
}
