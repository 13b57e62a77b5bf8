package render

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textscan"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helm"
	"github.com/mesh-audit/mesh-audit/internal/load/render/helmfile"
	"github.com/mesh-audit/mesh-audit/internal/load/render/kustomize"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
	"github.com/mesh-audit/mesh-audit/internal/results/fields"
)

// HelmfileKind is the kind by which gaps refer to a whole helmfile. The kind of its releases starts with it.
const HelmfileKind = "Helmfile"

// helmfileReleaseKind is the controller that stands for one release of a helmfile, so that it is followed like a HelmRelease.
const helmfileReleaseKind = HelmfileKind + "Release"

var (
	helmfilePath = regexp.MustCompile(`helmfile.*\.(ya?ml|gotmpl)$`)
	helmfileKeys = []string{"releases", "helmfiles", "bases"}
	helmfileKey  = textscan.MustCompile(`(?m)^(\{\s*)?"?(` + strings.Join(helmfileKeys, "|") + `)"?:`)
	resourceKey  = regexp.MustCompile(`(?m)^(\{\s*)?"?apiVersion"?:`)
)

// isHelmfile checks the content of a file that the user named, or that has "helmfile" in its path.
func isHelmfile(at source.Path, named bool) bool {
	if name := at.Base(); !named && !helmfilePath.MatchString(at.From(at.Root())) || name[0] == '.' || kustomize.IsFileName(name) {
		return false
	}
	if info, err := at.Stat(); err != nil || info.Size() > maxScanned {
		return false
	}
	text, _ := at.Read() // an unreadable file is reported as a manifest
	isTemplate := strings.HasPrefix(at.Base(), "helmfile.y") && (bytes.HasPrefix(text, []byte("{{")) || bytes.Contains(text, []byte("\n{{")))
	// The expressions take 0.1 seconds for a large snapshot, in which they find nothing.
	mentionsKey := slices.ContainsFunc(helmfileKeys, func(key string) bool { return bytes.Contains(text, []byte(key)) })
	if !isTemplate && !mentionsKey {
		return false
	}
	return !resourceKey.Match(text) && (isTemplate || helmfileKey.Match(text))
}

// addHelmfile skips the subdirectories of a helmfile.d that has files of its own, as helmfile does. Those files can still include them.
func (r *run) addHelmfile(at, top source.Path) {
	for dir := at.Dir().Dir(); top.Contains(dir) && dir != dir.Dir(); dir = dir.Dir() {
		if dir.Base() == "helmfile.d" && slices.ContainsFunc(dir.Join("*").Glob(), func(p source.Path) bool { return isHelmfile(p, false) }) {
			r.ignored = append(r.ignored, ignoredFile{path: at, marker: helmfileKey, scope: NoticeOnly,
				reason: effect.Problem("helmfile does not read the subdirectories of helmfile.d.").Next("If the file is deployed, add its own path " +
					effect.ToInput + ".")})
			return
		}
	}
	r.add(helmfileEntry, at, top)
}

// helmfileChoice records the environment for which a helmfile was read.
type helmfileChoice struct {
	key, selected string
	alternatives  []string // that the settings can select
	root          source.Path
}

func (s *step) helmfileOptions() helmfile.Options {
	options := helmfile.Options{Variables: map[string]string{}, Pool: s.Pool}
	for _, assignment := range s.Variables {
		name, value, _ := strings.Cut(assignment, "=")
		options.Variables[name] = value
	}
	return options
}

// evaluateHelmfile returns each environment of a helmfile. An implicit default counts only if there is no other.
func evaluateHelmfile(ctx context.Context, file source.Path, options helmfile.Options, wanted string) map[string]*helmfile.Result {
	all, defined := map[string]*helmfile.Result{}, map[string]bool{}
	evaluate := func(name string) []string {
		if options.Environment = name; all[name] == nil {
			all[name] = helmfile.Evaluate(ctx, file, options)
		}
		return all[name].Environments
	}
	// A template can define whichever environment is selected.
	for _, name := range slices.Concat(evaluate(helmfile.DefaultEnvironment), evaluate(cmp.Or(wanted, helmfile.DefaultEnvironment))) {
		evaluate(name)
		defined[name] = true
	}
	maps.DeleteFunc(all, func(name string, _ *helmfile.Result) bool {
		return !defined[name] && (len(defined) > 0 || name != helmfile.DefaultEnvironment)
	})
	return all
}

// rankEnvironments puts the most likely environment first. It omits a default that is only a stub for the others.
func rankEnvironments(all map[string]*helmfile.Result) []string {
	names := slices.SortedFunc(maps.Keys(all), func(a, b string) int {
		return cmp.Or(falseFirst(a != helmfile.DefaultEnvironment, b != helmfile.DefaultEnvironment),
			falseFirst(!strings.HasPrefix(a, "prod"), !strings.HasPrefix(b, "prod")), strings.Compare(a, b))
	})
	failures := func(name string) int {
		enabled := enabledReleases(all[name])
		if all[name].Err != nil || len(enabled) == 0 {
			return math.MaxInt
		}
		return len(slices.DeleteFunc(enabled, func(r helmfile.Release) bool { return r.Error == "" }))
	}
	isBetter := func(name string) bool { return failures(name) < failures(names[0]) }
	if names[0] == helmfile.DefaultEnvironment && slices.ContainsFunc(names, isBetter) {
		return names[1:]
	}
	return names
}

func enabledReleases(in *helmfile.Result) []helmfile.Release {
	return slices.DeleteFunc(slices.Clone(in.Releases), func(r helmfile.Release) bool { return r.Disabled })
}

// helmfile emits a controller for each release of one environment. That of the options takes precedence over the settings.
func (s *step) helmfile(ctx context.Context, file source.Path, options helmfile.Options) {
	wanted := cmp.Or(options.Environment, s.HelmfileEnvironment)
	all := evaluateHelmfile(ctx, file, options, wanted)
	for _, environment := range all {
		s.claimHelmfileInputs(file, environment)
	}
	choice := helmfileChoice{file.Key(), wanted, rankEnvironments(all), file.Root()}
	switch likeliest := choice.alternatives[0]; {
	case all[wanted] != nil:
	case s.Base != nil && wanted != "" && s.Base.helmfiles[choice.key].selected == wanted && all[likeliest].Err == nil:
		s.fail(fmt.Errorf("the change removes environment %s from the helmfile, which does not uninstall its releases. "+
			"If the environment is retired, also remove it from .mesh-audit.yaml", wanted))
	case s.Base != nil && all[s.Base.helmfiles[choice.key].selected] != nil: // a new guess is not a change
		choice.selected = s.Base.helmfiles[choice.key].selected
	case wanted == "" || likeliest == helmfile.DefaultEnvironment:
		choice.selected = likeliest
	default:
		s.notes, choice.selected = append(s.notes, file.String()+" was skipped, because it has no environment "+wanted), ""
	}
	if options.Environment != "" || len(all) == 1 && all[helmfile.DefaultEnvironment] != nil {
		choice.alternatives = nil
	}
	selected := all[choice.selected]
	if s.helmfiles = append(s.helmfiles, choice); selected == nil {
		return
	}
	s.recordDisabledReleases(file.Root(), all, choice.selected)
	if wanted == "" && len(choice.alternatives) > 1 {
		s.reportOtherEnvironments(choice, all)
	}
	for _, p := range selected.Problems { // the version in use evidently accepts those of the base revision
		s.unanalyzed = append(s.unanalyzed, Unanalyzed{
			Object: result.Ref{Kind: HelmfileKind, Name: p.Source.File, Source: p.Source}, Digest: p.Text, Owner: HelmfileKind, OnlyNew: true,
			Reason: effect.Problem("helmfile will reject this file, because %s.", p.Text).Next("Correct the file."),
		})
	}
	s.unanalyzed = append(s.unanalyzed, Unanalyzed{Owner: HelmfileKind})
	for _, remote := range selected.Remote {
		s.omitManifests(release.Release{Repository: remote.URL, Digest: source.Digest(remote)},
			"the included helmfile "+remote.URL+" is not in this repository, so it was not analyzed")
	}
	err := cmp.Or(selected.Err, s.emitReleases(selected))
	needsCommand := slices.ContainsFunc(selected.Unknowns, func(u helmfile.Unknown) bool { return u.IsOutput })
	if err != nil && needsCommand && len(selected.Releases) == 0 && !s.hadOutput() {
		var inputs []source.Path
		for _, name := range slices.Concat(selected.Files, selected.Directories) {
			inputs = append(inputs, filesBelow(file.Root().Join(name))...)
		}
		s.omitGenerated(fmt.Sprintf("%s: %v%s.", needsCommands, err, blameUnknowns(selected.Unknowns)), inputs, selected.Unknowns)
		s.recordUnreadFiles(file, useRender)
		return
	}
	if err != nil {
		s.recordUnreadFiles(file, "Correct the helmfile, set its variables with --var, or use --render COMMAND.")
		s.fail(fmt.Errorf("cannot evaluate the helmfile for environment %s: %w%s", choice.selected, err, blameUnknowns(selected.Unknowns)))
		return
	}
	s.recordBranches(file, all, options.Variables)
	if s.Base != nil && !s.Base.helmfiles[choice.key].root.IsZero() {
		s.attributeHelmfile(s.Base.helmfiles[choice.key].root, choice.root, selected.Files)
	}
}

// claimHelmfileInputs also covers disabled releases, whose charts and values must not be read on their own.
func (s *step) claimHelmfileInputs(file source.Path, environment *helmfile.Result) {
	root := file.Root()
	for _, r := range environment.Releases {
		if dir := root.Join(r.Chart); r.IsLocal && !dir.Contains(file) {
			s.claims.add(dir.Key(), withheld)
		}
	}
	for _, name := range allFiles(environment) {
		s.claims.add(root.Join(name).Key(), readByController)
	}
}

func (s *step) emitReleases(environment *helmfile.Result) error {
	releases, printed := enabledReleases(environment), map[helmfile.Unknown]bool{}
	for _, r := range releases {
		if !slices.ContainsFunc(releases, func(other helmfile.Release) bool { return other.Context != r.Context }) {
			r.Context = ""
		}
		r.Namespace, r.Unavailable = cmp.Or(r.Namespace, s.targetNamespace), slices.Concat(r.Unavailable, environment.Unavailable)
		content := fmt.Append(nil, r.Name, r.Namespace, r.Location, r.Values, r.Parameters, r.Error)
		for _, u := range environment.Unknowns {
			if bytes.Contains(content, []byte(u.Placeholder)) && !slices.Contains(r.Unknowns, u) {
				r.Unknowns, printed[u] = append(r.Unknowns, u), true
			}
		}
		text, err := json.Marshal(map[string]any{
			"kind": helmfileReleaseKind, "metadata": map[string]string{"name": r.Name, "namespace": r.Namespace}, "spec": r,
		})
		if err != nil {
			return fmt.Errorf("%s: %w", r.Source, err)
		}
		id := source.ID{Kind: helmfileReleaseKind, Namespace: r.Namespace, Name: r.Name}
		s.docs = append(s.docs, source.Document{ID: id, Text: text, Source: r.Source})
	}
	for _, u := range environment.Unknowns {
		if !printed[u] && !u.IsVariable && !credentialName.MatchString(u.Name) { // it might steer the templates
			printed[u] = true
			s.dependsOnValues(u.Description, u.Digest)
		}
	}
	return nil
}

// reportOtherEnvironments makes a comparison incomplete if a change affects another environment differently than the analyzed one.
func (s *step) reportOtherEnvironments(choice helmfileChoice, all map[string]*helmfile.Result) {
	summarize := func(name string) map[string]any {
		releases := map[string]any{"": all[name].Err != nil}
		for _, r := range enabledReleases(all[name]) {
			values := helm.Values{Parameters: r.Parameters}
			for _, layer := range slices.Concat(r.Values, r.MergePatches, r.JSONPatches) {
				values.Merge(layer.Values)
			}
			resolved, err := values.Resolve()
			releases[r.Namespace+"/"+r.Name] = map[string]any{
				"chart": r.Location, "valid": r.Error == "" && err == nil, "values": effect.SignificantValues(resolved, false),
			}
		}
		return releases
	}
	s.notes = append(s.notes, fmt.Sprintf("helmfiles were read for environment %s. Use --helmfile-environment to select one of: %s",
		choice.selected, strings.Join(choice.alternatives, ", ")))
	for _, name := range choice.alternatives {
		s.unevaluated = append(s.unevaluated, Unanalyzed{
			Owner: name, Digest: source.Digest(differences(summarize(choice.selected), summarize(name))),
			Reason: effect.Problem("the change does not affect all of the helmfile's environments alike, but only %s was analyzed.",
				choice.selected).
				Next(`Select one with --helmfile-environment, or run "kubectl mesh-audit init" to check them all.`),
		})
	}
}

// differences returns the parts of b that are not the same in a.
func differences(a, b any) any {
	x, _ := a.(map[string]any)
	y, isMap := b.(map[string]any)
	if !isMap {
		return b
	}
	out := map[string]any{}
	for _, key := range fields.Keys(x, y) {
		if source.Digest(x[key]) != source.Digest(y[key]) {
			out[key] = differences(x[key], y[key])
		}
	}
	return out
}

// checkHelmfileEnvironment records the environments of the helmfiles, and rejects a selection that none of them has.
func (r *run) checkHelmfileEnvironment(steps []*step) error {
	summary, wanted := &r.out.Summary, r.HelmfileEnvironment
	summary.helmfiles = map[string]helmfileChoice{}
	isKnown := wanted == "" || r.MayBeMissing && (r.Base == nil ||
		slices.ContainsFunc(slices.Collect(maps.Values(r.Base.helmfiles)), func(c helmfileChoice) bool { return c.selected == wanted }))
	for _, s := range steps {
		for _, choice := range s.helmfiles {
			summary.helmfiles[choice.key], isKnown = choice, isKnown || choice.selected == wanted || s.failed()
			for _, name := range choice.alternatives {
				if !slices.Contains(summary.HelmfileEnvironments, name) {
					summary.HelmfileEnvironments = append(summary.HelmfileEnvironments, name)
				}
			}
		}
	}
	if isKnown {
		return nil
	}
	return &UnknownDestination{fmt.Errorf("--helmfile-environment %s not found. The helmfiles in the input define: %s",
		wanted, cmp.Or(strings.Join(summary.HelmfileEnvironments, ", "), "none"))}
}
