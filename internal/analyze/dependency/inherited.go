package dependency

import "k8s.io/apimachinery/pkg/util/sets"

// Inherited returns the addresses that a Job gains in a new setting, together with another application.
// Charts often give every container the same variables, so such an address does not show that the Job uses it.
// A setting is not new if a removed setting had another host with the same port, because it was then probably renamed.
func Inherited(base, head *Index, isJob func(Client) bool) (inherited []Record) {
	// The name of a Job can change with each release, so the Jobs and the removed workloads of a namespace count as one client.
	hasJobsPlace := func(c Client) bool {
		_, isKept := head.PodLabels(c)
		return isJob(c) || !isKept
	}
	settingOf := func(r *Record) setting { return setting{Client{Namespace: r.Client.Namespace}, r.use.setting} }
	portOf := func(r *Record) destination { return destination{Client{Namespace: r.Client.Namespace}, "", r.Port} }
	isNew := newSince(base, head)
	var ofJobs []*Record
	ofOthers, kept, settings := sets.New[destination](), sets.New[destination](), sets.New[setting]()
	for _, r := range appendPointers(nil, head.NamedOrShared()) {
		if isJob(r.Client) {
			ofJobs = append(ofJobs, r)
			kept.Insert(nameInNamespace(r))
			settings.Insert(settingOf(r))
		} else if isNew(*r) {
			ofOthers.Insert(nameInNamespace(r))
		}
	}
	replaced, moved := sets.New[setting](), sets.New[destination]()
	for _, r := range appendPointers(nil, base.NamedOrShared()) {
		switch {
		case !hasJobsPlace(r.Client), kept.Has(nameInNamespace(r)):
		case settings.Has(settingOf(r)):
			replaced.Insert(settingOf(r))
		default:
			moved.Insert(portOf(r))
		}
	}
	for _, r := range ofJobs {
		isNewSetting := !replaced.Has(settingOf(r)) && !moved.Has(portOf(r))
		if isNewSetting && ofOthers.Has(nameInNamespace(r)) {
			inherited = append(inherited, *r)
		}
	}
	return inherited
}
