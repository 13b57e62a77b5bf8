package lint

import (
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// missingResource is a resource whose absence a finding rests on. weighGuesses asks the inventory how certain that is.
type missingResource struct {
	key      snapshot.Key
	host     string            // set if a host names the Service or ServiceEntry
	selector map[string]string // set for the kind inventory.Workload
}

func missingObject(ref result.Ref) *missingResource {
	if ref.IsZero() {
		return nil
	}
	return &missingResource{key: inventory.KeyOf(ref)}
}

func missingHost(host string) *missingResource {
	service, _, isService := strings.Cut(host, ".svc.")
	if !isService {
		return &missingResource{key: snapshot.Key{Kind: "ServiceEntry", Name: host}, host: host}
	}
	name, namespace, _ := strings.Cut(service, ".")
	return &missingResource{key: snapshot.Key{Kind: "Service", Namespace: namespace, Name: name}, host: host}
}

func missingWorkload(namespace string, selector map[string]string) *missingResource {
	return &missingResource{key: snapshot.Key{Kind: inventory.Workload, Namespace: namespace}, selector: selector}
}

func (m *missingResource) noun() string {
	if m.key.Kind == inventory.Workload {
		return "workload"
	}
	kind, _, _ := strings.Cut(m.key.Kind, ".") // without the API group
	return kind
}

// lookUp returns what the input shows about a resource.
func (p *Pass) lookUp(m *missingResource) inventory.Answer {
	switch {
	case m.host != "":
		return p.lookUpHost(m)
	case m.key.Kind == inventory.Workload && p.selected(m.key.Namespace, m.selector).any:
		return inventory.Answer{Presence: inventory.Present}
	case m.key.Kind == inventory.Workload:
		return p.inventory().Workloads(m.key.Namespace)
	}
	answer := p.inventory().Object(m.key)
	// The inventory recognizes typos only for the kinds that it lists.
	if answer.Reason != "" && p.alike(result.Ref{Kind: m.key.Kind, Namespace: m.key.Namespace, Name: m.key.Name}) != nil {
		return inventory.Answer{Presence: inventory.Absent}
	}
	return answer
}

// lookUpHost also recognizes the typos that a fix would correct. The inventory ignores those in short words.
func (p *Pass) lookUpHost(m *missingResource) inventory.Answer {
	answer := p.inventory().Host(m.host)
	isMeant := func(svc *mesh.Service) bool { return svc.Kubernetes && isTypoOf(m.host, svc.Host) }
	hasMeant := func(view *mesh.View) bool { return slices.ContainsFunc(view.Services, isMeant) }
	if answer.Presence == inventory.ProbablyAbsent && slices.ContainsFunc(p.Mesh.Views, hasMeant) {
		return inventory.Answer{Presence: inventory.Absent}
	}
	return answer
}

// omitsGatewayNamespace reports whether a route looks in its own namespace for a Gateway that the input has in another one.
// That counts as a typo, because routes usually share a Gateway across namespaces.
func (p *Pass) omitsGatewayNamespace(route result.Ref, gateway snapshot.Key) bool {
	return gateway.Namespace == route.Namespace && p.inventory().HasGatewayNamed(gateway)
}
