package dependency

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// setting is a variable, option or key of an application.
type setting struct {
	application Client
	checksum    int // see podtext.Address
}

func (x *Index) settingOf(r Record) setting {
	return setting{x.workloads().applicationOf(r.Client), r.use.setting}
}

// settingValue is an address in a setting.
type settingValue struct {
	setting
	host string
	port int
}

// visitSettings visits the addresses whose setting is known, including doubtful ones, for each client that can use them.
func (x *Index) visitSettings(visit func(settingValue, Record, snapshot.Address)) {
	x.visitNamed(func(r Record, a snapshot.Address) {
		if a.Setting != 0 && (!r.Weak || r.use.isShared) {
			visit(settingValue{setting{x.workloads().applicationOf(r.Client), a.Setting}, a.Host, a.Port}, r, a)
		}
	})
}

// addressesMissingIn returns the addresses that another revision does not have in the same setting.
func (x *Index) addressesMissingIn(other *Index) (missing []*Record) {
	if len(x.mesh.Views) == 0 {
		return nil
	}
	known := map[settingValue]bool{}
	other.visitSettings(func(v settingValue, _ Record, _ snapshot.Address) { known[v] = true })
	x.visitSettings(func(v settingValue, r Record, a snapshot.Address) {
		if known[v] || r.use.isShared && x.configOf(r).GuessedNamespace {
			return
		}
		r.Weak = false
		r.use.isDoubtful = r.use.isDoubtful || a.Weak
		r.use.isAssumed = true
		a.Weak, a.HostSetting = false, true
		missing = appendPointers(missing, slices.DeleteFunc(x.recordsFor(r, a), func(r Record) bool { return r.Weak }))
	})
	return missing
}

// settingsMissingIn groups addressesMissingIn by setting.
func (x *Index) settingsMissingIn(other *Index) map[setting][]Record {
	records := map[setting][]Record{}
	for _, r := range x.addressesMissingIn(other) {
		records[x.settingOf(*r)] = append(records[x.settingOf(*r)], *r)
	}
	return records
}
