package dependency

import "k8s.io/apimachinery/pkg/util/sets"

// Inherited returns the new addresses that a Job gains together with another application, while it keeps all its earlier ones.
// Charts often give every container the same variables, so such an address does not show that the Job uses it.
func Inherited(base, head *Index, isJob func(Client) bool) (inherited []Record) {
	kept := sets.New[destination]()
	for _, r := range head.namedPointers() {
		kept.Insert(head.destinationOf(r))
	}
	earlier, moved := sets.New[Client](), sets.New[Client]()
	for _, r := range base.namedPointers() {
		d := base.destinationOf(r)
		earlier.Insert(d.application)
		if !kept.Has(d) {
			moved.Insert(d.application)
		}
	}
	isNew := newSince(base, head)
	ofOthers := sets.New[destination]()
	for _, r := range head.namedPointers() {
		if !isJob(r.Client) && isNew(*r) {
			ofOthers.Insert(inNamespace(r))
		}
	}
	for _, r := range head.namedPointers() {
		application := head.destinationOf(r).application
		onlyGains := earlier.Has(application) && !moved.Has(application)
		if onlyGains && isJob(r.Client) && ofOthers.Has(inNamespace(r)) {
			inherited = append(inherited, *r)
		}
	}
	return inherited
}
