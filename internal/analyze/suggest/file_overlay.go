package suggest

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// overlay returns the mesh as it will be when the files are applied, so that edits which are only in a file are verified too.
func (f *Files) overlay(snap *snapshot.Snapshot, manifests []runtime.Object) (applied *snapshot.Snapshot, warnings []string, err error) {
	if f == nil {
		return snap, nil, nil
	}
	f.inInput = sidecarKeys(manifests)
	if err := f.register(snap); err != nil {
		return nil, nil, err
	}
	if f.unusable != nil {
		warnings = append(warnings, fmt.Sprintf("A file was left as it is. %v.", f.unusable))
	}
	var pending []sidecar
	var names []string
	namespaces := namespacesInUse(snap)
	for _, one := range f.files {
		for _, s := range one.sidecars() {
			if !namespaces[s.Namespace] && snap.Partial == "" {
				warnings = append(warnings, goneText(s, snap))
			}
			current := snapshot.Find(snap.Sidecars, s.Key())
			if current == nil {
				f.unapplied = append(f.unapplied, s)
			} else {
				if proto.Equal(current.Spec, s.Spec) && (isPinned(current) || !isPinned(s)) {
					continue
				}
				warnings = append(warnings, inherit(s, current)...)
			}
			pending = append(pending, *s)
			if namespaces[s.Namespace] {
				names = append(names, s.Namespace+"/"+s.Name)
			}
		}
	}
	if len(names) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s has Sidecars that are not applied yet (%s). The results assume that they are.",
			f.path, examples(names)))
	}
	return withSidecars(snap, pending), warnings, nil
}

// register finds the file of each Sidecar. In a directory, a problem excludes only its own file.
func (f *Files) register(snap *snapshot.Snapshot) error {
	f.definedIn = map[snapshot.Key]*file{}
	var usable []*file
	for _, one := range f.files {
		err := f.identify(one, snap)
		switch {
		case err == nil:
			usable = append(usable, one)
		case f.isDir:
			f.unusable = cmp.Or(f.unusable, err)
		default:
			return err
		}
	}
	f.files = usable
	for _, one := range f.files {
		for _, s := range one.sidecars() {
			if first := f.definedIn[s.Key()]; first != nil {
				return fmt.Errorf("%s: %s is also in %s. Remove one of them, or specify the directory of one environment",
					s.Source, refText(s.Ref()), first.name)
			}
			f.definedIn[s.Key()] = one
		}
	}
	return nil
}

// inherit gives a file's Sidecar what only the deployed one shows, and warns of the hosts that applying the file would remove.
func inherit(s, current *sidecar) (warnings []string) {
	s.Created = current.Created
	s.ManagedBy = current.ManagedBy
	if isPinned(current) {
		s.Annotations = current.Annotations
	}
	ignored := append(egressHosts(s), "*/*", "./*", importNothing) // an update replaces these wildcards
	lost := slices.DeleteFunc(egressHosts(current), func(host string) bool { return slices.Contains(ignored, host) })
	if len(lost) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s lists %s in the input, but not in %s. Before you apply the file, "+
		"check that it has the hosts that you still need.", refText(s.Ref()), examples(lost), s.Source.File)}
}

func egressHosts(s *sidecar) (hosts []string) {
	for _, listener := range s.Spec.GetEgress() {
		hosts = append(hosts, listener.GetHosts()...)
	}
	return hosts
}

// namespacesInUse omits a namespace that only a Sidecar implies.
func namespacesInUse(snap *snapshot.Snapshot) map[string]bool {
	used := map[string]bool{}
	for i := range snap.Namespaces {
		used[snap.Namespaces[i].Name] = !snap.Namespaces[i].Implied
	}
	for _, table := range snap.Tables() {
		for m := range table.All() {
			if m.Kind != "Sidecar" {
				used[m.Namespace] = true
			}
		}
	}
	return used
}

func goneText(s *sidecar, snap *snapshot.Snapshot) string {
	if snap.Running() {
		return fmt.Sprintf("The namespace of %s no longer exists, so applying it would fail. Remove it from %s.", refText(s.Ref()), s.Source)
	}
	return fmt.Sprintf("The namespace of %s is not in the input. If it no longer exists, remove the Sidecar from %s.",
		refText(s.Ref()), s.Source)
}
