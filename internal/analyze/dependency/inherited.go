package dependency

import "k8s.io/apimachinery/pkg/util/sets"

// Inherited returns the addresses that an existing Job gains in a new setting, together with another application.
// Charts often give every container the same variables, so such an address does not show that the Job uses it.
// A setting is not new if it takes over from a destination with the same port, as when a variable is renamed.
func Inherited(base, head *Index, isJob func(Client) bool) (inherited []Record) {
	isNew, replaced := newSince(base, head), base.settingsMissingIn(head)
	ofOthers := sets.New[destination]()
	kept, moved := sets.New[destination](), sets.New[destination]()
	for _, r := range head.namedPointers() {
		kept.Insert(head.destinationOf(r))
		if !isJob(r.Client) && isNew(*r) {
			ofOthers.Insert(nameInNamespace(r))
		}
	}
	for _, r := range base.namedPointers() {
		if !kept.Has(base.destinationOf(r)) {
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
