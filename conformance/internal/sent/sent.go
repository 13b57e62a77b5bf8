// Package sent stores each proxy's generated configuration in files, for request tracing.
package sent

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	cluster "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpoint "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listener "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	route "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/conformance/internal/calls"
)

// Proxy is one proxy with what it was sent.
type Proxy struct {
	Name      string // namespace/pod
	Kind      string // sidecar or router
	Addresses []string
	Identity  string // URI SAN of its certificate
	// Resources is a DeltaDiscoveryResponse with those of all types.
	Resources []byte
	// Bootstrap is Envoy's bootstrap configuration as JSON. It can be empty.
	Bootstrap string
}

// Write puts a proxy into a file of its own.
func (p *Proxy) Write(dir string) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	file, err := os.CreateTemp(dir, "*.json")
	if err != nil {
		return err
	}
	if _, err := file.Write(text); err != nil {
		file.Close()
		return err
	}
	return file.Close()
}

// Read reads all proxies of a folder.
func Read(dir string) ([]*Proxy, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.json"))
	if err != nil {
		return nil, err
	}
	out := make([]*Proxy, len(files))
	for i, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		out[i] = &Proxy{}
		if err := json.Unmarshal(text, out[i]); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}
	return out, nil
}

// Messages decodes what the proxy was sent.
func (p *Proxy) Messages() (*calls.Messages, error) {
	all := &discovery.DeltaDiscoveryResponse{}
	if err := proto.Unmarshal(p.Resources, all); err != nil {
		return nil, err
	}
	return Messages(all.Resources)
}

// spoken are the types that say something of calls.
var spoken = []string{
	"envoy.config.listener.v3.Listener", "envoy.config.route.v3.RouteConfiguration",
	"envoy.config.cluster.v3.Cluster", "envoy.config.endpoint.v3.ClusterLoadAssignment",
}

// Messages decodes resources; types that say nothing of calls are passed over. Routes
// get their place as name, so that two answers can be compared.
func Messages(resources []*discovery.Resource) (*calls.Messages, error) {
	m := &calls.Messages{}
	for _, r := range resources {
		if !slices.Contains(spoken, strings.TrimPrefix(r.Resource.GetTypeUrl(), "type.googleapis.com/")) {
			continue
		}
		one, err := r.Resource.UnmarshalNew()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", r.Name, err)
		}
		switch one := one.(type) {
		case *listener.Listener:
			m.Listeners = append(m.Listeners, one)
		case *route.RouteConfiguration:
			number(one)
			m.Routes = append(m.Routes, one)
		case *cluster.Cluster:
			m.Clusters = append(m.Clusters, one)
		case *endpoint.ClusterLoadAssignment:
			m.Assignments = append(m.Assignments, one)
		}
	}
	return m, nil
}

func number(rc *route.RouteConfiguration) {
	for _, vh := range rc.VirtualHosts {
		for i, r := range vh.Routes {
			r.Name = strconv.Itoa(i)
		}
	}
}
