package audit

import (
	"fmt"
	"io"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
)

// ConfigDump writes what istiod sends to one proxy of the mesh as its Envoy's
// /config_dump?include_eds would, and returns what is not in it.
func ConfigDump(w io.Writer, m *Mesh, of result.Proxy, filter sent.Filter) ([]result.Gap, error) {
	for _, view := range m.Views {
		for _, p := range view.Proxies {
			if p.Namespace != of.Namespace || p.Name != of.Name || view.Revision != of.Revision || p.ClusterName() != of.Cluster {
				continue
			}
			config, err := sent.NewSender(view).To(p)
			if err != nil {
				return nil, err
			}
			config.Keep(filter)
			return sortGaps(append(append(config.Gaps, m.Snapshot.AllGaps()...), m.Gaps...)), config.Dump(w)
		}
	}
	return nil, fmt.Errorf("proxy %s/%s was not found in the mesh", of.Namespace, of.Name)
}
