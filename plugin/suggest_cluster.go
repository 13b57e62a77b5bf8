package plugin

import (
	"context"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/internal/load"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/settings"
	"github.com/mesh-audit/mesh-audit/plugin/internal/update"
)

// readMesh reads the input, in which a cluster or its snapshot supplies what the manifests cannot render.
func (f *suggestFlags) readMesh(ctx context.Context, g *global) (*input.Mesh, error) {
	f.input.onSidecar = func(m metav1.Object) { f.LiveSidecars = append(f.LiveSidecars, m) }
	hasTypedPaths := f.input.flags.Changed("filename") || f.input.flags.Changed("kustomize")
	overlay := update.Overlay{IsEnvironment: g.sources.Environment != "" && !hasTypedPaths}
	if overlay.IsEnvironment && g.sources.HasOnlyManifests() && f.traffic.server.context != "" {
		g.header.WithoutCluster = f.implyCluster(ctx, g)
	}
	f.input.loaded = func(read *load.Result) {
		for _, o := range read.Objects {
			f.Manifests = append(f.Manifests, o.Obj)
		}
		overlay.Releases = append(overlay.Releases, read.Releases...)
		if read.Saved != nil && len(read.Objects) > 0 { // -f has both a snapshot and manifests
			overlay.Cluster = &input.Mesh{Snapshot: read.Saved.Snapshot}
		}
	}
	base, in, err := f.input.meshes(ctx, g)
	if err != nil {
		return nil, err
	}
	if base != nil {
		overlay.Cluster = base
	}
	if overlay.Cluster == nil {
		return in, nil
	}
	f.deployed = overlay.Cluster.Snapshot
	if f.input.base == "" { // --base shows which sources have really changed
		f.invalid = overlay.RelyOnCluster(in)
	}
	return in, nil
}

// implyCluster overlays the environment on the cluster through which Prometheus was reached, or returns why it does not.
func (f *suggestFlags) implyCluster(ctx context.Context, g *global) (obstacle string) {
	if f.traffic.server.selector != "" {
		return "--prometheus-selector can select another one"
	}
	config, err := g.restConfig()
	if err == nil {
		f.input.listed, err = f.input.listCluster(ctx, g, config)
	}
	if err != nil {
		cause, _, _ := strings.Cut(err.Error(), "\n")
		return "it could not be read (" + cause + ")"
	}
	obstacle = update.WhyClusterIsUnusable(f.input.listed, f.Traffic)
	if obstacle != "" {
		f.input.listed = nil
		return obstacle
	}
	f.input.on = settings.Live
	g.sources.On = settings.Live
	g.sources.Cluster = true
	return ""
}
