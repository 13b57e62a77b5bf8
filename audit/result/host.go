package result

// KindHostReport is the kind of a HostReport.
const KindHostReport = "HostReport"

// HostReport lists the proxies that do and do not receive configuration for a host.
type HostReport struct {
	APIVersion string      `json:"apiVersion"`
	Kind       string      `json:"kind"`
	Host       string      `json:"host"`
	Objects    []Ref       `json:"objects"` // the Services, ServiceEntries and VirtualServices that define the host
	Proxies    int         `json:"proxies"` // number of proxies in the mesh
	Known      int         `json:"known"`   // number of proxies that receive the host
	Groups     []HostGroup `json:"groups"`  // proxy groups, largest first; groups that receive the host come before those that do not
	// The size of the configuration; set only by the scope command.
	Cost *HostCost `json:"cost,omitempty"`
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The receiving proxies that are known to need the host; set only by the scope command.
	Need *HostNeed `json:"need,omitempty"`
	// Like "groups", for the sidecars that represent workloads missing from the input. Their "workloads" are such as "namespace billing".
	Assumed []HostGroup `json:"assumed,omitempty"`
}

// HostNeed describes the proxies that receive a host and are known to need it.
type HostNeed struct {
	Proxies int           `json:"proxies"`
	Clients []KnownClient `json:"clients,omitempty"` // their workloads
}

// HostGroup is a set of proxies that receive (or do not receive) configuration for a host for the same reason.
type HostGroup struct {
	Knows   bool  `json:"knows"`
	Because Cause `json:"because"` // why the group's first proxy does or does not receive the host
	// Number of Sidecar resources that import or exclude the host for this group.
	Sidecars int      `json:"sidecars,omitempty"`
	Rule     Ref      `json:"rule,omitzero"` // the DestinationRule that applies, if any
	Proxies  []string `json:"proxies"`       // sorted pod names, as "namespace/name"
	// The proxies' workloads, sorted.
	Workloads []string `json:"workloads"`
	// The size of the host's configuration in the first proxy; set only by the scope command, for assumed sidecars.
	Bytes int64 `json:"bytes,omitempty"`
}
