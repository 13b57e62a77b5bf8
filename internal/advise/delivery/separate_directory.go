package delivery

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/lib/shell"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
)

// separateDirectory is a directory for nothing but one environment's Sidecars. It is the remedy of last resort.
type separateDirectory struct {
	path string
	// excluding are the other environments whose paths cover it.
	excluding []string
	// duplicates are the other environments in which this environment's own controller reads it.
	duplicates []string
	// foreign are the other deployers that would read it, and enclosing are this environment's.
	foreign, enclosing []*deployer
}

// offerSeparateDirectory adds that remedy to each refusal of a place.
func (pl *placer) offerSeparateDirectory(ctx context.Context, refusals []Refusal) (err error) {
	for i := range refusals {
		refusal := &refusals[i]
		if !refusal.isOfPlace || refusal.isFinal {
			continue
		}
		if pl.separate == nil {
			pl.separate, err = pl.chooseSeparateDirectory(ctx)
		}
		if err != nil {
			return err
		}
		refusal.Reason = strings.Join(slices.Concat([]string{refusal.Reason}, pl.separateSteps(refusal)), " ")
	}
	return nil
}

// chooseSeparateDirectory keeps a target that already is a separate directory, if only the settings are in its way.
func (pl *placer) chooseSeparateDirectory(ctx context.Context) (*separateDirectory, error) {
	if pl.IsDir && pl.general != nil {
		dir, err := pl.probe(ctx, pl.path)
		if err != nil || len(dir.excluding) > 0 && len(dir.foreign)+len(dir.duplicates) == 0 {
			return dir, err
		}
	}
	base := sidecarsName
	if environment := (Environments{pl.inventory}).Selected(); environment != "" {
		base += "-" + notInNames.ReplaceAllString(strings.ToLower(environment), "-")
	}
	dir := slashpath.Join(pl.top().Key(), base)
	for n := 2; pl.hasOtherUse(dir); n++ {
		dir = slashpath.Join(pl.top().Key(), fmt.Sprintf("%s-%d", base, n))
	}
	return pl.probe(ctx, dir)
}

func (pl *placer) hasOtherUse(dir string) bool {
	isInUse := func(d *deployer) bool {
		if d.root.dir == "" || !source.Contains(dir, d.root.dir) {
			return false
		}
		isForeign := !d.isAssumed() && pl.inputHasRoots() && !pl.isInInput(d)
		return isForeign || d.root.dir != dir || slices.ContainsFunc(pl.objectsOf(d), func(o *object) bool { return isWorkload(o.id) })
	}
	return isRegularFile(dir) || isLink(dir) || pl.local.Contains(dir) || slices.ContainsFunc(pl.deployers, isInUse)
}

const probeManifest = "{apiVersion: networking.istio.io/v1, kind: Sidecar, metadata: {name: probe, namespace: probe}, spec: {}}\n"

// probe renders every view with a Sidecar in a directory, because only that shows which deployers would read it.
func (pl *placer) probe(ctx context.Context, name string) (*separateDirectory, error) {
	dir := &separateDirectory{path: name}
	staged := source.NewStaged(map[string][]byte{slashpath.Join(name, "probe.yaml"): []byte(probeManifest)})
	readsDirectory := func(d *deployer) bool { return d.readsDirectory(name) }
	var readers []*deployer
	for _, v := range pl.views {
		rendered, err := pl.render(ctx, v, staged)
		if err != nil {
			return nil, fmt.Errorf("cannot render the repository with %s: %w", pl.labelOf(name), err)
		}
		readers = append(readers, filter(rendered, readsDirectory)...)
	}
	own := (Environments{pl.inventory}).own()
	ownKeys := keysOf(filter(readers, func(d *deployer) bool { return d.view == own && d.Selected }))
	for _, d := range readers {
		isOnlyDirectory := d.isAssumed() && source.Contains(name, d.root.dir)
		isOtherEnvironment := d.view != own && d.view.environment != "" && d.Selected
		switch {
		case isOnlyDirectory && isOtherEnvironment:
			dir.excluding = append(dir.excluding, d.view.environment)
		case isOnlyDirectory:
		case ownKeys[d.key] > 0 && isOtherEnvironment:
			dir.duplicates = append(dir.duplicates, d.view.environment)
		case ownKeys[d.key] == 0 && keysOf(dir.foreign)[d.key] == 0:
			dir.foreign = append(dir.foreign, d)
		case d.view == own && d.Selected && d.root.dir != name:
			dir.enclosing = append(dir.enclosing, d)
		}
	}
	if len(dir.foreign) == 1 && !pl.inputHasRoots() { // see adoptNewReader
		dir.enclosing = filter(dir.foreign, func(d *deployer) bool { return d.root.dir != name })
		dir.foreign = nil
	}
	return dir, nil
}

// separateSteps returns the sentences of the remedy for a refusal.
func (pl *placer) separateSteps(refusal *Refusal) (steps []string) {
	dir := pl.separate
	name := pl.nameOf(dir.path)
	option := "--update " + shell.Quote(name+"/")
	isElsewhere := func(o *object) bool { return !source.Contains(dir.path, o.path) }
	readers := dir.foreign
	offer := "You can"
	if refusal.Maintainer != "" { // the reason already has a remedy
		offer = "Alternatively,"
	}
	switch {
	case slices.ContainsFunc(pl.sidecars[refusal.Namespace], isElsewhere):
		steps = append(steps,
			offer+" move the namespace's Sidecars to a separate directory, specify "+option+", and "+deploySeparately+".")
	case pl.path != dir.path:
		steps = append(steps, offer+" write the Sidecars to a separate directory with "+option+", and "+deploySeparately+".")
	case len(dir.excluding)+len(dir.duplicates)+len(readers) == 0:
		readers = dir.enclosing
	}
	if len(dir.excluding) > 0 {
		steps = append(steps, "First "+pl.excludeStep(dir.path, dir.excluding)+".")
	}
	if len(dir.duplicates) > 0 {
		steps = append(steps, fmt.Sprintf("First delete %s from the settings, because the same controller deploys %s there.",
			describeEnvironments(dir.duplicates), name))
	}
	if len(readers) > 0 {
		steps = append(steps, fmt.Sprintf("First exclude %s from %s, as with .sourceignore, directory.exclude or a generator's exclude.",
			name, pl.describeAll(readers)))
	}
	return steps
}

// excludeStep is the remedy for a path that only the settings give to other environments.
// The pull request check takes the exclude setting from the base revision.
func (inv *inventory) excludeStep(name string, environments []string) string {
	return fmt.Sprintf("add %s to the exclude setting of %s, or delete each environment that no cluster uses. Merge that edit separately",
		inv.top().At(name).From(inv.top()), describeEnvironments(environments))
}

// describeEnvironments lists all names, because each needs an edit.
func describeEnvironments(names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) == 1 {
		return "environment " + names[0]
	}
	return "environments " + strings.Join(names, ", ")
}
