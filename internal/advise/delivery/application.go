package delivery

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// sidecarsName starts the names of the Application for Sidecars and of its directory.
const sidecarsName = "sidecars"

// directoryReadme keeps the directory in Git.
const directoryReadme = "`kubectl mesh-audit suggest --update` writes Sidecars to this directory.\n" +
	"Keep this file if you delete them, because Argo CD does not prune the resources of a missing directory.\n"

// newApplication is the Application for Sidecars that a batch adds to an app of apps.
type newApplication struct {
	spec applicationSpec
	// declaration is the manifest of a workload's Application in the app of apps.
	declaration *object
	// deployer is the Application before it has any resources.
	deployer *deployer
	// placement adds the Application to the app of apps.
	placement *placement
}

// planApplication gives a place to the placements that await a new Application. It returns nil if there are none.
func (pl *placer) planApplication(placements []*placement, suffix string) (app *newApplication, refusals []Refusal) {
	waiting := filter(placements, func(p *placement) bool { return p.workloads != nil })
	if len(waiting) == 0 {
		return nil, nil
	}
	slices.SortStableFunc(waiting, func(a, b *placement) int { return strings.Compare(a.namespace(), b.namespace()) })
	app = pl.draftApplication(waiting[0].workloads[0], waiting[0].namespace())
	obstacle := pl.checkCommonSettings(app.spec.model, waiting)
	var accepted []*placement
	for _, p := range waiting {
		p.deployer = app.deployer
		p.methods = []method{{kind: appendDocument, file: pl.fileAt(slashpath.Join(app.deployer.root.dir, p.namespace()+"-"+suffix+".yaml"))}}
		refusal := pl.checkLiteral(p.Change)
		if obstacle == "" {
			refusal = cmp.Or(refusal, pl.checkProject(p))
		}
		if refusal == nil {
			accepted = append(accepted, p)
		} else {
			refusal.isOfPlace = true
			refusals = append(refusals, p.advanceOrRefuse(refusal)...)
		}
	}
	if len(accepted) == 0 {
		return nil, refusals
	}
	app.spec.namespace = accepted[0].namespace()
	if obstacle == "" {
		obstacle = pl.placeApplication(app)
	}
	if obstacle != "" {
		return nil, append(refusals, pl.abandon(app, accepted, obstacle)...)
	}
	app.placement.index = -1 // it is no change of the batch
	return app, refusals
}

func (p *placement) advanceOrRefuse(refusal *Refusal) []Refusal {
	if len(p.fallbacks) == 0 {
		return []Refusal{*refusal}
	}
	p.advance()
	return nil
}

func (pl *placer) checkCommonSettings(model *deployer, waiting []*placement) (obstacle string) {
	for _, p := range waiting {
		for _, t := range p.workloads {
			if setting := differingSetting(model, t.deployer); setting != "" {
				return fmt.Sprintf("Applications %s and %s have different %s, so you must choose one.", model.Manifest.Name, t.Manifest.Name, setting)
			}
		}
	}
	return ""
}

func (pl *placer) draftApplication(model *tenant, namespace string) *newApplication {
	app := &newApplication{declaration: pl.declaration(model)}
	parent := app.declaration.deployer
	app.spec = applicationSpec{id: model.Manifest.ID, model: model.deployer, source: pl.sourceOf(parent.evidence()), namespace: namespace}
	if app.spec.source.RepoURL == "" {
		app.spec.source = pl.sourceOf(model.deployer)
	}
	app.spec.id.Name = pl.applicationName(parent)
	if !isLiteral(app.spec.id.Namespace) {
		app.spec.id.Namespace = ""
	}
	for _, sibling := range filter(parent.view.deployers, parent.syncsWith) {
		for _, o := range pl.objectsOf(sibling) {
			app.spec.wave = max(app.spec.wave, o.syncWave()+1) // the last wave delays nothing
		}
	}
	dir := slashpath.Join(pl.path, app.spec.id.Name)
	app.spec.source.Path = pl.top().At(dir).From(pl.top())
	controller := *model.Controller
	controller.Name = app.spec.id.Name
	app.deployer = pl.newDeployer(model.view, &render.Deployer{
		Controller: &controller, Manifest: source.Split(controller.Source.File, []byte(app.spec.manifest()))[0],
		Destination: model.Destination, ClusterDir: model.ClusterDir, Selected: true,
		Root: render.Root{Dir: pl.top().At(dir), Layout: render.PlainFiles},
	})
	app.deployer.parent = parent
	app.deployer.isCounted = true
	app.deployer.isPlanned = true
	return app
}

// sourceOf returns the source from which an Application builds its root. It is empty if the root is not in the repository.
func (pl *placer) sourceOf(d *deployer) applicationSource {
	for _, s := range append([]applicationSource{d.spec().Source}, d.spec().Sources...) {
		if s.Path != "" && pl.realPath(slashpath.Join(pl.top().Key(), s.Path)) == d.root.dir {
			return s
		}
	}
	return applicationSource{}
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// applicationName is unique in the repository, because one Argo CD can serve several environments.
func (pl *placer) applicationName(parent *deployer) string {
	const longest = 60 // leaves room for a number in Argo CD's tracking label
	environment := cmp.Or(parent.view.environment, parent.Root.Dir.From(pl.top()))
	base := sidecarsName + "-" + notInNames.ReplaceAllString(strings.ToLower(path.Base(environment)), "-")
	base = strings.TrimRight(strings.TrimSuffix(base[:min(len(base), longest)], "-default"), "-")
	name := base
	isTaken := func(d *deployer) bool { return d.isApplication() && d.Manifest.Name == name }
	for n := 2; slices.ContainsFunc(pl.deployers, isTaken); n++ {
		name = fmt.Sprintf("%s-%d", base, n)
	}
	return name
}

// placeApplication adds the Application beside those of the workloads, or explains why it cannot.
func (pl *placer) placeApplication(app *newApplication) (obstacle string) {
	parent := app.declaration.deployer
	dir := app.deployer.root.dir
	at := pl.rootFor(parent, slashpath.Dir(app.declaration.path))
	entries, _ := os.ReadDir(dir) // it rarely exists
	switch {
	case !hasController(parent), app.spec.source.RepoURL == "":
		return "No Application in the repository deploys " + pl.nameOf(app.declaration.path) + "."
	case parent.Failure != "":
		return fmt.Sprintf("%s cannot be rendered: %s.", pl.describe(parent), parent.Failure)
	case at.layout == render.Chart, at.layout == render.NoRoot:
		return "The other Applications come from the " + pl.describeRoot(parent.root) + ", which --update does not edit."
	case len(entries) > 0, isRegularFile(dir), isLink(dir):
		return pl.nameOf(dir) + " already exists."
	case source.Contains(parent.root.dir, dir) && !parent.evidence().mayShareCluster(app.deployer):
		return fmt.Sprintf("Its directory would be inside %s, which is deployed to %s.",
			pl.labelOf(parent.root.dir), parent.evidence().clusterName())
	}
	p := &placement{Change: &Change{Object: app.spec.id, Manifest: app.spec.manifest(), createsDirectory: dir}, deployer: parent}
	app.placement = p
	var refusal *Refusal
	if at.layout == render.Kustomization {
		k := pl.kustomizationOf(parent, at.dir)
		refusal = cmp.Or(pl.cannotWrite(p.Change, parent, k), pl.addFile(p, pl.fileAt(slashpath.Join(at.dir, p.Object.Name+".yaml")), k))
	} else {
		refusal = pl.addFile(p, pl.fileAt(slashpath.Join(path.Dir(app.declaration.path), p.Object.Name+".yaml")), nil)
	}
	if app.spec.model.isGenerated() { // otherwise, the root's project evidently allows Applications
		refusal = cmp.Or(refusal, pl.checkProject(p))
	}
	return cmp.Or(refusal, &Refusal{}).Reason
}

// serves reports a Sidecar or log setting that the Application would deploy. The Application can be nil.
func (app *newApplication) serves(p *placement) bool { return app != nil && p.deployer == app.deployer }

// obstacleIn returns the reason of the first failure that involves the Application, or "". The Application can be nil.
func (app *newApplication) obstacleIn(list failures) string {
	for _, f := range list {
		if app != nil && slices.ContainsFunc(f.placements, func(p *placement) bool { return p == app.placement || app.serves(p) }) {
			return f.reason
		}
	}
	return ""
}

// abandon moves the Application's resources to their next places. Without one, the user must add the Application.
func (pl *placer) abandon(app *newApplication, placements []*placement, obstacle string) (refusals []Refusal) {
	spec := app.spec
	spec.source.Path = spec.id.Name
	dir := pl.nameOf(slashpath.Join(pl.top().Key(), spec.source.Path))
	for _, p := range filter(placements, func(p *placement) bool { return app.serves(p) && p.follows == nil }) {
		refusal := p.refuse("It needs an Argo CD Application for Sidecars, which cannot be added automatically. %s "+
			"Write the Sidecars with --update %s/, and add the printed Application in the same commit.", obstacle, dir)
		refusal.ManifestToAdd = spec.manifest()
		refusals = append(refusals, p.advanceOrRefuse(refusal)...)
	}
	return refusals
}

// findApplication returns the earlier state of the new Application if it belongs to a view. It rejects any other new controller,
// such as one that an ApplicationSet generates for the new directory.
func (s *stage) findApplication(v *view, rendered []*deployer) (found []*deployer) {
	app := s.application
	if app == nil {
		return nil
	}
	known := keysOf(v.deployers)
	manifest := app.placement.methods[0].file
	for _, d := range filter(rendered, func(d *deployer) bool { return known[d.key] == 0 && !d.isAssumed() }) {
		isOwn := s.realPath(d.Controller.Source.File) == manifest.path && d.root.dir == app.deployer.root.dir
		isInOtherEnvironment := d.Selected && v.environment != "" && app.deployer.view.environment != "" && v != app.deployer.view
		switch {
		case !isOwn, isInOtherEnvironment:
			s.failures.add(fmt.Sprintf("Its directory would also be deployed by %s.", s.describe(d)), app.placement)
		case v == app.deployer.view && d.Selected:
			app.deployer.key = d.key
			app.deployer.Controller = d.Controller
			app.deployer.NoPruning = d.NoPruning
			found = []*deployer{app.deployer}
		}
	}
	if v == app.deployer.view && found == nil {
		s.failures.add(fmt.Sprintf("From %s, it would not be deployed as it is written.", manifest.name), app.placement)
	}
	return found
}
