package setup

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/results/effect"
)

const orExclude = `If it is not deployed, add it to "exclude".`

// findObstacles records why each environment's check would block every change, or would pass without seeing the routes.
// The result depends only on the settings and the repository, so repeating init reports the same problems.
func (d *discovery) findObstacles(ctx context.Context, repo *Repository, file *settings.File) error {
	survey, err := d.surveyFor(ctx, repo, file)
	if err != nil {
		return err
	}
	charts := repo.uncheckedCharts(survey.RouteCharts, file)
	repo.addUnassigned(charts.omitted)
	covered := repo.coverage()
	repo.addUnassigned(slices.DeleteFunc(slices.Clone(survey.ScriptedTemplates), covered.Includes))
	d.localFiles = nil // the trial reports the ignored manifests in an environment
	for _, e := range repo.Environments {
		add := func(what, remedy string) { e.Obstacles = append(e.Obstacles, Missing{what, remedy}) }
		if e.lacksProxies {
			add("The environment has no proxies, so the check can report a broken request only as INCOMPLETE.",
				supplyMesh+" If the cluster does not run Istio, remove the environment from "+settings.FileName+".")
		} else {
			check := &trial{settings: file, environment: e.Name, rendering: d.rendering()}
			e.Obstacles = check.run(ctx)
		}
		e.Obstacles = withInputObstacles(e.Obstacles, e.files)
		for _, problem := range survey.Unread {
			add(strings.TrimSuffix(problem, ".")+".", "Correct the file. "+orExclude)
		}
		for _, dir := range slices.Sorted(maps.Keys(survey.FailedBuilds)) {
			if !covered.Includes(dir) {
				add("The routes in "+dir+" are not checked: "+strings.TrimSuffix(survey.FailedBuilds[dir], ".")+".",
					"Correct the kustomization, and add its directory to an environment. "+orExclude)
			}
		}
		if names := blockingTemplates(e.files); len(names) > 0 {
			add("These templates are not rendered, so related changes are INCOMPLETE: "+some(names, maxPaths)+".",
				`If a template is not deployed, add it to "exclude". Otherwise, set its variables under "var", or run init with --render COMMAND.`)
		}
		if names := charts.affecting(e); len(names) > 0 {
			add("The routes in these charts are not checked: "+some(names, maxNames)+".",
				`Under "releases" in `+settings.FileName+", each chart needs a release with the values that enable its routes."+
					` If a chart is not deployed, add it to "exclude".`)
		}
		if patterns := overriddenExclusions(file, e.Name); len(patterns) > 0 && len(e.Obstacles) > 0 {
			e.Missing = slices.Insert(e.Missing, 0, Missing{
				`The environment has its own "exclude" list, so these top-level patterns do not apply: ` + some(patterns, maxNames) + ".",
				"Add them to the environment's list.",
			})
		}
		e.Obstacles = append(e.Obstacles, d.exclusions(ctx, file, e.Name)...)
	}
	return ctx.Err()
}

// surveyFor surveys the paths that the settings do not exclude. The output of a generator replaces all paths.
func (d *discovery) surveyFor(ctx context.Context, repo *Repository, file *settings.File) (*render.Survey, error) {
	if repo.Generator != "" {
		return &render.Survey{}, nil
	}
	return d.survey(ctx, repo.Root, allExclusions(file))
}

// blockingTemplates returns the files of the templates that might be deployed, and that could affect requests.
func blockingTemplates(files *load.Result) (names []string) {
	for _, t := range files.Templates() {
		isUndeployed := files.Rendering.UndeployedTemplates[t.Document]
		if render.DeclaresMeshResource(t.Document) && !isInvalidWithAssumedValues(t, files) && !isUndeployed {
			names = append(names, t.Source.File)
		}
	}
	return names
}

// isInvalidWithAssumedValues distinguishes a rendered document from a template that was never rendered, which has no gap.
func isInvalidWithAssumedValues(template result.Diagnostic, files *load.Result) bool {
	return !template.Object.IsZero() && slices.ContainsFunc(files.Gaps, func(g result.Gap) bool { return g.Object == template.Object })
}

// allExclusions returns the patterns of all environments. A path that is in no environment needs to be excluded only once.
func allExclusions(file *settings.File) []string {
	patterns := file.Values("exclude")
	for _, name := range file.Environments() {
		selected, _ := file.Select(name) // the trial of the check reports the error
		patterns = append(patterns, selected.Values("exclude")...)
	}
	return patterns
}

func overriddenExclusions(file *settings.File, environment string) []string {
	selected, _ := file.Select(environment) // the trial of the check reports the error
	return effect.Unmatched(file.Values("exclude"), selected.Values("exclude"), strings.Clone)
}

func withInputObstacles(known []Missing, files *load.Result) []Missing {
	return append(known, effect.Unmatched(inputObstacles(files), known, func(m Missing) string { return m.What })...)
}

// inputObstacles returns the input whose edits cannot be checked. diff tolerates it only while it is unchanged.
func inputObstacles(files *load.Result) (out []Missing) {
	invalid := func(at result.Source, problem string) {
		what := at.String() + " is not checked: " + strings.TrimSuffix(problem, ".") + "."
		remedy := "Correct the file. " + orExclude
		if IsOwnFile(at.File) {
			remedy = `Correct the release or its chart. If the release is not deployed, remove it from "releases".`
		}
		out = append(out, Missing{what, remedy})
	}
	for _, g := range files.Gaps {
		if g.Kind == result.Unread {
			for _, cause := range causesOf(g, files) {
				invalid(cause, g.Text)
			}
		} else if inventory.IsNoGatewayPods(g) {
			out = append(out, Missing{
				"Gateway " + g.Object.Namespace + "/" + g.Object.Name + " selects none of the installed gateways, so its routes receive no traffic.",
				"Correct its selector (" + g.Object.Source.String() + "), or add its gateway's manifests to the environment.",
			})
		}
	}
	for _, r := range files.Releases {
		for _, template := range r.InvalidTemplates {
			invalid(result.Source{File: template}, r.Gap.Text)
		}
		if needsCommands(&r) {
			out = append(out, Missing{r.Object.Source.String() + " is not checked, because mesh-audit does not run its commands.", useGenerator})
		}
	}
	for _, d := range files.Diagnostics {
		if d.Blocking() {
			invalid(d.Source, d.Text)
		}
	}
	for _, t := range files.Templates() {
		if isInvalidWithAssumedValues(t, files) && render.DeclaresTraffic([]byte(t.Document)) {
			out = append(out, Missing{
				t.Source.String() + " is not checked: " + cmp.Or(t.Problem, t.Text) + ".",
				`Set its values under "releases" or "var" in ` + settings.FileName + ", or correct the file. " + orExclude,
			})
		}
	}
	if len(out) > maxNames {
		out = append(out[:maxNames], Missing{textui.Count(len(out)-maxNames, "more input is", "more inputs are") + " not checked.", showDetails})
	}
	return out
}

// causesOf returns the files to correct or exclude in order to close a gap.
func causesOf(gap result.Gap, files *load.Result) (causes []result.Source) {
	for i := range files.Releases {
		if failed := &files.Releases[i]; failed.IsReportedBy(gap) {
			for _, name := range failed.InvalidResources {
				causes = append(causes, result.Source{File: name})
			}
		}
	}
	if len(causes) == 0 {
		return []result.Source{gap.Object.Source}
	}
	return causes
}

// needsCommands reports a helmfile that has no releases without the output of its commands.
func needsCommands(r *release.Release) bool {
	return r.Object.Kind == render.HelmfileKind && r.Gap.Kind == result.Unmodelled && r.Repository == ""
}

// NextStep returns the advice for a file. It recommends requiring the check only if the check is known to work.
func (r *Repository) NextStep(file File) string {
	if file.Requirement == "" {
		return file.NextStep
	}
	var names []string
	for _, e := range r.Environments {
		if len(e.Obstacles) > 0 {
			names = append(names, "environment "+e.Name)
		}
	}
	if len(names) == 0 {
		return file.NextStep + " Then " + file.Requirement + ", and add the job, " + settings.FileName + " and .mesh-audit/ to CODEOWNERS."
	}
	return file.NextStep + " Do not require the check until you fix the problems of " + strings.Join(names, ", ") + "."
}

// TrialResult summarizes the trial of existing settings.
func (r *Repository) TrialResult() string {
	if slices.ContainsFunc(r.Environments, func(e *Environment) bool { return len(e.Obstacles) > 0 }) {
		return "Its check has the problems above."
	}
	return "The trial of its check found no problem."
}

// addUnassigned lists some paths, unless their directories are listed already.
func (r *Repository) addUnassigned(names []string) {
	for _, name := range names {
		if !slices.ContainsFunc(r.Unassigned, func(dir string) bool { return strings.HasPrefix(name+"/", dir+"/") }) {
			r.Unassigned = append(r.Unassigned, name)
		}
	}
}
