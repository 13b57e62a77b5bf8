package sent

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	adminv3 "github.com/envoyproxy/go-control-plane/envoy/admin/v3"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/audit/result"
)

// Dump writes the messages as Envoy's /config_dump?include_eds answers.
func (c *Config) Dump(w io.Writer) error {
	clusters, listeners := &adminv3.ClustersConfigDump{}, &adminv3.ListenersConfigDump{}
	routes, endpoints, extensions := &adminv3.RoutesConfigDump{}, &adminv3.EndpointsConfigDump{}, &adminv3.EcdsConfigDump{}
	for _, xdsType := range result.Types {
		for _, m := range c.Messages[xdsType] {
			packed, err := anypb.New(m)
			if err != nil {
				_, name := Named(m)
				return fmt.Errorf("%s %s: %w", xdsType, name, err)
			}
			switch xdsType {
			case "cds":
				clusters.DynamicActiveClusters = append(clusters.DynamicActiveClusters, &adminv3.ClustersConfigDump_DynamicCluster{Cluster: packed})
			case "lds":
				_, name := Named(m)
				listeners.DynamicListeners = append(listeners.DynamicListeners, &adminv3.ListenersConfigDump_DynamicListener{
					Name: name, ActiveState: &adminv3.ListenersConfigDump_DynamicListenerState{Listener: packed},
				})
			case "rds":
				routes.DynamicRouteConfigs = append(routes.DynamicRouteConfigs, &adminv3.RoutesConfigDump_DynamicRouteConfig{RouteConfig: packed})
			case "eds":
				endpoints.DynamicEndpointConfigs = append(endpoints.DynamicEndpointConfigs, &adminv3.EndpointsConfigDump_DynamicEndpointConfig{EndpointConfig: packed})
			case "ecds":
				extensions.EcdsFilters = append(extensions.EcdsFilters, &adminv3.EcdsConfigDump_EcdsFilterConfig{EcdsFilter: packed})
			}
		}
	}
	dump := &adminv3.ConfigDump{}
	for _, m := range []proto.Message{clusters, endpoints, listeners, routes, extensions} {
		packed, err := anypb.New(m)
		if err != nil {
			return err
		}
		dump.Configs = append(dump.Configs, packed)
	}
	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(dump)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := json.Indent(&b, text, "", " "); err != nil {
		return err
	}
	_, err = b.WriteTo(w)
	return err
}
