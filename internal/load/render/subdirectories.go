package render

import (
	"bytes"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// subdirectory is a directory that the walk skips without -R. Only a comparison looks inside it.
type subdirectory struct {
	run       *run
	path, top source.Path
}

// gitChanges returns the changed files, if Git can list them.
func (s *Summary) gitChanges() (names []string, known bool) {
	if s.changedFiles == nil {
		return nil, false
	}
	names, err := s.changedFiles()
	return names, err == nil
}

// candidates returns the manifests, at any depth, that might have changed. With Git, it does not read the directory.
func (d subdirectory) candidates() (files []source.Path) {
	changed, known := d.run.out.Summary.gitChanges()
	for _, name := range changed {
		file := d.run.open(name)
		if IsManifestName(name) && d.path.Contains(file) && !d.run.excludedWithParents(d.top, file) {
			files = append(files, file)
		}
	}
	if known {
		return files
	}
	_ = d.path.Walk(func(file source.Path, isDir bool) bool { // nothing is known to deploy an unreadable directory
		isIncluded := !d.run.excluded(d.top, file) && !d.run.isLocal(d.top, file, isDir)
		if isIncluded && !isDir && IsManifestName(file.Base()) {
			files = append(files, file)
		}
		return isIncluded
	})
	return files
}

func (s *Summary) hasChangedSubdirectory() bool {
	return slices.ContainsFunc(s.subdirectories, func(d subdirectory) bool { return len(d.candidates()) > 0 })
}

// accountsFor reports whether a file is read through another path, or is known not to be deployed.
func (s *Summary) accountsFor(file source.Path) bool {
	return s.hasEntry(file.Key()) || s.referenced.include(&entry{key: file.Key()}) || s.analyzes(file)
}

const useRecursive = "To include it, specify -R. " + orExclude

// skippedManifests returns the files in the subdirectories of one side that nothing else accounts for.
func (c *Change) skippedManifests(side *Summary) (parts []Unanalyzed) {
	readers := slices.Concat([]*Summary{c.Base, c.Head}, c.Remotes)
	affectsMesh := func(doc source.Document) bool { return weightOf(&doc) > 0 || isController(doc) }
	for _, dir := range side.subdirectories {
		for _, file := range dir.candidates() {
			if slices.ContainsFunc(readers, func(s *Summary) bool { return s != nil && s.accountsFor(file) }) {
				continue
			}
			text, err := file.Read()
			isLinked := slices.ContainsFunc(dir.run.entries, func(e *entry) bool { return e.mayBeLink && bytes.Equal(e.text, text) })
			if err != nil || isLinked { // only one side might have the file
				continue
			}
			part := Unanalyzed{Object: fileRef(file.String()), Reason: effect.Problem("the file is in a subdirectory.").Next(useRecursive)}
			hasVersion := bytes.Contains(text, []byte("apiVersion"))
			if hasVersion && (isMeshManifest.Match(text) || slices.ContainsFunc(source.Split(file.String(), text), affectsMesh)) {
				part.Digest = source.Digest(source.Significant(string(text)))
			} else { // a kustomization or values file, which comes and goes with the manifests that it modifies
				part.Owner = file.From(dir.top)
				part.Digest = versionOfAll(c.documentsOf(file))
				part.Reason = effect.Problem("the edit can affect traffic, but it was not analyzed, because the file is in a subdirectory.").
					Next(useRecursive)
			}
			if c.isInUncheckedEnvironment(file) {
				continue
			}
			if side.Relocate != nil {
				side.Relocate(&part.Object.Source)
			}
			parts = append(parts, part)
		}
	}
	return parts
}

func (c *Change) isInUncheckedEnvironment(file source.Path) bool {
	return c.UncheckedEnvironments != nil && slices.ContainsFunc(c.UncheckedEnvironments(), func(s *Summary) bool { return s.analyzes(file) })
}

// accountForSubdirectories adds the changed manifests of skipped subdirectories to the result of Account.
func (c *Change) accountForSubdirectories(gaps []result.Gap, unused []UnusedFile) ([]result.Gap, []UnusedFile) {
	if c.BaseIsUnknown { // kubectl apply skips them too
		return gaps, unused
	}
	var before []Unanalyzed
	after := c.skippedManifests(c.Head)
	if c.SeesRemovals || len(after) > 0 {
		before = c.skippedManifests(c.Base)
	}
	before = c.withoutMovedIntoInput(before, after)
	skipped := UnanalyzedGaps(before, after, c.SeesRemovals, c.MayAffect)
	unused = slices.DeleteFunc(unused, func(file UnusedFile) bool {
		return slices.ContainsFunc(skipped, func(gap result.Gap) bool { return gap.Object.Name == file.Name })
	})
	if !c.HasSiblings || c.Head.changedFiles == nil {
		return append(gaps, skipped...), unused
	}
	for _, gap := range skipped { // another environment might read the file
		unused = append(unused, UnusedFile{Name: gap.Object.Name, Relevance: MayBeDeployed, Gap: gap})
	}
	return gaps, append(unused, effect.Unmatched(c.unusedUntrackedFiles(), unused, func(file UnusedFile) string { return file.Name })...)
}

// withoutMovedIntoInput omits the skipped manifests of the base that the head reads, unchanged, from another place.
func (c *Change) withoutMovedIntoInput(before, after []Unanalyzed) []Unanalyzed {
	_, removed := changedParts(before, after)
	if len(removed) == 0 {
		return before
	}
	analyzed := c.Head.digestsOfManifests()
	for _, part := range after {
		delete(analyzed, part.Digest)
	}
	return slices.DeleteFunc(before, func(part Unanalyzed) bool { return analyzed[part.Digest] })
}

func (s *Summary) digestsOfManifests() map[string]bool {
	digests := map[string]bool{}
	for _, root := range s.roots {
		digests[source.Digest(source.Significant(string(root.text)))] = true
		for key, how := range root.claims {
			if how&read != 0 && IsManifestName(key) {
				text, _ := root.path.At(key).Read() // rendering has reported any error
				digests[source.Digest(source.Significant(string(text)))] = true
			}
		}
	}
	return digests
}

// unusedUntrackedFiles complements Files, because a file is reported only if every environment lists it as unused.
func (c *Change) unusedUntrackedFiles() (unused []UnusedFile) {
	if c.Trees[1] == nil {
		return nil
	}
	changed, _ := c.Head.gitChanges()
	for _, name := range effect.Unmatched(changed, c.Files, strings.Clone) {
		if IsManifestName(name) && !c.Head.analyzes(source.Open(c.Trees[1], name)) {
			unused = append(unused, UnusedFile{Name: name})
		}
	}
	return unused
}
