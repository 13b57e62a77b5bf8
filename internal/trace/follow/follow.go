// Package follow presents the paths of the data plane model proxy by proxy, together with the
// complete configuration of each proxy. It makes no routing decisions of its own.
package follow

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/scope"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Follower traces requests through one mesh. It is not safe for concurrent use.
type Follower struct {
	network *dataplane.Network
	senders map[*mesh.View]*sent.Sender
	engines map[*mesh.Proxy]*Engine
	configs map[*mesh.Proxy]*sent.Config
	work    int

	asked          map[*mesh.Proxy]int // calls of Exclusions
	exclusions     map[*mesh.Proxy][]scope.Exclusion
	keptExclusions int
}

// Engine is a proxy with its complete predicted configuration.
type Engine struct {
	*calls.Proxy
	Config *sent.Config
}

// New returns a Follower for a mesh.
func New(m *mesh.Mesh) *Follower { return FromAudit(m, nil) }

// FromAudit is like New, but reuses the messages that an audit of the mesh has retained.
func FromAudit(m *mesh.Mesh, computed *result.Audit) *Follower {
	return &Follower{
		network: dataplane.FromAudit(m, computed), senders: map[*mesh.View]*sent.Sender{},
		engines: map[*mesh.Proxy]*Engine{}, configs: map[*mesh.Proxy]*sent.Config{},
		asked: map[*mesh.Proxy]int{}, exclusions: map[*mesh.Proxy][]scope.Exclusion{},
	}
}

// Network returns the underlying model, for use within this module.
func (f *Follower) Network() *dataplane.Network { return f.network }

// Trace traces a request by name. Its source must be a pod or a gateway of the mesh.
func (f *Follower) Trace(r dataplane.Request) ([]End, error) {
	paths, err := f.network.Trace(r)
	return endsOf(paths), err
}

// Call traces a connection that starts at a proxy. The shares of the results add up to 1.
func (f *Follower) Call(p *mesh.Proxy, call calls.Call) ([]End, error) {
	return endsOf(f.network.TraceCall(p, "", call)), nil
}

// Engine predicts the complete configuration of a proxy, with the reason for each resource. This is
// expensive in a large mesh; Client and Server are not. An error indicates a bug in the model.
func (f *Follower) Engine(p *mesh.Proxy) (*Engine, error) {
	if p.IsPlain() {
		return &Engine{Proxy: f.Client(p), Config: &sent.Config{}}, nil
	}
	if known := f.engines[p]; known != nil {
		return known, nil
	}
	config, err := f.Sender(p.View).To(p)
	if err != nil {
		return nil, err
	}
	f.work += predictionCost * len(config.Resources.CDS)
	f.use(p, &Engine{Config: config, Proxy: f.network.NewEnvoy(p, calls.Messages{
		Listeners:   ofType[*listenerv3.Listener](config.Messages["lds"]),
		Routes:      ofType[*routev3.RouteConfiguration](config.Messages["rds"]),
		Clusters:    ofType[*clusterv3.Cluster](config.Messages["cds"]),
		Assignments: ofType[*endpointv3.ClusterLoadAssignment](config.Messages["eds"]),
		Extensions:  ofType[*corev3.TypedExtensionConfig](config.Messages["ecds"]),
	})})
	return f.engines[p], nil
}

// Replace makes traces use the given messages for a proxy. Engine.Config remains the prediction.
func (f *Follower) Replace(p *mesh.Proxy, has calls.Messages) error {
	e, err := f.Engine(p)
	if err != nil {
		return err
	}
	running := calls.New(has)
	running.Version, running.LacksRoutes = e.Version, true
	f.use(p, &Engine{Proxy: running, Config: e.Config})
	return nil
}

func (f *Follower) use(p *mesh.Proxy, e *Engine) {
	f.engines[p] = e
	f.network.SetEnvoy(p, e.Proxy)
}

// Sender returns the predictor for the proxies of one control plane.
func (f *Follower) Sender(view *mesh.View) *sent.Sender {
	if f.senders[view] == nil {
		f.senders[view] = sent.NewSender(view)
	}
	return f.senders[view]
}

// Client returns the outbound configuration of a sidecar, or the configuration of a gateway.
func (f *Follower) Client(p *mesh.Proxy) *calls.Proxy { return f.network.EnvoyOf(p, calls.Outbound) }

// Server returns the inbound configuration of a sidecar, or the configuration of a gateway.
func (f *Follower) Server(p *mesh.Proxy) (*calls.Proxy, error) {
	return f.network.EnvoyOf(p, calls.Inbound), nil
}

func ofType[M proto.Message](list []proto.Message) []M {
	out := make([]M, 0, len(list))
	for _, m := range list {
		if m, ok := m.(M); ok {
			out = append(out, m)
		}
	}
	return out
}
