package accept

import (
	"cmp"
	"slices"
	"strings"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
)

// FollowAssumedGateways returns copies of the files in which a client that no longer exists stands for the assumed gateways.
// Their names and namespaces are guesses, which change with the input and between releases. head can be nil.
func FollowAssumedGateways(files []*File, d *result.Diff, head *snapshot.Snapshot) (followed []*File) {
	isAssumed := func(c result.CallChange) bool { return c.From.AssumedGateway }
	if head == nil || len(files) == 0 || !slices.ContainsFunc(d.Calls, isAssumed) {
		return files
	}
	clients, groups := knownClients(d, head), d.ClientsByGroup()
	isGone := func(pattern string) bool {
		isClient := slices.ContainsFunc(clients, func(client string) bool { return matchesClient(pattern, client) })
		return !isClient && pattern != potentialClients
	}
	for _, f := range files {
		copied := *f
		copied.Requests = slices.Clone(f.Requests)
		hosts := map[string]string{} // the current host of each renamed gateway Service
		for i, r := range f.Requests {
			gone := slices.DeleteFunc(slices.Clone(r.From), func(pattern string) bool { return !isGone(pattern) })
			for j := 0; len(gone) > 0 && j < len(d.Calls); j++ {
				c := &d.Calls[j]
				isRenamed := isServiceOf(r.Host, gone...) && isServiceOf(hostOf(c), c.From.Namespace+"/"+c.From.Workload)
				if c.From.AssumedGateway && (hostOf(c) == r.Host || isRenamed && c.Call.Port == r.Port) {
					hosts[r.Host] = hostOf(c)
					copied.Requests[i].From = slices.Concat(copied.Requests[i].From, groups[c.ClientGroup].Clients)
				}
			}
		}
		for i, r := range f.Requests {
			copied.Requests[i].Host = cmp.Or(hosts[r.Host], r.Host)
		}
		followed = append(followed, &copied)
	}
	return followed
}

func knownClients(d *result.Diff, head *snapshot.Snapshot) (names []string) {
	for _, group := range d.ClientGroups {
		names = append(names, group.Clients...)
	}
	for i := range d.Gone {
		names = append(names, d.Gone[i].WorkloadName())
	}
	for i := range head.Pods {
		_, owner := mesh.OwnerOf(&head.Pods[i])
		names = append(names, head.Pods[i].Namespace+"/"+owner)
	}
	return names
}

// isServiceOf reports whether a host is the Service of one of some gateways. It is then the host of their TCP connections.
func isServiceOf(host string, gateways ...string) bool {
	service, _, isService := strings.Cut(host, ".svc.")
	name, namespace, _ := strings.Cut(service, ".")
	return isService && slices.ContainsFunc(gateways, func(pattern string) bool { return matchesClient(pattern, namespace+"/"+name) })
}
