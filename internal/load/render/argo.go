package render

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render/appset"
	"github.com/mesh-audit/mesh-audit/internal/load/render/download"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// applicationSpec follows https://argo-cd.readthedocs.io/en/stable/user-guide/application-specification/.
type applicationSpec struct {
	Project        string
	Source         argoSource
	Sources        []argoSource
	SourceHydrator struct{ DrySource *argoSource }
	Destination    struct{ Name, Server, Namespace string }
	SyncPolicy     struct {
		Automated                *struct{ Prune bool }
		SyncOptions              []string
		ManagedNamespaceMetadata *objectMetadata
	}
}

type argoSource struct {
	RepoURL, Path, Chart, TargetRevision, Ref string

	Helm      *argoHelm
	Kustomize argoKustomize
	Directory argoDirectory
	Plugin    map[string]any

	position    int // in the Application's list of sources
	environment buildEnvironment
}

type argoDirectory struct {
	Recurse          bool
	Include, Exclude string
}

type argoKustomize struct {
	Namespace, NamePrefix, NameSuffix                                    string
	CommonLabels, CommonAnnotations                                      map[string]string
	LabelWithoutSelector, LabelIncludeTemplates, IgnoreMissingComponents bool
	CommonAnnotationsEnvsubst                                            bool

	Images, Components []string
	Patches            []kustomize.Patch
	Replicas           []struct {
		Name  string
		Count intstr.IntOrString
	}
}

func (s *step) application(ctx context.Context) error {
	spec, err := decodeSpec[applicationSpec](&s.controller)
	if err != nil {
		return err
	}
	s.targetNamespace = spec.Destination.Namespace
	if cluster := cmp.Or(spec.Destination.Name, spec.Destination.Server); !isLocalCluster(cluster) {
		s.destination = cluster
	}
	spec.Sources = (&argoSources[argoSource]{spec.Source, spec.Sources, spec.SourceHydrator}).list()
	if policy := spec.SyncPolicy; policy.Automated != nil && !policy.Automated.Prune || slices.Contains(policy.SyncOptions, "Prune=false") {
		s.noPruning = "Application " + s.controller.Name + " does not prune"
	}
	for i := range spec.Sources {
		spec.Sources[i].position, spec.Sources[i].environment = i, s.buildEnvironment(spec, &spec.Sources[i])
		s.buildSource(func() {
			docs, err := s.argoSource(ctx, &spec.Sources[i], spec.Sources)
			if err != nil {
				s.fail(err)
			}
			s.emit(s.inHookPhase(docs, argoHook), s.targetNamespace)
		})
	}
	metadata := spec.SyncPolicy.ManagedNamespaceMetadata
	if metadata == nil || s.targetNamespace == "" || !slices.Contains(spec.SyncPolicy.SyncOptions, "CreateNamespace=true") {
		return nil
	}
	namespace := source.Document{ID: source.ID{Kind: "Namespace", Name: s.targetNamespace}, Source: s.controller.Source}
	namespace.Text, err = json.Marshal(map[string]any{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{
		"name": s.targetNamespace, "labels": metadata.Labels, "annotations": metadata.Annotations,
	}})
	s.docs = slices.Insert(s.docs, 0, namespace) // a Namespace manifest takes precedence
	return err
}

func isLocalCluster(name string) bool {
	return name == "" || name == appset.InCluster.Name || strings.HasPrefix(name, appset.InCluster.Server)
}

// chartReference has no name unless the source is a chart repository.
func (a *argoSource) chartReference() helm.Reference {
	switch {
	case a.Chart != "" && a.RepoURL != "" && !strings.Contains(a.RepoURL, "://"):
		return chartAt("oci://"+path.Join(a.RepoURL, a.Chart), a.TargetRevision)
	case strings.HasPrefix(a.RepoURL, "oci://") && (a.Chart == "" || a.Chart == path.Base(a.RepoURL)):
		return chartAt(a.RepoURL, a.TargetRevision)
	}
	return helm.Reference{Name: a.Chart, Version: a.TargetRevision, Repository: a.RepoURL}
}

// notePlugin covers a chart that is not in the input, whose values can be in the options of a plugin.
func (s *step) notePlugin(from *argoSource) {
	if from.Plugin != nil {
		s.warnIfNew("The options of the Argo CD plugin were added or changed, but are not checked, because mesh-audit runs no plugins.",
			from.Plugin)
	}
}

func (s *step) argoSource(ctx context.Context, from *argoSource, all []argoSource) ([]source.Document, error) {
	in := &installation{ref: from.chartReference()}
	if in.ref.Name == "" && from.Path == "" && (from.Ref != "" || len(all) > 1) {
		s.dependsOnRevision(from.RepoURL, from.TargetRevision)
		return nil, nil // supplies only values files
	}
	if err := from.checkType(); err != nil {
		return nil, fmt.Errorf("%s: %w", s.controller.Source, err)
	}
	if in.ref.Name != "" {
		if s.findChart(ctx, in); from.Chart == "" && errors.Is(s.store.Failure(in.ref), download.ErrNotAChart) {
			s.omitManifests(release.Release{Repository: from.RepoURL, Digest: source.Digest(from)},
				"the OCI artifact "+from.RepoURL+" is not a Helm chart, so its manifests were not analyzed. Pull it, and add it "+
					effect.ToInput+".")
			return nil, nil
		}
		s.notePlugin(from)
		return s.argoRelease(ctx, in, from, all), nil
	}
	root := s.checkout(ctx, from.RepoURL, from.Path)
	switch {
	case root.IsZero() && (from.Helm != nil || strings.Contains(from.Path, "charts/")):
		in.ref.Name, in.gitPath = path.Base(path.Join(normalizeGitURL(from.RepoURL), from.Path)), cmp.Or(from.Path, ".")
		s.notePlugin(from)
		return s.argoRelease(ctx, in, from, all), nil
	case root.IsZero():
		s.omitRepository(ctx, from.RepoURL, from.Path, from)
		return nil, nil
	}
	dir := root.Join(from.Path)
	if dir.IsMissing() && !isDefaultBranch(from.TargetRevision) {
		s.omitRepository(ctx, "revision "+from.TargetRevision, from.Path, from)
		return nil, nil
	}
	s.dependsOnRevision(from.RepoURL, from.TargetRevision)
	if err := s.applySourceFiles(from, dir); err != nil {
		return nil, err
	}
	if s.argoHelmfile(ctx, from, dir) {
		return nil, nil
	}
	if from.Plugin != nil {
		s.omitGenerated("mesh-audit does not run Argo CD config management plugins, "+
			"so the plugin's output for "+dir.String()+" was not analyzed.", filesBelow(dir), s.spec)
		s.setLegacyDigest(dir)
		return nil, nil
	}
	if included, err := s.enter(dir, withheldExceptApps); !included {
		return nil, err
	}
	switch detect := from.Directory == (argoDirectory{}); {
	case detect && !kustomize.File(dir).IsZero() && (from.Helm == nil || !helm.IsChart(dir)):
		s.root = Root{dir, Kustomization, from.Kustomize.Namespace}
		return s.build(ctx, &kustomize.Build{Dir: dir, Overrides: from.Kustomize.overrides(from.environment)})
	case detect && helm.IsChart(dir):
		return s.argoRelease(ctx, &installation{location: dir}, from, all), nil
	}
	s.root = Root{Dir: dir, Layout: PlainFiles}
	return s.argoDirectory(dir, from.Directory)
}

func (k *argoKustomize) overrides(environment buildEnvironment) kustomize.Overrides {
	if k.CommonAnnotationsEnvsubst {
		k.CommonAnnotations = environment.expandValues(k.CommonAnnotations)
	}
	out := kustomize.Overrides{
		Namespace: k.Namespace, NamePrefix: k.NamePrefix, NameSuffix: k.NameSuffix, Patches: k.Patches,
		Components: k.Components, IgnoreMissingComponents: k.IgnoreMissingComponents, Annotations: k.CommonAnnotations,
	}
	if len(k.CommonLabels) > 0 {
		out.Labels = []kustomize.Label{
			{Pairs: environment.expandValues(k.CommonLabels), IncludeSelectors: !k.LabelWithoutSelector, IncludeTemplates: k.LabelIncludeTemplates},
		}
	}
	for _, replica := range k.Replicas {
		out.Replicas = append(out.Replicas, kustomize.Replica{Name: replica.Name, Count: int64(replica.Count.IntValue())})
	}
	for _, image := range k.Images {
		if parts := imageOverride.FindStringSubmatch(environment.expand(image)); parts != nil {
			out.Images = append(out.Images, kustomize.Image{Name: cmp.Or(parts[1], parts[2]), NewName: parts[2], NewTag: parts[3], Digest: parts[4]})
		}
	}
	return out
}

// imageOverride matches [OLD=]NAME[:TAG][@DIGEST].
var imageOverride = regexp.MustCompile(`^(?:(.*)=)?(.*?)(?::([^:/@]+))?(?:@(.*))?$`)

func (s *step) argoDirectory(dir source.Path, options argoDirectory) (docs []source.Document, err error) {
	err = dir.Walk(func(file source.Path, isDir bool) bool {
		matches := func(pattern string) bool { return appset.MatchAcrossDirectories(pattern, file.From(dir)) }
		switch {
		case s.excluded(s.entry.top, file), s.isLocal(dir, file, isDir):
		case isDir:
			return options.Recurse
		case matches(options.Exclude) || options.Include != "" && !matches(options.Include):
			s.claims.add(file.Key(), withheld)
		case path.Ext(file.Base()) == ".jsonnet":
			s.omitGenerated("Jsonnet is not evaluated, so "+file.String()+" was not analyzed.", filesBelow(dir), s.spec)
			s.setLegacyDigest()
		case IsManifestName(file.Base()) && !strings.HasPrefix(file.Base(), ".argocd-source"):
			s.use(file)
			if text, err := file.Read(); err != nil {
				s.fail(err)
			} else if !bytes.Contains(text, []byte("+argocd:skip-file-rendering")) {
				docs = append(docs, source.Split(file.String(), s.replaceVariables(text))...)
			}
		}
		return false
	})
	return docs, err
}

func (s *step) applicationSet(ctx context.Context) (err error) {
	expander := &appset.Expander{Pool: s.Pool, Clusters: registeredClusters(s.known)}
	expander.Checkout = func(url, dir string) source.Path { return s.checkout(ctx, url, dir) }
	s.docs, err = expander.Expand(ctx, &s.controller)
	s.use(expander.Inputs...)
	for _, read := range expander.Revisions {
		if !isDefaultBranch(read.Revision) { // a generator that is added or removed is not a change of revision
			s.dependsOnRevision(read.URL, read.Revision)
		}
	}
	for _, excluded := range expander.Excluded {
		s.claims.add(excluded.Key(), withheldExceptApps)
	}
	if len(expander.Limitations) == 0 {
		return err
	}
	// A template error or a remaining placeholder is expected when the parameters are incomplete.
	s.docs = slices.DeleteFunc(s.docs, func(app source.Document) bool { return unresolvedParameter.Match(app.Text) })
	s.guessed = true
	spec, _ := decodeSpec[struct {
		Template struct{ Spec applicationSpec }
	}](&s.controller) // only for the namespace
	if namespace := spec.Template.Spec.Destination.Namespace; !strings.Contains(namespace, "{{") {
		s.targetNamespace = namespace
	}
	if text := strings.Join(expander.Limitations, "; "); len(s.docs) == 0 {
		s.omitManifests(release.Release{Digest: s.spec}, text)
	} else {
		s.omit(release.Release{Digest: s.spec}, result.Unmodelled, text)
	}
	return nil
}

var unresolvedParameter = regexp.MustCompile(`\{\{\s*(metadata|values)\.|\\u003cno value\\u003e`)
