package dataplane

import (
	"hash/maphash"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/injector"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// StartupProblem keeps a pod from starting, staying ready or joining the mesh. It ends every request from or to the pod.
type StartupProblem struct {
	Reason Reason
	Pod    *Pod
	Object result.Ref // the resource to change
	Field  string
	Cause  string // sentences without a final period
	Fix    string

	// environmental marks a problem that only some clusters have. It matters only if a change introduces it.
	environmental bool
}

// Certain reports whether the pod fails in every cluster.
func (p *StartupProblem) Certain() bool { return outcomes[p.Reason].disposition != Unknown }

// StartupKey identifies a workload's problem in any revision of a mesh.
type StartupKey struct {
	cluster, namespace, workload string
	reason                       Reason
}

// Key returns the identity of the problem. A problem of ztunnel or of a namespace is the same for all its workloads.
func (p *StartupProblem) Key() StartupKey {
	if p.Reason == ZtunnelUntrusted || p.Reason == ProxyOutOfMemory && p.Pod.Ambient {
		return StartupKey{cluster: p.Pod.Cluster, reason: p.Reason}
	}
	if p.Object.Kind == "Namespace" {
		return StartupKey{cluster: p.Pod.Cluster, namespace: p.Pod.Namespace, reason: p.Reason}
	}
	return StartupKey{p.Pod.Cluster, p.Pod.Namespace, p.Pod.Workload(), p.Reason}
}

// startupChecks each return a problem of a pod in the mesh, or nil.
var startupChecks = []func(*Network, *Pod) *StartupProblem{
	(*Network).checkInjection,
	(*Network).checkLimitRanges,
	(*Network).checkQuotas,
	(*Network).checkPodSecurity,
	(*Network).checkInitContainers,
	(*Network).checkProxyDNS,
	(*Network).checkSidecarProbes,
	(*Network).checkZtunnel,
	(*Network).checkAmbientProbes,
	(*Network).checkMemory,
	(*Network).checkRootCertificate,
}

// startupState is shared by the Networks of all clusters.
type startupState struct {
	memory     memoryCache
	problems   map[*snapshot.Pod][]*StartupProblem
	rejections map[injectionKey]*injector.Rejection
	cni        map[*snapshot.Snapshot]bool // see installsCNI
	checking   bool                        // all pods are assumed to run, as they are while a check traces a request
	// ignored is not nil during a comparison. See CompareStartup.
	ignored map[StartupKey]bool

	rootCertificates map[objectName]bool // by cluster and namespace; see HasRootCertificate
}

func newStartupState() *startupState {
	return &startupState{
		cni: map[*snapshot.Snapshot]bool{}, rootCertificates: map[objectName]bool{},
		problems: map[*snapshot.Pod][]*StartupProblem{}, rejections: map[injectionKey]*injector.Rejection{},
	}
}

// StartupProblems returns the problems that a new replica of a pod would have.
func (n *Network) StartupProblems(pod *Pod) []*StartupProblem {
	if !pod.InMesh() || n.startup.checking {
		return nil
	}
	problems, known := n.startup.problems[pod.Pod]
	if !known {
		n.startup.checking = true
		for _, check := range startupChecks {
			if problem := check(n.In(pod.Cluster), pod); problem != nil {
				problem.Pod, problems = pod, append(problems, problem)
			}
		}
		n.startup.checking, n.startup.problems[pod.Pod] = false, problems
	}
	return problems
}

// CompareStartup makes traces apply every start-up problem other than the ignored ones. By default, traces apply no problems
// to a pod that is known to be ready, and none that depend on the environment. Call it before the first trace.
func (n *Network) CompareStartup(ignored map[StartupKey]bool) { n.startup.ignored = ignored }

// IgnoreStartup makes traces assume that every pod runs. Call it before the first trace.
func (n *Network) IgnoreStartup() { n.startup.checking = true }

// ObservedReady reports whether a cluster has reported the pod as ready.
func (p *Pod) ObservedReady() bool {
	return p.Ready && !p.Assumed && p.Annotations[snapshot.AssumedAnnotation] == ""
}

// startupProblem returns the problem that traces apply to a pod, or nil.
func (n *Network) startupProblem(pod *Pod) *StartupProblem {
	if pod == nil || n.startup.ignored == nil && pod.ObservedReady() {
		return nil
	}
	for _, p := range n.StartupProblems(pod) {
		if n.startup.ignored != nil && !n.startup.ignored[p.Key()] || n.startup.ignored == nil && !p.environmental {
			return p
		}
	}
	return nil
}

func (n *Network) startupDigest(pod *Pod) uint64 {
	if p := n.startupProblem(pod); p != nil {
		return maphash.Comparable(seed, p.Reason)
	}
	return 0
}

// applyStartup records a pod's problem in a step, and reports whether it ends the request.
// ztunnel needs a certificate only for a tunnel.
func (n *Network) applyStartup(step *Step, pod *Pod, tunneled bool) (ends bool) {
	p := n.startupProblem(pod)
	if p == nil || p.Reason == ZtunnelUntrusted && !tunneled {
		return false
	}
	if step.Startup = p; !p.Certain() {
		step.doubt = p.Reason
		return false
	}
	step.Object = p.Object
	return true
}

// Definition returns the resource that defines a pod, and the path of one of the pod's fields in that resource.
func (p *Pod) Definition(field string) (result.Ref, string) {
	kind, name := mesh.OwnerOf(p.Pod)
	w := p.home.Snapshot.FindWorkload(snapshot.Key{Kind: kind, Namespace: p.Namespace, Name: name})
	switch {
	case w == nil:
		return p.Ref(), field
	case kind == "CronJob":
		return w.Ref(), "spec.jobTemplate.spec.template." + field
	}
	return w.Definition(), "spec.template." + field
}
