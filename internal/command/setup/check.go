package setup

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/load"
	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
)

// findObstacles records why the check would block every change, or would pass without seeing the routes.
func (e *Environment) findObstacles(ctx context.Context, check *trial, survey *render.Survey, omitted []string) {
	add := func(what, remedy string) { e.Obstacles = append(e.Obstacles, Missing{what, remedy}) }
	if e.Proxies == 0 {
		add("The environment has no proxies, so there are no requests to check.",
			supplyMesh+" If the cluster does not run Istio, remove the environment from "+settings.FileName+".")
	} else {
		e.Obstacles = check.run(ctx)
	}
	for _, r := range e.files.Releases {
		if r.Gap.Kind == result.Unread && r.Repository == "" && strings.HasPrefix(r.Object.Kind, render.HelmfileKind) {
			add(r.Object.Source.String()+" is not checked: "+r.Gap.Text+".", `Correct the helmfile, or add it to "exclude".`)
		}
	}
	for _, g := range e.files.Gaps {
		if inventory.IsNoGatewayPods(g) {
			add("Gateway "+g.Object.Namespace+"/"+g.Object.Name+" selects none of the installed gateways, so its routes receive no traffic.",
				"Correct its selector ("+g.Object.Source.String()+"), or add its gateway's manifests to the environment.")
		}
	}
	for _, problem := range survey.Unread {
		add(strings.TrimSuffix(problem, ".")+".", "Correct the file, and run init again. If it is not deployed, run init with --exclude.")
	}
	hasRoutes := slices.ContainsFunc(e.files.Objects, func(o load.Object) bool {
		kind := reflect.TypeOf(o.Obj).String()
		return strings.HasSuffix(kind, "Route") || strings.HasSuffix(kind, "VirtualService")
	})
	unchecked := slices.DeleteFunc(slices.Clone(survey.RouteCharts), func(chart string) bool {
		return hasRoutes && !slices.Contains(omitted, chart) &&
			!slices.ContainsFunc(survey.Unassigned, func(dir string) bool { return strings.HasPrefix(chart+"/", dir+"/") })
	})
	if len(unchecked) > 0 {
		add("The routes in these charts are not checked: "+some(unchecked, maxNames)+".",
			listReleases+" If a chart is not deployed, run init with --exclude.")
	}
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
		return file.NextStep + " Then " + file.Requirement + "."
	}
	return file.NextStep + " Do not require the check until you fix the problems of " + strings.Join(names, ", ") + "."
}
