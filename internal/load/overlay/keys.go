package overlay

import (
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// find returns the metadata of an object of base; nil if there is none.
func (l *laying) find(k snapshot.Key) *snapshot.Meta {
	for _, t := range l.tables {
		if m := t.Find(k); m != nil {
			return m
		}
	}
	return nil
}

func (l *laying) pod(k snapshot.Key) *snapshot.Pod {
	return snapshot.Find(l.base.Pods, k)
}

func (l *laying) workload(k snapshot.Key) *snapshot.Workload {
	return snapshot.Find(l.base.Workloads, k)
}

// KeysOf lists the objects of files.
func KeysOf(files *load.Result) []snapshot.Key {
	var out []snapshot.Key
	for _, o := range files.Objects {
		out = append(out, keyOf(o))
	}
	for i := range files.Unmodelled {
		out = append(out, files.Unmodelled[i].Key())
	}
	return out
}

// Keys lists the objects of a mesh for which keep returns true. Of what other
// objects make (pods of workloads, endpoints) there are none.
func Keys(s *snapshot.Snapshot, keep func(*snapshot.Meta) bool) []snapshot.Key {
	made := map[snapshot.Key]bool{}
	for i := range s.Slices {
		made[s.Slices[i].Key()] = true
	}
	for i := range s.Pods {
		if s.Pods[i].Owner != (snapshot.OwnerRef{}) {
			made[s.Pods[i].Key()] = true
		}
	}
	for i := range s.Workloads {
		if s.Workloads[i].Owner != (snapshot.OwnerRef{}) {
			made[s.Workloads[i].Key()] = true
		}
	}
	for i := range s.Namespaces {
		if s.Namespaces[i].Implied {
			made[s.Namespaces[i].Key()] = true
		}
	}
	var out []snapshot.Key
	seen := map[snapshot.Key]bool{}
	for _, t := range s.Tables() {
		for m := range t.All() {
			if k := m.Key(); !made[k] && !seen[k] && keep(m) {
				seen[k] = true
				out = append(out, k)
			}
		}
	}
	return out
}
