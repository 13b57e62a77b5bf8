// Package explain traces one request through the mesh and reports its outcome, the resources
// that cause it and verified fixes.
package explain

import (
	"cmp"
	"fmt"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/analyze/cause"
	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/predict/envoy"
	"github.com/mesh-audit/mesh-audit/internal/predict/sent"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
	"github.com/mesh-audit/mesh-audit/internal/trace/follow"
)

// explainer has what one explanation needs.
type explainer struct {
	mesh   *mesh.Mesh
	ways   *follow.Follower
	causes *cause.Finder
	caller *mesh.Proxy
	system dataplane.Source // set if the caller is the API server or Prometheus
	target Target
	host   string // full name of the service that is called; empty: it is none

	dependencies func() *dependency.Index // can be nil
}

// Question is a call, and what is known of it beside the mesh.
type Question struct {
	Target
	// Saw is what the caller's access log or client tells, "NC" or "503 UH"; empty:
	// nothing is known.
	Saw string
	// Dump is what the caller's proxy really has; nil: what istiod would send.
	Dump *calls.Messages
	// DumpNotes describe the resources in the dump that are rejected, warming or draining.
	DumpNotes []string
	// NoFix leaves out what would let the call through: it takes most of the time.
	NoFix bool
	// Refused asks Variants for calls, too, that policies refuse beside those that they admit.
	Refused bool
	// AssumeSecrets assumes that every TLS Secret exists, even if its manifest is misplaced.
	AssumeSecrets bool
}

// Answer is an explanation with the meshes that its fixes make.
type Answer struct {
	*result.Explanation
	Fixed []*snapshot.Snapshot // for each of Explanation.Fix

	explain func() (*Answer, error) // set if the causes are omitted; see WithCauses
}

// Call explains a call from the proxy of a pod. An error means that the proxy is not
// there, or that the model is at fault. The name of the pod can end in @CLUSTER.
// Without a namespace, the name can be kube-apiserver or prometheus.
func Call(m *mesh.Mesh, namespace, pod string, q Question) (*Answer, error) {
	return NewCalls(m).Explain(namespace, pod, q)
}

func (x *explainer) call(q Question, secrets *missingSecrets) (*Answer, error) {
	x.target = q.Target
	if cluster := x.clusterInQuestion(); cluster != "" {
		e, err := x.resource(cluster)
		return &Answer{Explanation: e}, err
	}
	if _, err := x.ways.Engine(x.caller); err != nil { // the causes need it, and the trace reuses it
		return nil, err
	}
	ends, err := x.trace()
	if err != nil {
		return nil, err
	}
	var predicted *result.Explanation
	if q.Dump != nil {
		predicted = x.outcome(ends)
		if err := x.ways.Replace(x.caller, *q.Dump); err != nil {
			return nil, err
		}
		if ends, err = x.trace(); err != nil {
			return nil, err
		}
	}
	out := x.answer(ends, q.NoFix || q.Dump != nil) // an edit changes what istiod sends, not what a dump has
	out.Outcome.Notes = append(out.Outcome.Notes, q.DumpNotes...)
	out.Saw = sighting(q.Saw, ends)
	x.addConnectionReuse(out.Saw, &ends[0])
	out.Why = append(x.runtimeLimits(q.Saw, ends), out.Why...)
	if predicted != nil && (predicted.Outcome.Status != out.Outcome.Status || predicted.Outcome.Flag != out.Outcome.Flag || predicted.Outcome.Works != out.Outcome.Works) {
		out.Predicted = &predicted.Outcome
	}
	secrets.qualify(out.Explanation, ends)
	return out, nil
}

// clusterInQuestion returns the target's cluster if a gateway is asked about a service without a scheme, and otherwise "".
// No client calls a gateway by the name of a service, so the question is whether the gateway can route to it.
func (x *explainer) clusterInQuestion() string {
	svc := x.serviceCalled()
	if svc == nil || x.caller.Kind != mesh.RouterProxy || x.target.Scheme != "" || len(svc.Ports) == 0 {
		return ""
	}
	return envoy.OutboundCluster(cmp.Or(x.target.Port, svc.Ports[0].Number), "", svc.Host)
}

// Calls explains many calls on one mesh, and reuses predictions between them.
type Calls struct {
	mesh       *mesh.Mesh
	ways       *follow.Follower // has the configurations that proxies share
	explaining *follow.Follower // has the complete predictions of the latest proxies; set on first use
	secrets    *missingSecrets  // set on first use

	dependencies *dependency.Index            // set on first use
	routed       map[string]requestsByBackend // by gateway
}

// NewCalls makes a Calls.
func NewCalls(m *mesh.Mesh) *Calls {
	return &Calls{mesh: m, ways: follow.New(m), routed: map[string]requestsByBackend{}}
}

func (c *Calls) dependencyIndex() *dependency.Index {
	if c.dependencies == nil {
		c.dependencies = dependency.New(c.mesh, nil)
	}
	return c.dependencies
}

// Explain is the function Call.
func (c *Calls) Explain(namespace, pod string, q Question) (*Answer, error) {
	c.explaining = c.withinLimit(c.explaining)
	x, err := explainerWith(c.mesh, c.explaining, namespace, pod)
	if err != nil {
		return nil, err
	}
	x.dependencies = c.dependencyIndex
	return x.call(q, c.secretsFor(q))
}

// maxKeptWork limits the complete predictions of a Follower to about 250 MB: 50 of them with 120 nodes, and fewer in a larger mesh.
const maxKeptWork = 10_000_000

// withinLimit returns a Follower, or a new one if it is nil or keeps too many predictions.
func (c *Calls) withinLimit(ways *follow.Follower) *follow.Follower {
	if ways == nil || ways.Work() > maxKeptWork {
		return follow.New(c.mesh)
	}
	return ways
}

func (c *Calls) secretsFor(q Question) *missingSecrets {
	if q.AssumeSecrets {
		return &missingSecrets{}
	}
	if c.secrets == nil {
		c.secrets = findMissingSecrets(c.mesh)
	}
	return c.secrets
}

func newExplainer(m *mesh.Mesh, namespace, pod string) (*explainer, error) {
	return explainerWith(m, follow.New(m), namespace, pod)
}

func explainerWith(m *mesh.Mesh, ways *follow.Follower, namespace, pod string) (*explainer, error) {
	x := &explainer{mesh: m, ways: ways, causes: cause.New(m, ways), caller: m.FindPod(namespace, pod)}
	if client := dataplane.SystemClient(pod); namespace == "" && client.Known() {
		x.system = ways.Network().SystemSource(client)
		x.caller = ways.Network().Pod(x.system).Proxy()
	}
	if x.caller == nil {
		return nil, fmt.Errorf("proxy %s/%s not found", namespace, pod)
	}
	if pod := x.pod(); pod.Ambient {
		x.caller = pod.Proxy() // has the revision that configures ztunnel
	}
	return x, nil
}

// blank is an explanation without an answer.
func (x *explainer) blank() *result.Explanation {
	out := &result.Explanation{
		APIVersion: result.APIVersion, Kind: result.KindExplainReport, Path: []result.Hop{},
		From: result.Caller{Namespace: x.caller.Namespace, Name: x.caller.Name, Kind: x.caller.Kind.String(), Cluster: x.caller.ClusterName()},
	}
	if x.caller.IsPlain() {
		out.From.Kind, out.From.Ambient = result.Pod, x.pod().Ambient
	}
	out.From.Name = cmp.Or(out.From.Name, string(x.system.System))
	return out
}

// config is what a proxy on the way is sent.
func (x *explainer) config(p *mesh.Proxy) *sent.Config {
	config, err := x.ways.Config(p)
	if err != nil {
		return &sent.Config{} // the call has told of it
	}
	return config
}
