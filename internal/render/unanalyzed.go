package render

import (
	"bytes"
	"path"
	"regexp"
	"slices"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/release"
	"github.com/mesh-audit/mesh-audit/internal/render/source"
)

// Unanalyzed is a part of the input that could affect requests, but that the analysis omits.
// A comparison is incomplete if the part was added, edited or removed.
type Unanalyzed struct {
	Object result.Ref
	Digest string // of the content, so that moving a file is not a change
	Reason string // complete sentences
	Scope  Scope
	// Namespace limits the scope. It is empty if the part could affect any namespace.
	Namespace string
}

// Scope specifies what an unanalyzed part could affect.
type Scope int

// The scopes of an unanalyzed part.
const (
	AffectsProxies Scope = iota
	AffectsPods          // with or without a proxy
	AffectsNothing       // it is not deployed, which the author of a change might not intend
)

// ignoredFile is a file that the walk does not read, although something else might deploy it.
type ignoredFile struct {
	path   source.Path
	marker *regexp.Regexp // matches the content of a file that matters
	reason string
}

const trafficGroups = `(\w+\.istio\.io|networking\.k8s\.io)/v`

var (
	mentionsTrafficAPI = regexp.MustCompile(trafficGroups)
	// isTrafficManifest does not match the nested resources of a values file.
	isTrafficManifest = regexp.MustCompile(`(?m)^(apiVersion|\{?\s*"apiVersion"):\s*["']?[\w.]*` + trafficGroups)

	templateExtensions = []string{".j2", ".jinja", ".jinja2", ".tpl", ".tmpl", ".gotmpl", ".tftpl", ".template", ".jsonnet", ".libsonnet"}
)

// noteIgnored considers a directory entry that is neither a subdirectory nor a manifest. Only comparisons need it.
func (r *run) noteIgnored(at, top source.Path, isLink bool) {
	switch {
	case !r.MayBeMissing || r.excluded(top, at):
	case isLink && r.Recursive && at.IsDir():
		r.ignoreManifests(at, top, nil, "Symbolic links to directories are not followed. To include the file, pass the link's target with -f.")
	case slices.Contains(templateExtensions, path.Ext(at.Base())):
		r.ignored = append(r.ignored, ignoredFile{at, mentionsTrafficAPI, "The file is a template. Render it, and pass the output with -f."})
	}
}

// noteBesideTemplates considers the manifests of a chart directory that are not part of the chart.
func (r *run) noteBesideTemplates(chart, top source.Path) {
	if !r.MayBeMissing {
		return
	}
	before := len(r.ignored)
	r.ignoreManifests(chart, top, []string{"templates", "charts", "crds", "ci", "tests"},
		"The file is in a Helm chart, but outside its templates directory. To include the file, pass it with -f.")
	if len(r.ignored) > before && len(templatesMatching(chart, readsChartFiles)) > 0 {
		r.ignored = r.ignored[:before]
	}
}

var readsChartFiles = regexp.MustCompile(`\.Files\b`)

// templatesMatching returns the digests of the chart's matching templates, by file name.
func templatesMatching(chart source.Path, pattern *regexp.Regexp) map[string]string {
	digests := map[string]string{}
	_ = chart.Join("templates").Walk(func(file source.Path, _ bool) bool { // rendering reports errors
		if text, err := file.Read(); err == nil && pattern.Match(text) {
			digests[file.String()] = source.Digest(text)
		}
		return true
	})
	return digests
}

func (r *run) ignoreManifests(dir, top source.Path, except []string, reason string) {
	_ = dir.Walk(func(file source.Path, isDir bool) bool { // nothing is known to deploy an unreadable directory
		if r.excluded(top, file) || slices.Contains(except, file.From(dir)) {
			return false
		}
		if !isDir && isManifestName(file.Base()) {
			r.ignored = append(r.ignored, ignoredFile{file, isTrafficManifest, reason})
		}
		return r.Recursive
	})
}

// collectIgnored records the ignored files that define routes or policies, unless they were read in another way.
func (r *run) collectIgnored() {
	summary := &r.out.Summary
	add := func(name string, text []byte, scope Scope, reason string) {
		part := Unanalyzed{Object: fileRef(name), Digest: source.Digest(text), Scope: scope, Reason: reason}
		summary.Unanalyzed = append(summary.Unanalyzed, part)
	}
	for _, file := range r.ignored {
		if summary.referenced[file.path.Key()]&read != 0 {
			continue
		}
		text, err := file.path.Read()
		if err == nil && file.marker.Match(text) && !slices.ContainsFunc(r.entries, func(e *entry) bool { return bytes.Equal(e.text, text) }) {
			add(file.path.String(), text, AffectsProxies, file.reason+" If it is not deployed, skip it with --exclude.")
		}
	}
	for _, e := range r.entries {
		if e.besideKustomization && !summary.entries[e.key] && summary.referenced[e.key]&read == 0 && isTrafficManifest.Match(e.text) {
			add(e.name, e.text, AffectsNothing, "No kustomization lists the file, so it is not deployed.")
		}
	}
}

func fileRef(name string) result.Ref {
	return result.Ref{Kind: "File", Name: name, Source: result.Source{File: name}}
}

// omitManifests is omit for a source other than a Helm chart. Unlike a typical chart, it can contain routes and policies.
func (s *step) omitManifests(r release.Release, text string) {
	s.omit(r, result.Unmodelled, text)
	omitted := &s.releases[len(s.releases)-1]
	s.unanalyzed = append(s.unanalyzed, Unanalyzed{
		Object: omitted.Object, Digest: source.Digest(omitted.Digest, omitted.Namespace), Namespace: omitted.Namespace,
		Reason: "The manifests that this resource deploys were not analyzed. They might contain routes or policies that affect the mesh.",
	})
}
