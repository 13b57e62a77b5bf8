// Package promotion finds the hosts that a promoted image might need, because another environment imports them for the same image.
package promotion

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/model/naming"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Images has the container images of each workload, by "namespace/name".
type Images = map[string][]string

// Environment describes what another environment runs. It keeps no reference to its mesh.
type Environment struct {
	name    string
	images  Images
	imports map[string][]string // the hosts that each workload's Sidecar imports by name
}

// NewEnvironment records the imports of the workloads with images.
func NewEnvironment(name string, images Images, snap *snapshot.Snapshot) Environment {
	e := Environment{name, images, map[string][]string{}}
	for _, w := range workloadsWithSidecar(mesh.New(snap), images) {
		for _, listener := range w.scope.Sidecar.Spec.GetEgress() {
			for _, entry := range listener.GetHosts() {
				namespace, host, _ := strings.Cut(entry, "/")
				if !hostname.IsWildcard(host) && !strings.HasPrefix(namespace, "~") {
					e.imports[w.name] = append(e.imports[w.name], host)
				}
			}
		}
	}
	return e
}

// importsFor returns the imports of a workload's counterpart, if it has one of some images.
// The counterpart has the same name. If the environment uses other names, it is the only workload with such an image.
func (e Environment) importsFor(name string, images []string) []string {
	var users []string
	for other, own := range e.images {
		mayBeCounterpart := other == name || e.images[name] == nil
		if mayBeCounterpart && slices.ContainsFunc(own, func(image string) bool { return slices.Contains(images, image) }) {
			users = append(users, other)
		}
	}
	if len(users) != 1 {
		return nil
	}
	return e.imports[users[0]]
}

type workload struct {
	name  string
	proxy *mesh.Proxy
	scope *scope.Scope
}

// workloadsWithSidecar returns the selected workloads to which a Sidecar resource applies, sorted by name.
func workloadsWithSidecar(m *mesh.Mesh, selected Images) []workload {
	found := map[string]workload{}
	for _, view := range m.Views {
		scoper := scope.NewScoper(view, scope.NewRecorder())
		for _, p := range view.Proxies {
			name := p.Namespace + "/" + naming.OwnerName(p.Pod)
			if selected[name] == nil || p.Kind != mesh.SidecarProxy {
				continue
			}
			if s := scoper.For(p); s.Sidecar != nil {
				found[name] = workload{name, p, s}
			}
		}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b workload) int { return cmp.Compare(a.name, b.name) })
}

func addedImages(before, after Images) Images {
	added := Images{}
	for name, images := range after {
		for _, image := range images {
			if !slices.Contains(before[name], image) {
				added[name] = append(added[name], image)
			}
		}
	}
	return added
}

// omission is an import that a workload has only in another environment.
type omission struct {
	workload, environment string
	sidecar               result.Ref
	entry                 string // "namespace/host"
}

// Warnings returns at most one warning for a change of images. It calls others only if a workload with a Sidecar gets a new image.
func Warnings(before, after Images, head *snapshot.Snapshot, others func() []Environment) []result.Warning {
	added := addedImages(before, after)
	if len(added) == 0 || len(head.Sidecars) == 0 {
		return nil
	}
	m := mesh.New(head)
	check := dependency.New(m, nil).NewSidecarCheck(nil)
	var omissions []omission
	for _, w := range workloadsWithSidecar(m, added) {
		for _, e := range others() {
			for _, host := range e.importsFor(w.name, added[w.name]) {
				o := omission{w.name, e.name, w.scope.Sidecar.Ref(), w.missingEntry(check, host)}
				isListed := slices.ContainsFunc(omissions, func(other omission) bool { return other.sidecar == o.sidecar && other.entry == o.entry })
				if o.entry != "" && !isListed {
					omissions = append(omissions, o)
				}
			}
		}
	}
	if len(omissions) == 0 {
		return nil
	}
	return []result.Warning{{Source: omissions[0].sidecar.Source, Text: describe(omissions)}}
}

// missingEntry returns the egress host to add if only the workload's Sidecar hides a host, or "".
func (w workload) missingEntry(check *dependency.SidecarCheck, host string) string {
	svc := check.Unscoped(w.proxy).Service(host)
	if svc == nil || !check.Omits(w.scope, w.proxy, dependency.Record{Host: host, Kind: dependency.Observed}) {
		return ""
	}
	if snapshot.HasVariable(host) { // a placeholder matches nothing in the cluster
		return svc.Namespace + "/*"
	}
	return svc.Namespace + "/" + host
}

func describe(omissions []omission) string {
	const maxHosts = 3
	text := "A promoted image might need hosts that its Sidecar omits in this environment."
	for _, o := range omissions[:min(len(omissions), maxHosts)] {
		text += fmt.Sprintf(` For %s, add "- %s" to Sidecar %s/%s, as in %s.`,
			o.workload, o.entry, o.sidecar.Namespace, o.sidecar.Name, o.environment)
	}
	if len(omissions) > maxHosts {
		text += " Compare the Sidecars for " + textui.Count(len(omissions)-maxHosts, "more host", "more hosts") + "."
	}
	return text
}
