package render

import (
	"bytes"
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// Edit is the line that changes or removes a resource whose own manifest or template is unchanged.
type Edit struct {
	source.ID
	Source result.Source
}

// editedLine is an added or removed line. A removed line is located where it used to be, within its YAML block.
type editedLine struct {
	at   result.Source
	text string
	file []byte
}

// editedLines compares two versions of a text that starts at a location. It ignores comments and the order of lines.
func editedLines(start result.Source, before, after []byte) (edits []editedLine) {
	old, current := strings.Split(string(before), "\n"), strings.Split(string(after), "\n")
	lines := current
	first, last := 0, bytes.Count(bytes.TrimRight(after, "\n"), []byte("\n"))
	for ; len(old) > 0 && len(current) > 0 && old[0] == current[0]; first++ {
		old, current = old[1:], current[1:]
	}
	following := ""
	for len(old) > 0 && len(current) > 0 && old[len(old)-1] == current[len(current)-1] {
		if line := old[len(old)-1]; hasContent(line) {
			following = line
		}
		old, current = old[:len(old)-1], current[:len(current)-1]
	}
	onlyRemoves := len(current) == 0 && len(old) > 0
	if onlyRemoves && depthOf(following) < depthOf(old[0]) { // the following line starts another block
		first = max(first-1, 0)
		for first > 0 && !hasContent(lines[first]) {
			first--
		}
	}
	for _, pair := range [][2][]string{{current, old}, {old, current}} {
		kept := map[string]int{}
		for _, line := range pair[1] {
			kept[line]++
		}
		for i, line := range pair[0] {
			kept[line]--
			if kept[line] < 0 && hasContent(line) {
				number := max(start.Line, 1) + min(first+min(i, len(current)), last)
				edits = append(edits, editedLine{result.Source{File: start.File, Line: number}, strings.TrimSpace(line), after})
			}
		}
	}
	return edits
}

// hasContent is false for a blank line or a comment.
func hasContent(line string) bool {
	text := strings.TrimSpace(line)
	return text != "" && text[0] != '#'
}

// depthOf returns the column at which a YAML line's content starts. A dash counts as indentation.
func depthOf(line string) int { return len(line) - len(strings.TrimLeft(line, " -")) }

var word = regexp.MustCompile(`[\w.-]+`)

// likeliestEdit returns the line that shares the most words with the difference between two versions of a resource.
// Among equals, it prefers a line or file that names the resource. It is zero if there are no edits.
func likeliestEdit(edits []editedLine, name string, before, after []byte) (best result.Source) {
	surplus, highest := map[string]int{}, -1
	for side, text := range [][]byte{before, after} {
		for _, w := range word.FindAll(text, -1) {
			surplus[string(w)] += 2*side - 1
		}
	}
	for _, edit := range edits {
		score := 0
		if strings.Contains(edit.text, name) {
			score = 2
		} else if bytes.Contains(edit.file, []byte(name)) {
			score = 1
		}
		for _, w := range word.FindAllString(edit.text, -1) {
			if surplus[w] != 0 && w != "-" {
				score += 3
			}
		}
		if score > highest {
			best, highest = edit.at, score
		}
	}
	return best
}

// controllerEdits returns the edited lines of the step's controller, or the line of the patch that edits it.
func (s *step) controllerEdits(before []byte) []editedLine {
	if s.controller.Kind == helmfileReleaseKind { // its text is generated
		return cmp.Or(s.parent, s.entry.own, s).helmfileEdits
	}
	if s.controller.Verbatim {
		return editedLines(s.controller.Source, before, s.controller.Text)
	}
	lines := editedLines(result.Source{}, before, s.controller.Text)
	at := s.controller.Source
	if builder := cmp.Or(s.parent, s.entry.own); builder != nil {
		if i := slices.IndexFunc(builder.edits, func(e Edit) bool { return e.ID == s.controller.ID }); i >= 0 {
			at = builder.edits[i].Source
		}
	}
	for i := range lines {
		lines[i].at = at
	}
	return lines
}

// attributeHelmfile records the edits of a helmfile's own inputs, and points the resources of its removed releases to them.
func (s *step) attributeHelmfile(baseRoot, root source.Path, files []string) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(files))) {
		before, _ := baseRoot.Join(name).Read() // a missing file counts as empty
		after, _ := root.Join(name).Read()
		s.helmfileEdits = append(s.helmfileEdits, editedLines(result.Source{File: root.Join(name).String()}, before, after)...)
	}
	for _, old := range effect.Unmatched(s.Base.outputs[s.key()], s.docs, func(d source.Document) source.ID { return d.ID }) {
		for _, doc := range s.Base.outputs[s.newStep(s.entry, s, old).key()] {
			s.removed = append(s.removed, Edit{doc.ID, cmp.Or(likeliestEdit(s.helmfileEdits, old.Name, nil, nil), doc.Source)})
		}
	}
}

// attributeChanges points changed resources to the edited values, or to the release, if the templates are unchanged.
func (s *step) attributeChanges(r *release.Release, current *renderedChart, docs []source.Document) {
	idOf := func(doc source.Document) source.ID {
		doc.Namespace = cmp.Or(doc.Namespace, r.Namespace, s.Namespace)
		return doc.ID
	}
	current.resources, current.declaration = map[source.ID][]byte{}, s.controller.Text
	for _, doc := range docs {
		current.resources[idOf(doc)] = doc.Text
	}
	s.charts = append(s.charts, current)
	base := s.baseChart(current.key)
	if base == nil || base.templates != current.templates {
		return
	}
	var lines []editedLine
	for _, file := range slices.Backward(current.values) {
		i := slices.IndexFunc(base.values, func(old helm.ValuesFile) bool { return old.Source == file.Source })
		switch {
		case slices.ContainsFunc(base.values, func(old helm.ValuesFile) bool { return old.Digest == file.Digest }):
		case s.controller.Kind == helmfileReleaseKind && file.Source == s.controller.Source: // controllerEdits covers inline values
		case i >= 0 && file.Text != nil:
			lines = append(lines, editedLines(file.Source, base.values[i].Text, file.Text)...)
		default:
			lines = append(lines, editedLine{at: file.Source, text: string(file.Text)})
		}
	}
	lines = append(lines, s.controllerEdits(base.declaration)...)
	if len(lines) == 0 && base.dataFiles != current.dataFiles {
		return // the template shows which file it reads
	}
	locate := func(id source.ID) result.Source {
		return cmp.Or(likeliestEdit(lines, id.Name, base.resources[id], current.resources[id]), r.Object.Source)
	}
	for i := range docs {
		if id := idOf(docs[i]); !bytes.Equal(base.resources[id], current.resources[id]) {
			docs[i].Template = docs[i].Source
			docs[i].Source = locate(id)
		}
	}
	for id := range base.resources {
		if current.resources[id] == nil {
			s.removed = append(s.removed, Edit{id, locate(id)})
		}
	}
}

// removedReleases points the resources of a removed release to its own values file, if other releases keep using its templates.
func removedReleases(base, head map[string]*renderedChart) (edits []Edit) {
	for _, key := range slices.Sorted(maps.Keys(base)) {
		old := base[key]
		if head[key] != nil || len(old.values) == 0 {
			continue
		}
		own := old.values[len(old.values)-1].Source
		isOwn := func(file helm.ValuesFile) bool { return file.Source.File == own.File }
		isShared, isKept := false, false
		for _, chart := range head {
			isShared = isShared || chart.templates == old.templates
			isKept = isKept || slices.ContainsFunc(chart.values, isOwn)
		}
		if !isShared || isKept || own.File == "" {
			continue
		}
		for id := range old.resources {
			edits = append(edits, Edit{id, own})
		}
	}
	return edits
}

// builtKustomization is what a later revision needs to know about a build.
type builtKustomization struct {
	key         string
	dir         source.Path
	inputs      map[string]source.Path // by name
	resources   map[source.ID]source.Document
	declaration []byte // the text of the controller
}

// attributeBuild finds the edits of kustomizations and patches that change resources whose own manifests are unchanged.
func (s *step) attributeBuild(dir source.Path, out *kustomize.Output) {
	current := &builtKustomization{
		source.Digest(s.key(), dir.Key()), dir, map[string]source.Path{}, map[source.ID]source.Document{}, s.controller.Text,
	}
	for _, file := range out.Inputs {
		current.inputs[file.String()] = file
	}
	for _, doc := range out.Documents {
		if doc.Namespace = cmp.Or(doc.Namespace, s.targetNamespace, s.Namespace); doc.Kind == "Namespace" {
			doc.Namespace = ""
		}
		current.resources[doc.ID] = doc
	}
	if s.builds = append(s.builds, current); s.Base == nil || s.Base.builds[current.key] == nil {
		return
	}
	base := s.Base.builds[current.key]
	lines := sync.OnceValue(func() []editedLine { return append(current.editsSince(base), s.controllerEdits(base.declaration)...) })
	attribute := func(side, other *builtKustomization) {
		unchanged := map[string]map[int]bool{}
		for id, doc := range side.resources {
			before, after := base.resources[id].Text, current.resources[id].Text
			file, isLocal := side.inputs[doc.Source.File]
			if bytes.Equal(before, after) || side == base && after != nil || !isLocal || len(lines()) == 0 {
				continue
			}
			if unchanged[doc.Source.File] == nil {
				unchanged[doc.Source.File] = sharedDocuments(file, other.dir.At(file.Key()))
			}
			if unchanged[doc.Source.File][doc.Source.Line] {
				s.edits = append(s.edits, Edit{id, likeliestEdit(lines(), id.Name, before, after)})
			}
		}
	}
	attribute(current, base)
	attribute(base, current)
}

// editsSince returns the edited lines of the files that define no resource: kustomizations, patches and their configuration.
func (b *builtKustomization) editsSince(base *builtKustomization) (lines []editedLine) {
	isManifest := map[string]bool{}
	for _, doc := range b.resources {
		isManifest[doc.Source.File] = true
	}
	for _, name := range slices.Sorted(maps.Keys(b.inputs)) {
		if file := b.inputs[name]; !isManifest[name] || kustomize.IsFileName(file.Base()) {
			before, _ := base.dir.At(file.Key()).Read() // a missing or binary file counts as empty
			after, _ := file.Read()
			lines = append(lines, editedLines(result.Source{File: name}, before, after)...)
		}
	}
	return lines
}

// sharedDocuments returns the first lines of the documents of a file that its other version also has.
func sharedDocuments(file, other source.Path) map[int]bool {
	text, _ := file.Read() // a missing file has no documents
	otherText, _ := other.Read()
	known, lines := map[string]bool{}, map[int]bool{}
	for _, doc := range source.Cut("", otherText) {
		known[string(doc.Text)] = true
	}
	for _, doc := range source.Cut("", text) {
		lines[doc.Source.Line] = known[string(doc.Text)]
	}
	return lines
}
