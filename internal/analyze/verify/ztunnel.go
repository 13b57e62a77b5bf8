package verify

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds/wds"
)

// addressTypeURL is ztunnel's WDS type. Envoy proxies subscribe to the workloads only.
const addressTypeURL = "type.googleapis.com/istio.workload.Address"

// addZtunnel reads the resource names and the policies' actions in ztunnel's /config_dump (ztunnel src/state.rs).
func (d *Dump) addZtunnel(text []byte) error {
	var dump struct {
		Workloads []struct{ UID string }
		Services  []struct{ Namespace, Hostname string }
		Policies  []struct{ Namespace, Name, Action string }
	}
	if err := json.Unmarshal(text, &dump); err != nil {
		return fmt.Errorf("not a ztunnel config dump: %w", err)
	}
	d.actual.add("wds", nil)
	d.actual.add("wads", nil)
	for _, w := range dump.Workloads {
		d.actual.add("wds", &result.Resource{Name: w.UID})
	}
	for _, s := range dump.Services {
		d.actual.add("wds", &result.Resource{Name: s.Namespace + "/" + s.Hostname})
	}
	for _, p := range dump.Policies {
		policy := &result.Resource{Name: p.Namespace + "/" + p.Name}
		if p.Action != "" {
			policy.Message = &wds.Authorization{Deny: strings.EqualFold(p.Action, "deny")}
		}
		d.actual.add("wads", policy)
	}
	return nil
}
