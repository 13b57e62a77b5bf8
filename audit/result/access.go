package result

import "strings"

// KindAccessReport is the kind of an AccessReport.
const KindAccessReport = "AccessReport"

// AccessReport lists the clients that can reach each destination.
type AccessReport struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	// From is the selected client. The summary then counts only what that client can reach. It is empty if all are selected.
	From string `json:"from,omitempty"`
	// The conditions of --only. The report then has only the services that meet all of them.
	Only    []string      `json:"only,omitempty"`
	Summary AccessSummary `json:"summary"`
	// One entry for each destination and group of clients that can reach it, sorted by namespace, host and port.
	Entries []AccessEntry `json:"entries"`
	// The Service ports that none of the selected clients can reach.
	Unreachable []AccessTarget `json:"unreachable,omitempty"`
	Gaps        []Gap          `json:"gaps,omitempty"`
	Diagnostics []Diagnostic   `json:"diagnostics,omitempty"`
	// The kubeconfig context, if a live cluster was read.
	Context string `json:"context,omitempty"`
	// The settings that --set-mesh and --set-env simulate, as those flags.
	Simulated []string `json:"simulated,omitempty"`
}

// AccessSummary counts the selected destinations. Except for externalHosts, it counts Kubernetes Services.
type AccessSummary struct {
	Services      int `json:"services"`
	Exposed       int `json:"exposed"`       // reachable from outside the cluster
	Plaintext     int `json:"plaintext"`     // reachable without TLS
	WithoutPolicy int `json:"withoutPolicy"` // reachable without passing an AuthorizationPolicy
	Unknown       int `json:"unknown"`       // with an entry whose access is unknown
	ExternalHosts int `json:"externalHosts"` // other hosts that a client can reach
}

// AccessTarget is a destination: a Service port or an external host.
type AccessTarget struct {
	Host string `json:"host"` // full hostname or wildcard; "*" is any host that the mesh does not know
	Port int    `json:"port"` // 0 is any port that no other entry for the host has
	// The Kubernetes Service, if the host belongs to one.
	Namespace string `json:"namespace,omitempty"`
	Service   string `json:"service,omitempty"`
}

// ClientKind is where the clients of an entry run.
type ClientKind string

// The kinds of clients.
const (
	ClientWorkload     ClientKind = "workload"
	ClientExternal     ClientKind = "external"     // outside the cluster
	ClientWithoutProxy ClientKind = "withoutProxy" // any pod without a proxy
)

// AccessLevel is how many of a client's requests reach a destination.
type AccessLevel string

// The levels of access. AccessNone occurs only in a diff.
const (
	AccessAll     AccessLevel = "all"
	AccessSome    AccessLevel = "some"
	AccessUnknown AccessLevel = "unknown"
	AccessNone    AccessLevel = "none"
)

// AccessEntry is the access of a group of clients to one destination.
type AccessEntry struct {
	AccessTarget
	ClientKind ClientKind `json:"clientKind"` // workload, external or withoutProxy
	// Every client as NAMESPACE/WORKLOAD. For external clients, the gateways, or the LoadBalancer or NodePort Service.
	Clients []string `json:"clients"`
	// The same clients in short: "*" is every workload in the mesh, and NAMESPACE/* is every such workload of a namespace.
	// Clients that use no gateway to enter the cluster are "(external clients)".
	ClientPatterns []string `json:"clientPatterns,omitempty"`
	// If the clients are all workloads in the mesh but a few, those few.
	ClientsExcept []string `json:"clientsExcept,omitempty"`
	Permission
	// The mode of the last connection, as in an explain report. It is omitted if no request is known to arrive.
	TLS *TLS `json:"tls,omitempty"`
	// True if external clients use TLS to connect to the gateway.
	GatewayTLS bool `json:"gatewayTLS,omitempty"`
	// True if a request can arrive without passing any AuthorizationPolicy.
	WithoutPolicy bool `json:"withoutPolicy,omitempty"`
	// The AuthorizationPolicies and NetworkPolicies that allow or deny one of the requests by name.
	Policies []Ref `json:"policies,omitempty"`
	// The steps of one request that arrives.
	Path []string `json:"path,omitempty"`
}

// Permission describes the requests that get through.
type Permission struct {
	Access AccessLevel `json:"access"` // all, some or unknown; in a diff, also none
	// The requests that get through, unless all do. External clients of a gateway always have this list.
	Allowed []AllowedRequests `json:"allowed,omitempty"`
	// What an unknown outcome depends on.
	DependsOn string `json:"dependsOn,omitempty"`
	// Filters in the request path that may still deny a request at run time, such as external authorization.
	Perhaps []string `json:"perhaps,omitempty"`
}

// AllowedRequests is a set of requests that get through. A request must match every field that is set.
type AllowedRequests struct {
	Hosts      []string `json:"hosts,omitempty"`
	Methods    []string `json:"methods,omitempty"`
	NotMethods []string `json:"notMethods,omitempty"`
	// Exact paths, prefixes such as /api/* or suffixes such as *.css. A regular expression is represented by examples.
	Paths    []string `json:"paths,omitempty"`
	NotPaths []string `json:"notPaths,omitempty"`
	Token    bool     `json:"token,omitempty"`  // the request needs a JWT
	Issuer   string   `json:"issuer,omitempty"` // of that JWT
	// Other requirements in words, such as "with header x-tenant: a".
	Conditions []string `json:"conditions,omitempty"`
}

// AccessChangeKind is the direction of a change in access.
type AccessChangeKind string

// The kinds of changes in access.
const (
	AccessLost     AccessChangeKind = "lost"     // no request gets through any more
	AccessNarrowed AccessChangeKind = "narrowed" // some requests no longer get through
	AccessKept     AccessChangeKind = "kept"     // nothing changes, although other clients lose access
	AccessGained   AccessChangeKind = "gained"   // more requests get through, and none is lost
)

// AccessChange is the effect of changed policies on a group of clients and one destination.
type AccessChange struct {
	AccessTarget
	Change      AccessChangeKind `json:"change"` // lost, narrowed, kept or gained
	ClientKind  ClientKind       `json:"clientKind"`
	ClientGroup string           `json:"clientGroup"` // ID of the entry in "clientGroups"
	Before      Permission       `json:"before"`
	After       Permission       `json:"after"`
	// For narrowed access, the requests that are now denied. For gained access, those that are now allowed.
	Affected []AllowedRequests `json:"affected,omitempty"`
	// Indexes of the entries in "calls" that this change summarizes.
	Calls []int `json:"calls"`
	// True if narrowed access leaves no allowed request to one of the services behind the host.
	LosesBackend bool `json:"losesBackend,omitempty"`
}

// Names for the clients that are not workloads or gateways.
const (
	ExternalClients  = "(external clients)"
	PodsWithoutProxy = "(pods without a proxy)"
)

// ClientGroup lists clients that have the same outcome. Entries of a diff share groups, because they can be large.
type ClientGroup struct {
	ID string `json:"id"` // identifier within this report, such as "c1"
	// Every workload or gateway as NAMESPACE/NAME, and "(external clients)" or "(pods without a proxy)" for unnamed clients.
	Clients []string `json:"clients"`
	// The same clients in short: "*" is every workload in the mesh, and NAMESPACE/* is every such workload of a namespace.
	Patterns []string `json:"patterns"`
	// If the clients are all workloads in the mesh but a few, those few.
	Except []string `json:"except,omitempty"`
}

// AffectedRequest is one of the requests that an entry of a diff stands for.
type AffectedRequest struct {
	Call
	// The methods for which the outcome changes in the same way. If it is omitted, any method may be affected.
	Methods []string `json:"methods,omitempty"`
}

// ClientsByGroup returns the report's client groups by ID.
func (d *Diff) ClientsByGroup() map[string]ClientGroup {
	groups := make(map[string]ClientGroup, len(d.ClientGroups))
	for _, group := range d.ClientGroups {
		groups[group.ID] = group
	}
	return groups
}

// WorkloadName returns NAMESPACE/WORKLOAD, or the name of the first pod if there is no workload.
func (o *OneSided) WorkloadName() string {
	_, name, _ := strings.Cut(o.Workload, "/")
	if name == "" && len(o.Proxies) > 0 {
		name = o.Proxies[0]
	}
	return o.Namespace + "/" + InCluster(name, o.Cluster)
}
