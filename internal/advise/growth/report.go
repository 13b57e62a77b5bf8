// Package growth compares the size of a mesh's configuration with its size in an earlier snapshot.
package growth

import "github.com/mesh-audit/mesh-audit/audit/result"

// Report is the growth of a mesh since a snapshot. A saving is negative growth.
type Report struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Context    string `json:"context,omitempty"` // the kubeconfig context, if a cluster was read
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
	// True if a cluster's snapshot is compared with manifests, which might not be applied to the cluster.
	FromManifests bool `json:"fromManifests,omitempty"`
	Received
	BytesPerProxy  Change `json:"bytesPerProxy"`    // mean size, rounded down
	ProxyMemory    Change `json:"proxyMemoryBytes"` // estimated start-up memory, summed over all proxies
	Services       Change `json:"services"`
	ScopedSidecars Change `json:"scopedSidecars"` // number of sidecar proxies to which a Sidecar resource applies
	// Empty if only some proxies are selected.
	Istiods []Istiod `json:"istiods"`
	// This list and the next two omit unchanged entries, and begin with the largest change.
	Namespaces []Namespace `json:"namespaces"`
	Workloads  []Workload  `json:"workloads"`
	// The changes in "resources" and "sharedBytes" add up to the change in "bytes".
	Resources []Resource `json:"resources"`
	Shared    Change     `json:"sharedBytes"` // configuration that no single resource causes
	// The measured effects of changed settings and Sidecars. Each is undone on the current mesh, from the last to the first.
	Causes []Cause `json:"causes,omitempty"`
	// The side "base" is the snapshot.
	Gaps        []result.Gap        `json:"gaps"`
	Diagnostics []result.Diagnostic `json:"diagnostics,omitempty"`
}

// CauseKind is a part of the input that affects many resources at once.
type CauseKind string

// The kinds of causes.
const (
	IstiodSettings CauseKind = "istiod" // environment variables and the Istio version
	MeshSettings   CauseKind = "meshConfig"
	Sidecars       CauseKind = "sidecars"
)

// Cause is the growth that one kind of change causes.
type Cause struct {
	Kind     CauseKind `json:"kind"`               // istiod, meshConfig or sidecars
	Settings []string  `json:"settings,omitempty"` // names of the changed variables or fields
	Bytes    int64     `json:"bytes"`              // summed over the proxies
}

// Change is a quantity in the snapshot and in the current mesh.
type Change struct {
	Before int64 `json:"before"`
	After  int64 `json:"after"`
}

// Delta returns the growth.
func (c Change) Delta() int64 { return c.After - c.Before }

// Per returns the mean of a total on each side.
func (c Change) Per(count Change) Change {
	return Change{c.Before / max(count.Before, 1), c.After / max(count.After, 1)}
}

func (c Change) magnitude() int64 { return max(c.Delta(), -c.Delta()) }

func (c *Change) add(other Change) {
	c.Before += other.Before
	c.After += other.After
}

// Received is the configuration that a set of proxies receives.
type Received struct {
	Proxies Change `json:"proxies"`
	Bytes   Change `json:"bytes"` // summed over the proxies
	// The part of the change in "bytes" that is due to added or removed proxies, at their workload's earlier size.
	FromProxyCount int64 `json:"fromProxyCount"`
	// The rest of the change in "bytes", which is due to each proxy receiving more or less.
	FromProxySize int64 `json:"fromProxySize"`
}

func (r *Received) add(other Received) {
	r.Proxies.add(other.Proxies)
	r.Bytes.add(other.Bytes)
	r.FromProxyCount += other.FromProxyCount
	r.FromProxySize += other.FromProxySize
}

func (r *Received) isUnchanged() bool { return r.Bytes.Delta() == 0 && r.Proxies.Delta() == 0 }

// Workload is the growth of one workload's proxies, in all clusters.
type Workload struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"` // such as "deployment/cart" or "pod/debug"
	Received
}

// Namespace is the growth that a namespace receives and causes.
type Namespace struct {
	Name string `json:"name"`
	Received
	Caused Change `json:"causedBytes"` // configuration that its resources and pods cause in all selected proxies
}

// Resource is the growth of the configuration that one resource causes.
type Resource struct {
	Object  result.Ref `json:"object"`
	Bytes   Change     `json:"bytes"`   // summed over the proxies
	Proxies Change     `json:"proxies"` // number of proxies that receive the configuration
	Why     string     `json:"why"`     // explains the current size, or the earlier size if no proxy receives it now
}

// Istiod is the growth of one istiod revision.
type Istiod struct {
	Revision      string `json:"revision"`
	Cluster       string `json:"cluster,omitempty"`
	VersionBefore string `json:"versionBefore,omitempty"`
	VersionAfter  string `json:"versionAfter,omitempty"`
	PeakMemory    Change `json:"peakMemoryBytes"` // estimate for the busiest pod during a full push
}
