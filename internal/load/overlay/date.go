package overlay

import "github.com/mesh-audit/mesh-audit/internal/resource/snapshot"

// Date makes objects without a time of creation that base does not have younger than all
// others, as they will be: where two want the same, istiod takes the oldest.
func Date(head, base *snapshot.Snapshot) {
	young := int64(1)
	before, tables := base.Tables(), head.Tables()
	for i := range tables {
		for _, t := range []snapshot.Table{before[i], tables[i]} {
			for m := range t.All() {
				young = max(young, m.Created+1)
			}
		}
	}
	for i, t := range tables {
		for m := range t.All() {
			if m.Created == 0 && before[i].Find(m.Key()) == nil {
				m.Created = young
			}
		}
	}
}
