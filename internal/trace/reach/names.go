package reach

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// Name returns the name under which reports list the client: NAMESPACE/WORKLOAD, with @CLUSTER in a multicluster mesh.
func (c *Client) Name() string {
	switch c.Kind {
	case AnonymousPod:
		return result.PodsWithoutProxy
	case ExternalClient:
		return result.ExternalClients
	case System:
		return string(c.Sources[Head].System)
	case NamedPrincipal:
		namespace, account := ParsePrincipal(c.Sources[Head].Principal)
		return namespace + "/sa/" + account
	default:
		return WorkloadName(cmp.Or(c.Pods[Head], c.Pods[Base]))
	}
}

// WorkloadName returns the name of a pod's workload in reports.
func WorkloadName(pod *dataplane.Pod) string {
	return pod.Namespace + "/" + result.InCluster(pod.Workload(), pod.Proxy().ClusterName())
}

// Names are the names of a set of clients. Equal sets share one read-only value.
type Names struct {
	All      []string // sorted
	Patterns []string // see result.ClientGroup
	Except   []string // likewise
	namer    *namer
}

// maxListed is the largest number of workloads that are clearer by name than as a pattern.
const maxListed = 3

type namer struct {
	ofClient    []string // by ID
	inMesh      map[string]bool
	inNamespace map[string]int // the number of names in inMesh
	bySet       map[string]*Names
}

// NameOf is like Client.Name, but does not build the name again.
func (c *Comparison) NameOf(id int) string { return c.namer().ofClient[id] }

func (c *Comparison) namer() *namer {
	if c.names == nil {
		c.names = &namer{inMesh: map[string]bool{}, inNamespace: map[string]int{}, bySet: map[string]*Names{}}
	}
	n := c.names
	for _, client := range c.Clients[len(n.ofClient):] { // the search adds clients
		name := client.Name()
		if n.ofClient = append(n.ofClient, name); client.Kind == Workload && client.Pods[Head].InMesh() && !n.inMesh[name] {
			n.inMesh[name] = true
			n.inNamespace[client.Pods[Head].Namespace]++
		}
	}
	return n
}

// Names returns the names of some clients, together with other names.
func (c *Comparison) Names(clients Set, others ...string) *Names {
	n, key := c.namer(), fmt.Sprint(others, clients.key())
	if n.bySet[key] == nil {
		names := slices.Grow(slices.Clone(others), clients.CountIn(clients))
		for id := range clients.All {
			names = append(names, n.ofClient[id])
		}
		n.bySet[key] = n.summarize(names)
	}
	return n.bySet[key]
}

func (n *namer) summarize(all []string) *Names {
	slices.Sort(all)
	names := &Names{All: slices.Compact(all), namer: n}
	var meshed []string // the patterns for the names in the mesh
	total := 0
	for rest := names.All; len(rest) > 0; { // one namespace at a time
		namespace, _, _ := strings.Cut(rest[0], "/")
		prefix, start := namespace+"/", len(meshed)
		for more := true; more; more = len(rest) > 0 && strings.HasPrefix(rest[0], prefix) {
			if n.inMesh[rest[0]] {
				meshed, total = append(meshed, rest[0]), total+1
			} else {
				names.Patterns = append(names.Patterns, rest[0])
			}
			rest = rest[1:]
		}
		if count := len(meshed) - start; count == n.inNamespace[namespace] && count > maxListed {
			meshed = append(meshed[:start], prefix+"*")
		}
	}
	if total == len(n.inMesh) && total > maxListed {
		meshed = []string{"*"}
	}
	names.Patterns = append(names.Patterns, meshed...)
	if missing := len(n.inMesh) - total; total == len(names.All) && total > maxListed && missing <= maxListed {
		for name := range n.inMesh {
			if _, found := slices.BinarySearch(names.All, name); !found {
				names.Except = append(names.Except, name)
			}
		}
	}
	slices.Sort(names.Except)
	slices.Sort(names.Patterns)
	names.Patterns = slices.Clone(slices.Compact(names.Patterns))
	return names
}

// Union returns the names that are in either set.
func (n *Names) Union(other *Names) *Names {
	if n == other {
		return n
	}
	return n.namer.summarize(slices.Concat(n.All, other.All))
}

// ClientGroups adds lists of clients to a report, each only once.
type ClientGroups struct {
	diff    *result.Diff
	byValue map[*Names]string
	byText  map[string]string
}

// NewClientGroups returns the groups of a report.
func NewClientGroups(d *result.Diff) *ClientGroups {
	g := &ClientGroups{diff: d, byValue: map[*Names]string{}, byText: map[string]string{}}
	for _, group := range d.ClientGroups {
		g.byText[strings.Join(group.Patterns, "\n")] = group.ID
	}
	return g
}

// ID returns the identifier of a group, and adds the group if it is new.
func (g *ClientGroups) ID(names *Names) string {
	if g.byValue[names] == "" {
		text := strings.Join(names.Patterns, "\n")
		if g.byText[text] == "" {
			g.byText[text] = "c" + strconv.Itoa(len(g.diff.ClientGroups)+1)
			g.diff.ClientGroups = append(g.diff.ClientGroups, result.ClientGroup{
				ID: g.byText[text], Clients: names.All, Patterns: names.Patterns, Except: names.Except,
			})
		}
		g.byValue[names] = g.byText[text]
	}
	return g.byValue[names]
}

// IsSystemPod reports whether the client is a pod of Kubernetes or of istiod. Those do not call applications.
func (c *Client) IsSystemPod() bool {
	if c.Kind != Workload || slices.ContainsFunc(c.Pods[:], (*dataplane.Pod).InMesh) {
		return false
	}
	pod := c.Pods[Head]
	return pod.Namespace == "kube-system" || pod.Namespace == pod.Proxy().View.RootNamespace
}
