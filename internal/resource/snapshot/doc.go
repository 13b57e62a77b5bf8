// Package snapshot stores the objects that istiod reads, with their source locations. A snapshot is immutable.
// Numerous kinds (Pods, EndpointSlices, Nodes and workloads) are reduced to the fields that the model needs.
// Istio resources keep their API types. Package mesh interprets the objects.
//
// Each Kubernetes cluster has its own snapshot. Snapshot.Remotes contains those of the remote clusters, and each remote object
// records the name of its cluster. Objects in the local cluster get a cluster name only when a report is printed. As a result, diff
// recognizes a local object when it compares a single-cluster mesh with a multicluster mesh.
//
// Snapshots and reports use the same Source, Ref and Gap types, from package result.
package snapshot
