package lint

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode"

	"google.golang.org/protobuf/proto"
	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/audit"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// A mesh is large if its scopes have more clusters than this in total. A fix is then tried on an excerpt of the mesh.
const maxClustersPerTry = 5000

// excerpt is the part of a large mesh that an edit concerns.
type excerpt struct {
	edited     string          // the namespace of the edited object
	namespaces map[string]bool // whose Services, pods and routes are kept
	pods       map[string]bool // whose proxies are predicted
}

// isLarge reports whether fixes are tried on excerpts.
func (p *Pass) isLarge() bool {
	clusters := 0
	for s := range p.scopes() {
		clusters += len(s.Resources.CDS)
	}
	return clusters > maxClustersPerTry && !edits.NoShortcuts
}

// excerptFor returns the namespaces that a finding and its fix name, with one affected proxy, one sidecar and one waypoint next to
// the edited object, and one gateway that routes there.
func (p *Pass) excerptFor(e *result.Fix, f *finding) *excerpt {
	part := &excerpt{edited: cmp.Or(e.Object.Namespace, e.Object.Name), namespaces: map[string]bool{}, pods: map[string]bool{}}
	texts, affected := []string{f.Message, f.Cause, e.YAML}, func(g *result.Group) bool { return f.touched[g] }
	if d := f.dead; d != nil { // only its first group was traced
		texts, affected = append(texts, d.Host, d.route.Namespace), func(g *result.Group) bool { return g == d.groups[0] }
	}
	for _, view := range p.Mesh.Views {
		for _, vs := range view.VirtualServices {
			if vs.Ref() == f.Object || f.dead != nil && vs.Ref() == f.dead.route {
				texts = slices.Concat(texts, vs.Spec.GetHosts(), vs.Spec.GetGateways())
			}
		}
	}
	names := strings.FieldsFunc(strings.Join(texts, " "), func(r rune) bool {
		return r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	for _, view := range p.Mesh.Views {
		for _, name := range append(names, f.Object.Namespace, part.edited, view.Namespace, view.RootNamespace) {
			if view.Namespaces[name] != nil {
				part.namespaces[name] = true
			}
		}
	}
	for _, wanted := range []func(*result.Group) bool{
		affected,
		func(g *result.Group) bool { return g.Kind == result.Sidecar && g.Namespace == part.edited },
		func(g *result.Group) bool { return g.Kind == result.Waypoint && g.Namespace == part.edited },
		func(g *result.Group) bool { return g.Kind == result.Router && p.routesInto(g, part.edited) },
	} {
		for g, proxy := range p.ofKind(result.Sidecar, result.Router, result.Waypoint) {
			if wanted(g) {
				part.namespaces[g.Namespace], part.pods[g.Namespace+"/"+proxy.QualifiedName()] = true, true
				break
			}
		}
	}
	return part
}

// routesInto reports whether a gateway has a route to a Service of a namespace.
func (p *Pass) routesInto(g *result.Group, namespace string) bool {
	for cluster := range p.leads(p.Audit.ScopeByID(g.Scope)) {
		if strings.Contains(cluster, "."+namespace+".svc.") {
			return true
		}
	}
	return false
}

func (x *excerpt) compute(snap *snapshot.Snapshot) (*audit.Computation, error) {
	return audit.Compute(snap, audit.Options{Select: audit.Selection{Pods: x.pods}, Brief: true, Parts: true, Messages: true, Watch: Watched})
}

// of omits the Services and pods of other namespaces, and their routes unless those lead to the edited namespace.
func (x *excerpt) of(snap *snapshot.Snapshot) *snapshot.Snapshot {
	out := snap.Around(x.namespaces)
	unrelated := func(vs snapshot.Config[*networking.VirtualService]) bool {
		text, _ := proto.Marshal(vs.Spec) // cannot fail for a decoded message
		return !x.namespaces[vs.Namespace] && len(vs.Spec.GetHosts()) > 0 && !bytes.Contains(text, []byte("."+x.edited+".svc."))
	}
	out.VirtualServices = slices.DeleteFunc(slices.Clone(out.VirtualServices), unrelated)
	return out
}

// control is an excerpt without an edit. The excerpt has findings of its own, so an edit is compared with it and not with the whole mesh.
type control struct {
	*excerpt
	mu   sync.Mutex
	pass *Pass // its rules run on demand; nil until the excerpt is predicted
}

// controlFor returns the control of an excerpt, or nil if the excerpt lacks the finding. It can be called concurrently.
func (p *Pass) controlFor(x *excerpt, f *finding, o *Options) *control {
	known, _ := p.controls.LoadOrStore(fmt.Sprint(*x), &control{excerpt: x}) // maps are printed in order
	if c, _ := known.(*control); c.has(f, p.input(), o) {
		return c
	}
	return nil
}

func (c *control) has(f *finding, whole *snapshot.Snapshot, o *Options) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pass == nil {
		computed, err := c.compute(c.of(whole))
		if err != nil {
			return false
		}
		c.pass = newPass(computed, o)
	}
	return c.pass.countAt(Find(f.Rule))[placeOfFinding(f)] > 0
}
