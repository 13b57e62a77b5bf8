package render

import (
	"context"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// recordInstallers lists the installers of the local charts that the settings file does not declare.
func (r *run) recordInstallers(ctx context.Context) {
	all := r.findInstallers(ctx)
	if r.survey != nil {
		for _, installer := range all {
			r.hideSecretValues(ctx, installer.Release)
			for _, variant := range installer.Variants {
				r.hideSecretValues(ctx, variant.Release)
			}
		}
		r.survey.Installers = slices.Clone(all)
	}
	r.out.Summary.scripted = map[string]bool{}
	r.out.Summary.legacyFlags = map[string][]helm.Parameter{}
	for _, installer := range all {
		for chart := range installer.namespaces {
			r.out.Summary.scripted[chart] = true
		}
	}
	for i := range r.Releases {
		r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, Unanalyzed{Owner: r.Releases[i].digest()})
	}
	r.out.Summary.Installers = slices.DeleteFunc(all, func(i Installer) bool { return r.compareWithSettings(ctx, &i) || i.IsIstio })
}

// compareWithSettings reports whether the settings file declares the chart of an installer. The settings are then analyzed,
// so an edit of the installer alone is not.
func (r *run) compareWithSettings(ctx context.Context, installer *Installer) (isDeclared bool) {
	if installer.known == nil {
		return false
	}
	r.out.Summary.recordLegacyCommands(installer)
	installed := installedChart{first: *installer}
	for _, name := range slices.Sorted(maps.Keys(installer.Variants)) {
		variant := installer.Variants[name]
		if r.isCopied(ctx, variant) {
			installer = variant
			break
		}
	}
	const list = `the "releases" list in .mesh-audit.yaml.`
	const advice = `To see the new list, run "kubectl mesh-audit init --dry-run".`
	part := Unanalyzed{
		Object: fileRef(installer.Source.File), Subject: "Helm release " + installer.known.Name, Digest: installer.known.digest(),
		OnlyNew: true, Reason: effect.Problem("it differs from " + list).Next(advice),
	}
	part.Object.Source = installer.Source
	for _, e := range r.entries {
		if !e.declares(installer) {
			continue
		}
		isDeclared = true
		installed.copied = new(*installer)
		isAlike := r.rendersAlike(ctx, e, installer.Release)
		if !isAlike && !e.hasValuesOf(installer.Release) {
			continue
		}
		part.Owner, part.OnlyNew, part.OnlyExisting = e.release.digest(), false, true // compared while the settings stay the same
		part.Reason = effect.Problem("the file no longer has the release or the values that were copied to " + list).Next(advice)
		if isAlike { // any values with that result will do
			r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, Unanalyzed{Owner: part.Owner, Digest: part.Digest})
			part.Digest = "the same resources"
		}
		r.recordLegacyFlags(ctx, e, installer.computed, part.Object)
	}
	if !isDeclared {
		part.Reason = effect.Message{}
		part.warning = part.Subject + " was added or changed, but its values are not checked, because it is not in " + list + " " + advice
		part.Digest += " unlisted"
	}
	r.out.Summary.Unanalyzed = append(r.out.Summary.Unanalyzed, part)
	r.installed = append(r.installed, installed)
	return isDeclared
}

// rendersAlike reports whether a declared release differs from an installer's only in inline values that have no effect.
func (r *run) rendersAlike(ctx context.Context, e *entry, installed *DeclaredRelease) bool {
	return r.MayBeMissing && e.hasFilesOf(installed) && r.hasSameResources(ctx, e, source.Open(r.Tree, "."), installed)
}

// hasSameResources compares a declared release with another release, whose paths are relative to dir.
func (r *run) hasSameResources(ctx context.Context, e *entry, dir source.Path, other *DeclaredRelease) bool {
	if e.release.digest() == other.digest() {
		return true
	}
	var docs [2][]source.Document
	for i, side := range []*entry{e, {kind: releaseEntry, path: dir, top: dir, named: true, release: other}} {
		s := &step{run: r, entry: side}
		if s.declaredRelease(ctx); len(s.releases) != 1 || !s.releases[0].Rendered || s.releases[0].MayBeIstio() {
			return false
		}
		docs[i] = slices.DeleteFunc(s.docs, func(d source.Document) bool { return !isController(d) && !r.Analyzed(d.Group, d.Kind) })
	}
	return slices.EqualFunc(docs[0], docs[1], func(a, b source.Document) bool { return isEquivalent(&a, b.Text) })
}

// declares reports whether the entry is a release of an installer's chart.
func (e *entry) declares(installer *Installer) bool {
	if e.kind != releaseEntry {
		return false
	}
	_, isLocal := installer.namespaces[e.path.Join(e.release.Chart).Key()]
	return isLocal || e.release.Chart == installer.known.Chart
}

// significantValues returns the values files, and the inline values that can affect traffic.
func (d *DeclaredRelease) significantValues(locate func(string) string) (files []string, inline helm.Values) {
	for _, v := range d.Values {
		if inline.Merge(v.Inline); v.File != "" {
			files = append(files, locate(v.File))
		}
	}
	resolved, _ := inline.Resolve() // rendering reports errors
	return files, helm.Values{Merged: effect.SignificantValues(resolved, strings.Contains(d.Repository+d.Chart, "istio"))}
}

func (d *DeclaredRelease) digest() string {
	files, inline := d.significantValues(path.Clean)
	return source.Digest(d.Name, d.Namespace, d.Version, files, inline.Merged)
}

// hasFilesOf reports whether a declared release has the namespace, version and values files of an installer's release, if there is one.
func (e *entry) hasFilesOf(installed *DeclaredRelease) bool {
	if installed == nil {
		return false
	}
	files, _ := e.release.significantValues(func(name string) string { return e.path.Join(name).String() })
	wanted, _ := installed.significantValues(path.Clean)
	return e.release.Namespace == installed.Namespace && (installed.Version == "" || e.release.Version == installed.Version) &&
		slices.Equal(files, wanted)
}

// hasValuesOf also requires the installer's inline values. The settings can have more.
func (e *entry) hasValuesOf(installed *DeclaredRelease) bool {
	if !e.hasFilesOf(installed) {
		return false
	}
	combined := *e.release
	_, literals := installed.significantValues(path.Clean)
	combined.Values = append(slices.Clone(combined.Values), DeclaredValues{Inline: literals.Merged})
	return combined.digest() == e.release.digest()
}
