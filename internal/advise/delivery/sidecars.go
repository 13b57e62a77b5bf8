package delivery

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/resource/validation"
)

// Sidecar is a Sidecar resource of the mesh.
type Sidecar = snapshot.Config[*networking.Sidecar]

// ImportNothing stands for an empty list of egress hosts, which Istio rejects.
const ImportNothing = "~/*"

func isSidecar(id source.ID) bool { return id.Kind == "Sidecar" && id.Group == networkingv1.GroupName }

// SidecarID identifies a Sidecar in a Change.
func SidecarID(namespace, name string) source.ID {
	return source.ID{Group: networkingv1.GroupName, Kind: "Sidecar", Namespace: namespace, Name: name}
}

var errTemplate = errors.New("this template cannot be edited as YAML. " + editByHand)

const editByHand = "Replace --update with -o yaml, and copy the hosts by hand"

func decodeSidecar(doc *source.Document) (*Sidecar, error) {
	s := &networkingv1.Sidecar{}
	if err := doc.Decode(s); err != nil && strings.Contains(string(doc.Text), "{{") {
		return nil, errTemplate
	} else if err != nil {
		return nil, fmt.Errorf("invalid Sidecar: %w", err)
	}
	if problems := validation.Object(s); len(problems) > 0 {
		return nil, fmt.Errorf("invalid Sidecar %s: %s", s.Name, problems[0])
	}
	meta := snapshot.Meta{
		Kind: "Sidecar", Namespace: s.Namespace, Name: s.Name, Labels: s.Labels, Annotations: s.Annotations, Source: doc.Source,
	}
	return &Sidecar{Meta: meta, Spec: &s.Spec}, nil
}

// identify decodes a Sidecar. If a variable or the command line supplies its namespace or name, an equal Sidecar in the mesh must do.
func (sc *scanner) identify(o *object) error {
	s, err := decodeSidecar(&o.document)
	if err != nil {
		return err
	}
	s.Namespace = o.id.Namespace
	if !isLiteral(s.Namespace) || !isLiteral(s.Name) {
		matches := filter(sc.options.Mesh.Sidecars, func(other Sidecar) bool {
			inNamespace := !isLiteral(s.Namespace) || other.Namespace == s.Namespace
			return inNamespace && mightRenderAs(s.Name, other.Name) && proto.Equal(other.Spec, s.Spec)
		})
		if len(matches) != 1 {
			return fmt.Errorf("the namespace or name of Sidecar %s is unknown. Set it in the metadata, or use the chart or kustomization as input",
				s.Name)
		}
		s.Namespace = matches[0].Namespace
		s.Name = matches[0].Name
	}
	o.id = SidecarID(s.Namespace, s.Name)
	o.sidecar = s
	return nil
}

// mightRenderAs allows for templates, and for Kustomize's prefixes and suffixes.
func mightRenderAs(written, rendered string) bool {
	return !isLiteral(written) || strings.Contains(rendered, written)
}

func hasSameEgress(a, b *Sidecar) bool {
	return proto.Equal(&networking.Sidecar{Egress: a.Spec.GetEgress()}, &networking.Sidecar{Egress: b.Spec.GetEgress()})
}

func hostLists(s *Sidecar) (lists [][]string) {
	for _, listener := range s.Spec.GetEgress() {
		lists = append(lists, listener.GetHosts())
	}
	return lists
}

// onlyGains reports whether each listener keeps its hosts. A Sidecar without listeners imports everything.
func onlyGains(before, after [][]string) bool {
	if len(before) == 0 || len(after) < len(before) {
		return len(before) == len(after)
	}
	for i, hosts := range before {
		if slices.ContainsFunc(hosts, func(host string) bool { return host != ImportNothing && !slices.Contains(after[i], host) }) {
			return false
		}
	}
	return true
}

// Sidecars are those that the target deploys.
type Sidecars struct {
	Maintained map[snapshot.Key]bool
	// Pending are missing from the mesh, or differ from its version. The changes must be verified as if they were applied.
	Pending []Sidecar
	// Origins has the annotation of each maintained Sidecar. A nil value means that it cannot be edited.
	Origins  map[snapshot.Key]*string
	Warnings []string
}

// Sidecars compares the repository's Sidecars with the mesh.
func (r *Repository) Sidecars() Sidecars {
	out := Sidecars{Maintained: map[snapshot.Key]bool{}, Origins: map[snapshot.Key]*string{}}
	snap := r.inventory.options.Mesh
	namespaces := namespacesInUse(snap)
	var names []string
	for _, namespace := range slices.Sorted(maps.Keys(r.inventory.sidecars)) {
		for _, o := range r.inventory.sidecars[namespace] {
			s := *o.sidecar
			if out.Maintained[s.Key()] || !r.inventory.maintains(o) {
				continue
			}
			out.Maintained[s.Key()] = true
			out.Origins[s.Key()] = nil
			if r.placer.canRecordOrigins(o) {
				out.Origins[s.Key()] = new(s.Annotations[snapshot.OriginsAnnotation])
			}
			if !namespaces[namespace] && snap.Partial == "" {
				out.Warnings = append(out.Warnings, goneText(&s, snap))
			}
			if current := snapshot.Find(snap.Sidecars, s.Key()); current != nil {
				if proto.Equal(current.Spec, s.Spec) && (dependency.IsPinned(&current.Meta) || !dependency.IsPinned(&s.Meta)) {
					continue
				}
				out.Warnings = append(out.Warnings, inherit(&s, current)...)
			}
			out.Pending = append(out.Pending, s)
			if namespaces[namespace] {
				names = append(names, namespace+"/"+s.Name)
			}
		}
	}
	if len(names) > 0 {
		out.Warnings = append(out.Warnings,
			fmt.Sprintf("%s has Sidecars that are not applied yet (%s). The results assume that they are.", r.label(), examples(names)))
	}
	return out
}

// maintains reports whether the target defines, builds or patches a Sidecar.
func (inv *inventory) maintains(o *object) bool {
	isRootBesideFile := !o.deployer.isPlain() && !inv.IsDir && slashpath.Dir(inv.path) == o.deployer.root.dir
	return inv.isInTarget(o) || isRootBesideFile
}

// inherit gives a file's Sidecar what only the deployed one shows, and warns of the hosts that applying the file would remove.
func inherit(s, current *Sidecar) (warnings []string) {
	s.Created = current.Created
	s.ManagedBy = current.ManagedBy
	s.Ownership = current.Ownership
	if dependency.IsPinned(&current.Meta) {
		s.Annotations = current.Annotations
	}
	ignored := append(slices.Concat(hostLists(s)...), "*/*", "./*", ImportNothing) // an update replaces these wildcards
	lost := slices.DeleteFunc(slices.Concat(hostLists(current)...), func(host string) bool { return slices.Contains(ignored, host) })
	if len(lost) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s lists %s in the input, but not in %s. Before you apply the file, "+
		"check that it has the hosts that you still need.", SidecarID(s.Namespace, s.Name), examples(lost), s.Source.File)}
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

func goneText(s *Sidecar, snap *snapshot.Snapshot) string {
	id := SidecarID(s.Namespace, s.Name)
	if snap.Running() {
		return fmt.Sprintf("The namespace of %s no longer exists, so applying it would fail. Remove it from %s.", id, s.Source)
	}
	return fmt.Sprintf("The namespace of %s is not in the input. If it no longer exists, remove the Sidecar from %s.", id, s.Source)
}
