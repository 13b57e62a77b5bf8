package suggest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"
	"k8s.io/apimachinery/pkg/util/validation"
	kyaml "sigs.k8s.io/yaml"

	"github.com/mesh-audit/mesh-audit/audit/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/shared/userfile"
)

// identify gives each Sidecar of a file the namespace and name that it has in the mesh. Helm, Kustomize or a variable can supply them.
func (f *Files) identify(one *file, snap *snapshot.Snapshot) error {
	written := map[snapshot.Key]*sidecar{}
	for _, s := range one.sidecars() {
		if first := written[s.Key()]; first != nil {
			return fmt.Errorf("%s: Sidecar %s is also on line %d. Remove one of them", s.Source, s.Name, first.Source.Line)
		}
		written[s.Key()] = s
	}
	var rendered []*sidecar
	one.rendered = map[snapshot.Key]bool{}
	for i := range snap.Sidecars {
		if s := &snap.Sidecars[i]; f.inInput[s.Key()] && isSameFile(s.Source.File, one.name) {
			rendered = append(rendered, s)
			one.rendered[s.Key()] = true
		}
	}
	if k := kustomizationBeside(one.name); k.lists(one.name) {
		one.namespace = k.Namespace
	}
	for _, s := range one.sidecars() {
		own := slices.DeleteFunc(slices.Clone(rendered), func(r *sidecar) bool { return written[r.Key()] != nil && written[r.Key()] != s })
		if err := one.identify(s, own, snap); err != nil {
			return cmp.Or(one.watched.Check(), fmt.Errorf("%s: %w", s.Source, err))
		}
	}
	return nil
}

// identify prefers the Sidecars that the input rendered from this file. A cluster does not show the source, so an equal Sidecar must do.
func (f *file) identify(s *sidecar, rendered []*sidecar, snap *snapshot.Snapshot) error {
	rendered = slices.DeleteFunc(rendered, func(r *sidecar) bool { return !mightRenderAs(s, r) })
	hasOtherSelector := func(r *sidecar) bool { return !proto.Equal(r.Spec.GetWorkloadSelector(), s.Spec.GetWorkloadSelector()) }
	if same := slices.DeleteFunc(slices.Clone(rendered), hasOtherSelector); len(same) > 0 { // such as web, but not web-api
		rendered = same
	}
	matches := slices.DeleteFunc(slices.Clone(rendered), func(r *sidecar) bool { return !hasSameEgress(s, r) })
	if len(rendered) == 0 {
		s.Namespace = cmp.Or(f.namespace, s.Namespace)
		if isLiteral(s.Namespace) && isLiteral(s.Name) {
			return nil
		}
		for i := range snap.Sidecars {
			other := &snap.Sidecars[i]
			inNamespace := !isLiteral(s.Namespace) || other.Namespace == s.Namespace
			if inNamespace && mightRenderAs(s, other) && proto.Equal(other.Spec, s.Spec) {
				matches = append(matches, other)
			}
		}
	}
	switch {
	case len(rendered) > 1 && len(matches) != 1:
		return fmt.Errorf("the Sidecar %s is deployed more than once (%s and %s), so an edit would affect each. %s",
			s.Name, refText(rendered[0].Ref()), refText(rendered[1].Ref()), editByHand)
	case len(rendered) == 1 && len(matches) == 0:
		return fmt.Errorf("a patch or template changes the hosts of %s. %s", refText(rendered[0].Ref()), editByHand)
	case len(matches) != 1:
		return fmt.Errorf("the namespace or name of Sidecar %s is unknown. Set it in the metadata, or use the chart or kustomization as input",
			s.Name)
	}
	if matches[0].Namespace != s.Namespace {
		f.namespace = matches[0].Namespace
	}
	s.Namespace = matches[0].Namespace
	s.Name = matches[0].Name
	s.Spec = matches[0].Spec
	return nil
}

func isLiteral(name string) bool { return len(validation.IsDNS1123Subdomain(name)) == 0 }

// mightRenderAs allows for Kustomize's prefixes and suffixes, and for any namespace.
func mightRenderAs(written, rendered *sidecar) bool {
	hasName := !isLiteral(written.Name) || strings.Contains(rendered.Name, written.Name)
	return hasName && (written.Spec.GetWorkloadSelector() == nil) == (rendered.Spec.GetWorkloadSelector() == nil)
}

func hasSameEgress(a, b *sidecar) bool {
	return proto.Equal(&networking.Sidecar{Egress: a.Spec.GetEgress()}, &networking.Sidecar{Egress: b.Spec.GetEgress()})
}

func isSameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

// kustomization has the fields that decide whether a file is deployed, and to which namespace.
type kustomization struct {
	name      string
	Namespace string
	Resources []string
}

// kustomizationBeside returns the zero value if a file's directory has no readable kustomization.
func kustomizationBeside(name string) (k kustomization) {
	for _, base := range []string{"kustomization.yaml", "kustomization.yml", "Kustomization"} {
		path := filepath.Join(filepath.Dir(name), base)
		if text, err := userfile.Read(path, userfile.Config); err == nil && kyaml.Unmarshal(text, &k) == nil {
			k.name = path
			return k
		}
	}
	return kustomization{}
}

func (k kustomization) lists(name string) bool {
	return slices.ContainsFunc(k.Resources, func(resource string) bool { return filepath.Clean(resource) == filepath.Base(name) })
}
