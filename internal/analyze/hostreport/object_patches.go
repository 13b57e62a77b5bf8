package hostreport

import (
	"hash/maphash"
	"slices"

	networking "istio.io/api/networking/v1alpha3"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

type configPatch = networking.EnvoyFilter_EnvoyConfigObjectPatch

// hasMatchingRemoval reports an EnvoyFilter that removes something from the configuration of a proxy.
// The prediction cannot show that, because no xDS resource remains to name the patch.
func (x *objectExplainer) hasMatchingRemoval(p *mesh.Proxy) bool {
	filter, isFilter := x.spec.(*networking.EnvoyFilter)
	if !isFilter || x.unread != nil || x.whyNotSelected(p, scope.EnvoyFilterPolicy{EnvoyFilter: filter}) != nil {
		return false
	}
	isRemoval := func(patch *configPatch) bool {
		return patch.GetPatch().GetOperation() == networking.EnvoyFilter_Patch_REMOVE && slices.Contains(filter.GetConfigPatches(), patch)
	}
	if !slices.ContainsFunc(filter.GetConfigPatches(), isRemoval) {
		return false
	}
	removes := func(inbound bool) bool { // a builder patches each shared resource only once
		builder := xds.New(x.view, x.follower.Sender(x.view).Scoper(), scope.NewRecorder())
		return slices.ContainsFunc(builder.MatchedPatches(p, inbound), isRemoval)
	}
	key := x.outboundKeyOf(p)
	if _, isKnown := x.outboundRemovals[key]; !isKnown {
		x.outboundRemovals[key] = removes(false)
	}
	return x.outboundRemovals[key] || p.Kind != mesh.RouterProxy && removes(true)
}

// outboundKey is equal for the scopes of different namespaces that are built from the same resources, as most are without Sidecars.
type outboundKey struct {
	scope.Key
	resources uint64
}

var resourcesSeed = maphash.MakeSeed()

func (x *objectExplainer) outboundKeyOf(p *mesh.Proxy) outboundKey {
	s := x.scopeOf(p)
	var resources maphash.Hash
	resources.SetSeed(resourcesSeed)
	for _, svc := range s.Services {
		maphash.WriteComparable(&resources, svc.Service)
		maphash.WriteComparable(&resources, len(svc.Ports))
	}
	for _, rule := range s.DependsOn() {
		maphash.WriteComparable(&resources, rule)
	}
	for _, filter := range dataplane.EnvoyFiltersOf(p) {
		maphash.WriteComparable(&resources, filter)
	}
	key := outboundKey{s.Key, resources.Sum64()}
	if p.Kind == mesh.SidecarProxy {
		key.Namespace = ""
	}
	return key
}
