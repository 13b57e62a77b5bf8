package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	networkingv1 "istio.io/client-go/pkg/apis/networking/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/lib/textui"
	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/complete"
	"github.com/mesh-audit/mesh-audit/internal/load/placeholder"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/internal/model/inventory"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
)

const (
	maxNames = 3
	maxPaths = 10

	showDetails  = `Run "kubectl mesh-audit scope --all" to see why.`
	listReleases = `List each release under "releases" in ` + settings.FileName +
		`. If an environment does not deploy a chart, exclude it there.`
	useGenerator   = "Delete any job that init wrote, and run init with --ci and --render COMMAND. The command must print all manifests."
	allowDownloads = "Add --allow-network to your commands."

	useSnapshot = `Run "kubectl mesh-audit snapshot -o mesh.snap" against the cluster, and set "on: mesh.snap" in ` + settings.FileName + "."
)

// some lists the first few distinct names.
func some(names []string, limit int) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) > limit {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
	}
	return strings.Join(names, ", ")
}

// missingMesh lists the facts about the mesh that the manifests do not contain.
func (e *Environment) missingMesh(files *load.Result, hints []render.VersionHint) (out []Missing) {
	if e.versionIsAssumed() {
		what := "The manifests do not specify the Istio version."
		for _, hint := range hints[:min(len(hints), maxNames)] {
			what += fmt.Sprintf(" %s mentions %s.", hint.Source, hint.Version)
		}
		out = append(out, Missing{what, `Set "istio-version" in ` + settings.FileName + "."})
	}
	for _, plane := range e.ControlPlanes {
		version, _ := mesh.ParseVersion(plane.Version) // the analysis has parsed it
		if problem := (&mesh.View{Version: version}).UnknownVersion(); problem != "" {
			out = append(out, Missing{problem + ".", `If the cluster runs another version, set "istio-version" in ` + settings.FileName + "."})
			break
		}
	}
	if len(e.Gateways) == 0 && slices.ContainsFunc(files.Objects, needsGateway) {
		out = append(out, Missing{"The manifests have no Istio gateway. If routes refer to one, a placeholder stands in for it.", useSnapshot})
	}
	if slices.ContainsFunc(files.Gaps, func(g result.Gap) bool {
		return g.Kind == result.Assumed && g.Object.Kind == "Gateway" && !inventory.IsNoGatewayPods(g)
	}) {
		out = append(out, Missing{"Some Gateways select gateway pods that are not in the manifests.", useSnapshot})
	}
	if len(e.Variables) > 0 {
		var names []string
		for _, assignment := range e.Variables {
			name, _, _ := strings.Cut(assignment, "=")
			names = append(names, "${"+name+"}")
		}
		out = append(out, Missing{
			"Routes use variables that are set outside the repository: " + some(names, maxNames) + ".",
			`Replace the placeholders under "var" in ` + settings.FileName + ".",
		})
	}
	if e.assumesSidecars {
		out = append(out, Missing{
			"The manifests have no injection labels, so your workloads are assumed to have a sidecar.",
			`Set "inject" in ` + settings.FileName + ` to a list of namespaces, or to "none".`,
		})
	}
	return out
}

// needsGateway reports a resource that configures a gateway.
func needsGateway(o load.Object) bool {
	isGateway := func(parent gatewayv1.ParentReference) bool { return parent.Kind == nil || *parent.Kind != "Service" }
	switch obj := o.Obj.(type) {
	case *networkingv1.Gateway, *gatewayv1.Gateway:
		return true
	case *networkingv1.VirtualService:
		return slices.ContainsFunc(obj.Spec.GetGateways(), func(name string) bool { return name != "mesh" })
	case *gatewayv1.HTTPRoute:
		return slices.ContainsFunc(obj.Spec.ParentRefs, isGateway)
	case *gatewayv1.GRPCRoute:
		return slices.ContainsFunc(obj.Spec.ParentRefs, isGateway)
	}
	return false
}

func lacksInjectionLabels(files *load.Result) bool {
	return complete.SayingOf(files) == complete.Silent && !placeholder.IsGatewayOnly(files) && !complete.UsesAmbient(files)
}

// missingSources lists the charts and manifests that were not analyzed, grouped by their remedy.
func missingSources(files *load.Result) (out []Missing) {
	var charts, remotes, repositories, unreleased, others []string
	for _, r := range files.Releases {
		switch name := cmp.Or(r.Chart, r.Name); {
		case r.Rendered || r.ControlPlane:
		case r.Gap.Kind == result.Unread || needsCommands(&r): // see inputObstacles
		case r.Chart == "" && r.Repository == r.Name && r.Object.Kind == "Kustomization":
			remotes = append(remotes, r.Object.Name)
		case (r.Chart == "" || r.InGitRepository) && r.Repository != "":
			repositories = append(repositories, r.Repository)
		case r.Repository != "":
			charts = append(charts, name)
		case r.Object.Kind == "Chart":
			unreleased = append(unreleased, r.Object.Name)
		default:
			others = append(others, r.Object.Source.String())
		}
	}
	for _, g := range files.Gaps {
		if g.Kind == result.Assumed && g.Object.Kind == "Chart" {
			unreleased = append(unreleased, g.Object.Name)
		}
	}
	add := func(names []string, one, many, remedy string) {
		if count := len(slices.Compact(slices.Sorted(slices.Values(names)))); count > 0 {
			out = append(out, Missing{textui.Count(count, one, many) + ": " + some(names, maxNames) + ".", remedy})
		}
	}
	add(charts, "remote Helm chart is not downloaded", "remote Helm charts are not downloaded", allowDownloads)
	add(remotes, "kustomization has remote resources", "kustomizations have remote resources",
		allowDownloads)
	add(repositories, "source is in another repository", "sources are in other repositories", useSnapshot)
	add(unreleased, "chart has no release with its namespace and values", "charts have no release with their namespace and values",
		listReleases)
	add(others, "release or GitOps resource is only partly analyzed", "releases or GitOps resources are only partly analyzed", showDetails)
	return out
}
