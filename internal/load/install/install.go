// Package install discovers Istio's control plane and gateways in a repository.
//
// It translates releases of Istio's Helm charts, IstioOperator resources and the Sail operator's resources into the
// Deployments, Services and ConfigMaps that they install, so later stages see the same input however Istio is installed.
// The translation covers the fields that affect an audit. Tests in conformance compare it with Istio's charts.
package install

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Discover replaces the installer resources and unrendered Istio releases in r with the resources that they install.
// Resources that are already in r take precedence. Invalid settings become diagnostics; the error reports a canceled context.
func Discover(ctx context.Context, r *load.Result, stored Resolved) error {
	takeGatewayPatches(r)
	rendered := istiodRevisions(r.Objects)
	installations := append(takeReleases(r, stored), takeInstallers(r, stored)...)
	for _, in := range installations {
		if err := in.addTo(ctx, r, rendered); err != nil {
			return err
		}
	}
	ResolveEnvironment(r.Objects)
	recordCaptureDefaults(r.Objects)
	watchRenderedInjectors(r)
	watchDefaultRevision(r, installations)
	return nil
}

// charts has a translation for each of Istio's charts. It is nil if the chart installs nothing that the model reads.
var charts = map[string]func(*chart) ([]tree, error){
	"istiod":          (*chart).istiod,
	"istio-discovery": (*chart).istiod,
	"gateway":         (*chart).gateway,
	"istio-ingress":   func(c *chart) ([]tree, error) { return c.operatorGateway(ingressGateway) },
	"istio-egress":    func(c *chart) ([]tree, error) { return c.operatorGateway(egressGateway) },
	"base":            nil,
	"cni":             (*chart).cni,
	"istio-cni":       (*chart).cni,
	"ztunnel":         (*chart).ztunnel,
}

// isIstioChart also recognizes mirrors. Names such as "gateway" and "base" alone are too common to identify a chart.
func isIstioChart(rel *release.Release) bool {
	_, known := charts[rel.Chart]
	if !known || rel.Repository == "" {
		return false
	}
	if rel.Chart == "istio-ingress" || rel.Chart == "istio-egress" { // also popular names for wrapper charts
		return strings.Contains(rel.Repository, "istio/istio")
	}
	return strings.Contains(strings.ToLower(rel.Repository+" "+rel.Chart+" "+rel.Name), "istio")
}

// takeReleases translates the unrendered releases of Istio's charts, and marks them as rendered.
func takeReleases(r *load.Result, stored Resolved) []*installation {
	var out []*installation
	for i := range r.Releases {
		rel := &r.Releases[i]
		if rel.Rendered || !isIstioChart(rel) {
			continue
		}
		rel.Rendered = true
		if !rel.Invalid {
			r.Gaps = slices.DeleteFunc(r.Gaps, rel.IsReportedBy)
		}
		if at := slices.Index(r.Elsewhere, snapshot.Key{Namespace: rel.Namespace}); at >= 0 {
			r.Elsewhere = slices.Delete(r.Elsewhere, at, at+1)
		}
		translate := charts[rel.Chart]
		if translate == nil {
			continue
		}
		in := &installation{source: rel.Object, origin: "the values of Istio's " + rel.Chart + " chart", stored: stored}
		in.unmodeled = tree{}
		version := in.resolve(rel.Version)
		if !strings.HasSuffix(rel.Chart, "cni") && rel.Chart != "ztunnel" { // these often share a values file with istiod
			in.readInjector(rel.Values)
		}
		if rel.Chart == "istiod" || rel.Chart == "istio-discovery" {
			in.watchInjection(rel.Values, version)
		}
		if rel.Patches != "" {
			in.unmodeled["post-render patches (to apply them, supply the Helm chart with --chart-dir)"] = rel.Patches
		}
		in.manifests, in.err = translate(&chart{
			release: rel.Name, namespace: cmp.Or(rel.Namespace, systemNamespace), version: version, values: rel.Values,
		})
		out = append(out, in)
	}
	return out
}

// takeInstallers removes the IstioOperator and Sail resources from r and translates them.
func takeInstallers(r *load.Result, stored Resolved) []*installation {
	var installers []load.Object
	var tags []tree
	r.Objects = slices.DeleteFunc(r.Objects, func(o load.Object) bool {
		u, ok := o.Obj.(*unstructured.Unstructured)
		if !ok {
			return false
		}
		switch u.GetKind() {
		case "IstioOperator", "Istio", "IstioRevision", "IstioCNI", "ZTunnel":
			if len(u.GetOwnerReferences()) == 0 || u.GetKind() != "IstioRevision" { // otherwise, an Istio resource generated it
				installers = append(installers, o)
			}
		case "IstioRevisionTag":
			tags = append(tags, u.Object)
		default:
			return false
		}
		return true
	})
	var out []*installation
	for _, o := range installers {
		in := &installation{source: refOf(o), origin: "the settings in this resource", stored: stored}
		switch u, _ := o.Obj.(*unstructured.Unstructured); u.GetKind() {
		case "Istio", "IstioRevision":
			in.err = in.fromSail(u.Object, tags)
		case "IstioCNI":
			in.err = in.fromSailNodeAgent(u.Object, "istio-cni")
		case "ZTunnel":
			in.err = in.fromSailNodeAgent(inheritTarget(u.Object, installers), "ztunnel")
		default:
			spec := subtree(u.Object, "spec")
			in.err = in.fromOperator(spec, operatorTag(r.Objects, text(spec, "revision")))
		}
		out = append(out, in)
	}
	return out
}
