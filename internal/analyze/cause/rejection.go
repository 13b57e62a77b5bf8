package cause

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	security "istio.io/api/security/v1beta1"
	telemetry "istio.io/api/telemetry/v1alpha1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/xdslist"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/envoycheck"
)

// Rejected returns the resources that make Envoy reject a part of a proxy's configuration.
func (f *Finder) Rejected(p *mesh.Proxy, r *dataplane.Rejection) (out []result.Cause) {
	if r.MissingCluster != "" {
		return append(f.NoCluster(p, r.MissingCluster, 0), f.MeshSetting(p.View, "extensionProviders", r.Text))
	}
	add := func(object result.Ref, field string) {
		if c := (result.Cause{Object: object, Field: field, Text: r.Text}); !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	if r.TakesOwnAddress {
		for _, svc := range f.servicesOfListener(p, r.Name) {
			add(svc.Ref, "spec.ports")
		}
		if len(out) > 0 {
			return out
		}
	}
	if patch := dataplane.AddedBy(p, networking.EnvoyFilter_EXTENSION_CONFIG)[r.Name]; patch.Filter != nil && r.IsExtension() {
		add(patch.Filter.Ref(), fmt.Sprintf("spec.configPatches[%d]", patch.Index))
		return out
	}
	for _, vs := range p.View.VirtualServices {
		for i, route := range vs.Spec.GetHttp() {
			if problem := dataplane.RouteProblem(route); problem != nil && problem.Value == r.Value && (r.Value != "" || problem.Text == r.Text) {
				object, field := vs.Route("http", i, "")
				if header := envoycheck.HeaderValue(r.Value); header != nil && *header == *problem {
					field, _, _ = strings.Cut(field, ".matches[") // the value is in a filter of the rule or of a backend
				}
				add(object, field)
			}
		}
	}
	for _, setting := range f.ways.Network().InvalidSettings(p) {
		if setting.Value == r.Value && setting.Policy != nil {
			add(setting.Policy.Ref(), setting.Field)
		} else if setting.Value == r.Value {
			out = append(out, f.MeshSetting(p.View, setting.Field, r.Text))
		}
	}
	if len(out) > 0 {
		return out
	}
	added := dataplane.AddedBy(p, networking.EnvoyFilter_LISTENER)[r.Name]
	if added.Filter != nil && r.Stage == calls.Listener && len(f.ways.Network().Check(p, &dataplane.Rejection{Message: r.Message})) == 0 {
		add(added.Filter.Ref(), fmt.Sprintf("spec.configPatches[%d]", added.Index)) // it is valid alone, but conflicts with another listener
		return out
	}
	if filter, index := f.breakingPatch(p, r); filter != nil {
		add(filter.Ref(), fmt.Sprintf("spec.configPatches[%d]", index))
		return out
	}
	if services := dataplane.CatchAllServices(p); len(services) > 0 && r.Stage == calls.Routes && r.Value == "*" {
		return []result.Cause{{Object: services[0].Ref, Field: "spec.hosts", Text: r.Text + ", because it is also the short name of " +
			services[0].Host + " for the sidecars in namespace " + p.Namespace}}
	}
	for _, svc := range p.WaypointServices() {
		if r.Stage == calls.Listener && len(svc.AddressesFor(p)) == 0 && !p.View.Behaviours.HBONE.SkipUnaddressed {
			return []result.Cause{{Object: svc.Ref,
				Text: "before Istio 1.31, a service without an address in its waypoint's IP family makes the waypoint's listener invalid"}}
		}
	}
	if object := f.sourceOf(p, r); !object.IsZero() {
		add(object, "")
		return out
	}
	names := func(hosts []string) bool {
		return slices.ContainsFunc(hosts, func(h string) bool { return strings.EqualFold(h[strings.IndexByte(h, '/')+1:], r.Value) })
	}
	for _, port := range cmp.Or(f.Gateways(p), &scope.MergedGateway{}).Ports {
		for _, s := range port.Servers {
			if strings.HasSuffix(r.Name, fmt.Sprint("_", s.Port)) && (r.Value == "" || names(s.Hosts)) {
				add(s.Gateway.Ref(), s.Field())
			}
		}
	}
	for _, vs := range p.View.VirtualServices {
		if names(vs.Spec.GetHosts()) && (r.Stage == calls.Routes || len(vs.Spec.GetTls()) > 0) {
			add(vs.Ref(), vs.Field("spec.hosts"))
		}
	}
	for _, svc := range p.View.ServicesByHost(r.Value) {
		add(svc.Ref, "")
	}
	if len(out) == 0 {
		add(result.Ref{}, "")
	}
	return out
}

// servicesOfListener returns the services that one of a proxy's listeners is sent for.
func (f *Finder) servicesOfListener(p *mesh.Proxy, name string) (services []*mesh.Service) {
	config, err := f.ways.Config(p)
	if err != nil { // the trace has reported it
		return nil
	}
	if listener := xdslist.Find(config.Resources.LDS, name); listener != nil {
		listener.Divide(func(host string, _ int64) {
			if svc := f.Known(p, host); svc != nil {
				services = append(services, svc)
			}
		})
	}
	return services
}

// breakingPatch bisects a proxy's EnvoyFilter patches for the one that introduces a rejection. It returns nil if
// Envoy also rejects the unpatched resource.
func (f *Finder) breakingPatch(p *mesh.Proxy, r *dataplane.Rejection) (*snapshot.EnvoyFilter, int) {
	filters, total := dataplane.EnvoyFiltersOf(p), 0
	for _, filter := range filters {
		total += len(filter.Spec.GetConfigPatches())
	}
	count := sort.Search(total, func(n int) bool {
		return f.rejectedWith(p, r, func(view *mesh.View) { view.EnvoyFilters = firstPatches(filters, n) })
	})
	if count == 0 {
		return nil, 0
	}
	kept := firstPatches(filters, count)
	last := kept[len(kept)-1]
	return last, len(last.Spec.GetConfigPatches()) - 1
}

func firstPatches(filters []*snapshot.EnvoyFilter, n int) (out []*snapshot.EnvoyFilter) {
	for i := 0; n > 0; i++ {
		cut := *filters[i]
		cut.Spec = proto.CloneOf(cut.Spec)
		cut.Spec.ConfigPatches = cut.Spec.ConfigPatches[:min(n, len(cut.Spec.ConfigPatches))]
		out, n = append(out, &cut), n-len(cut.Spec.ConfigPatches)
	}
	return out
}

// sourceOf returns the policy that introduces the rejection of a listener, or the DestinationRule of a rejected cluster.
func (f *Finder) sourceOf(p *mesh.Proxy, r *dataplane.Rejection) result.Ref {
	if cluster, ok := r.Message.(*clusterv3.Cluster); ok {
		return Named(p.View, cluster.GetMetadata())
	}
	if r.Stage != calls.Listener || r.Value != "" {
		return result.Ref{}
	}
	telemetries := func(v *mesh.View) *[]*snapshot.Config[*telemetry.Telemetry] { return &v.Policies.Telemetries }
	if ref := breaking(f, p, r, telemetries); !ref.IsZero() {
		return ref
	}
	if ref := breaking(f, p, r, func(v *mesh.View) *[]*snapshot.Config[*security.RequestAuthentication] {
		return &v.Policies.RequestAuthentications
	}); !ref.IsZero() {
		return ref
	}
	return breaking(f, p, r, func(v *mesh.View) *[]*snapshot.Config[*security.AuthorizationPolicy] {
		return &v.Policies.AuthorizationPolicies
	})
}

// breaking bisects one list of a view for the resource that introduces a rejection. It returns the zero value if there is none.
func breaking[S proto.Message](f *Finder, p *mesh.Proxy, r *dataplane.Rejection, list func(*mesh.View) *[]*snapshot.Config[S]) result.Ref {
	all := *list(p.View)
	count := sort.Search(len(all), func(n int) bool { return f.rejectedWith(p, r, func(view *mesh.View) { *list(view) = all[:n] }) })
	if count == 0 {
		return result.Ref{}
	}
	return all[count-1].Ref()
}

// rejectedWith reports whether Envoy rejects a resource for the same reason after an edit to a copy of the proxy's view.
func (f *Finder) rejectedWith(p *mesh.Proxy, r *dataplane.Rejection, edit func(*mesh.View)) bool {
	view, proxy := *p.View, *p
	view.Policies = new(*view.Policies)
	edit(&view)
	proxy.View = &view
	config, err := sent.NewSender(&view).To(&proxy)
	if err != nil {
		return false
	}
	xdsType, name := sent.Named(r.Message)
	edited := &dataplane.Rejection{Message: config.Message(xdsType, name, nil)}
	return edited.Message != nil && len(f.ways.Network().Check(p, edited)) > 0 && edited.Text == r.Text && edited.Value == r.Value
}
