package setup

import (
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/slashpath"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
)

// uncheckedCharts have templates of routes, but no environment has those routes.
type uncheckedCharts struct {
	omitted   []string // no environment renders them
	turnedOff []string // their values produce no route
}

func (r *Repository) uncheckedCharts(routeCharts []string, file *settings.File) (charts uncheckedCharts) {
	for _, chart := range routeCharts {
		var output []load.Object
		isDeclared := false
		hasFailed := false
		for _, e := range r.Environments {
			output = append(output, e.outputOf(chart)...)
			selected, _ := file.Select(e.Name) // the trial of the check reports the error
			for i := range selected.Releases {
				if declared := &selected.Releases[i]; slashpath.Join(r.Root, declared.Chart) == chart {
					isDeclared = true
					hasFailed = hasFailed || e.failsToRender(declared)
				}
			}
		}
		switch {
		case hasFailed: // see inputObstacles
		case len(output) == 0 && !isDeclared:
			charts.omitted = append(charts.omitted, chart)
		case !slices.ContainsFunc(output, isRoute):
			charts.turnedOff = append(charts.turnedOff, chart)
		}
	}
	return charts
}

func (e *Environment) failsToRender(declared *render.DeclaredRelease) bool {
	return slices.ContainsFunc(e.files.Releases, func(r release.Release) bool {
		return r.Name == declared.Name && r.Gap.Kind == result.Unread
	})
}

// affecting returns the charts to report for an environment. Many charts have an optional route, which matters only if there is no other.
func (c uncheckedCharts) affecting(e *Environment) []string {
	if slices.ContainsFunc(e.files.Objects, isRoute) {
		return c.omitted
	}
	return slices.Concat(c.omitted, c.turnedOff)
}

// outputOf returns the environment's resources that come from a chart or its subcharts.
func (e *Environment) outputOf(chart string) (objects []load.Object) {
	templates := path.Join(chart, "templates") + "/"
	subcharts := path.Join(chart, "charts") + "/"
	for _, o := range e.files.Objects {
		if strings.HasPrefix(o.Source.File, templates) || strings.HasPrefix(o.Source.File, subcharts) {
			objects = append(objects, o)
		}
	}
	return objects
}

func isRoute(o load.Object) bool {
	kind := reflect.TypeOf(o.Obj).String()
	return strings.HasSuffix(kind, "Route") || strings.HasSuffix(kind, "VirtualService")
}
