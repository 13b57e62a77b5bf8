package audit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/mesh"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/audit/scope"
	"github.com/mesh-audit/mesh-audit/audit/snapshot"
)

// Absence is why a proxy is sent nothing for a host.
type Absence struct {
	Known   bool            // the registry has the host
	Reasons []result.Reason // what turned it away, in the order of the decisions
	Alike   []string        // hosts of the registry that may be meant; only if it is not known
}

// WhyNot says why a proxy, by the names of its pod, is sent nothing for a host.
// If the mesh has several clusters, the pod's name must end in @CLUSTER.
//
// Deprecated: WhyNot checks only the proxy's scope. Use explain.Host, which reads the predicted configuration.
func WhyNot(snap *snapshot.Snapshot, namespace, pod, host string) Absence {
	for _, view := range mesh.New(snap).Views {
		i := slices.IndexFunc(view.Proxies, func(p *mesh.Proxy) bool { return p.Namespace == namespace && p.QualifiedName() == pod })
		if i < 0 {
			continue
		}
		if len(view.ServicesByHost(host)) == 0 {
			return Absence{Alike: alike(view, namespace, host)}
		}
		rec := scope.NewExplainRecorder(func(subject string) bool { return subject == host })
		scope.NewScoper(view, rec).For(view.Proxies[i])
		out := Absence{Known: true}
		for _, e := range rec.Exclusions() {
			out.Reasons = append(out.Reasons, e.Reason)
		}
		return out
	}
	return Absence{}
}

// Alike lists hosts that may be meant by one that the mesh does not have.
func Alike(m *Mesh, host string) []string {
	var out []string
	for _, view := range m.Views {
		for _, name := range alike(view, "", host) {
			if !slices.Contains(out, name) {
				out = append(out, name)
			}
		}
	}
	return out
}

// alike lists hosts that have the same first name, those of the proxy's namespace
// first.
func alike(view *mesh.View, namespace, host string) []string {
	first, _, _ := strings.Cut(host, ".")
	var found []*mesh.Service
	for _, s := range view.Services {
		if name, _, _ := strings.Cut(s.Host, "."); name == first {
			found = append(found, s)
		}
	}
	far := func(s *mesh.Service) int {
		if s.Namespace == namespace {
			return 0
		}
		return 1
	}
	slices.SortFunc(found, func(x, y *mesh.Service) int { return cmp.Or(far(x)-far(y), cmp.Compare(x.Host, y.Host)) })
	var out []string
	for _, s := range found {
		if !slices.Contains(out, s.Host) {
			out = append(out, s.Host)
		}
	}
	return out
}
