package verify

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	adminv3 "github.com/envoyproxy/go-control-plane/envoy/admin/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

func (d *Dump) listeners(list []*adminv3.ListenersConfigDump_DynamicListener) error {
	d.actual.add("lds", nil)
	for _, l := range list {
		if failed := l.GetErrorState(); failed != nil && l.GetName() != "" {
			d.refused("lds", l.GetName(), failed)
		} else if failed != nil && !slices.ContainsFunc(list, func(other *adminv3.ListenersConfigDump_DynamicListener) bool {
			return other.GetName() != "" && other.GetErrorState().GetDetails() == failed.GetDetails()
		}) { // an entry without a name usually repeats an error
			d.refused("lds", "", failed)
		}
		state := l.GetActiveState()
		switch {
		case l.GetWarmingState().GetListener() != nil:
			d.warming("lds", l.GetName(), "its routes, secrets or extensions")
			if state == nil {
				r, _, err := takeApart("lds", l.GetName(), l.GetWarmingState().GetListener())
				if err != nil {
					return err
				}
				d.actual.add("lds", r)
			}
		case state == nil && l.GetDrainingState() != nil:
			d.actual.note("listener %s is draining after a recent removal", l.GetName())
		}
		if state.GetListener() == nil {
			continue
		}
		if err := d.take("lds", l.GetName(), state.GetListener()); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dump) routes(list []*adminv3.RoutesConfigDump_DynamicRouteConfig) error {
	d.actual.add("rds", nil)
	for _, r := range list {
		if failed := r.GetErrorState(); failed != nil {
			d.refused("rds", "", failed)
		}
		if r.GetRouteConfig() == nil {
			continue
		}
		if err := d.take("rds", "", r.GetRouteConfig()); err != nil {
			return err
		}
	}
	return nil
}

// addClusters takes the clusters that are active, and those that still warm up.
func (d *Dump) addClusters(active, warming []*adminv3.ClustersConfigDump_DynamicCluster) error {
	d.clusters = true
	d.actual.add("cds", nil)
	for i, c := range slices.Concat(warming, active) {
		if failed := c.GetErrorState(); failed != nil {
			d.refused("cds", "", failed)
		}
		if c.GetCluster() == nil {
			continue
		}
		r, refs, err := takeApart("cds", "", c.GetCluster())
		if err != nil {
			return err
		}
		if i < len(warming) {
			d.warming("cds", r.Name, "its endpoints or secrets")
		} else {
			d.actual.keep(refs.message)
		}
		for _, name := range refs.endpoints {
			d.edsNames[name] = true
		}
		d.actual.add("cds", r)
	}
	return nil
}

func (d *Dump) endpoints(list []*adminv3.EndpointsConfigDump_DynamicEndpointConfig) error {
	d.actual.add("eds", nil)
	for _, e := range list {
		if e.GetEndpointConfig() == nil {
			continue
		}
		r, _, err := takeApart("eds", "", e.GetEndpointConfig())
		if err != nil {
			return err
		}
		d.assignments[r.Name] = e.GetEndpointConfig()
	}
	return nil
}

func (d *Dump) extensions(list []*adminv3.EcdsConfigDump_EcdsFilterConfig) error {
	d.actual.add("ecds", nil)
	for _, e := range list {
		config := &corev3.TypedExtensionConfig{}
		if e.GetEcdsFilter() == nil || e.GetEcdsFilter().UnmarshalTo(config) != nil {
			continue
		}
		if err := d.take("ecds", config.GetName(), e.GetEcdsFilter()); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dump) take(xdsType, name string, message *anypb.Any) error {
	r, refs, err := takeApart(xdsType, name, message)
	if err != nil {
		return err
	}
	d.actual.add(xdsType, r)
	d.actual.keep(refs.message)
	return nil
}

var resourceNames = map[string]string{"lds": "listener", "rds": "route configuration", "cds": "cluster"}

// refused records an update that Envoy did not accept. If name is empty, it comes from the rejected resource.
func (d *Dump) refused(xdsType, name string, failed *adminv3.UpdateFailureState) {
	if r, _, err := takeApart(xdsType, name, failed.GetFailedConfiguration()); err == nil {
		name = r.Name
	}
	details := cmp.Or(failed.GetDetails(), "no details")
	d.actual.inactive(xdsType, result.VerifiedInactive{Name: name, State: "rejected", Detail: details},
		"Envoy rejected an update of "+strings.TrimSpace(resourceNames[xdsType]+" "+name)+": "+details)
}

// warming records a resource that Envoy does not use until it has received what the resource depends on.
func (d *Dump) warming(xdsType, name, dependencies string) {
	detail := "Envoy is waiting for " + dependencies
	d.actual.inactive(xdsType, result.VerifiedInactive{Name: name, State: "warming", Detail: detail},
		resourceNames[xdsType]+" "+name+" is warming: "+detail)
}

// Actual ends the collection.
func (d *Dump) Actual() *Actual {
	a := d.actual
	a.NotTold["wds"] = "Envoy's config dump does not include workloads (WDS); use --xds"
	a.NotTold["nds"] = "Envoy's config dump does not include the DNS name table (NDS), which is stored in the Istio agent"
	if a.Types["eds"] == nil {
		a.NotTold["eds"] = "the dump has no endpoints; use /config_dump?include_eds"
	}
	for _, name := range slices.Sorted(maps.Keys(d.assignments)) {
		if d.clusters && !d.edsNames[name] {
			continue // of a cluster that resolves by DNS
		}
		if r, refs, err := takeApart("eds", name, d.assignments[name]); err == nil {
			a.add("eds", r)
			a.keep(refs.message)
		}
	}
	return a
}
