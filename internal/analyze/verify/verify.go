// Package verify compares predicted configuration with an Envoy config dump, a running proxy or istiod's xDS responses.
package verify

import (
	"fmt"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
)

// Actual is what one proxy really has.
type Actual struct {
	From string // for people: "config dump FILE", "istiod 1.31.0 at HOST:PORT"
	// NodeID is the proxy's own, "sidecar~10.0.0.1~web-0.shop~shop.svc.cluster.local";
	// empty: not told.
	NodeID string
	Istiod string // version of the istiod that sent it; empty: not told
	Bytes  bool   // the resources' bytes are those on the wire
	// Types has the resources of each type by name. A type that is not there was
	// not told, for the reason in NotTold if there is one.
	Types   map[string]map[string]*result.Resource
	NotTold map[string]string
	Notes   []string // what may explain a difference: warming, refused, draining
	// Messages are the listeners, route configurations, clusters and load assignments
	// themselves.
	Messages calls.Messages
	// Cluster is the CLUSTER_ID in the node metadata of a config dump, if any.
	Cluster string
	// Inactive has the rejected and warming resources of each type. Messages has only the versions that are in use.
	Inactive map[string][]result.VerifiedInactive

	inactiveNotes []string // the Notes that repeat Inactive
}

func newActual(from string) *Actual {
	return &Actual{From: from, Types: map[string]map[string]*result.Resource{}, NotTold: map[string]string{},
		Inactive: map[string][]result.VerifiedInactive{}}
}

// Proxy returns the namespace and name in the node's id; empty if it is not told.
func (a *Actual) Proxy() (namespace, name string) {
	words := strings.Split(a.NodeID, "~")
	if len(words) != 4 {
		return "", ""
	}
	i := strings.LastIndexByte(words[2], '.')
	if i < 0 {
		return "", ""
	}
	return words[2][i+1:], words[2][:i]
}

// add files a resource under its type.
func (a *Actual) add(xdsType string, r *result.Resource) {
	if a.Types[xdsType] == nil {
		a.Types[xdsType] = map[string]*result.Resource{}
	}
	if r != nil {
		a.Types[xdsType][r.Name] = r
	}
}

// keep files a message for who asks what becomes of calls.
func (a *Actual) keep(m proto.Message) {
	switch m := m.(type) {
	case *listenerv3.Listener:
		a.Messages.Listeners = append(a.Messages.Listeners, m)
	case *routev3.RouteConfiguration:
		a.Messages.Routes = append(a.Messages.Routes, m)
	case *clusterv3.Cluster:
		a.Messages.Clusters = append(a.Messages.Clusters, m)
	case *endpointv3.ClusterLoadAssignment:
		a.Messages.Assignments = append(a.Messages.Assignments, m)
	}
}

// note says once what may explain a difference.
func (a *Actual) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(a.Notes, text) {
		a.Notes = append(a.Notes, text)
	}
}

// inactive records a resource whose latest version is not in use.
func (a *Actual) inactive(xdsType string, r result.VerifiedInactive, note string) {
	a.note("%s", note)
	a.inactiveNotes = append(a.inactiveNotes, note)
	if !slices.Contains(a.Inactive[xdsType], r) {
		a.Inactive[xdsType] = append(a.Inactive[xdsType], r)
	}
}

// references are the names under which a resource asks for others, and its message.
type references struct {
	routes, extensions, endpoints []string
	message                       proto.Message
}

// takeApart makes the resource of a message of the xDS type. The name is the
// message's own if it is empty.
func takeApart(xdsType, name string, message *anypb.Any) (*result.Resource, references, error) {
	r := &result.Resource{Name: name, Bytes: int64(len(message.GetValue()))}
	var refs references
	own := func() string { return "" }
	into := func(m proto.Message) error {
		if err := message.UnmarshalTo(m); err != nil {
			return fmt.Errorf("%s %s: %w", xdsType, name, err)
		}
		refs.message = m
		return nil
	}
	var err error
	switch xdsType {
	case "lds":
		l := &listenerv3.Listener{}
		if err = into(l); err == nil {
			own = l.GetName
			r.Parts, refs.routes, refs.extensions = envoy.ListenerParts(l)
		}
	case "rds":
		rc := &routev3.RouteConfiguration{}
		if err = into(rc); err == nil {
			own = rc.GetName
			r.Parts = envoy.RouteParts(rc)
			r.Message = rc
		}
	case "cds":
		c := &clusterv3.Cluster{}
		if err = into(c); err == nil {
			own = c.GetName
			var eds string
			if r.Parts, eds = envoy.ClusterParts(c); eds != "" {
				refs.endpoints = []string{eds}
			}
		}
	case "eds":
		a := &endpointv3.ClusterLoadAssignment{}
		if err = into(a); err == nil {
			own = a.GetClusterName
			r.Parts = envoy.LoadAssignmentParts(a)
		}
	case "nds":
		r.Parts, err = envoy.NameTableParts(message.GetValue())
	}
	if r.Name == "" {
		r.Name = own()
	}
	return r, refs, err
}
