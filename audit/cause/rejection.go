package cause

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/calls"
	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/sent"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/envoycheck"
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
	if filter, index := breakingPatch(p, r); filter != nil {
		add(filter.Ref(), fmt.Sprintf("spec.configPatches[%d]", index))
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

// breakingPatch bisects a proxy's EnvoyFilter patches for the one that introduces a rejection. It returns nil if
// Envoy also rejects the unpatched resource.
func breakingPatch(p *mesh.Proxy, r *dataplane.Rejection) (*snapshot.EnvoyFilter, int) {
	filters, total := dataplane.EnvoyFiltersOf(p), 0
	for _, filter := range filters {
		total += len(filter.Spec.GetConfigPatches())
	}
	count := sort.Search(total, func(n int) bool { return rejectedWith(p, r, firstPatches(filters, n)) })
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

func rejectedWith(p *mesh.Proxy, r *dataplane.Rejection, filters []*snapshot.EnvoyFilter) bool {
	view, proxy := *p.View, *p
	view.EnvoyFilters, proxy.View = filters, &view
	config, err := sent.NewSender(&view).To(&proxy)
	if err != nil {
		return false
	}
	xdsType, name := sent.Named(r.Message)
	message := config.Message(xdsType, name, nil)
	if message == nil {
		return false
	}
	problem := new(envoycheck.Checker).Check(message, func(string) bool { return true })
	return problem != nil && *problem == *r.Problem
}
