// Package sent returns the complete Envoy configuration of one proxy. A mesh-wide prediction normally keeps
// only names, sizes and digests.
package sent

import (
	"fmt"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/xds"
)

// Config is all that one proxy gets.
type Config struct {
	// Messages are sorted by name within their type (result.Types). Envoy gets no
	// name tables, so there are none here.
	Messages map[string][]proto.Message
	// Resources are what a report has of them: with the reasons, which are indexes
	// into Reasons.
	Resources result.Resources
	Reasons   []result.Reason
	Gaps      []result.Gap
}

// Sender predicts what the proxies of one istiod revision are sent, one at a time.
// What they are in scope of is found out once for all. It is not safe for use by
// several goroutines.
type Sender struct {
	view   *mesh.View
	scoper *scope.Scoper
	rec    *scope.Recorder
}

// NewSender makes a Sender.
func NewSender(view *mesh.View) *Sender {
	rec := scope.NewRecorder()
	return &Sender{view: view, scoper: scope.NewScoper(view, rec), rec: rec}
}

// TurnedAway is what gates keep from a proxy, of the names that are asked about.
func TurnedAway(p *mesh.Proxy, about func(subject string) bool) []scope.Exclusion {
	rec := scope.NewExplainRecorder(about)
	xds.NewForExclusions(p.View, rec).Project([]*mesh.Proxy{p}, func(int) {})
	return rec.Exclusions()
}

// Scoper tells what the proxies see of the mesh.
func (s *Sender) Scoper() *scope.Scoper { return s.scoper }

// To predicts what istiod sends to a proxy. An error is a fault of the model: it has a
// resource without its message.
func (s *Sender) To(p *mesh.Proxy) (*Config, error) {
	return s.send(p, func(b *xds.Builder, out *Config) {
		projection := b.Project([]*mesh.Proxy{p}, func(int) {})
		alone := &result.Audit{Scopes: []result.Scope{projection.Scopes[0].Scope}}
		out.Resources, out.Gaps = alone.Resolve(&projection.Scopes[0].Groups[0].Group), projection.Gaps
	})
}

// Inbound predicts only what a sidecar has for the calls that come to its workload.
func (s *Sender) Inbound(p *mesh.Proxy) (*Config, error) {
	return s.send(p, func(b *xds.Builder, out *Config) { out.Resources = b.Inbound(p) })
}

func (s *Sender) send(p *mesh.Proxy, build func(*xds.Builder, *Config)) (*Config, error) {
	kept := map[string]map[string][]proto.Message{}
	builder := xds.New(s.view, s.scoper, s.rec)
	builder.Keep(func(m proto.Message) {
		xdsType, name := Named(m)
		if kept[xdsType] == nil {
			kept[xdsType] = map[string][]proto.Message{}
		}
		kept[xdsType][name] = append(kept[xdsType][name], m)
	})
	out := &Config{Messages: map[string][]proto.Message{}}
	build(builder, out)
	out.Reasons = s.rec.Reasons()
	for _, xdsType := range result.Types {
		if xdsType == "nds" {
			continue
		}
		for _, r := range *out.Resources.Of(xdsType) {
			m := measured(kept[xdsType][r.Name], r.Bytes)
			if m == nil {
				return nil, fmt.Errorf("mesh-audit could not generate the Envoy configuration for %s resource %s of proxy "+
					"%s/%s", xdsType, r.Name, p.Namespace, p.Name)
			}
			out.Messages[xdsType] = append(out.Messages[xdsType], m)
		}
	}
	return out, nil
}

// measured is the message of a resource among all that were built with its name: several
// services of one host each make one, and the first counts. nil: there is none.
func measured(list []proto.Message, bytes int64) proto.Message {
	for _, m := range list {
		if int64(proto.Size(m)) == bytes {
			return m
		}
	}
	if len(list) == 0 {
		return nil
	}
	return list[len(list)-1]
}

// Message is the resource of a type and name, or the part of it that a report has by that
// name: a virtual host, or the filter chain with a match (envoy.PartMatch). nil: there is
// none.
func (c *Config) Message(xdsType, name string, part *string) proto.Message {
	i, found := slices.BinarySearchFunc(c.Messages[xdsType], name, func(m proto.Message, name string) int {
		_, has := Named(m)
		return strings.Compare(has, name)
	})
	if !found {
		return nil
	}
	return Part(c.Messages[xdsType][i], part)
}

// Part returns a virtual host or a filter chain of a resource, as Config.Message does.
func Part(whole proto.Message, part *string) proto.Message {
	if part == nil {
		return whole
	}
	switch m := whole.(type) {
	case *listenerv3.Listener:
		for _, chain := range m.GetFilterChains() {
			if envoy.PartMatch(m, chain) == *part {
				return chain
			}
		}
		if chain := m.GetDefaultFilterChain(); chain != nil && *part == "default" { // see package chainparts
			return chain
		}
	case *routev3.RouteConfiguration:
		for _, vh := range m.GetVirtualHosts() {
			if vh.GetName() == *part {
				return vh
			}
		}
	}
	return nil
}

// Named gives a message's type and name.
func Named(m proto.Message) (xdsType, name string) {
	switch m := m.(type) {
	case *listenerv3.Listener:
		return "lds", m.GetName()
	case *routev3.RouteConfiguration:
		return "rds", m.GetName()
	case *clusterv3.Cluster:
		return "cds", m.GetName()
	case *endpointv3.ClusterLoadAssignment:
		return "eds", m.GetClusterName()
	case *corev3.TypedExtensionConfig:
		return "ecds", m.GetName()
	}
	return "", ""
}
