package render

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/background"
	"github.com/mesh-audit/mesh-audit/internal/load/render/download"
	"github.com/mesh-audit/mesh-audit/internal/load/render/sandbox"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// Limits for following references. A chart can generate new Applications without end.
const (
	maxControllers = 20_000
	maxDepth       = 32
	maxParallel    = sandbox.MaxProcesses
)

var errTooManyControllers = fmt.Errorf("cannot follow all Argo CD and Flux references: they exceed the "+
	"limit of %d levels or %d resources", maxDepth, maxControllers)

// checkControllerCount refuses too many controllers in plain files, before any of them is rendered.
func (r *run) checkControllerCount() error {
	count := 0
	for _, e := range r.entries {
		if count += len(e.controllers); count > maxControllers {
			return fmt.Errorf("%s: %w", e.name, errTooManyControllers)
		}
	}
	return nil
}

func isArgo(d source.Document) bool {
	return d.Group == "argoproj.io" && (d.Kind == "Application" || d.Kind == "ApplicationSet")
}

// isController reports a resource that makes Flux, Argo CD or helmfile deploy other resources.
func isController(d source.Document) bool {
	return d.Name != "" && (isArgo(d) || isFluxOperator(d) || d.Group == "kustomize.toolkit.fluxcd.io" && d.Kind == "Kustomization" ||
		d.Group == "helm.toolkit.fluxcd.io" && d.Kind == "HelmRelease" || d.Group == "" && d.Kind == helmfileReleaseKind)
}

func (r *run) seeds(e *entry) (out []*step) {
	for _, doc := range e.controllers {
		out = append(out, r.newStep(e, nil, doc))
	}
	return out
}

func (r *run) newStep(e *entry, parent *step, controller source.Document) *step {
	controller.Namespace = cmp.Or(controller.Namespace, r.Namespace)
	s := &step{run: r, entry: e, parent: parent, controller: controller, object: controller.Ref(), spec: specDigest(&controller)}
	if parent != nil {
		s.destination = parent.destination
	}
	return s
}

func specDigest(doc *source.Document) string {
	var resource struct{ Spec any }
	if doc.Decode(&resource) != nil {
		resource.Spec = doc.Text
	}
	return source.Digest(resource.Spec)
}

// deploy renders the controllers of the roots, using only the ConfigMaps and sources that the roots deploy.
func (r *run) deploy(ctx context.Context, roots []*entry) (steps []*step) {
	deployed := &index{}
	r.deployed = deployed
	var seeds []*step
	deployed.addFiles(roots)
	for _, e := range roots {
		if e.own != nil {
			deployed.add(e, e.own.docs)
			if !e.selfManaged {
				steps = append(steps, e.own)
			}
		}
		seeds = append(seeds, r.seeds(e)...)
	}
	steps = r.serveInstalledAPIs(ctx, roots, append(steps, r.follow(ctx, seeds, deployed)...))
	r.unifyDestinations(steps)
	r.excludeEndpoints(steps)
	return steps
}

// follow renders controllers and the controllers that they deploy, in waves that run in parallel.
func (r *run) follow(ctx context.Context, pending []*step, known *index) (done []*step) {
	type identity struct {
		entry             *entry
		id                source.ID
		spec, destination string
	}
	seen, seeds := map[identity]bool{}, len(pending)
	if seeds > maxControllers { // a chart or kustomization generated them
		pending[0].fail(errTooManyControllers)
		return pending[:1]
	}
	for len(pending) > 0 && ctx.Err() == nil {
		var wave []*step
		wave, pending = nextWave(pending, known)
		inParallel(len(wave), func(i int) { wave[i].reconcileOnce(ctx) })
		for _, s := range wave {
			known.add(s.entry, s.docs)
			for _, doc := range s.docs {
				if !isController(doc) {
					continue
				}
				if doc.Kind == "FluxInstance" && s.controller.Kind == "HelmRelease" { // discovery does not render releases
					sync, _ := decodeSpec[struct{ Sync any }](&doc) // an invalid spec has no source
					s.dependsOn(sourceChanged, sync)
					continue
				}
				child := r.newStep(s.entry, s, doc)
				if id := (identity{s.entry, doc.ID, child.spec, s.destination}); s.mayFollow(child, seeds+len(seen)) && !seen[id] {
					seen[id], pending = true, append(pending, child)
				}
			}
		}
		done = append(done, wave...)
	}
	return done
}

func inParallel(n int, work func(i int)) {
	var group background.Group
	group.SetLimit(download.MaxParallel) // the sandbox has a lower limit of its own
	for i := range n {
		group.Go(func() { work(i) })
	}
	group.Wait()
}

// nextWave postpones the controllers whose ConfigMaps or sources another controller might still deploy.
func nextWave(pending []*step, known *index) (wave, later []*step) {
	var byDelay [3][]*step
	for _, s := range pending {
		s.known = known
		delay := 0
		if s.controller.Kind == "HelmRelease" {
			delay = 2
		} else if s.controller.Kind == "ApplicationSet" || s.controller.Kind == "ResourceSet" ||
			s.controller.Kind == "Kustomization" && s.lacksVariables() {
			delay = 1
		}
		byDelay[delay] = append(byDelay[delay], s)
	}
	first := slices.IndexFunc(byDelay[:], func(steps []*step) bool { return len(steps) > 0 })
	return byDelay[first], slices.Concat(byDelay[first+1:]...)
}

// mayFollow detects cycles and endless chains. A controller may deploy itself, which is how clusters are bootstrapped.
func (s *step) mayFollow(child *step, followed int) bool {
	chain := []string{child.controller.Name}
	selfManaging := false // a FluxInstance is usually in the directory that it deploys
	for ancestor := s; ancestor != nil; ancestor = ancestor.parent {
		selfManaging = selfManaging || ancestor.controller.Kind == "FluxInstance"
		chain = slices.Insert(chain, 0, ancestor.controller.Name)
		if ancestor.controller.Kind != child.controller.Kind || ancestor.controller.Name != child.controller.Name || ancestor.spec != child.spec {
			continue
		}
		cycle := fmt.Errorf("%s: reference cycle: %s", child.controller.Source, strings.Join(chain, " -> "))
		if ancestor != s && (isArgo(child.controller) || child.controller.Kind == helmfileReleaseKind) { // Argo CD often manages itself
			s.notes = append(s.notes, cycle.Error()+". Each Application in the cycle was read only once.")
		} else if ancestor != s && !selfManaging {
			s.fail(cycle)
		}
		return false
	}
	if len(chain) > maxDepth || followed >= maxControllers {
		s.fail(errTooManyControllers)
		return false
	}
	return true
}

// reconcileOnce reuses what discovery rendered for an Application or a helmfile.
// Other controllers depend on which ConfigMaps and sources are deployed.
func (s *step) reconcileOnce(ctx context.Context) {
	if s.controller.Kind != "Application" && s.controller.Kind != helmfileReleaseKind {
		s.reconcile(ctx)
		return
	}
	type identity struct {
		entry             *entry
		object            result.Ref
		spec, destination string
		guessed           bool
	}
	id := identity{s.entry, s.object, s.spec, s.destination, s.parent != nil && s.parent.guessed}
	if s.known == &s.candidates {
		s.reconcile(ctx)
		s.applications.Store(id, s)
	} else if earlier, found := s.applications.LoadAndDelete(id); found {
		parent, known := s.parent, s.known
		*s = *earlier.(*step)
		s.parent, s.known = parent, known
	} else {
		s.reconcile(ctx)
	}
}

// reconcile renders the controller. If it deploys a different version of itself, that version takes effect.
func (s *step) reconcile(ctx context.Context) {
	s.renderController(ctx)
	for _, doc := range s.docs {
		if doc.ID == s.controller.ID && specDigest(&doc) != s.spec {
			updated := s.newStep(s.entry, s.parent, doc)
			updated.known, updated.claims = s.known, s.claims
			*s = *updated
			s.renderController(ctx)
			return
		}
	}
}

func (s *step) renderController(ctx context.Context) {
	var err error
	switch s.controller.Kind {
	case "Kustomization":
		err = s.fluxKustomization(ctx)
	case "HelmRelease":
		err = s.helmRelease(ctx)
	case helmfileReleaseKind:
		err = s.helmfileRelease(ctx)
	case "Application":
		err = s.application(ctx)
	case "ApplicationSet":
		err = s.applicationSet(ctx)
	case "ResourceSet":
		err = s.resourceSet(ctx)
	case "FluxInstance":
		err = s.fluxInstance(ctx)
	}
	if err != nil {
		s.fail(err)
	}
	s.keepBaseOnFailure()
}
