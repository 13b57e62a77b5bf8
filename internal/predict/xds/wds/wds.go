// Package wds predicts the workloads, services and authorization policies that istiod sends in ambient mode.
// Every subscriber receives the same resources, so they are built once for each istiod revision.
//
// The rules are those of Istio's pilot/pkg/serviceregistry/ambient.
package wds

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// Config is the configuration of every ztunnel of one revision. It is read-only, and its lists are sorted by resource name.
type Config struct {
	Workloads      []*Workload
	Services       []*Service
	Authorizations []*Authorization

	idle           []*Workload // of idle pods, which send requests but are in no proxy's configuration
	cluster        string
	servicesByHost map[string][]*Service
	workloadsByIP  map[netip.Addr]*Workload
	global         []*Authorization
	byNamespace    map[string][]*Authorization
}

// configKey distinguishes copies of a View that share an AmbientIndex but have different policies.
type configKey struct{ policies *mesh.Policies }

// Of returns the configuration for a revision. It is empty if ambient mode is disabled.
func Of(view *mesh.View) *Config {
	if view.Ambient == nil {
		return &Config{}
	}
	return view.Ambient.Derived(configKey{view.Policies}, func() any { return build(view) }).(*Config)
}

type builder struct {
	*Config
	view              *mesh.View
	selectingServices selectorIndex[*Service]
	selectingPolicies selectorIndex[string]
	selectorPolicies  map[string][]string // resource names by namespace
	peers             peerAuthentications
}

func build(view *mesh.View) *Config {
	b := &builder{
		view: view, selectingServices: selectorIndex[*Service]{}, selectingPolicies: selectorIndex[string]{},
		selectorPolicies: map[string][]string{},
		Config: &Config{
			cluster: view.Cluster, servicesByHost: map[string][]*Service{},
			workloadsByIP: make(map[netip.Addr]*Workload, len(view.Ambient.Pods)), byNamespace: map[string][]*Authorization{},
		},
	}
	b.addAuthorizationPolicies()
	b.addPeerAuthentications()
	b.addWaypointPolicies()
	sortByName(b.Authorizations)
	b.addServices()
	b.addWorkloads()
	if view.SharesGlobalServices() {
		b.addClusters()
	}
	b.indexWorkloads()
	return b.Config
}

type resource interface{ ResourceName() string }

func sortByName[T resource](list []T) {
	slices.SortStableFunc(list, func(a, b T) int { return strings.Compare(a.ResourceName(), b.ResourceName()) })
}

func findByName[T resource](list []T, name string) (found T) {
	if i, ok := slices.BinarySearchFunc(list, name, func(r T, name string) int { return strings.Compare(r.ResourceName(), name) }); ok {
		return list[i]
	}
	return found
}

// Service returns a service, or nil.
func (c *Config) Service(namespace, hostname string) *Service {
	return findByName(c.Services, namespace+"/"+hostname)
}

// ServicesByHost returns the services of all namespaces that have a host name, oldest first.
func (c *Config) ServicesByHost(hostname string) []*Service { return c.servicesByHost[hostname] }

// WorkloadAt returns the workload with an address on the local network, or nil. Pods take precedence.
// Workloads on the host network share their node's address, so ztunnel does not look them up by address.
func (c *Config) WorkloadAt(ip netip.Addr) *Workload { return c.workloadsByIP[ip] }

// WorkloadOf returns a pod's workload, or nil if istiod does not watch the pod.
func (c *Config) WorkloadOf(pod *snapshot.Pod) *Workload {
	if pod.Idle {
		return findByName(c.idle, c.podUID(pod))
	}
	return findByName(c.Workloads, c.podUID(pod))
}

func (c *Config) podUID(pod *snapshot.Pod) string {
	return c.cluster + "//Pod/" + pod.Namespace + "/" + pod.Name
}

// PoliciesFor returns the mesh-wide, namespace-wide and listed policies of a workload, including dry-run policies.
// A listed policy that istiod does not send is skipped.
func (c *Config) PoliciesFor(w *Workload) []*Authorization {
	out := slices.Concat(c.global, c.byNamespace[w.Namespace])
	for _, name := range w.AuthorizationPolicies {
		if policy := findByName(c.Authorizations, name); policy != nil {
			out = append(out, policy)
		}
	}
	return out
}
