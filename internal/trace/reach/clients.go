package reach

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/internal/resource/unseen"
	"github.com/mesh-audit/mesh-audit/internal/trace/calls"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// ClientKind is where a client runs, and how it is known.
type ClientKind int

// The kinds of clients.
const (
	Workload       ClientKind = iota // pods that exist in both meshes, with or without a sidecar
	GatewayClient                    // external clients of one gateway
	ExternalClient                   // external clients of a LoadBalancer or NodePort Service
	AnonymousPod                     // any pod without a sidecar that is not in the input
	NamedPrincipal                   // a service account that a policy names and that no pod in the input uses
	System                           // the API server, Prometheus or an ingress controller
)

// Client is a source of requests, as it appears in each mesh.
type Client struct {
	ID      int
	Kind    ClientKind
	Sources [2]dataplane.Source
	// Pods has one replica of a workload or gateway. A gateway can be missing from one mesh.
	Pods     [2]*dataplane.Pod
	Replicas int
	// Unconfirmed marks a NamedPrincipal that is a client only because of Options.MayExist.
	Unconfirmed bool

	alone   Set               // has only this client; built on first use
	sibling [2]*dataplane.Pod // a second replica, or nil
}

// Renamed reports whether the client's workload has a different name in the head mesh.
func (c *Client) Renamed() bool {
	return c.Kind == Workload && workloadOf(c.Pods[Base]) != workloadOf(c.Pods[Head])
}

// IsAssumed reports whether the client is an assumed sidecar. A Difference never has both assumed and other clients.
func (c *Client) IsAssumed() bool { return c.Pods[Head] != nil && unseen.IsSidecar(c.Pods[Head].Pod) }

// ClientOf returns a client for a workload that a comparison does not list. Its ID is 0.
func ClientOf(pods [2]*dataplane.Pod) *Client {
	return &Client{Pods: pods, Sources: [2]dataplane.Source{pods[Base].Source(), pods[Head].Source()}}
}

// StaysInMesh reports whether the client is a workload that has a sidecar or ztunnel in both meshes.
func (c *Client) StaysInMesh() bool {
	return c.Kind == Workload && c.Pods[Base].InMesh() && c.Pods[Head].InMesh()
}

// Request returns a request as the client sends it in one of the meshes.
func (c *Client) Request(r dataplane.Request, side int) dataplane.Request {
	return from(c.sourcesOf(&r)[side], r)
}

// sourcesOf returns the replica that sends a request in each mesh.
func (c *Client) sourcesOf(r *dataplane.Request) [2]dataplane.Source {
	if r.FromPeer && c.sibling[Head] != nil && c.isNamedBy(r.Host) {
		return [2]dataplane.Source{c.sibling[Base].Source(), c.sibling[Head].Source()}
	}
	return c.Sources
}

// IsOnly reports whether a host is the DNS name of the client's only pod.
func (c *Client) IsOnly(host string) bool { return c.sibling[Head] == nil && c.isNamedBy(host) }

func (c *Client) isNamedBy(host string) bool {
	label, _, _ := strings.Cut(host, ".")
	return c.Kind == Workload && (label == c.Pods[Head].Name || host == c.Pods[Head].PodHost())
}

// from replaces the source of a request, but keeps an address that the search has chosen.
func from(source dataplane.Source, r dataplane.Request) dataplane.Request {
	source.Address = cmp.Or(r.Source.Address, source.Address)
	r.Source = source
	return r
}

type workloadName struct{ namespace, name string }

func workloadOf(pod *dataplane.Pod) workloadName { return workloadName{pod.Namespace, pod.Workload()} }

func (c *Comparison) addClient(client *Client) *Client {
	client.ID = len(c.Clients)
	c.Clients = append(c.Clients, client)
	return client
}

// listClients pairs the pods of both meshes, and merges the replicas that are alike. Workloads that
// are added or removed are not clients, because they have no requests to compare. Gateways are.
func (c *Comparison) listClients() {
	type replicaKey struct {
		profiles   [2]dataplane.Profile
		attributes [2]uint64
		placements [2]uint64
	}
	known := map[replicaKey]*Client{}
	c.inputHas, c.accounts, c.sidecarIn = map[string]bool{}, map[[2]string]bool{}, map[string]*Client{}
	for _, pods := range c.pairPods() {
		var key replicaKey
		for side, pod := range pods {
			if pod != nil {
				key.profiles[side], key.attributes[side] = c.Networks[side].Profile(pod), pod.Attributes()
				key.placements[side] = c.Networks[side].Placement(pod)
			}
		}
		client := known[key]
		if client == nil {
			client = c.addPods(pods)
			known[key] = client
		} else if client.Kind == Workload && client.sibling[Head] == nil {
			client.sibling = pods
		}
		client.Replicas++
	}
	anonymous, external := dataplane.Source{Address: calls.Caller}, dataplane.Source{Address: calls.Caller, External: true}
	for anonymous.Cluster = range c.Networks[Base].Mesh.Snapshot.Clusters() {
		if anonymous.Cluster == "" || len(c.Networks[Head].Mesh.Snapshot.In(anonymous.Cluster).Namespaces) > 0 {
			c.anonymous = append(c.anonymous, c.addClient(&Client{Kind: AnonymousPod, Sources: [2]dataplane.Source{anonymous, anonymous}}))
		}
	}
	c.external = c.addClient(&Client{Kind: ExternalClient, Sources: [2]dataplane.Source{external, external}})
}

func (c *Comparison) addPods(pods [2]*dataplane.Pod) *Client {
	client := &Client{Pods: pods}
	for side := range pods {
		if client.Sources[side] = cmp.Or(pods[side], pods[1-side]).Source(); client.Sources[side].External {
			client.Kind, client.Sources[side].Address = GatewayClient, calls.Caller
		}
	}
	if client.IsAssumed() {
		c.assumed.Add(len(c.Clients))
	} else if client.StaysInMesh() {
		for _, namespace := range []string{"", pods[Head].Namespace} {
			c.sidecarIn[namespace] = cmp.Or(c.sidecarIn[namespace], client)
		}
	}
	return c.addClient(client)
}

// pairPods matches pods by name, then by workload, and then by the traits of renamed workloads.
func (c *Comparison) pairPods() (pairs [][2]*dataplane.Pod) {
	var unmatched [2][]*dataplane.Pod
	for side, network := range c.Networks {
		for _, pod := range network.Pods() {
			if !unseen.IsSidecar(pod.Pod) {
				c.inputHas[pod.Namespace] = true
				c.accounts[[2]string{pod.Namespace, cmp.Or(pod.ServiceAccount, "default")}] = true
			}
			var pair [2]*dataplane.Pod
			pair[side] = pod
			switch other := c.Networks[1-side].Pod(pod.Source()); {
			case pod.IsWaypoint(): // it only forwards requests
			case other != nil && !other.IsWaypoint() && other.IsGateway() == pod.IsGateway():
				if pair[1-side] = other; side == Head {
					pairs = append(pairs, pair)
				}
			case pod.IsGateway():
				pairs = append(pairs, pair)
			default:
				unmatched[side] = append(unmatched[side], pod)
			}
		}
	}
	predecessors := findPredecessors(unmatched)
	for _, pod := range unmatched[Head] {
		if predecessor := predecessors[workloadOf(pod)]; predecessor != nil {
			if predecessor.Cluster != pod.Cluster {
				sameCluster := dataplane.Source{Cluster: pod.Cluster, Namespace: predecessor.Namespace, Workload: predecessor.Workload()}
				predecessor = cmp.Or(c.Networks[Base].Pod(sameCluster), predecessor)
			}
			pairs = append(pairs, [2]*dataplane.Pod{predecessor, pod})
		}
	}
	return append(pairs, c.pairPrimaries(unmatched)...)
}

// traitsOf returns what a workload can keep when it is renamed, the most reliable trait first.
func traitsOf(pod *dataplane.Pod) (traits []string) {
	for _, target := range pod.Proxy().Targets {
		traits = append(traits, "service "+target.Service.Host)
	}
	if pod.ServiceAccount != "" && pod.ServiceAccount != "default" {
		traits = append(traits, "account "+pod.Namespace+"/"+pod.ServiceAccount)
	}
	traits = append(traits, "stem "+pod.Namespace+"/"+strings.TrimRight(pod.Workload(), "-.v0123456789"), "name "+pod.Workload())
	if app := cmp.Or(pod.Labels["app.kubernetes.io/name"], pod.Labels["app"]); app != "" && len(pod.Proxy().Targets) > 0 {
		traits = append(traits, "app "+pod.Namespace+"/"+app)
	}
	return traits
}

// findPredecessors matches an added workload with a removed one if only those two share a trait.
func findPredecessors(unmatched [2][]*dataplane.Pod) map[workloadName]*dataplane.Pod {
	var owners [2]map[string]*dataplane.Pod // by trait; nil if several workloads have it
	for side, pods := range unmatched {
		owners[side] = map[string]*dataplane.Pod{}
		for _, pod := range pods {
			for _, trait := range traitsOf(pod) {
				if owner, taken := owners[side][trait]; !taken {
					owners[side][trait] = pod
				} else if owner != nil && workloadOf(owner) != workloadOf(pod) {
					owners[side][trait] = nil
				}
			}
		}
	}
	predecessors := map[workloadName]*dataplane.Pod{}
	for _, pod := range unmatched[Head] {
		for _, trait := range traitsOf(pod) {
			if name := workloadOf(pod); predecessors[name] == nil && owners[Head][trait] != nil {
				predecessors[name] = owners[Base][trait]
			}
		}
	}
	return predecessors
}

type principalKey struct {
	identities [2]string
	proxy      *Client
}

// ParsePrincipal splits a SPIFFE ID. The account is empty if the ID does not have Istio's format.
func ParsePrincipal(id string) (namespace, account string) {
	_, rest, _ := strings.Cut(id, "/ns/")
	namespace, account, _ = strings.Cut(rest, "/sa/")
	namespace, _, _ = strings.Cut(namespace, "/") // Istio allows other segments before /sa/
	return namespace, account
}

// namedPrincipal returns the client for an identity that a policy of a destination names in one of the meshes.
// It returns nil if the input would contain the workload, if it existed.
func (c *Comparison) namedPrincipal(id string, side int, d *Destination) *Client {
	namespace, account := ParsePrincipal(id)
	proxy := cmp.Or(c.sidecarIn[d.Namespace], c.sidecarIn[""])
	if account == "" || c.accounts[[2]string{namespace, account}] || proxy == nil {
		return nil
	}
	unconfirmed := c.inputHas[namespace] || proxy.Pods[Base].Proxy().View.Whole || proxy.Pods[Head].Proxy().View.Whole
	fromWildcard := account == calls.Anything || strings.HasSuffix(account, "-")
	if unconfirmed && (side != Base || fromWildcard || c.options.MayExist == nil || !c.options.MayExist(namespace, account)) {
		return nil
	}
	key := principalKey{proxy: proxy}
	for side, pod := range proxy.Pods {
		key.identities[side] = pod.Proxy().View.Identity(namespace, account) // it follows a change of the trust domain
	}
	// The serviceAccounts field matches any trust domain, and its example has an arbitrary character in that place.
	domain, _, _ := strings.Cut(strings.TrimPrefix(id, "spiffe://"), "/")
	if len(domain) > 1 && !slices.Contains(key.identities[:], id) {
		key.identities = [2]string{id, id}
	}
	if c.principals[key] == nil {
		client := &Client{Kind: NamedPrincipal, Sources: proxy.Sources, Replicas: 1, Unconfirmed: unconfirmed}
		for side, identity := range key.identities {
			client.Sources[side].Principal, client.Sources[side].Address = identity, calls.Caller
		}
		c.principals[key] = c.addClient(client)
	}
	return c.principals[key]
}
