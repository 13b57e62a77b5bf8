package setup

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/decide/verdict"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitcache"
	"github.com/mesh-audit/mesh-audit/internal/load/git/gitignore"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// maxDeleted limits the Services, and the routes, that the trial break deletes.
const maxDeleted = 20

const supplyMesh = "Supply the missing inputs. If a generator produces the manifests, run init with --render COMMAND."

// trial runs the check of one environment, with the settings file that CI will read.
type trial struct {
	settings    *settings.File
	environment string
	rendering   render.Settings
	// unserved has the Gateways without pods. Only the check of HEAD finds them, because a preview assumes their pods.
	unserved []result.Gap

	// Each check records the following fields.
	breakable        []string // as values of --delete
	files, generated []string
	loaded           []*load.Result
}

// run returns why the check must not be required yet.
func (t *trial) run(ctx context.Context) []Missing {
	obstacles := t.tryVerdicts(ctx)
	for _, files := range t.loaded {
		obstacles = withInputObstacles(obstacles, files)
	}
	return withInputObstacles(obstacles, &load.Result{Gaps: t.unserved})
}

// tryVerdicts returns an obstacle if the check fails without a change, or does not fail for a break.
func (t *trial) tryVerdicts(ctx context.Context) []Missing {
	d, err := t.check(ctx, input.Sides{Base: "git:HEAD", Head: "git:HEAD"})
	if err != nil { // the files are not committed yet
		d, err = t.check(ctx, input.Sides{})
	}
	if err == nil && d.Result != result.GatePassed {
		err = errors.New(reasonOf(d))
	}
	if err != nil {
		remedy := `Run "kubectl mesh-audit diff --base HEAD --fail-on lost" for details.`
		if t.rendering.Generator.Command != "" {
			remedy = "The command must also work in a new checkout of HEAD. Commit its files, and let it install its dependencies."
		}
		return []Missing{{"The check does not pass, even without a change: " + strings.TrimSuffix(err.Error(), ".") + ".", remedy}}
	}
	d, err = t.check(ctx, input.Sides{Delete: t.breakable})
	if settings.IsInvalid(err) { // the working tree has other resources than HEAD
		_, _ = t.check(ctx, input.Sides{}) // the next check reports the same error
		d, err = t.check(ctx, input.Sides{Delete: t.breakable})
	}
	if err != nil || d.Result != result.GateFailed {
		return []Missing{{"The check does not fail in a trial that deletes Services and routes.", supplyMesh}}
	}
	return t.blindSpots(ctx)
}

// blindSpots returns the mesh resources whose edits cannot fail the check, although the trial break does.
func (t *trial) blindSpots(ctx context.Context) (out []Missing) {
	add := func(what string, names []string) {
		if len(names) > 0 {
			out = append(out, Missing{what + ": " + some(names, maxNames) + ".", useGenerator})
		}
	}
	add("Git ignores these manifests, so a CI job does not have them", gitignore.Filter(ctx, ".", t.files))
	add("A plugin or Jsonnet generates the mesh resources of these Argo CD Applications", t.generated)
	return out
}

// reasonOf explains a result other than a pass.
func reasonOf(d *result.Diff) string {
	for _, outcome := range d.Gates {
		if outcome.Result != result.GatePassed {
			return outcome.Reason
		}
	}
	return d.Gaps[0].Text // the input was not read
}

// check runs diff. Without a base, it previews the deletions in the working tree.
func (t *trial) check(ctx context.Context, sides input.Sides) (*result.Diff, error) {
	ctx = gitcache.With(ctx)
	sides.Rendering = t.rendering
	sides.Rendering.Preview = sides.Base == ""
	sides.Istiod.KeySetBytes = settings.DefaultKeySetBytes
	t.files, t.generated = nil, nil
	t.loaded = nil
	sides.Loaded = func(read *load.Result) {
		t.loaded = append(t.loaded, read)
		if summary := read.Rendering; summary != nil {
			t.files = append(t.files, summary.FilesAddedTo(&render.Summary{})...)
			t.files = append(t.files, summary.IgnoredAdditions(&render.Summary{})...)
			t.generated = append(t.generated, summary.Generated...)
		}
	}
	sides.Notef = func(string, ...any) {}
	sides.Live = func(context.Context) (*snapshot.Snapshot, error) {
		return nil, errors.New("init does not read a cluster")
	}
	request := settings.Request{Values: settings.Values{Sides: sides}, Proposed: t.settings, Environment: t.environment, NoSavedTraffic: true}
	request.FailOn = []string{"lost"} // every job has this condition
	plan, err := settings.Open(ctx, request)
	if err != nil {
		return nil, err
	}
	defer plan.Close()
	outcome, err := verdict.RunAll(ctx, plan, verdict.PlanOptions{
		Around: func(head *input.Mesh, o verdict.Options, analyze verdict.Analysis) (*result.Diff, error) {
			t.breakable = breakable(head.Snapshot)
			for _, gap := range head.Snapshot.Gaps {
				if inventory.IsNoGatewayPods(gap) {
					t.unserved = append(t.unserved, gap)
				}
			}
			o.IsProbe = true
			o.DeletesOnlyRouting = len(sides.Delete) > 0
			return analyze(o)
		},
	})
	if err != nil {
		return nil, err
	}
	return outcome.Checks[0].Report, nil
}

// breakable returns some of the Services and routes that the manifests define.
func breakable(mesh *snapshot.Snapshot) []string {
	var services, routes []string
	for _, key := range overlay.Keys(mesh, func(m *snapshot.Meta) bool { return !m.Placeholder() && m.Source.File != "" }) {
		name := path.Join(key.Kind, key.Namespace, key.Name)
		switch kind, _, _ := strings.Cut(key.Kind, "."); {
		case key.Kind == "Service":
			services = append(services, name)
		case kind == "VirtualService", strings.HasSuffix(kind, "Route"):
			routes = append(routes, name)
		}
	}
	return slices.Concat(spread(services), spread(routes))
}

// spread samples the whole list, because neighbors share a namespace that might be outside the mesh.
func spread(names []string) (sample []string) {
	for i := 0; i < len(names); i += 1 + len(names)/maxDeleted {
		sample = append(sample, names[i])
	}
	return sample
}
