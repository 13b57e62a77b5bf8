package verdict

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/mesh-audit/mesh-audit/internal/analyze/dependency"
	"github.com/mesh-audit/mesh-audit/internal/load/input"
	"github.com/mesh-audit/mesh-audit/internal/load/overlay"
	"github.com/mesh-audit/mesh-audit/internal/load/render"
	"github.com/mesh-audit/mesh-audit/internal/load/render/source"
	"github.com/mesh-audit/mesh-audit/internal/model/mesh"
	"github.com/mesh-audit/mesh-audit/internal/resource/edits"
	"github.com/mesh-audit/mesh-audit/internal/resource/livecluster"
	"github.com/mesh-audit/mesh-audit/internal/resource/snapshot"
	"github.com/mesh-audit/mesh-audit/internal/trace/dataplane"
)

// affectedEarlyJobs returns the early Jobs whose requests might fail only because their release is not applied yet.
// It derives each Job's mesh from the head, and inspects only the Job's own requests, which costs much less than a comparison.
func (o Options) affectedEarlyJobs(read *input.Pair) []render.EarlyJob {
	hasOneCluster := read.HasSnapshots() && len(read.Head.Snapshot.Remotes) == 0 // overlay.Take edits only one
	if !hasOneCluster || edits.NoShortcuts {
		return read.EarlyJobs
	}
	base, head := overlay.AssumeReady(read.Base.Snapshot, read.Head.Snapshot)
	d := deployment{base: o.endOf(base), head: o.endOf(head), declared: map[dependency.Client][]dependency.Record{}}
	d.head.dependencies = d.head.dependencies.Without(o.inherited)
	for _, need := range dependency.NewNeeds(d.base.dependencies, d.head.dependencies) {
		for _, r := range need.Any {
			d.declared[r.Client] = append(d.declared[r.Client], r)
		}
	}
	return slices.DeleteFunc(slices.Clone(read.EarlyJobs), func(job render.EarlyJob) bool {
		seesTransientHooks := slices.Contains(read.HookJobs, job.Pattern) // the head lacks them
		return job.IsNewRelease && !d.hasNeeds(job) || !seesTransientHooks && d.spares(job)
	})
}

// hasNeeds reports whether a Job has an address of its own, or any other evidence of a request.
// Skipping the others saves a comparison for each: with 40 new releases, 95% of the CPU time.
func (d deployment) hasNeeds(job render.EarlyJob) bool {
	isOfJob := func(c dependency.Client) bool { return render.IsHookJob(job.Pattern, c.Name) }
	isEvidence := func(r dependency.Record) bool { return !r.Weak && isOfJob(r.Client) }
	return slices.ContainsFunc(slices.Collect(maps.Keys(d.declared)), isOfJob) || slices.ContainsFunc(d.head.dependencies.All(), isEvidence)
}

// deployment has the meshes at both of its ends.
type deployment struct {
	base, head deploymentEnd
	// declared has the needs that the change declares. The indexes lack some of them, such as a replaced IP address.
	declared map[dependency.Client][]dependency.Record
}

type deploymentEnd struct {
	*snapshot.Snapshot
	dependencies *dependency.Index
}

func (o Options) endOf(snap *snapshot.Snapshot) deploymentEnd {
	return deploymentEnd{Snapshot: snap, dependencies: dependency.New(mesh.New(snap), o.Traffic)}
}

// spares reports whether a Job has no failure that the comparison of the base and the head lacks.
func (d deployment) spares(job render.EarlyJob) bool {
	pending, isComplete := d.pendingKeys(job)
	if !isComplete {
		return false
	}
	// Each Job needs new networks, because a scope's listeners have the tracing tags of the first proxy that asks for them.
	n := jobNetworks{
		base:  dataplane.New(d.base.dependencies.Mesh()),
		phase: dataplane.New(mesh.New(overlay.Take(d.head.Snapshot, d.base.Snapshot, pending))),
		head:  dataplane.New(d.head.dependencies.Mesh()),
	}
	hasPod := false
	for _, pod := range n.head.Pods() {
		client := dependency.ClientOf(pod.Pod)
		if !render.IsHookJob(job.Pattern, client.Name) {
			continue
		}
		hasPod = true
		if !d.sparesClient(n, client) {
			return false
		}
	}
	return hasPod
}

// pendingKeys returns the objects that a Job's mesh takes from the base. It reports whether nothing else that is pending can matter.
func (d deployment) pendingKeys(job render.EarlyJob) (keys map[snapshot.Key]bool, isComplete bool) {
	keys = map[snapshot.Key]bool{}
	for id, edit := range job.Pending {
		key, isObject := d.keyOf(id)
		switch {
		case edit == render.Adds && d.base.Has(key): // it moves, so the Job sees neither version
			return nil, false
		case id.Kind == "Namespace": // it decides how the Job's own pod is injected
			return nil, false
		case isObject:
			keys[key] = true
		case id.Kind == "ConfigMap" && reflect.DeepEqual(d.base.addressesIn(key), d.head.addressesIn(key)):
		case id.Kind == "ServiceAccount", id.Group == rbacv1.GroupName: // no request depends on them
		case edit != render.EditsMetadata:
			return nil, false
		}
	}
	return keys, true
}

// keyOf returns the key of a rendered resource, and whether either snapshot has that object.
// Only some keys have a group, and rendering also gives a namespace to a cluster-scoped resource.
func (d deployment) keyOf(id source.ID) (key snapshot.Key, isObject bool) {
	for _, key = range []snapshot.Key{
		{Kind: id.Kind + "." + id.Group, Namespace: id.Namespace, Name: id.Name},
		{Kind: id.Kind, Name: id.Name},
		{Kind: id.Kind, Namespace: id.Namespace, Name: id.Name},
	} {
		if d.base.Has(key) || d.head.Has(key) {
			return key, true
		}
	}
	return key, false
}

func (e deploymentEnd) addressesIn(configMap snapshot.Key) []snapshot.Address {
	if config := livecluster.FindConfigMap(e.Snapshot, configMap.Namespace, configMap.Name); config != nil {
		return config.Addresses
	}
	return nil
}

// jobNetworks are the data planes before a deployment, while a Job runs, and afterward.
type jobNetworks struct{ base, phase, head *dataplane.Network }

func (d deployment) sparesClient(n jobNetworks, client dependency.Client) bool {
	earlier, current := d.base.dependencies.OfApplication(client), d.head.dependencies.OfApplication(client)
	for _, r := range slices.Concat(earlier, current, d.declared[client]) {
		isNew := !slices.ContainsFunc(earlier, func(old dependency.Record) bool { return old.NamedAddress() == r.NamedAddress() })
		if isNew && r.Kind == dependency.ConfigMap { // another reader can hide its failure in the head
			return false
		}
		for _, request := range d.requestsFor(r) {
			paths := pathsOf(n.phase, client, request)
			isAsInHead := paths == pathsOf(n.head, client, request)
			isSpared := isAsInHead || !isNew && paths == pathsOf(n.base, client, request)
			if paths == "" || !isSpared {
				return false
			}
		}
	}
	return true
}

// requestsFor returns a request for each name, port and scheme with which a record can be evidence of a failure.
func (d deployment) requestsFor(r dependency.Record) (requests []dataplane.Request) {
	ports := append(slices.Clone(r.NamedAddress().PossiblePorts()), 0)
	for _, view := range slices.Concat(d.base.dependencies.Views(), d.head.dependencies.Views()) {
		for _, svc := range view.ServicesByHost(r.Host) {
			for _, port := range svc.Ports {
				ports = append(ports, port.Number)
			}
		}
	}
	slices.Sort(ports)
	for _, port := range slices.Compact(ports)[1:] {
		for _, host := range slices.Compact([]string{r.Name, r.Host}) {
			for _, scheme := range []dataplane.Scheme{dataplane.HTTP, dataplane.GRPC, dataplane.TLS, dataplane.TCP} {
				requests = append(requests, dataplane.Request{Scheme: scheme, Host: host, Port: port, Callout: r.Callout})
			}
		}
	}
	return requests
}

// pathsOf returns a text that is equal in two meshes if a workload's requests to a host and port have the same outcomes.
// It is empty if they cannot be inspected.
func pathsOf(n *dataplane.Network, client dependency.Client, request dataplane.Request) string {
	i := slices.IndexFunc(n.Pods(), func(pod *dataplane.Pod) bool { return dependency.ClientOf(pod.Pod) == client })
	if i < 0 {
		return ""
	}
	pod := n.Pods()[i]
	request.Source = pod.Source()
	fingerprint, err := n.Fingerprint(request)
	if err != nil {
		return ""
	}
	var matches []bool
	for _, condition := range fingerprint.Conditions {
		matches = append(matches, condition.Matches(pod))
	}
	return fmt.Sprint(fingerprint.Digest, matches)
}
