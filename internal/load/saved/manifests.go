package saved

import (
	"slices"

	"github.com/mesh-audit/mesh-audit/internal/resource/release"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Manifests is what a snapshot's manifests show of the resources that they lack. A comparison chooses its placeholders by it.
type Manifests struct {
	// Releases are saved without their Gap, and without values and URLs that could contain a credential.
	Releases        []release.Release
	CustomResources []snapshot.Key
	Inject          []string // the value of --inject
}

func (c *coder) manifests(m *Mesh) {
	const since = 21
	if c.format < since {
		return
	}
	optional(c, &m.Manifests, func(c *coder, v *Manifests) {
		list(c, &v.Releases, releaseRow)
		list(c, &v.CustomResources, func(c *coder, k *snapshot.Key) { c.row(&k.Kind, &k.Namespace, &k.Name) })
		c.row(&v.Inject)
	})
}

func releaseRow(c *coder, r *release.Release) {
	c.row(&r.Object, &r.Name, &r.Namespace, &r.Chart, &r.Digest, &r.BuildInputs)
	c.row(&r.Rendered, &r.Partial, &r.OmitsRoutes, &r.OmitsBackends, &r.LacksServices, &r.ControlPlane, &r.DownloadFailed)
	optional(c, &r.TrafficDigest, (*coder).word)

	fullName, _ := r.Values["fullnameOverride"].(string)
	shortName, _ := r.Values["nameOverride"].(string)
	hosts, mayBeIstio, harmless := r.RouteHosts(), r.MayBeIstio(), int(r.Harmless)
	slices.Sort(hosts)
	c.row(&fullName, &shortName, &hosts, &mayBeIstio, &harmless)
	if !c.reading() {
		return
	}
	r.Harmless = release.Changes(harmless)
	var routes []any
	for _, host := range hosts {
		routes = append(routes, map[string]any{"gateways": []any{"*"}, "host": host})
	}
	r.Values = map[string]any{"fullnameOverride": fullName, "nameOverride": shortName, "routes": routes}
	if mayBeIstio {
		r.Repository = "istio"
	}
}
