package render

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/lib/userfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
	"github.com/mesh-audit/mesh-audit/internal/resource/reconciler"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// step renders one entry or controller. Steps run in parallel, so each one collects its own results.
type step struct {
	*run
	entry         *entry
	parent        *step                        // the controller that deploys this one
	controller    source.Document              // zero if the step renders the entry itself
	hookJobs      []string                     // see Summary.HookJobs
	hookOf        func(*source.Document) *hook // nil unless the step's tool runs hooks
	spec          string                       // digest of the controller's spec
	object        result.Ref                   // what gaps refer to
	known         *index
	generatesMesh bool // see omitGenerated
	downloaded    bool // it built a kustomization with remote resources
	guessed       bool // it generated Applications from incomplete parameters, so they might not exist

	keepsSecrets bool // see helm.Request

	disabled map[string]disabledRelease // by the source.Path.Key of each input

	isUnreadHelmfile  bool                        // it cannot be evaluated
	unreadFiles       map[string]omission         // that a helmfile names, by source.Path.Key
	helmfileTemplates map[string]helmfileTemplate // by source.Path.Key

	destination     string // the cluster; empty for the one in which the controllers run
	targetNamespace string
	root            Root          // see findRoot
	sources         []builtSource // of an Application
	sourceURL       string        // normalized
	docs            []source.Document
	releases        []release.Release
	unanalyzed      []Unanalyzed
	builds          []*builtKustomization
	edits, removed  []Edit // see Summary
	charts          []*renderedChart
	unevaluated     []Unanalyzed        // see dependsOn
	templateOutput  map[string][][]byte // the resources of each template, by file name
	failedTemplates []string            // see helm.TemplateError.Invalid
	valuesFiles     fileDigests         // that are not applied to the chart; nil if none were looked for
	valuesTexts     map[string][]byte   // by file name
	helmfiles       []helmfileChoice
	helmfileEdits   []editedLine // of the helmfiles and their environment values
	installations   []*installation
	gaps            []result.Gap
	claims          claims
	used            []string // the files that it reads, in order
	skipped         []Skipped

	notes, deprecations      []string
	sourceAssumptions        []string
	substitution             variables
	missingPaths             []string // of the Helm values that a missing ConfigMap or Secret sets
	unknownAPIs, definedAPIs []string // see helm.Output

	noPruning         string            // why removed resources stay in the cluster; empty if they do not
	suspendedSource   string            // the kind and name of the Flux source, if it fetches no new revisions
	excludesEndpoints bool              // Argo CD does not apply them
	leftovers         []source.Document // of the base revision; see run.leftovers
}

func (s *step) seed() *step {
	for s.parent != nil {
		s = s.parent
	}
	return s
}

// managedBy returns the GitOps resource or Helm release that deploys the step's resources, or nil.
func (s *step) managedBy() *result.Ref {
	if reconciler.IsKind(s.controller.Kind) {
		c := &s.controller
		return &result.Ref{Kind: c.Kind, Namespace: c.Namespace, Name: c.Name, Source: c.Source}
	}
	if len(s.releases) == 0 || s.releases[0].Chart == "" || len(s.builds) > 0 && s.controller.Kind != helmfileReleaseKind {
		return nil
	}
	r := &s.releases[0]
	return &result.Ref{Kind: reconciler.HelmRelease, Namespace: r.Namespace, Name: r.Name, Source: r.Object.Source}
}

// use records that the step reads the files.
func (s *step) use(files ...source.Path) {
	how := readByBuild
	if s.controller.Kind != "" {
		how = readByController
	}
	for _, file := range files {
		s.claims.add(file.Key(), how)
		s.used = append(s.used, file.Key())
	}
}

// emit adds resources. The namespace applies to those that have none.
func (s *step) emit(docs []source.Document, namespace string) {
	for _, doc := range docs {
		doc.Namespace = cmp.Or(doc.Namespace, namespace)
		s.docs = append(s.docs, doc)
	}
}

// setText replaces a document's variables, which can change its name.
func setText(doc *source.Document, text []byte) {
	if !bytes.Equal(doc.Text, text) {
		doc.Unsubstituted = doc.Text
	}
	doc.Text = text
	if identified := doc.Identify(); len(identified) == 1 {
		identified[0].Namespace = cmp.Or(identified[0].Namespace, doc.Namespace)
		*doc = identified[0]
	}
}

var (
	urlCredentials = regexp.MustCompile(`://[^/@\s]+@`)
	urlWithQuery   = regexp.MustCompile(`(://|\w\.\w+[:/])[^\s?"']*\?[^\s"']*[^\s"'.,:;)]`)
	// publicParameter matches the parameters that select the content of a remote Kustomize resource.
	publicParameter = regexp.MustCompile(`^(ref|version|timeout|submodules)=`)
)

// withoutCredentials removes the user, password and query from each URL in a text. Any parameter can be an access token.
// It masks the random segments of a path, where some chart repositories have their tokens.
func withoutCredentials(text string) string {
	text = urlWithQuery.ReplaceAllStringFunc(urlCredentials.ReplaceAllString(text, "://"), func(url string) string {
		address, query, _ := strings.Cut(url, "?")
		kept := slices.DeleteFunc(strings.Split(query, "&"), func(parameter string) bool { return !publicParameter.MatchString(parameter) })
		return strings.TrimSuffix(address+"?"+strings.Join(kept, "&"), "?")
	})
	return credential.MaskURLs(text)
}

// omit reports a release or source whose resources are missing from the result.
func (s *step) omit(r release.Release, kind result.GapKind, text string) {
	r.Object, r.Name = cmp.Or(r.Object, s.object), cmp.Or(r.Name, s.object.Name)
	r.Namespace, r.Repository = cmp.Or(r.Namespace, s.targetNamespace), withoutCredentials(r.Repository)
	if s.parent != nil && s.parent.guessed {
		kind = result.Unmodelled
	}
	r.Gap = result.Gap{Kind: kind, Object: r.Object, All: true, Text: withoutCredentials(text)}
	s.releases, s.gaps = append(s.releases, r), append(s.gaps, r.Gap)
}

// describeOmission replaces the text of the last call of omit with a message that has several parts.
func (s *step) describeOmission(m effect.Message) {
	r := &s.releases[len(s.releases)-1]
	r.Gap = m.Edit(withoutCredentials).Describe(r.Gap)
	s.gaps[len(s.gaps)-1] = r.Gap
}

// setTopic classifies the gap that the step reported last.
func (s *step) setTopic(topic result.GapTopic) { s.gaps[len(s.gaps)-1].Topic = topic }

func (s *step) assume(format string, args ...any) {
	s.gaps = append(s.gaps, result.Gap{Kind: result.Assumed, Object: s.object, Text: withoutCredentials(fmt.Sprintf(format, args...))})
}

// fail reports an error. The directories might contain more inputs than the step has read.
func (s *step) fail(err error, dirs ...source.Path) {
	var failed release.Release
	if s.OnlyReadersOf == nil { // a search for readers compares no revisions, and the digest reads every input again
		failed.Digest = s.inputDigest(dirs...)
	}
	build, isBuild := errors.AsType[*buildError](err)
	if isBuild {
		failed.InvalidResources = build.invalidResources
	}
	s.omit(failed, result.Unread, err.Error())
	if isBuild && build.isDownload {
		s.describeOmission(build.downloadMessage())
	}
}

// buildError is the failure of a Kustomize build.
type buildError struct {
	dir              source.Path
	invalidResources []string
	cause            error
	isDownload       bool // the cause is the failed download of a remote resource
}

func (e *buildError) downloadMessage() effect.Message {
	return effect.Problem("cannot build the kustomization %s, because a download failed.", e.dir).Explain("Error: %v.", e.cause).
		Next("Check the remote resource's address and your access to it, or replace it with a local copy.")
}

func (e *buildError) Error() string {
	if e.isDownload { // the cause can be the whole output of Git, so it comes last
		m := e.downloadMessage()
		return m.Explain("").String() + "\n" + m.Explanation
	}
	return fmt.Sprintf("cannot build the kustomization %s: %v", e.dir, e.cause)
}

func (e *buildError) Unwrap() error { return e.cause }

// directories returns those of the files that the step reads, from the repository's root.
func (s *step) directories() (dirs []string) {
	for key := range s.claims {
		at := s.entry.path.At(key)
		if at.IsFile() {
			at = at.Dir()
		}
		dirs = append(dirs, at.From(at.Root()))
	}
	return slices.Compact(slices.Sorted(slices.Values(dirs)))
}

// inputs returns the files that the step reads, from the repository's root. A chart's directory stands for its files.
func (s *step) inputs() (names []string) {
	for key, use := range s.claims {
		at := s.entry.path.At(key)
		if at.Base() == "Chart.yaml" {
			at = at.Dir()
		}
		if use&read != 0 {
			names = append(names, at.From(at.Root()))
		}
	}
	slices.Sort(names)
	return names
}

// recordBuildInputs sets the inputs of each failure. BuildInputs leaves out a shared base, whose edits another build has deployed.
func recordBuildInputs(steps []*step) {
	if !slices.ContainsFunc(steps, (*step).failed) {
		return
	}
	deployed, shared := map[string]bool{}, map[string]bool{}
	for _, s := range slices.DeleteFunc(slices.Clone(steps), (*step).failed) {
		for _, dir := range s.directories() {
			deployed[dir] = true
		}
		for _, name := range s.inputs() {
			shared[name] = true
		}
	}
	for _, s := range steps {
		for i := range s.releases {
			r := &s.releases[i]
			if r.Gap.Kind != result.Unread {
				continue
			}
			r.OwnInputs = slices.DeleteFunc(s.inputs(), func(name string) bool { return shared[name] })
			r.SharedInputs = slices.DeleteFunc(s.inputs(), func(name string) bool { return !shared[name] })
			switch {
			case r.Chart != "":
			case len(s.claims) == 0: // its path does not exist
				r.BuildInputs = []string{s.object.Source.File}
			default:
				r.BuildInputs = slices.DeleteFunc(s.directories(), func(dir string) bool { return deployed[dir] })
			}
		}
	}
}

func (s *step) failed() bool {
	return slices.ContainsFunc(s.gaps, func(g result.Gap) bool { return g.Kind == result.Unread })
}

// key identifies the step across revisions.
func (s *step) key() result.Ref {
	key := s.object
	key.Source.Line = 0
	return key
}

// keepBaseOnFailure keeps the base revision's resources after a new error. A failed deployment does not delete
// them, so the comparison reports the error instead of an outage.
func (s *step) keepBaseOnFailure() {
	if s.Base != nil && s.failed() && s.Base.outputs[s.key()] != nil {
		s.docs = slices.Clone(s.Base.outputs[s.key()])
	}
}

// acceptanceFile matches the files that store digests, and so cannot be part of one.
var acceptanceFile = textscan.MustCompile(`(?m)^kind: AcceptedChange\s`)

// inputDigest covers the controller, the paths that it refers to, and the directories.
func (s *step) inputDigest(dirs ...source.Path) string {
	contents := []any{s.spec}
	add := func(file source.Path, isDir bool) bool {
		if !isDir {
			data, err := file.Read()
			if err != nil {
				data, _ = file.ReadRaw(userfile.Config) // an unreadable file counts as empty
			}
			if !acceptanceFile.Match(data) {
				contents = append(contents, source.Digest(data))
			}
		}
		return true
	}
	for _, key := range slices.Sorted(maps.Keys(s.claims)) {
		if at := s.entry.path.At(key); at.IsDir() {
			dirs = append(dirs, at)
		} else {
			add(at, false)
		}
	}
	for _, dir := range dirs {
		contents = append(contents, dir.Walk(add) == nil)
	}
	return source.Digest(contents...)
}

// build runs Kustomize and reports the parts that it omitted.
func (s *step) build(ctx context.Context, b *kustomize.Build) ([]source.Document, error) {
	b.Network = b.Network || s.store.Downloads != nil
	b.Hosts = cmp.Or(b.Hosts, s.store.Hosts)
	b.Chart = func(chart kustomize.Chart) ([]source.Document, bool) { return s.kustomizeChart(ctx, &chart) }
	b.Skip = func(files map[string][]byte, err error) bool {
		return s.skipsBuild(files, err) || s.isNoReader(files, err)
	}
	b.FilterResource = s.withoutInvalidDocuments
	first := len(s.releases)
	out, err := b.Run(ctx, s.Pool)
	s.use(out.Inputs...)
	s.downloaded = s.downloaded || out.Downloaded
	s.deprecations = append(s.deprecations, out.Deprecations...)
	for _, url := range out.Withheld {
		s.assume("the response of %s is not a manifest, so its content was not analyzed.", url)
	}
	for _, remote := range out.Omitted {
		url := withoutCredentials(remote.URL)
		r := release.Release{Object: kustomizationRef(remote.File), Name: url, Namespace: remote.Namespace, Repository: url}
		r.Digest, r.DownloadFailed = source.Digest(urlCredentials.ReplaceAllString(remote.URL, "://")), remote.Cause != nil
		advice := "Use --allow-network to include it."
		if remote.Cause != nil {
			advice = "Its download failed."
			s.reportDownload(r.Object, url, downloadFailure(url, remote.Cause), kustomize.IsTemporary(remote.Cause))
		}
		s.omitManifests(r, "remote resource "+url+" was not downloaded or analyzed. "+advice)
		if remote.Cause == nil {
			s.setTopic(effect.NotDownloadedTopic)
		}
		if remote.Cause != nil && s.Base != nil && s.Base.downloaded[s.key()] && !out.Downloaded {
			s.fail(fmt.Errorf("cannot build the kustomization %s without the remote resource %s", b.Dir, url))
		}
	}
	for i := first; i < len(s.releases); i++ {
		r := &s.releases[i]
		patches := out.OmittedPatches[r.Object.Source.File]
		r.Digest, r.Patches = source.Digest(r.Digest, r.Namespace, patches), r.Patches+patches
	}
	isDownload := err != nil && out.Downloaded && kustomize.IsDownloadError(err)
	if isDownload {
		s.reportDownload(s.object, b.Dir.String(), downloadFailure("a remote Kustomize resource", err), kustomize.IsTemporary(err))
	}
	if err != nil {
		failure := &buildError{dir: b.Dir, cause: err, isDownload: isDownload}
		if s.OnlyReadersOf == nil {
			failure.invalidResources = invalidResources(out.Resources)
		}
		return nil, failure
	}
	if s.Tree != nil {
		s.attributeBuild(b.Dir, out)
	}
	return out.Documents, nil
}

func kustomizationRef(file source.Path) result.Ref {
	return result.Ref{Kind: "Kustomization", Name: file.Dir().String(), Source: result.Source{File: file.String()}}
}
