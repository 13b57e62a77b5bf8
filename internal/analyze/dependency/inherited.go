package dependency

import (
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"
)

// Inherited returns the addresses that a Job gains in a new setting, if another application gains them in the same setting.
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
	type assignment struct {
		destination
		setting int
	}
	assignmentOf := func(r *Record) assignment { return assignment{nameInNamespace(r), r.use.setting} }
	isNew := newSince(base, head)
	var ofJobs []*Record
	ofOthers, kept, settings := sets.New[assignment](), sets.New[destination](), sets.New[setting]()
	for _, r := range appendPointers(nil, head.NamedOrShared()) {
		if isJob(r.Client) {
			ofJobs = append(ofJobs, r)
			kept.Insert(nameInNamespace(r))
			settings.Insert(settingOf(r))
		} else if isNew(*r) {
			ofOthers.Insert(assignmentOf(r))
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
		if isNewSetting && ofOthers.Has(assignmentOf(r)) && isNew(*r) {
			inherited = append(inherited, *r)
		}
	}
	return inherited
}

// Without returns an index that lacks some addresses. They can come from another version of the mesh.
func (x *Index) Without(omitted []Record) *Index {
	if len(omitted) == 0 {
		return x
	}
	type use struct {
		client        Client
		name          string
		port, setting int
	}
	useOf := func(r Record) use { return use{r.Client, r.Name, r.Port, r.use.setting} }
	uses := sets.New[use]()
	for _, r := range omitted {
		uses.Insert(useOf(r))
	}
	other := x.WithTraffic(x.traffic)
	other.addresses = sync.OnceValue(func() []Record {
		return slices.DeleteFunc(slices.Clone(x.addresses()), func(r Record) bool { return uses.Has(useOf(r)) })
	})
	return other
}
