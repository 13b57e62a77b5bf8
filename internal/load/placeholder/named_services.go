package placeholder

import (
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// NamedServices returns the Services that the addresses in pod templates, ConfigMaps and custom resources can mean,
// each with one resource that names it. A Service does not have to exist.
func NamedServices(s *snapshot.Snapshot) map[snapshot.Key]result.Ref {
	named := map[snapshot.Key]result.Ref{}
	add := func(by result.Ref, addresses []snapshot.Address) {
		for _, a := range addresses {
			if key, isService := serviceOfHost(a.Host, by.Namespace); isService && (!a.Weak || a.HostSetting) {
				named[key] = by
			}
		}
	}
	for i := range s.AppConfigs {
		add(s.AppConfigs[i].Object, s.AppConfigs[i].Addresses)
	}
	for i := range s.Pods {
		if pod := &s.Pods[i]; pod.Mentions != nil {
			add(pod.Ref(), pod.Mentions.Addresses)
		}
	}
	for i := range s.Workloads {
		if w := &s.Workloads[i]; w.Mentions != nil {
			add(w.Ref(), w.Mentions.Addresses)
		}
	}
	return named
}

// serviceOfHost accepts NAME, NAME.NAMESPACE and [POD.]NAME.NAMESPACE.svc[.DOMAIN].
func serviceOfHost(host, clientNamespace string) (_ snapshot.Key, isService bool) {
	labels := strings.Split(host, ".")
	switch svc := slices.Index(labels, "svc"); {
	case svc >= 2:
		labels = labels[svc-2 : svc]
	case len(labels) == 1:
		labels = append(labels, clientNamespace)
	case len(labels) > 2:
		return snapshot.Key{}, false
	}
	return snapshot.Key{Kind: "Service", Namespace: labels[1], Name: labels[0]}, true
}

// WithRemovedReleases returns the gaps of the head. The removal of an unrendered release blocks a check
// if a client still names a Service that the release probably deployed.
func WithRemovedReleases(head *snapshot.Snapshot, before, after []release.Release) []result.Gap {
	nameOf := func(r release.Release) [2]string { return [2]string{r.Namespace, r.Name} }
	removed := slices.DeleteFunc(effect.Unmatched(before, after, nameOf), func(r release.Release) bool { return r.Rendered })
	if len(removed) == 0 {
		return head.Gaps
	}
	named := NamedServices(head)
	services := slices.SortedFunc(maps.Keys(named), snapshot.Key.Compare)
	gaps := slices.Clone(head.Gaps)
	for _, r := range removed {
		isNotice := func(g result.Gap) bool {
			return g.Object == r.Object && !g.Blocking() && slices.Contains(g.Facts, effect.InputRemoved)
		}
		notice := slices.IndexFunc(gaps, isNotice)
		lost := slices.IndexFunc(services, func(service snapshot.Key) bool {
			return wasDeployedBy(service, &r, after) && snapshot.Find(head.Services, service) == nil
		})
		if notice < 0 || lost < 0 {
			continue
		}
		client := named[services[lost]]
		gaps[notice] = effect.Bind(effect.Unknown("release-host", r.Object,
			effect.Problem("the change removes Helm release %s/%s, which might deploy Service %s.", r.Namespace, r.Name, services[lost].Name).
				Explain("Its chart was not rendered, and %s %s/%s still names that Service.", client.Kind, client.Namespace, client.Name).
				Next("Update that address, or keep the release.")))
	}
	return gaps
}

// wasDeployedBy reports whether a Service's name fits a removed release better than any remaining one whose Services are unknown.
func wasDeployedBy(service snapshot.Key, removed *release.Release, remaining []release.Release) bool {
	fit := likeness(service.Name, removed)
	fitsAsWell := func(r release.Release) bool {
		return !r.Rendered && r.Namespace == service.Namespace && likeness(service.Name, &r) >= fit
	}
	return service.Namespace == removed.Namespace && fit > 0 && !slices.ContainsFunc(remaining, fitsAsWell)
}
