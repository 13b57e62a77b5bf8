package suggest

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/change"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const suggestWithTraffic = "kubectl mesh-audit suggest --prometheus auto"

// needsTraffic is the kind of a remedy that only estimates what suggest can save. It has no step to apply.
const needsTraffic NoteKind = "needsTraffic"

// exportRemedies restricts the services that grow, and the routes among the causes. Without traffic data, an existing
// resource can have unknown clients, so only new ones are restricted.
func (f *remedyFinder) exportRemedies(services, causes []result.Ref, users map[string]map[string]bool) []candidate {
	if f.traffic != nil {
		return slices.Concat(f.exportGrown(services, users), f.routeExports(causes, users))
	}
	newServices, oldServices := partition(services, f.definesOnlyNewHosts)
	newRoutes, oldRoutes := partition(causes, f.isFirstRoute)
	list := slices.Concat(f.exportGrown(newServices, users), f.routeExports(newRoutes, users))
	oldServices, _ = partition(oldServices, func(ref result.Ref) bool {
		_, canRestrict := f.clientNamespaces(ref, users)
		return canRestrict
	})
	for _, c := range f.exportGrown(oldServices, users) {
		subject := refText(oldServices[0])
		if len(oldServices) > 1 {
			subject = textui.Count(len(oldServices), "service", "services")
		}
		list = append(list, c.asEstimate(subject))
	}
	for _, ref := range oldRoutes {
		for _, c := range f.routeExports([]result.Ref{ref}, users) {
			list = append(list, c.asEstimate(refText(ref)))
		}
	}
	return list
}

func partition(refs []result.Ref, matches func(result.Ref) bool) (matching, others []result.Ref) {
	for _, ref := range refs {
		if matches(ref) {
			matching = append(matching, ref)
		} else {
			others = append(others, ref)
		}
	}
	return matching, others
}

func (c candidate) asEstimate(subject string) candidate {
	c.Note = Note{
		Kind: needsTraffic, Title: "Use suggest with traffic data to limit who receives " + subject,
		Steps: []string{"To find the clients, run " + suggestWithTraffic + "."},
		Risk:  "The saving is an upper bound, because the manifests might not name every client.",
	}
	return c
}

func (f *remedyFinder) definesOnlyNewHosts(ref result.Ref) bool {
	return !slices.ContainsFunc(f.servicesOf(ref), func(svc *mesh.Service) bool { return f.growth.BaseHosts.Has(svc.Host) })
}

// isFirstRoute reports whether a resource routes only hosts that had no route before. Other clients keep their default route.
func (f *remedyFinder) isFirstRoute(ref result.Ref) bool {
	isRouted := func(vs *mesh.VirtualService) bool {
		return vs.Ref() == ref && f.growth.BaseRouteHosts.HasAny(vs.Spec.GetHosts()...)
	}
	hasEarlierRoute := slices.ContainsFunc(f.views, func(view *mesh.View) bool { return slices.ContainsFunc(view.VirtualServices, isRouted) })
	return f.growth.BaseRouteHosts != nil && !hasEarlierRoute
}

// keepsExistingHosts reports whether any client can still reach the hosts that the change does not add.
// With traffic data, checkNote has already asked diff about the clients that matter.
func (f *remedyFinder) keepsExistingHosts(note *Note, changed *audit.Computation) (bool, error) {
	if f.traffic != nil || note.Kind == needsTraffic {
		return true, nil
	}
	v := f.verifier
	d, _, err := change.Preview(f.ctx, v.network, v.networkAfter(changed), v.dependencies, nil, func(int, int) {})
	if err != nil {
		return false, err
	}
	losesExistingHost := func(c result.CallChange) bool { return effect.IsLost(&c) && !f.isNewHost(cmp.Or(c.Host, c.Call.Host)) }
	return !slices.ContainsFunc(d.Calls, losesExistingHost), nil
}

// isNewHost also reports the DNS name of a pod of a new headless Service.
func (f *remedyFinder) isNewHost(host string) bool {
	_, parent, _ := strings.Cut(host, ".")
	defines := func(svc *mesh.Service) bool {
		namesPod := isHeadlessService(svc) && svc.Host == parent
		return !f.growth.BaseHosts.Has(svc.Host) && (namesPod || hostname.Within(host, svc.Host))
	}
	return !f.growth.BaseHosts.Has(host) &&
		slices.ContainsFunc(f.views, func(view *mesh.View) bool { return slices.ContainsFunc(view.Services, defines) })
}
