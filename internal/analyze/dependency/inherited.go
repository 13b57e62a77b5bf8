package dependency

import "k8s.io/apimachinery/pkg/util/sets"

// Inherited returns the addresses that an existing Job gains in a new setting, together with another application.
// Charts often give every container the same variables, so such an address does not show that the Job uses it.
// A setting is not new if a removed setting had another host with the same port, because it was then probably renamed.
func Inherited(base, head *Index, isJob func(Client) bool) (inherited []Record) {
	isNew, replaced := newSince(base, head), base.settingsMissingIn(head)
	ofOthers := sets.New[destination]()
	kept, moved := sets.New[destination](), sets.New[destination]()
	settings := sets.New[setting]()
	for _, r := range head.namedPointers() {
		kept.Insert(head.destinationOf(r))
		settings.Insert(head.settingOf(*r))
		if !isJob(r.Client) && isNew(*r) {
			ofOthers.Insert(nameInNamespace(r))
		}
	}
	for _, r := range base.namedPointers() {
		if !kept.Has(base.destinationOf(r)) && !settings.Has(base.settingOf(*r)) {
			moved.Insert(base.withoutHost(r))
		}
	}
	for _, r := range head.namedPointers() {
		isExistingJob := isJob(r.Client) && base.workloads().applications[head.workloads().applicationOf(r.Client)]
		isNewSetting := len(replaced[head.settingOf(*r)]) == 0 && !moved.Has(head.withoutHost(r))
		if isExistingJob && isNewSetting && ofOthers.Has(nameInNamespace(r)) {
			inherited = append(inherited, *r)
		}
	}
	return inherited
}

// withoutHost returns the application and port of a record.
func (x *Index) withoutHost(r *Record) destination {
	return destination{x.workloads().applicationOf(r.Client), "", r.Port}
}
