// Package cause finds the resources and settings that are responsible for a failure, and proposes edits that fix it.
package cause

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/discovery"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// Words of causes that no gate of istiod names; the others are those of result.Reason.
const (
	UnknownHost     = result.CauseUnknownHost
	UnknownPort     = "unknown-port"
	UnknownSubset   = result.CauseUnknownSubset
	NamespaceUnread = discovery.NamespaceUnread
	NoEndpoint      = "no-endpoint"
	NoServer        = "no-server" // of a Gateway, for the name that was called
)

// Finder finds causes in one mesh. It is not safe for use by several goroutines at once.
type Finder struct {
	mesh  *mesh.Mesh
	ways  *follow.Follower
	asked *asked // nil: no gates are known beforehand
}

// New makes a Finder that predicts what proxies are sent with ways, which is the mesh's.
func New(m *mesh.Mesh, ways *follow.Follower) *Finder { return &Finder{mesh: m, ways: ways} }

// Scope is what a proxy sees of the mesh; nil: there is no proxy.
func (f *Finder) Scope(p *mesh.Proxy) *scope.Scope {
	if p.IsPlain() {
		return nil
	}
	return f.ways.Sender(p.View).Scoper().For(p)
}

// Service is the one that a host stands for where the proxy is, or else any that has
// the host; nil: none has.
func (f *Finder) Service(p *mesh.Proxy, host string) *mesh.Service {
	found := p.View.ServicesByHost(host)
	if len(found) == 1 { // computing the proxy's scope is expensive
		return found[0]
	}
	if known := f.Known(p, host); known != nil {
		return known
	}
	if len(found) > 0 {
		return found[0]
	}
	return nil
}

// Known is the service that the proxy knows by a host; nil: none.
func (f *Finder) Known(p *mesh.Proxy, host string) *mesh.Service {
	if at := f.Scope(p); at != nil {
		if known := at.Service(host); known != nil {
			return known.Service
		}
	}
	return nil
}

// TurnedAway are the gates that kept a host from a proxy, each object once.
func (f *Finder) TurnedAway(p *mesh.Proxy, subjects ...string) []result.Cause {
	gates := f.Gates(p, subjects)
	unimported := slices.ContainsFunc(gates, func(e scope.Exclusion) bool { return e.Reason.Rule == "SC-9" })
	return Of(gates, func(r *result.Reason) bool {
		return !ofRules(r) && !(unimported && r.Rule == "SC-11") // the routes of a host that is not there
	})
}

// Of words the gates that are wanted, what names an object first. Why an egress
// listener does not import a host is said only of Sidecars with nothing else to say:
// another listener may import it.
func Of(gates []scope.Exclusion, wanted func(*result.Reason) bool) (out []result.Cause) {
	blamed := map[result.Ref]bool{}
	for _, e := range gates {
		blamed[e.Reason.Object] = blamed[e.Reason.Object] || e.Reason.Rule != "SC-9" && e.Reason.Rule != "SC-11"
	}
	told := map[result.Cause]bool{}
	for _, e := range gates {
		c := result.Cause{Object: e.Reason.Object, Field: e.Reason.Field, Word: e.Reason.Word, Text: e.Reason.Text}
		if wanted(&e.Reason) && !(e.Reason.Rule == "SC-9" && blamed[c.Object]) && !told[c] {
			told[c] = true
			out = append(out, c)
		}
	}
	slices.SortStableFunc(out, func(a, b result.Cause) int {
		if a.Object.IsZero() == b.Object.IsZero() {
			return 0
		} else if a.Object.IsZero() {
			return 1
		}
		return -1
	})
	return out
}

// NoPort is the cause where a service lacks the port that is called.
func NoPort(svc *mesh.Service, port int) result.Cause {
	var has []string
	for _, p := range svc.Ports {
		text := fmt.Sprint(p.Number)
		if p.Protocol == mesh.UDP {
			text += " (UDP)"
		}
		has = append(has, text)
	}
	text := fmt.Sprintf("the service has no port %d", port)
	if len(has) > 0 {
		text += ", only " + strings.Join(has, ", ")
	}
	return result.Cause{Object: svc.Ref, Field: "spec.ports", Word: UnknownPort, Text: text}
}

// Unread is a host that is not in the registry: maybe istiod does not read its namespace.
func (f *Finder) Unread(view *mesh.View, host string) result.Cause {
	for _, cluster := range f.mesh.Snapshot.Clusters() {
		for i := range cluster.Services {
			svc := &cluster.Services[i].Meta
			if !strings.HasPrefix(host, svc.Name) || view.Selected(svc.Namespace) {
				continue
			}
			full := view.KubernetesHost(svc.Name, svc.Namespace)
			isNamed := full == host || strings.HasPrefix(full, host+".") && strings.Contains(host, ".")
			if isNamed {
				return *discovery.Unselected(view, svc)
			}
		}
	}
	return result.Cause{Word: UnknownHost, Text: "no Service or ServiceEntry defines " + host, MissingHost: host}
}
