package snapshot

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	extensions "istio.io/api/extensions/v1alpha1"
	networking "istio.io/api/networking/v1alpha3"
	networkingv1beta1 "istio.io/api/networking/v1beta1"
	security "istio.io/api/security/v1beta1"
	telemetry "istio.io/api/telemetry/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	flowcontrolv1 "k8s.io/api/flowcontrol/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/mesh-audit/mesh-audit/audit/result"
	"github.com/mesh-audit/mesh-audit/internal/resource/credential"
)

// Meta is what the model keeps of every object's metadata.
type Meta struct {
	Kind, Namespace, Name string
	Labels, Annotations   map[string]string // nil if none; never changed
	Created               int64             // creationTimestamp in seconds since 1970; 0: unknown, equally old; negative: assumed
	Source                result.Source     `json:"-"`
	MadeOf                *Origin           `json:"-"` // what istiod made it of, by which it is then called; nil: it was written
	ResourceVersion       string            `json:"-"` // of a WasmPlugin, which istiod sends to proxies; empty: none, or another kind

	// Cluster is the remote cluster that has the object. It is empty for the local cluster.
	Cluster string `json:"-"`
	// Ownership is nil for most manifests and pods, and in a snapshot of format 11 or less.
	Ownership *Ownership `json:"-"`
	// ManagedBy is the Argo CD Application, Flux Kustomization, Flux HelmRelease or Helm release (kind Release) that deploys the
	// object. It is nil if none is known, and in a snapshot of format 13 or less.
	ManagedBy *result.Ref `json:"-"`
	// Prunable is true if the object has ManagedBy, and does not opt out of pruning. It is false in a snapshot of format 15 or less.
	Prunable bool `json:"-"`
	// Provenance is nil unless mesh-audit generated the object from a manifest.
	Provenance *Provenance `json:"-"`
	// Layout is nil unless the object is a policy from a manifest, and in a snapshot of format 20 or less.
	Layout *Layout `json:"-"`
	// ProviderAnnotations are the load balancer and ingress controller annotations of a Service or Ingress that Annotations omits.
	// A value is a digest, unless it is a Boolean or a small number. The map is nil in a snapshot of format 11 or less.
	ProviderAnnotations map[string]string `json:"-"`
	// DiscoveredAnnotations are all annotations of a Pod or Service, by which monitors can filter their targets.
	// A value is OmittedValue unless it is a switch, such as "true". The map is nil in a snapshot of format 19 or less.
	DiscoveredAnnotations map[string]string `json:"-"`
}

// DryRunAnnotation makes proxies evaluate an AuthorizationPolicy without enforcing it.
const DryRunAnnotation = "istio.io/dry-run"

// IsDryRun reports whether proxies only log the decisions of an AuthorizationPolicy.
func (m *Meta) IsDryRun() bool {
	dryRun, _ := strconv.ParseBool(m.Annotations[DryRunAnnotation]) // like istiod, ignore an invalid value
	return dryRun
}

// Ref names the object.
func (m *Meta) Ref() result.Ref {
	if m.MadeOf != nil {
		return m.MadeOf.Ref
	}
	return result.Ref{Kind: m.Kind, Namespace: m.Namespace, Name: m.Name, Source: m.Source, Cluster: m.Cluster}
}

// Field is the place of a field in what Ref names: people wrote what istiod made an
// object of with other fields.
func (m *Meta) Field(own string) string {
	if m.MadeOf == nil {
		return own
	}
	if written, known := m.MadeOf.Fields[own]; known {
		return written
	}
	return m.MadeOf.Field
}

// Origin is an object that people wrote, of which istiod makes another.
type Origin struct {
	result.Ref
	Field  string            // "spec.listeners[1]"; empty: all of it
	Fields map[string]string // by the made object's own fields, where they are of another place; never changed
}

// Config is an object whose spec is kept as the API's own type.
type Config[S any] struct {
	Meta
	Spec S
}

// Snapshot is all that was read. The slices are sorted by namespace and name
// and must not be changed.
type Snapshot struct {
	Namespaces []Namespace
	Nodes      []Node
	Services   []Config[*corev1.ServiceSpec]
	// Balancers are the addresses and host names in the status of Services of
	// type LoadBalancer, by "namespace/name".
	Balancers  map[string][]string
	Slices     []EndpointSlice // Endpoints of a service without slices are turned into one
	Pods       []Pod
	Workloads  []Workload
	ConfigMaps []ConfigMap // istio, istio-<revision> and what istiods share only
	Istiods    []Istiod
	Webhooks   []Webhook
	Scalers    []Scaler                         // of a cluster: all ScaledObjects, and the others in istiod's namespaces
	Budgets    []Budget                         // what was read of istiod's namespaces, or of files
	Ranges     []Config[*corev1.LimitRangeSpec] // likewise, and of ResourceQuotas

	// What the API server has to do with requests (API Priority and Fairness).
	FlowSchemas    []Config[*flowcontrolv1.FlowSchemaSpec]
	PriorityLevels []Config[*flowcontrolv1.PriorityLevelConfigurationSpec]

	ServiceEntries         []ServiceEntry
	WorkloadEntries        []Config[*networking.WorkloadEntry]
	WorkloadGroups         []Config[*networking.WorkloadGroup]
	DestinationRules       []Config[*networking.DestinationRule]
	VirtualServices        []Config[*networking.VirtualService]
	Gateways               []Config[*networking.Gateway]
	Sidecars               []Config[*networking.Sidecar]
	EnvoyFilters           []EnvoyFilter
	ProxyConfigs           []Config[*networkingv1beta1.ProxyConfig]
	PeerAuthentications    []Config[*security.PeerAuthentication]
	RequestAuthentications []Config[*security.RequestAuthentication]
	AuthorizationPolicies  []Config[*security.AuthorizationPolicy]
	Telemetries            []Config[*telemetry.Telemetry]
	WasmPlugins            []Config[*extensions.WasmPlugin]

	// Unhealthy names, as "namespace/name", the WorkloadEntries that are health
	// checked and not healthy: istiod makes no endpoints of them (REG-14,
	// pilot/pkg/serviceregistry/serviceentry/conversion.go isHealthy).
	Unhealthy map[string]bool

	// NetworkPolicies are enforced by the cluster's network plugin. istiod does not read them.
	NetworkPolicies []NetworkPolicy
	// NetworkPoliciesUnread is true if the cluster may have NetworkPolicies that are missing here:
	// listing them failed, or the snapshot file predates them.
	NetworkPoliciesUnread bool
	// EdgeAnnotationsUnread is true if the snapshot file predates the annotations of load balancers and ingress controllers.
	EdgeAnnotationsUnread bool `json:",omitempty"`

	// Callers make the API server or Prometheus send requests. istiod does not read them.
	Callers []Caller

	// Generators come only from manifests. A cluster, or a snapshot of format 14 or less, has only what they created.
	Generators []Generator `json:",omitempty"`

	// AppConfigs are sorted by Key. They are not among the Tables, because istiod does not read them.
	AppConfigs []AppConfig `json:"-"`
	// SecretSources are in the order of the input, and are not among the Tables either.
	SecretSources []SecretSource `json:"-"`
	// MentionsUnread is true if the snapshot file predates Mentions, AppConfigs and SecretSources.
	MentionsUnread bool `json:"-"`
	// PredatesFormat19 is true if the snapshot file lacks filtered scrapes, CaptureDefaults and the addresses of some ztunnels.
	PredatesFormat19 bool `json:"-"`
	// HasEarlierMasks is true if some resources come from a snapshot file of MaskedFormat or less.
	// Later formats only add masks, which reading a file does too.
	HasEarlierMasks bool `json:"-"`

	InvalidCABundles []InvalidCABundle
	UnusedCABundles  []UnusedCABundle

	Routing    []Routing
	CRDs       map[string]CRD // by kind of the Gateway API; kinds that are missing are not known
	Unmodelled []Unmodelled
	Gaps       []result.Gap
	Partial    string // namespace, when only one was read; empty: the whole mesh
	// Elsewhere tells where files lack workloads and Services that there will be: the namespaces,
	// as keys without kind and name, in which other tools run something (HelmRelease, Kafka), and the
	// ServiceAccounts.
	Elsewhere map[Key]bool `json:"-"`
	// Overrides that the user gave on the command line.
	Overrides Overrides

	// Credentials is what is known about the masked values. It is nil if there are none.
	Credentials *credential.Known `json:"-"`

	// Remotes are the other clusters of the mesh, sorted by name. All other fields describe the local cluster.
	Remotes []Remote `json:"-"`
}

// Remote is another cluster of the same mesh. Its snapshot has no remotes of its own.
type Remote struct {
	Name     string // Istio's cluster ID
	Snapshot *Snapshot
}

// DefaultVersion is the Istio version that is assumed where nothing tells istiod's. Only tests change it.
var DefaultVersion = "1.32.2"

// Unmodelled is an object of a kind that istiod reads and the model does not.
type Unmodelled struct {
	Meta
	// Spec is the object's spec as JSON with sorted keys. Empty: it has none, or a
	// snapshot of format 2 or less, which kept none, was read.
	Spec string
}

// Overrides replace what the input says of istiod.
type Overrides struct {
	IstioVersion   string            // empty: as found
	MeshConfigYAML string            // text of --mesh-config; empty: as found
	MeshConfigFrom result.Source     // file and line at which that text begins; line 0: not known
	MeshSettings   []string          // PATH=VALUE of --set-mesh, applied in order to each revision's mesh config
	Env            map[string]string // istiod flags set on top of those found
	Revision       string            // audit only this istiod's proxies; empty: all
	KeySetBytes    int               // length of a key set that istiod fetches from a jwksUri; 0: that of its placeholder

	// DefaultVersion replaces the default, for a snapshot file that was saved with another one.
	DefaultVersion string `json:"-"`
}

// On returns o on top of below: what o says counts, variable by variable.
func (o Overrides) On(below Overrides) Overrides {
	out := Overrides{
		IstioVersion: cmp.Or(o.IstioVersion, below.IstioVersion), MeshConfigYAML: cmp.Or(o.MeshConfigYAML, below.MeshConfigYAML),
		MeshConfigFrom: o.MeshConfigFrom, Env: maps.Clone(below.Env), Revision: cmp.Or(o.Revision, below.Revision), KeySetBytes: cmp.Or(o.KeySetBytes, below.KeySetBytes),
		DefaultVersion: cmp.Or(o.DefaultVersion, below.DefaultVersion),
	}
	out.MeshSettings = o.MeshSettings
	if o.MeshConfigYAML == "" {
		out.MeshConfigFrom = below.MeshConfigFrom
		isRepeated := func(setting string) bool { return slices.Contains(o.MeshSettings, setting) }
		out.MeshSettings = slices.Concat(slices.DeleteFunc(slices.Clone(below.MeshSettings), isRepeated), o.MeshSettings)
	}
	if out.Env == nil {
		out.Env = o.Env
	} else {
		maps.Copy(out.Env, o.Env)
	}
	return out
}

// Namespace is a Kubernetes namespace. One that is only mentioned by objects,
// and was not itself read, is in the snapshot with Implied set and no labels.
type Namespace struct {
	Meta
	Implied bool
}

// Node is a compact Kubernetes node.
type Node struct {
	Meta // labels carry the locality
	// What pods may use of it; 0: not known. No proxy's config depends on it: not
	// part of the digest.
	CPU    int64 `json:"-"` // thousandths of a processor
	Memory int64 `json:"-"` // bytes

	// Not known in a snapshot of format 6 or less.
	Processors    int64          `json:"-"` // of the machine; 0: not known
	Unschedulable bool           `json:"-"` // cordoned: no new pod comes to it
	Taints        []corev1.Taint `json:"-"`
}

// ServiceEntry is a ServiceEntry with the addresses that istiod's allocator
// wrote into its status.
type ServiceEntry struct {
	Config[*networking.ServiceEntry]
	Allocated []AllocatedAddress
}

// AllocatedAddress is one row of ServiceEntry.status.addresses.
type AllocatedAddress struct{ Host, Address string }

// EnvoyFilter keeps its patches typed.
type EnvoyFilter struct {
	Config[*networking.EnvoyFilter]
}

// ConfigMap is a mesh ConfigMap.
type ConfigMap struct {
	Meta
	Data map[string]string
	// Where the texts of the keys mesh and meshNetworks begin in the file; 0: not
	// known line by line. Not part of its digest.
	MeshLine, NetworksLine int `json:"-"`
}

// Webhook is a MutatingWebhookConfiguration that injects sidecars.
type Webhook struct {
	Meta     // labels istio.io/rev, istio.io/tag
	Webhooks []WebhookRule
}

// WebhookRule is one webhook's selectors.
type WebhookRule struct {
	Name                              string
	NamespaceSelector, ObjectSelector *metav1.LabelSelector
	ServiceNamespace, ServiceName     string // clientConfig.service
}

// Istiod is a Deployment whose pods run pilot-discovery.
type Istiod struct {
	Meta
	PodLabels map[string]string
	Image     string
	Args      []string
	Env       []EnvVar
	Replicas  int
	Resources corev1.ResourceRequirements
	// Of its rolling update, as numbers of pods or percentages; empty: not known,
	// in a snapshot of format 3 or less.
	MaxSurge, MaxUnavailable string `json:"-"`
	// ServiceAccount of its pods; empty: none is written, or it is not known, in a snapshot
	// of format 5 or less.
	ServiceAccount string `json:"-"`
	// Pod has of its pods what decides on which nodes they run and how much they may use
	// together: node selector and affinity, tolerations, resources; empty in a snapshot of
	// format 6 or less.
	Pod corev1.PodSpec `json:"-"`
	// TrustedZtunnels lists the service accounts, as "namespace/name,...", that may request certificates for other pods.
	// It is empty if unknown.
	TrustedZtunnels string `json:"-"`
	// OmittedValues has a digest of each value that Env omits, by variable name. Snapshot files do not have it.
	OmittedValues map[string]string `json:"-"`
	// AnalyzedVersion replaces a version that another release of mesh-audit resolved from a range. Snapshot files do not have it.
	AnalyzedVersion string `json:"-"`
}

// SharedMeshConfig names the ConfigMap, in istiod's own namespace, that istiod
// reads a mesh config from before that of its revision; empty: none.
func (i *Istiod) SharedMeshConfig() string {
	for _, e := range i.Env {
		if e.Name == "SHARED_MESH_CONFIG" {
			return e.Value
		}
	}
	return ""
}

// EnvVar is an environment variable. From names where a value comes from that
// is not written in the object ("fieldRef metadata.namespace"); empty otherwise.
type EnvVar struct{ Name, Value, From string }

// Workload is a compact Deployment, StatefulSet, DaemonSet, ReplicaSet, Job or CronJob.
type Workload struct {
	Meta
	Owner     OwnerRef // controller; zero if none
	Replicas  int
	PodLabels map[string]string
	// Template is what the model would read of a pod made from the template,
	// before injection; nil for what another workload controls, and for a CronJob up to format 8.
	// From format 13, a Deployment or StatefulSet that an operator has scaled to zero also has it.
	Template *Pod `json:",omitempty"`
	// Written is a digest of the whole template, which tells whether pods are made anew; 0: it
	// is not known, in a snapshot of format 7 or less.
	Written int64 `json:"-"`
	// Restarted is a digest of the template's restartedAt annotation, or of its absence. It is 0 in a snapshot of format 18 or less.
	Restarted int64 `json:"-"`
	// Untraced has the fields of the template that can affect traffic, but that the model does not read, as JSON by path.
	// It is nil in a snapshot of format 9 or less.
	Untraced map[string]string `json:"-"`
	// Mentions is nil if the template refers to nothing, or if a Deployment or CronJob controls the workload.
	Mentions *Mentions `json:"-"`
	// Placement has the scheduling constraints of a DaemonSet, or of a template with a node selector or affinity. It can be nil.
	// It is not saved in snapshot files, because the pods of a cluster name their nodes.
	Placement *corev1.PodSpec `json:"-"`
	// ManualRollout is true if a change to the template replaces no pods, or only some: the update strategy is OnDelete or has a
	// partition, or the Deployment is paused. It is false in a snapshot of format 13 or less.
	ManualRollout bool `json:"-"`
	// SelectedIstioLabels are the keys of Istio's labels in the selector, which is immutable. It is nil in a snapshot of format 15 or less.
	SelectedIstioLabels []string `json:"-"`
	// Schedule is zero for other kinds than CronJob, and in a snapshot of format 18 or less.
	Schedule Schedule `json:"-"`
}

// Schedule has the fields of a CronJob that decide when it runs.
type Schedule struct {
	Cron, TimeZone string
	Suspended      bool
}

// OwnerRef names a controller.
type OwnerRef struct{ Kind, Name string }

// Pod is a compact pod.
type Pod struct {
	Meta
	Owner               OwnerRef
	Generated           bool // has a generateName: istiod follows Owner only then
	Node                string
	ServiceAccount      string
	IPs                 []string // primary first; empty: none yet
	Phase               string   // "" is taken as Running
	Ready               bool
	Terminating         bool // has a deletionTimestamp
	HostNetwork         bool
	Hostname, Subdomain string
	Ports               []ContainerPort // of all containers and native sidecars, in pod order
	Proxy               *ProxyContainer // nil: the pod has no Istio proxy
	Assumed             bool            // made by completion from a workload's template

	// Idle marks the pod that simulates the requests of a workload without running pods. It is never an endpoint,
	// adds nothing to a total, and is not saved.
	Idle bool `json:"-"`
	// ScalesFromZero marks an idle pod whose workload KEDA starts. It is not saved.
	ScalesFromZero bool `json:"-"`
	// Moved marks a pod of the base whose restart the head simulates. It is not saved.
	Moved bool `json:"-"`
	// OnlyHelpersListPorts marks a pod that lists ports, but none for its first application container. It is not saved.
	OnlyHelpersListPorts bool `json:"-"`

	// ProxyLimits is nil without a proxy, and in a snapshot of format 9 or less.
	ProxyLimits *ProxyLimits `json:"-"`
	// Startup is nil for most pods, and in a snapshot of format 9 or less.
	Startup *PodStartup `json:",omitempty"`
	// Checks can be nil. It is not part of the digest, so that an earlier snapshot still equals its manifests.
	Checks *PodChecks `json:"-"`
	// Mentions is nil if the pod refers to nothing, and for a template or a synthesized pod.
	Mentions *Mentions `json:"-"`
}

// ContainerPort is one declared port of a container.
type ContainerPort struct {
	Name      string
	Port      int
	Protocol  string // TCP, UDP, SCTP
	Container string
	// NativeSidecar marks the port of an init container with restartPolicy Always. It is false in a snapshot of format 11 or less.
	NativeSidecar bool `json:"-"`
}

// ProxyContainer is the istio-proxy container of a pod.
type ProxyContainer struct {
	Image  string
	Args   []string
	Env    []EnvVar
	Native bool // an init container with restartPolicy Always
}

// EndpointSlice is a compact EndpointSlice.
type EndpointSlice struct {
	Meta
	Service     string // label kubernetes.io/service-name; empty: none
	AddressType string // IPv4, IPv6, FQDN
	Ports       []SlicePort
	Endpoints   []SliceEndpoint
	Assumed     bool // made by completion from a Service's selector
}

// SlicePort is one port of a slice. Port 0 stands for "all ports" (null in the API).
type SlicePort struct {
	Name        string
	Protocol    string
	AppProtocol string
	Port        int
}

// SliceEndpoint is one endpoint of a slice.
type SliceEndpoint struct {
	Addresses                               []string
	Ready, Serving, Terminating             *bool // nil: absent in the object
	Hostname                                string
	Node, Zone                              string
	TargetKind, TargetNamespace, TargetName string // targetRef; empty: none
}
