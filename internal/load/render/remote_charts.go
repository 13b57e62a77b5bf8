package render

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load/render/download"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

// UserCacheDir returns the directory for downloaded charts and rendered releases. It is empty if the user has none.
func UserCacheDir() string {
	if dir := os.Getenv("MESH_AUDIT_CACHE_DIR"); dir != "" {
		return dir
	}
	if dir, err := os.UserCacheDir(); err == nil {
		return slashpath.Join(dir, "mesh-audit")
	}
	return ""
}

// NewDownloads returns a client that uses the user's cache. progress can be nil.
func NewDownloads(progress func(done, started int)) *download.Client {
	client := &download.Client{Progress: progress}
	if dir := UserCacheDir(); dir != "" {
		client.CacheDir = slashpath.Join(dir, "charts")
	}
	return client
}

// CheckHost validates a value of Settings.KnownHosts.
func CheckHost(name string) error {
	if download.Host(name) == "" || strings.ContainsAny(name, "/@") {
		return fmt.Errorf("%q is not a host name, such as ghcr.io or registry.example.com:5000", name)
	}
	return nil
}

// Hosts returns the hosts that downloads were allowed from. For a base revision, they include the hosts that it uses.
func (s *Summary) Hosts() []string {
	if s == nil || s.store == nil {
		return nil
	}
	return slices.Concat(s.store.Hosts.Allowed(), s.contacted.Allowed())
}

// isUnderReview reports the head of a comparison of two revisions.
func (o *Options) isUnderReview() bool { return o.Base != nil && !o.IsBase }

func (o *Options) newStore() *helm.Store {
	store := &helm.Store{Dirs: o.ChartDirs, Tree: o.Tree, WorkTree: o.WorkTree, Ignored: o.Ignored}
	if o.Base != nil {
		store.Base = o.Base.store
	}
	if o.Network == NetworkKnown || o.Network == NetworkDefault && (len(o.AddedKustomizations) > 0 || o.isUnderReview()) {
		store.Hosts = &download.Hosts{Trusted: o.IsBase, Known: o.Base.Hosts()}
		for _, name := range o.KnownHosts {
			store.Hosts.Known = append(store.Hosts.Known, download.Host(name))
		}
	}
	switch {
	case o.Network != NetworkAllowed && o.Network != NetworkKnown:
	case o.Downloads != nil:
		store.Downloads = o.Downloads
	case store.Base != nil && store.Base.Downloads != nil:
		store.Downloads = store.Base.Downloads
	default:
		store.Downloads = NewDownloads(nil)
	}
	return store
}

// useDeclaredHosts counts a Flux chart source as a use of its host, even if no release refers to it yet.
func (r *run) useDeclaredHosts() {
	if r.store.Hosts == nil || !r.IsBase {
		return
	}
	for _, declared := range slices.Concat(r.candidates.all("HelmRepository"), r.candidates.all("OCIRepository")) {
		spec, _ := decodeSpec[fluxSource](&declared.Document) // an invalid source has no host
		r.store.Hosts.Use(spec.URL)
	}
}

// downloadAhead concurrently downloads the charts of the Applications in plain files. Discovery renders them one file at a time.
func (r *run) downloadAhead(ctx context.Context) {
	if r.store.Downloads == nil {
		return
	}
	var steps []*step
	for _, e := range r.entries {
		if !e.besideKustomization {
			steps = append(steps, slices.DeleteFunc(r.seeds(e), func(s *step) bool { return s.controller.Kind != "Application" })...)
		}
	}
	inParallel(len(steps), func(i int) { // rendering reports all errors
		s := steps[i]
		spec, _ := decodeSpec[argoSources[argoSource]](&s.controller)
		for _, from := range spec.list() {
			if ref := from.chartReference(); ref.Name != "" {
				s.findChart(ctx, &installation{ref: ref})
			} else if root := s.checkout(ctx, from.RepoURL, from.Path); !root.IsZero() && helm.IsChart(root.Join(from.Path)) {
				_, _ = r.store.Load(ctx, root.Join(from.Path), false)
			}
		}
	})
}

// findChart looks for a chart of a chart repository.
func (s *step) findChart(ctx context.Context, in *installation) {
	var dirs []source.Path
	if in.ref.Version != "" { // a name alone is too weak a match for a chart in the repository
		dirs = append(dirs, s.entry.path.Root().Join("charts"))
	}
	find := s.store.Find
	if s.known == &s.candidates && s.controller.Kind == "HelmRelease" {
		find = s.store.FindCopy // discovery needs no archive, and the final pass downloads the charts concurrently
	}
	if local := s.store.FindCopy(ctx, in.ref, dirs...).Path; !local.IsZero() && local.IsDir() {
		s.use(local.Join("Chart.yaml")) // the source of the published chart is not a second release
	}
	in.found = find(ctx, in.ref, dirs...)
	in.location, in.ref = in.found.Path, in.found.Reference
}

// remoteCharts returns the chart and the dependencies that belong to chart repositories.
func (in *installation) remoteCharts() []helm.Found {
	if in.found.Path.IsZero() {
		return in.Chart.Remote
	}
	return append([]helm.Found{in.found}, in.Chart.Remote...)
}

// reportVersions shows which version each range, tag, digest or outdated lock selected, and which copies replace a download.
func (s *step) reportVersions(in *installation) {
	for _, name := range slices.Sorted(maps.Keys(in.Chart.Locked)) {
		s.gaps = append(s.gaps, result.Gap{Kind: result.Assumed, Object: s.object, Counted: true, Text: fmt.Sprintf(
			"the lock file of chart %s is out of date, so Flux installs version %s of its dependency %s. Run \"helm dependency update\".",
			in.location, in.Chart.Locked[name], name)})
	}
	for _, chart := range in.remoteCharts() {
		if err := s.store.Failure(chart.Reference); err != nil {
			isPinned := chart.IsSupplied && chart.IsExact()
			failure := downloadFailure(chart.Repository, err)
			failure.Explanation += fmt.Sprintf(" The local copy %s was used instead.", chart.Path)
			s.reportDownload(s.object, chart.Name, failure, download.IsTemporary(err) && !isPinned)
			if !isPinned && s.store.IsNew(chart.Reference) {
				s.gaps = append(s.gaps, effect.Bind(effect.Unknown("local-chart-version", s.object,
					effect.Problem("the release now uses chart %s %s, which might differ from the local copy %s.",
						chart.Name, chart.Selector(), effect.Wording(chart.Path.String())).
						Next("Publish the chart first, or supply that exact version with --chart-dir."))))
			}
		}
		if chart.IsExact() || chart.Resolved == "" {
			continue
		}
		text := fmt.Sprintf("chart %s %s resolves to version %s", chart.Name, chart.Selector(), chart.Resolved)
		if chart.IsCopy {
			text = fmt.Sprintf("chart %s %s is assumed to be version %s, from %s. %s",
				chart.Name, chart.Selector(), chart.Resolved, chart.Path, s.downloadAdvice(chart))
		} else {
			s.notes = append(s.notes, text)
		}
		s.gaps = append(s.gaps, result.Gap{Kind: result.Assumed, Object: s.object, Text: text, Counted: s.store.IsNew(chart.Reference)})
	}
}

func (s *step) downloadAdvice(chart helm.Found) string {
	if err := s.store.Failure(chart.Reference); err != nil {
		return fmt.Sprintf("Fix the download of the published chart (%v).", err)
	}
	return "Use --allow-network to download the published chart."
}

// compareCopies detects a changed reference that has no effect only because one local file serves both revisions.
func (s *step) compareCopies(current *renderedChart) {
	if s.Base == nil || s.Base.charts[current.key] == nil {
		return
	}
	before := s.Base.charts[current.key].remote
	for _, chart := range current.remote {
		unchanged := func(old helm.Found) bool {
			return old.Name == chart.Name && strings.TrimSuffix(old.Repository, "/") == strings.TrimSuffix(chart.Repository, "/") &&
				(chart.IsExact() || old.Selector() == chart.Selector())
		}
		sameFile := func(old helm.Found) bool {
			return old.Path.Key() == chart.Path.Key() || old.Name == chart.Name && !old.IsCopy && old.Resolved == chart.Resolved
		}
		if chart.IsCopy && slices.ContainsFunc(before, sameFile) && !slices.ContainsFunc(before, unchanged) {
			s.dependsOn(effect.Problem("the release now uses chart %s %s from %s, but %s is the chart from before the change.",
				chart.Name, chart.Selector(), chart.Repository, chart.Path).Next("%s", s.downloadAdvice(chart)), chart.Reference)
		}
	}
}

// downloadFailure keeps the error out of the problem, because it can be the whole output of Git.
func downloadFailure(address string, err error) effect.Message {
	failure := effect.Problem("the download from %s failed.", cmp.Or(download.Host(address), address))
	if unknown, isUnknown := errors.AsType[*download.UnknownHostError](err); isUnknown {
		return failure.Explain("%s.", unknown.Message().Problem).Next("%s.", unknown.Message().NextStep)
	}
	return failure.Explain("Error: %v.", err)
}

// reportDownload records a download that was allowed, but failed.
func (s *step) reportDownload(user result.Ref, name string, failure effect.Message, isTemporary bool) {
	failure = failure.Edit(withoutCredentials)
	s.notes = append(s.notes, failure.String())
	s.gaps = append(s.gaps, effect.FailedDownload(withoutCredentials(name), user.Source, failure, isTemporary))
}

// omitUnavailable reports a missing chart. After a permanent failure, a comparison is incomplete only if the release changes.
// A chart that the base revision has is an error, because its resources would otherwise look deleted.
func (s *step) omitUnavailable(r release.Release, chart helm.Reference, inBase bool, prefix string) {
	text, failed := prefix+s.store.Unavailable(chart), s.store.Failure(chart) != nil
	nextStep := "Fix the download of the chart, or supply it with --chart-dir."
	if err := s.store.Failure(chart); failed {
		failure := downloadFailure(chart.Repository, err)
		nextStep = cmp.Or(failure.NextStep, nextStep)
		s.reportDownload(r.Object, chart.Name, failure, download.IsTemporary(err))
	}
	if failed && inBase {
		s.omit(r, result.Unread, text)
		s.describeOmission(effect.Problem("%s", text).Next("%s", nextStep))
		return
	}
	r.DownloadFailed = failed
	s.omit(r, result.Unmodelled, text)
	if !failed && s.store.HasAddress(chart) {
		s.setTopic(effect.NotDownloadedTopic)
	}
	if failed && !r.MayBeIstio() { // Istio's charts are translated from their values
		reason := effect.Problem("the download of its chart failed.")
		if s.Base == nil {
			reason = effect.Problem("the chart that it used before the change could not be downloaded.")
		}
		s.unanalyzed = append(s.unanalyzed, Unanalyzed{
			Object: r.Object, Subject: "Release " + r.Name, Digest: r.Digest, Namespace: cmp.Or(r.Namespace, s.targetNamespace),
			Reason: reason.Next("%s", effect.Wording(nextStep)),
		})
	}
}
