package result

// KindProxyComparison is the kind of a ProxyComparison.
const KindProxyComparison = "ProxyComparison"

// ProxyComparison lists the differences between the configurations of two proxies, and their causes.
type ProxyComparison struct {
	APIVersion  string          `json:"apiVersion"`
	Kind        string          `json:"kind"`
	Proxies     []ComparedProxy `json:"proxies"`     // the two proxies, in the order of the arguments
	CommonHosts int             `json:"commonHosts"` // number of hosts that both proxies receive
	// The number of those hosts whose configuration differs.
	DifferingHosts int `json:"differingHosts"`
	// The causes of those differences, and of the differences in resources that belong to no single host. A host can have several.
	Differences []Difference `json:"differences"`
	// With --host, the only host that was compared.
	Host string `json:"host,omitempty"`
	// With --host, the Envoy resources of that host that differ.
	Resources   []ResourceDifference `json:"resources,omitempty"`
	Gaps        []Gap                `json:"gaps,omitempty"`        // limitations and assumptions that affect either proxy
	Diagnostics []Diagnostic         `json:"diagnostics,omitempty"` // input that could not be used
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// ComparedProxy is one of the two proxies of a ProxyComparison.
type ComparedProxy struct {
	Proxy
	Label   string `json:"label"`            // the workload as "namespace/name", or the pod if both proxies belong to one workload
	Scope   string `json:"scope"`            // such as "Sidecar shop/default" or "default scope of shop"
	Sidecar Ref    `json:"sidecar,omitzero"` // the Sidecar that applies, if any
	// For a sidecar, the effective outboundTrafficPolicy: ALLOW_ANY or REGISTRY_ONLY.
	OutboundPolicy string `json:"outboundTrafficPolicy,omitempty"`
	Hosts          int    `json:"hosts"` // number of hosts that the proxy receives
	// Set for a sidecar.
	Inbound *InboundSummary `json:"inbound,omitempty"`
	// The hosts that only this proxy receives, by the reason that the other one lacks them. The largest come first.
	Only []ExclusiveHosts `json:"only"`
}

// InboundSummary describes the listeners and clusters for the traffic that a sidecar's own pod receives.
type InboundSummary struct {
	Bytes    int64 `json:"bytes"`
	Ports    []int `json:"ports"`              // the pod's ports that have an inbound cluster
	Policies []Ref `json:"policies,omitempty"` // the policies and EnvoyFilters that apply
}

// ExclusiveHosts are hosts that a proxy lacks for the same kind of reason.
type ExclusiveHosts struct {
	Because Cause           `json:"because"` // it has an object only if that object is the cause for every host
	Bytes   int64           `json:"bytes"`
	Hosts   []ExclusiveHost `json:"hosts"` // largest first
}

// ExclusiveHost is a host that only one of two proxies receives.
type ExclusiveHost struct {
	Host    string `json:"host"`
	Bytes   int64  `json:"bytes"`   // size of the listeners, virtual hosts, clusters and endpoints that belong to the host alone
	Because Cause  `json:"because"` // why the other proxy lacks the host
	// What would still keep the host from that proxy if the cause in "because" were removed.
	Also Cause `json:"also,omitzero"`
}

// Difference is one reason that two proxies receive different configuration for the same hosts or shared resources.
type Difference struct {
	// If it has an object, its text continues the object's name, as in "applies only to shop/web".
	Because Cause       `json:"because"`
	Hosts   []string    `json:"hosts,omitempty"`
	Shared  []EnvoyName `json:"shared,omitempty"` // resources that belong to no single host, such as the listener of an HTTP port
}

// ResourceDifference is an Envoy resource, virtual host or filter chain that differs between two proxies.
type ResourceDifference struct {
	EnvoyName
	Part string `json:"part,omitempty"` // the name of the virtual host, or the match of the filter chain
	Only string `json:"only,omitempty"` // the label of the only proxy that has it; empty if both do
	// The fields that differ. "before" is the value in the first proxy, and "after" the value in the second.
	Fields []FieldChange `json:"fields,omitempty"`
}
