package gatewayapi

import (
	"slices"
	"strings"

	gw "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/hostname"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// tellRefusedHosts tells which host names of a route no listener takes that would have
// them, while others take the route for the rest.
func (t *translation) tellRefusedHosts(kind string, m *snapshot.Meta, ref *gw.ParentReference, hostnames []gw.Hostname, all []*listener) {
	for i, name := range hostnames {
		var by *listener
		why := ""
		for _, l := range all {
			if l.host != "" && !hostname.Overlap(l.host, string(name)) {
				continue
			}
			at, refused := l.refuses(kind, m.Namespace, ref, []string{string(name)})
			if at == accepted {
				by = nil
				break
			}
			if at > otherSection { // else it is not asked for
				by, why = l, refused
			}
		}
		if by != nil {
			t.tellIdle(result.Idle{Object: m.Ref(), Field: fieldOf("spec.hostnames", i), Rule: "GWA-33", By: by.of.Ref(),
				Text: "listener " + by.section + " matches hostname " + string(name) + " but rejects the route: " + why})
		}
	}
}

func fieldOf(list string, i int) string { return list + "[" + number(i) + "]" }

// tellNoListener notes why a parent has no listener that routes can bind to, unless that is
// not for this istiod to say.
func (t *translation) tellNoListener(m *snapshot.Meta, field string, parent owner) {
	if t.unread(parent.namespace) {
		return
	}
	elsewhere := ""
	for _, o := range t.Objects {
		if o.Name != parent.name || strings.TrimSuffix(o.Kind, "."+gw.GroupName) != parent.kind {
			continue
		}
		if o.Namespace != parent.namespace {
			elsewhere = o.Namespace
			continue
		}
		if spec, ok := o.Spec.(*gw.GatewaySpec); !ok || t.controller(string(spec.GatewayClassName)) == t.Flags.Controller {
			t.idle(m, field, "GWA-33", false, parent.String()+" has no valid listener")
		}
		return
	}
	if elsewhere != "" {
		t.idle(m, field, "GWA-33", false,
			parent.String()+" not found. Did you mean the resource with this name in namespace "+elsewhere+"?")
		return
	}
	t.lacking(m, field, "GWA-33", parent, "")
}

// refusal is the condition of a listener that a route fails, in the order in which they
// are tested: the listener that tests the most is the one that is meant.
type refusal int

const (
	accepted refusal = iota
	otherPort
	otherSection
	otherKind
	otherHost
	otherNamespace
)

// field is what of a route does not fit the listener; that of its parent where the listener
// does not take such routes.
func (r refusal) field(parentRef string) string {
	switch r {
	case otherPort:
		return parentRef + ".port"
	case otherSection:
		return parentRef + ".sectionName"
	case otherHost:
		return "spec.hostnames"
	}
	return parentRef
}

// refuses says why a listener does not take a route.
func (l *listener) refuses(kind, namespace string, ref *gw.ParentReference, hosts []string) (refusal, string) {
	switch {
	case ref.Port != nil && *ref.Port != l.port:
		return otherPort, "no listener has port " + number(int(*ref.Port))
	case or(ref.SectionName, "") != "" && string(*ref.SectionName) != l.section:
		return otherSection, "no listener is named " + string(*ref.SectionName)
	case !slices.Contains(l.kinds, kind):
		return otherKind, "listener " + l.section + " does not allow routes of kind " + kind
	}
	hosted := false
	for _, admitted := range l.admits {
		space, host, _ := strings.Cut(admitted, "/")
		if !slices.ContainsFunc(hosts, func(h string) bool { return hostname.Overlap(host, h) }) {
			continue
		}
		if space == "*" || space == namespace {
			return accepted, ""
		}
		hosted = true
	}
	if hosted {
		return otherNamespace, "allowedRoutes excludes namespace " + namespace
	}
	return otherHost, "listener " + l.section + " serves hostname " + l.host + ", not " + strings.Join(hosts, ", ")
}
