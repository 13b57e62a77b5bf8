package tlssecret

import (
	"fmt"
	"slices"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Mismatch is a use of a Secret, and a manifest that does not provide it as expected.
type Mismatch struct {
	Use
	Source snapshot.SecretSource
	Host   string // set if the Secret exists, but its certificate no longer covers this host
}

// Cause explains a result of Misplaced, and how to fix it. source is the name of m.Source.Object in the report.
func (m *Mismatch) Cause(source string) string {
	if m.Source.Secret != m.Name {
		return fmt.Sprintf("%s provides the similarly named Secret %s. Use the same name in both resources", source, m.Source.Secret)
	}
	return fmt.Sprintf("%s provides the Secret in namespace %s, but the proxy reads it from namespace %s. Create the Secret there",
		source, m.Source.Object.Namespace, m.Namespace)
}

// MayBeManaged reports whether an operator or an unrendered release might provide a misplaced Secret in the right namespace.
func (m *Mismatch) MayBeManaged(inv *inventory.Inventory) bool {
	return m.Source.Secret == m.Name && inv.Managed(m.Namespace)
}

type index struct {
	uses    []Use
	byName  map[secretName][]Use
	sources map[secretName][]snapshot.SecretSource
}

type secretName struct{ cluster, name string }

func (u *Use) key() secretName { return secretName{u.cluster, u.Name} }

func newIndex(m *mesh.Mesh) *index {
	x := &index{uses: usesIn(m), byName: map[secretName][]Use{}, sources: map[secretName][]snapshot.SecretSource{}}
	for _, use := range x.uses {
		x.byName[use.key()] = append(x.byName[use.key()], use)
	}
	for cluster, snap := range m.Snapshot.Clusters() {
		for _, s := range snap.SecretSources {
			key := secretName{cluster, s.Secret}
			s.Object.Cluster = cluster
			x.sources[key] = append(x.sources[key], s)
		}
	}
	return x
}

// sourcesIn returns the manifests that can provide a Secret in a namespace.
func (x *index) sourcesIn(namespace string, name secretName) []snapshot.SecretSource {
	return slices.DeleteFunc(slices.Clone(x.sources[name]), func(s snapshot.SecretSource) bool {
		return s.Object.Namespace != namespace && !s.AnyNamespace && !hasVariable(s.Object.Namespace)
	})
}

// sourcesFor returns the manifests that can provide the Secret of a use.
func (x *index) sourcesFor(use *Use) []snapshot.SecretSource {
	sources := x.sourcesIn(use.Namespace, use.key())
	if len(sources) == 0 && use.guessed {
		return x.sources[use.key()]
	}
	return sources
}

// Misplaced returns the uses whose Secret no manifest provides, while an otherwise unused manifest differs only in its namespace
// or by a typo. Any other missing Secret is assumed to be created outside the input.
func Misplaced(m *mesh.Mesh) (found []Mismatch) {
	x := newIndex(m)
	for _, use := range x.uses {
		if len(x.sourcesFor(&use)) > 0 {
			continue
		}
		snap := m.Snapshot.In(use.cluster)
		for _, s := range snap.SecretSources {
			s.Object.Cluster = use.cluster
			isMistyped := (use.guessed || s.Object.Namespace == use.Namespace) && snapshot.Nearly(s.Secret, use.Name)
			if (s.Secret == use.Name || isMistyped) && !x.isUsed(&s) && !isForOtherIngress(snap, &s, &use) {
				found = append(found, Mismatch{Use: use, Source: s})
				break
			}
		}
	}
	return found
}

// Unprovided returns the uses of a certificate that no manifest provides, if the manifests provide any TLS Secret at all.
func Unprovided(m *mesh.Mesh) []Use {
	x := newIndex(m)
	if len(x.sources) == 0 {
		return nil
	}
	return slices.DeleteFunc(x.uses, func(use Use) bool { return use.isCA || len(x.sourcesFor(&use)) > 0 })
}

func (x *index) isUsed(s *snapshot.SecretSource) bool {
	return slices.ContainsFunc(x.byName[secretName{s.Object.Cluster, s.Secret}], func(use Use) bool {
		return use.guessed || use.Namespace == s.Object.Namespace
	})
}

// isForOtherIngress covers other ingress controllers, which read a Secret from the namespace of the Ingress.
func isForOtherIngress(snap *snapshot.Snapshot, s *snapshot.SecretSource, use *Use) bool {
	return slices.ContainsFunc(snap.Routing, func(r snapshot.Routing) bool {
		spec, isIngress := r.Spec.(*networkingv1.IngressSpec)
		return isIngress && r.Namespace == s.Object.Namespace && r.Key() != inventory.KeyOf(use.Object) &&
			slices.ContainsFunc(spec.TLS, func(tls networkingv1.IngressTLS) bool { return tls.SecretName == s.Secret })
	})
}

// Lost returns the uses in the head for which only the base's manifests provide a certificate.
func Lost(base, head *mesh.Mesh) (found []Mismatch) {
	before := newIndex(base)
	if len(before.sources) == 0 {
		return nil
	}
	after := newIndex(head)
	for _, use := range after.uses {
		if !inventory.ShowSameManifests(base.Snapshot.In(use.cluster), head.Snapshot.In(use.cluster)) {
			continue
		}
		var previous []snapshot.SecretSource
		for _, earlier := range before.predecessors(&use) {
			previous = append(previous, before.sourcesFor(&earlier)...)
		}
		if len(previous) == 0 {
			continue
		}
		current := after.sourcesIn(use.Namespace, use.key())
		for _, s := range previous { // they show where a gateway with a guessed namespace runs
			if use.guessed && s.AnyNamespace {
				current = append(current, after.sources[use.key()]...)
			} else if use.guessed {
				current = append(current, after.sourcesIn(s.Object.Namespace, use.key())...)
			}
		}
		if len(current) == 0 {
			found = append(found, Mismatch{Use: use, Source: previous[0]})
		} else if host := droppedHost(&use, previous, current); host != "" {
			found = append(found, Mismatch{Use: use, Source: current[0], Host: host})
		}
	}
	return found
}

// predecessors returns the uses of the same Secret or, if there are none, the uses for the same hosts and port.
func (x *index) predecessors(use *Use) (uses []Use) {
	for _, other := range x.byName[use.key()] {
		if other.Namespace == use.Namespace {
			return []Use{other}
		}
	}
	for _, other := range x.uses {
		sameRole := other.cluster == use.cluster && other.port == use.port && other.isCA == use.isCA
		sameObject := inventory.KeyOf(other.Object) == inventory.KeyOf(use.Object)
		sameHost := func(host string) bool { return (host != "*" || sameObject) && slices.Contains(other.hosts, host) }
		if sameRole && slices.ContainsFunc(use.hosts, sameHost) {
			uses = append(uses, other)
		}
	}
	return uses
}

// droppedHost returns a routed host that only the previous certificates cover, or "".
func droppedHost(use *Use, previous, current []snapshot.SecretSource) string {
	mayCoverAll := func(s snapshot.SecretSource) bool {
		return hasUnknownNames(s) || slices.Equal(s.DNSNames, previous[0].DNSNames)
	}
	if slices.ContainsFunc(current, mayCoverAll) {
		return ""
	}
	for _, host := range use.routedHosts() {
		if covers(previous, host) && !covers(current, host) {
			return host
		}
	}
	return ""
}
