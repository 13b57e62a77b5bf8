package dependency

import "k8s.io/apimachinery/pkg/util/sets"

// Inherited returns the addresses that an existing Job gains in a new setting, together with another application.
// Charts often give every container the same variables, so such an address does not show that the Job uses it.
func Inherited(base, head *Index, isJob func(Client) bool) (inherited []Record) {
	isNew, replaced := newSince(base, head), base.settingsMissingIn(head)
	ofOthers := sets.New[destination]()
	for _, r := range head.namedPointers() {
		if !isJob(r.Client) && isNew(*r) {
			ofOthers.Insert(nameInNamespace(r))
		}
	}
	for _, r := range head.namedPointers() {
		isExistingJob := isJob(r.Client) && base.workloads().applications[head.workloads().applicationOf(r.Client)]
		isNewSetting := len(replaced[head.settingOf(*r)]) == 0
		if isExistingJob && isNewSetting && ofOthers.Has(nameInNamespace(r)) {
			inherited = append(inherited, *r)
		}
	}
	return inherited
}
